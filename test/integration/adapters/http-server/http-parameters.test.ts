// @module-tag slow
// What each route does with a valid, an empty, a malformed, a repeated and an unknown parameter. Released callers rely
// on the lenient rows too, so a row may change only from an error to a success.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startHttpServer, type HttpServer } from '../../../../src/adapters/http-server/server.js';
import type { SequencerApi } from '../../../../src/core/ports/ports.js';
import type { LaneEntry } from '../../../../src/core/fleet/entries.js';
import { cursorText } from '../../../../src/core/format/chain/cursor.js';
import type { LaneDirectory } from '../../../../src/core/host/directory.js';
import { laneNamed, linesOf, pushItems } from '../../../support/network/http-callers.js';
import { directoryOf } from '../../../support/network/http-server.js';
import { fetch } from '../../../support/openapi.js';

const BAD = '400 MALFORMED';
const OTHER = '421 WRONG_CLUSTER';
const REMOVED = '404 LANE_REMOVED';

/** What the last request asked of the engine. */
let effects: unknown[] = [];
const reader = laneNamed('r');
for (const text of ['a', 'b', 'c']) pushItems(reader, text);
const writer = laneNamed('w');
const CURSOR = cursorText(reader.blocks[0]!, 0);

Object.assign(reader, {
  synced: async () => void effects.push('synced'),
  terms: (below: number, limit: number) => (effects.push(below, limit), []),
  receipt: (key: string) => void effects.push(key),
  blockTimes: (height: number) => void effects.push(height),
  machine: {
    includes: async () => '',
    query: async (_json: string, height: number) => ({ outcome: 'answered', height, json: '1' }),
  },
});
const submitInOrder: SequencerApi['submitInOrder'] = (items, { batch, after, stopsAtSetAside }) => {
  effects.push(...[batch, after, stopsAtSetAside && 'stop'].filter(Boolean));
  return writer.submit(items);
};
Object.assign(writer, { submitInOrder });

const entry: LaneEntry = { name: 'gone', version: 2, state: 'removed', writer: 'ab', by: 'test', atMs: 1 };
const lanes: LaneDirectory = {
  ...directoryOf([reader, writer]),
  entries: () => new Map(),
  isClosed: (lane) => lane === 'gone',
  openStored: async (lane) => ({
    lane,
    cluster: 'test.1',
    entry: { ...entry, finalBlock: { height: 3, hashPrefix: reader.hash.slice(0, 8) } },
    firstHeight: 1,
    height: 3,
    maxBlockBytes: 1024,
    read: (from) => reader.blocks.slice(from - 1),
  }),
  admin: {
    add: async () => ({ created: false, warnings: [] }),
    remove: async (_lane, _actor, { purge }) => (purge && effects.push('purge'), { changed: true, warnings: [] }),
  },
};

let server: HttpServer;
beforeAll(async () => {
  server = await startHttpServer({
    lanes,
    listen: { host: '127.0.0.1', port: 0 },
    tokens: () => [
      {
        token: 't',
        scopes: ['submit', 'read', 'metrics'],
        laneScopes: [{ scope: 'lanes', pattern: '*', fits: () => true }],
      },
    ],
  });
});
afterAll(() => server.close());

/** The error, or else `ok` with the effects and the heights of a read. `{}` in `request` is replaced by `query`. */
async function outcomeOf(request: string, query = '', headers = {}): Promise<string> {
  const [method, path] = request.replace('{}', query).split(' ') as [string, string];
  effects = [];
  const response = await fetch(server.url + (path.startsWith('/') ? path : `/v1/lanes/${path}`), {
    method,
    body: method === 'POST' ? '1' : undefined,
    headers: { authorization: 'Bearer t', ...headers },
  });
  const lines = linesOf(await response.text());
  if (!response.ok) return `${response.status} ${lines[0].error.code}`;
  if (/\/(items|blocks|query)/.test(path)) effects.push(...lines.map(({ height }) => height));
  if (lines[0]?.resultCode) effects.push('result');
  if (Array.isArray(lines[0]?.cluster)) effects.push('cluster');
  return ['ok', ...effects].join(' ');
}

