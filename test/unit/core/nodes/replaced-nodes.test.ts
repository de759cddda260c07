// When every listed node has been replaced, a command follows the retired servers only to the same nodes.
import { expect, test } from 'vitest';
import { findReplacement, type ListedServer } from '../../../../src/core/nodes/discovery/replaced-nodes.js';
import { configurationText, type Configuration } from '../../../../src/core/protocol/configuration.js';
import { settingsFrom } from '../../../../src/core/protocol/open-settings.js';

const CLUSTER = '0123456789abcdef.1';
const OLD = 'redis://old:1';
const MIDDLE = 'redis://middle:1';
const NEW = 'redis://new:1';
const TLS_OLD = 'rediss://old:1';
const TLS_NEW = 'rediss://new:1';

type Server = { cluster: string; node: string; config: string; movedTo?: string };

const retired = (movedTo: string): Server => ({ cluster: `retired:${CLUSTER}`, node: 'r1', config: '', movedTo });

function member(url: string, other: string = url.replace('new', 'other')): Server {
  const members = [url, other].map((at, index) => ({ id: `r${index + 1}`, url: at, incarnation: 'a'.repeat(32) }));
  const configuration: Configuration = { version: { epoch: 1, turn: 1 }, members, settings: settingsFrom({}) };
  return { cluster: CLUSTER, node: 'r1', config: configurationText(configuration) };
}

test.each<[string, Record<string, Server>, outcome: 'followed' | 'named' | 'unknown', asked: string[]]>([
  ['one move', { [OLD]: retired(NEW), [NEW]: member(NEW) }, 'followed', [NEW]],
  ['two moves', { [OLD]: retired(MIDDLE), [MIDDLE]: retired(NEW), [NEW]: member(NEW) }, 'followed', [MIDDLE, NEW]],
  ['to TLS', { [OLD]: retired(TLS_NEW), [TLS_NEW]: member(TLS_NEW) }, 'followed', [TLS_NEW]],
  ['from TLS to plain', { [TLS_OLD]: retired(NEW), [NEW]: member(NEW) }, 'named', []],
  ['another member is plain', { [TLS_OLD]: retired(TLS_NEW), [TLS_NEW]: member(TLS_NEW, NEW) }, 'named', [TLS_NEW]],
  ['the successor is down', { [OLD]: retired(NEW) }, 'named', [NEW]],
  ['another node', { [OLD]: retired(NEW), [NEW]: { ...member(NEW), node: 'r2' } }, 'unknown', [NEW]],
  ['another cluster', { [OLD]: retired(NEW), [NEW]: { ...member(NEW), cluster: 'fedcba98.1' } }, 'unknown', [NEW]],
  ['a removed node', { [OLD]: retired('-') }, 'unknown', []],
  ['an address with credentials', { [OLD]: retired('redis://u:p@new:1') }, 'unknown', []],
  ['a loop', { [OLD]: retired(OLD) }, 'unknown', Array<string>(8).fill(OLD)],
])('%s → the successor is used, only named, or neither', async (_, servers, outcome, asked) => {
  const replyAt = (url: string): ListedServer['reply'] =>
    servers[url] && { outcome: 'accepted', incarnation: '', value: servers[url] };
  const urls: string[] = [];
  const url = Object.keys(servers)[0]!;
  const listed: ListedServer = {
    url,
    reply: replyAt(url),
    isEncrypted: (at) => at.startsWith('rediss:'),
    ask: async (at) => (urls.push(at), replyAt(at)),
  };
  const found = await findReplacement([listed], '');
  expect(found === undefined ? 'unknown' : found.obstacle === '' ? 'followed' : 'named').toBe(outcome);
  expect(urls).toEqual(asked);
  expect(await findReplacement([listed], 'fedcba98.1')).toBeUndefined();
});
