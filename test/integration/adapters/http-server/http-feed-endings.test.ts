// @module-tag slow
// A feed that is cut short never looks complete, in any format, directly or through a relay.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { HttpToken } from '../../../../src/adapters/http-server/auth/tokens.js';
import { EC_KEY, makeAuthority, makeCertificate } from '../../../support/network/certificates.js';
import { laneNamed, linesOf, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { until } from '../../../support/patience.js';
import { startRelay } from '../../../support/network/relay.js';

const directory = mkdtempSync(join(tmpdir(), 'seq-tls-'));
makeAuthority(directory, 'ca', EC_KEY);
makeCertificate(directory, 'server', { authority: 'ca', newKey: EC_KEY });
makeCertificate(directory, 'reader', { authority: 'ca', valid: '-days 1', newKey: EC_KEY });
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
const pairOf = (name: string) => ({ cert: read(`${name}.crt`), key: read(`${name}.key`) });
const ca = read('ca.crt');

const eventsOf = (text: string) => [...text.matchAll(/^data: (.*)\n\n/gm)].map(([, json]) => JSON.parse(json!));
const FORMATS = [
  ['items', 'application/x-ndjson', linesOf],
  ['items', 'text/event-stream', eventsOf],
  ['items', 'application/json', JSON.parse],
  ['blocks', 'application/x-ndjson', linesOf],
] as const;

async function start(path: 'direct' | 'relayed') {
  const api = laneNamed('m-1', 'a');
  const own: HttpToken = { token: 'own', scopes: ['submit', 'read', 'metrics'] };
  const reader: HttpToken = { token: 'reader', scopes: ['read'] };
  let tokens: [HttpToken, ...HttpToken[]] = [own, reader];
  const drain = new AbortController();
  const shared = { tokens: () => tokens, bounds: { heartbeatMs: 20, closeMs: 5000 } };
  const exposed = { ...shared, tls: { ...pairOf('server'), clientCa: ca }, lanes: { draining: drain.signal } };
  const owner = await serveLanes([api], path === 'direct' ? exposed : shared);
  const front = path === 'direct' ? owner : await startRelay({ a: owner.url }, exposed);
  const causes = {
    'the certificate expires'() {
      const realNow = Date.now;
      const now = vi.spyOn(Date, 'now').mockImplementation(() => realNow() + 36 * 3_600_000);
      onTestFinished(() => now.mockRestore());
    },
    'the token is revoked': () => void (tokens = [own]),
    "the sequencers' token is rotated": () => void (tokens = [{ ...own, token: 'new' }, reader]),
    'the process drains'() {
      Object.assign(api.state, { role: 'follower', leader: { id: 'b', epoch: 8, url: '' } });
      drain.abort();
    },
    'the process stops': () => void front.close(),
    "the lane's process stops": () => void owner.close(),
  };
  return { api, url: `${front.url}/v1/lanes/m-1`, causes };
}

// The code in the last line of items, and in that of blocks. Null: the response is broken off.
describe.each([
  ['direct', 'the certificate expires', 'CERTIFICATE_NEEDED', null],
  ['relayed', 'the certificate expires', 'CERTIFICATE_NEEDED', null],
  ['direct', 'the token is revoked', 'TOKEN_NEEDED', 'TOKEN_NEEDED'],
  ['relayed', 'the token is revoked', 'TOKEN_NEEDED', 'TOKEN_NEEDED'],
  ['direct', 'the process drains', 'LANE_MOVED', 'LANE_MOVED'],
  ['relayed', 'the process drains', 'LANE_MOVED', 'LANE_MOVED'],
  ['direct', 'the process stops', 'STOPPING', null],
  ['relayed', 'the process stops', 'STOPPING', null],
  ['relayed', "the lane's process stops", 'STOPPING', null],
  ['relayed', "the sequencers' token is rotated", 'FORWARD_DENIED', null],
] as const)('%s, %s', (path, cause, itemsCode, blocksCode) => {
  test.each([0, 1])('after %i items → every format shows that it is incomplete', async (count) => {
    const { api, url, causes } = await start(path);
    if (count > 0) pushItems(api, 'one');
    const open = async ([route, accept, parse]: (typeof FORMATS)[number]) => {
      const headers = { accept, authorization: 'Bearer reader' };
      const sent = get(`${url}/${route}?from=1&to=500`, { ca, ...pairOf('reader'), headers, agent: false });
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      let text = '';
      response.on('data', (chunk) => (text += chunk));
      const ended = finished(response).catch(() => undefined);
      await until('the item', () => count === 0 || text.includes('"height":1'));
      return async () => {
        await ended;
        const code = route === 'items' ? itemsCode : blocksCode;
        // A server that stops may close the connection before the last line has left, which is as clear an ending.
        if (code === 'STOPPING' && !response.complete) return;
        const items = count > 0 ? [{ height: 1 }] : [];
        const errors = code === null ? [] : [{ error: { code, retryable: code !== 'TOKEN_NEEDED' } }];
        expect(response.complete, `${route} as ${accept}`).toBe(code !== null);
        expect(parse(text), `${route} as ${accept}`).toMatchObject([...items, ...errors]);
      };
    };
    const checks = await Promise.all(FORMATS.map(open));
    causes[cause]();
    for (const check of checks) await check();
  });
});