// prettier-ignore
test.each([
  // request                              name       value       valid            empty, malformed or repeated
  ['POST w/submit?{}',                    'wait',    'result',   'ok result',     BAD],
  ['POST w/submit?{}',                    'stop',    'set-aside','ok stop',       'ok'],
  ['POST w/submit?{}',                    'batch',   'A',        'ok A',          BAD],
  ['POST w/submit?{}',                    'chain',   'test.1/w', 'ok',            OTHER],
  ['POST w/submit?batch=B&{}',            'after',   'A',        BAD,             BAD],
  ['POST w/submit/after?after=A&{}',      'batch',   'B',        'ok B A',        BAD],
  ['POST w/submit/after?batch=B&{}',      'after',   'A',        'ok B A',        BAD],
  ['POST w/submit/after?batch=B&after=A&{}', 'wait', 'result',   'ok B A result', BAD],
  ['POST w/submit/after?batch=B&after=A&{}', 'stop', 'set-aside','ok B A stop',   'ok B A'],
  ['POST w/submit/after?batch=B&after=A&{}', 'chain','test.1/w', 'ok B A',        OTHER],
  ['GET r/items?to=3&{}',                 'from',    '2',        'ok 2 3',        BAD],
  ['GET r/items?to=3&{}',                 'after',   CURSOR,     'ok 2 3',        BAD],
  ['GET r/items?{}',                      'to',      '2',        'ok 1 2',        BAD],
  ['GET r/items?to=3&{}',                 'since',   '2001-01-01T00:00:00Z', 'ok', BAD],
  ['GET r/items?to=3&from=3&{}',          'since',   '8h',       'ok 3',          'ok 3'],
  [`GET r/items?to=3&after=${CURSOR}&{}`, 'since',   '8h',       'ok 2 3',        'ok 2 3'],
  ['GET r/items?to=1&{}',                 'chain',   'test.1/r', 'ok 1',          OTHER],
  ['GET r/items?to=1&{}',                 'removed', 'true',     'ok 1',          'ok 1'],
  ['GET gone/items?{}',                   'removed', 'true',     'ok 1 2 3',      BAD],
  ['GET gone/items?{}',                   'removed', 'false',    REMOVED,         BAD],
  ['GET gone/items?removed=true&{}',      'chain',   'test.1/gone', 'ok 1 2 3',   OTHER],
  ['GET r/blocks?to=3&{}',                'from',    '2',        'ok 2 3',        BAD],
  ['GET r/blocks?from=1&{}',              'to',      '2',        'ok 1 2',        BAD],
  ['GET r/blocks?to=3&{}',                'since',   '2001-01-01T00:00:00Z', 'ok', BAD],
  ['GET r/blocks?to=3&from=3&{}',         'since',   '8h',       'ok 3',          'ok 3'],
  ['GET r/blocks?to=3&since=8h&{}',       'after',   CURSOR,     BAD,             BAD],
  ['GET r/blocks?from=1&to=1&{}',         'chain',   'test.1/r', 'ok 1',          'ok 1'],
  ['GET r/blocks?from=1&to=1&{}',         'removed', 'true',     'ok 1',          'ok 1'],
  ['GET gone/blocks?from=3&{}',           'removed', 'true',     'ok 3',          BAD],
  ['GET gone/blocks?from=3&removed=true&{}', 'chain','test.1/gone', 'ok 3',       OTHER],
  ['POST r/query?{}',                     'after',   '0',        'ok 0',          BAD],
  ['POST r/query?{}',                     'after',   CURSOR,     'ok 1',          BAD],
  ['POST r/query?after=2&{}',             'chain',   'test.1/r', 'ok 2',          OTHER],
  ['GET r/sync?{}',                       'chain',   'test.1/r', 'ok',            OTHER],
  ['GET r/head?{}',                       'synced',  'false',    'ok',            'ok synced'],
  ['GET r/head?{}',                       'chain',   'test.1/r', 'ok synced',     OTHER],
  ['GET r/terms?{}',                      'below',   '5',        'ok 5 100',      BAD],
  ['GET r/terms?below=5&{}',              'limit',   '7',        'ok 5 7',        BAD],
  ['GET r/trace?{}',                      'key',     'k',        'ok k',          BAD],
  ['GET r/trace?{}',                      'height',  '2',        'ok 2',          BAD],
  ['GET r/trace?height=2&{}',             'index',   '1',        'ok',            BAD],
  ['GET r/trace?key=k&{}',                'index',   '1',        'ok k',          'ok k'],
  ['GET /v1/lanes?{}',                    'scope',   'cluster',  'ok cluster',    'ok'],
  ['PUT r?{}',                            'cluster', 'test.1',   'ok',            OTHER],
  ['DELETE r?{}',                         'cluster', 'test.1',   'ok',            OTHER],
  ['DELETE r?{}',                         'purge',   'true',     'ok purge',      BAD],
  ['DELETE r?{}',                         'purge',   'false',    'ok',            BAD],
])('%s with %s=%s → %s, and otherwise %s', async (request, name, value, valid, invalid) => {
  const given = `${name}=${value}`;
  const outcomes = [];
  for (const query of [given, name, `${name}=`, `${name}=%00x`, `${given}&${given}`])
    outcomes.push(await outcomeOf(request, query));
  expect(outcomes).toEqual([valid, invalid, invalid, invalid, invalid]);
});

test.each([
  ['POST w/submit?{}', 'ok'],
  ['POST w/submit/after?batch=B&after=A&{}', 'ok B A'],
  ['GET r/items?to=1&{}', BAD],
  ['GET r/items?to=1&since=8h&{}', BAD],
  ['GET r/items?to=1&from=1&{}', 'ok 1'],
  [`GET r/items?to=2&after=${CURSOR}&{}`, 'ok 2'],
  ['GET r/blocks?from=1&to=1&{}', 'ok 1'],
  ['GET r/blocks/2?{}', 'ok 2'],
  ['POST r/query?after=1&{}', 'ok 1'],
  ['GET r/sync?{}', 'ok'],
  ['GET r/head?{}', 'ok synced'],
  ['GET r/status?{}', 'ok'],
  ['GET r/terms?{}', 'ok Infinity 100'],
  ['GET r/trace?key=k&{}', 'ok k'],
  ['GET r/snapshots?{}', 'ok'],
  ['POST r/snapshots?{}', '409 NO_SNAPSHOTS'],
  ['GET r/snapshots/x?{}', '404 NOT_FOUND'],
  ['GET r/snapshots/x/content?{}', '404 NOT_FOUND'],
  ['GET /v1/lanes?{}', 'ok'],
  ['PUT r?{}', BAD],
  ['DELETE r?{}', BAD],
  ['GET /livez?{}', 'ok'],
  ['GET /readyz?{}', 'ok'],
  ['GET /leader?{}', 'ok'],
])('%s with an unknown parameter → %s', async (request, expected) => {
  for (const query of ['cursor=1', 'constructor', 'tenant=r', 'Last-Event-ID=1'])
    expect(await outcomeOf(request, query), query).toBe(expected);
});

test.each<[string, string, Record<string, string>?]>([
  ['POST w/submit/after', BAD],
  ['POST w/submit/after?batch=B', BAD],
  ['POST w/submit/after?after=A', BAD],
  [`POST w/submit?batch=${'b'.repeat(65)}`, BAD],
  ['POST w/submit?chain=x&wait=x', BAD],
  ['POST w/submit', 'ok stop result', { 'seq-wait': 'result', 'seq-stop': 'set-aside' }],
  ['POST w/submit', BAD, { 'seq-wait': 'x' }],
  ['POST w/submit?wait=result&stop=x', 'ok result', { 'seq-wait': 'x', 'seq-stop': 'set-aside' }],
  ['GET r/blocks', BAD],
  ['GET r/blocks?from=0', BAD],
  ['GET r/blocks?from=1e0', BAD],
  ['GET r/blocks?from=9007199254740992', BAD],
  ['GET r/blocks?from=002&to=2', 'ok 2'],
  ['GET r/blocks?from=2&to=1', BAD],
  ['GET r/blocks/0', BAD],
  ['GET r/blocks/02?height=1', 'ok 2'],
  [`GET r/items?from=1&after=${CURSOR}`, BAD],
  [`GET r/items?to=2&after=%20${CURSOR}%0A`, 'ok 2'],
  ['GET r/items?from=x&chain=x', OTHER],
  ['GET nowhere/items?from=x', '404 LANE_NOT_FOUND'],
  ['GET r/items?to=2&after=x', 'ok 2', { 'last-event-id': CURSOR }],
  ['GET r/items?to=2&since=8h', 'ok 2', { 'last-event-id': CURSOR }],
  ['GET r/items?to=2&from=x', BAD, { 'last-event-id': CURSOR }],
  ['GET r/items?to=2&from=1', BAD, { 'last-event-id': 'x' }],
  ['GET r/items?to=2&from=1', 'ok 1 2', { 'last-event-id': '' }],
  ['POST r/query?after=1000000000000000', BAD],
  ['GET r/terms?limit=101', 'ok Infinity 100'],
  ['GET r/terms?limit=0', BAD],
  ['GET r/terms?limit=07', BAD],
  ['GET r/trace', BAD],
  ['GET r/trace?key=k&height=1', BAD],
  ['GET r/trace?height=1&index=00', 'ok 1'],
  ['PUT r?purge=true', BAD],
  ['DELETE r?purge=x&cluster=x', BAD],
])('%s → %s', async (request, expected, headers) => {
  expect(await outcomeOf(request, '', headers)).toBe(expected);
});
