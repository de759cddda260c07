// @module-tag slow
// Routes × tokens × lanes, and what a change of the token file does to requests that are open.
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import { ROUTES } from '../../../../src/core/format/http/routes.js';
import { laneNamed, linesOf, openFeed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { fetch } from '../../../support/openapi.js';
import { until } from '../../../support/patience.js';

/** Each token is `token-NAME`. */
const SCOPES = {
  all: '',
  submit: 'submit',
  read: 'read',
  metrics: 'metrics',
  tenant: 'submit:t-*,read:t-*',
  mixed: 'submit:t-1,read:u-?',
  default: 'read:_default',
};
const LINES = Object.entries(SCOPES).map(([name, scopes]) => `token-${name} ${scopes}`);
const as = (name: string) => ({ authorization: `Bearer token-${name}` });

function tokenFile(lines = LINES) {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (now: string[]): void => {
    writeFileSync(join(folder, 'new'), now.join('\n'));
    renameSync(join(folder, 'new'), join(folder, 'tokens'));
  };
  write(lines);
  const file = new TokenFile(join(folder, 'tokens'));
  return { tokens: () => file.current(), write };
}

/** The tokens that get past the check. Every other one gets 403 TOKEN_SCOPE, and no token or a wrong one 401. */
async function admitted(base: string, request: string): Promise<string> {
  const [method, path] = request.split(' ');
  const ask = async (headers: Record<string, string>) => {
    const response = await fetch(base + path!, { method, headers, body: method === 'POST' ? '1' : undefined });
    await response.arrayBuffer();
    return response.status;
  };
  expect([await ask({}), await ask(as('wrong'))], request).toEqual([401, 401]);
  const names = [];
  for (const name of Object.keys(SCOPES)) if ((await ask(as(name))) !== 403) names.push(name);
  return names.join(' ');
}

const OF_A_LANE = {
  submit: ['POST /submit', 'POST /submit/after', 'POST /snapshots'],
  read: [
    'GET /items?to=1',
    'HEAD /items',
    'GET /blocks?from=1&to=1',
    'GET /blocks/1',
    'POST /query',
    'GET /sync',
    'GET /terms',
    'GET /verify',
    'GET /verify/start',
    'GET /trace?key=k',
    'GET /snapshots',
    'GET /snapshots/1',
    'GET /snapshots/1/content',
  ],
  either: ['GET /status', 'GET /head', 'GET /%73tatus'],
};
const OF_THE_PROCESS = {
  'GET /v1/lanes': 'all read tenant mixed default',
  'GET /v1/submissions': 'all submit tenant mixed',
  'POST /v1/feed': 'all read tenant mixed default',
  'GET /v1/openapi.json': 'all submit read metrics tenant mixed default',
  'GET /readyz': 'all metrics',
  'GET /leader': 'all metrics',
  'GET /metrics': 'all metrics',
  'GET /%6detrics': 'all metrics',
};

test('tokens: the tables below have every route', () => {
  const asked = [...Object.values(OF_A_LANE).flat(), ...Object.keys(OF_THE_PROCESS), 'GET /livez'];
  // http-lane-admin.test.ts has the table for the scope `lanes`.
  const routes = Object.values(ROUTES)
    .filter(({ needs }) => needs !== 'lanes')
    .map(({ method, path }) => `${method} ${path.replace(/:\w+/, '1')}`);
  expect(asked.map((request) => request.split('?')[0])).toEqual(expect.arrayContaining(routes));
});

test.each([
  // lane       submit                     read                either
  ['t-1', 'all submit tenant mixed', 'all read tenant', 'all submit read metrics tenant mixed'],
  ['t-2', 'all submit tenant', 'all read tenant', 'all submit read metrics tenant'],
  ['u-1', 'all submit', 'all read mixed', 'all submit read metrics mixed'],
  ['at-1', 'all submit', 'all read', 'all submit read metrics'],
  ['', 'all submit', 'all read default', 'all submit read metrics default'],
])('tokens: lane "%s", by every path, alone and in a fleet → as documented', async (lane, submit, read, either) => {
  const { tokens } = tokenFile();
  const api = laneNamed(lane);
  pushItems(api, 'a');
  const alone = await serveLanes(api, { tokens });
  const fleet = await serveLanes([api], { tokens });
  const name = lane || '_default';
  const escaped = `%${name.charCodeAt(0).toString(16)}${name.slice(1)}`;
  const bases = [`${alone.url}/v1`, `${alone.url}/v1/lanes/${name}`];
  bases.push(`${fleet.url}/v1/lanes/${name}`, `${fleet.url}/lanes/${name}/v1`, `${fleet.url}/v1/lanes/${escaped}`);
  for (const [requests, wanted] of [
    [OF_A_LANE.submit, submit],
    [OF_A_LANE.read, read],
    [OF_A_LANE.either, either],
  ] as const)
    for (const request of requests)
      for (const base of bases) expect(await admitted(base, request), `${request} at ${base}`).toBe(wanted);
  for (const [request, wanted] of Object.entries(OF_THE_PROCESS))
    for (const { url } of [alone, fleet]) expect(await admitted(url, request), request).toBe(wanted);
});

test('tokens: a tenant → learns neither the names of other lanes, nor their number, nor when they are busy', async () => {
  const { url } = await serveLanes([laneNamed('t-1'), laneNamed('secret')], tokenFile());
  const get = async (path: string) => (await fetch(url + path, { headers: as('tenant') })).text();
  await fetch(`${url}/lanes/secret/v1/submit`, { method: 'POST', body: 'x', headers: as('all') });
  expect(JSON.parse(await get('/v1/lanes'))).toMatchObject({ wanted: 1, lanes: [{ lane: 't-1' }] });
  expect(await get('/v1/lanes/secret/status')).toBe((await get('/v1/lanes/absent/status')).replace('absent', 'secret'));
  expect(JSON.parse(await get('/v1/lanes/t-1/trace?key=k')).rememberedSinceMs).toBeNull();
  // By this answer a client finds the address of its lane.
  expect(JSON.parse(await get('/v1/status')).error.code).toBe('LANE_NOT_FOUND');
  const alone = await serveLanes(laneNamed('secret'), tokenFile());
  expect(await (await fetch(`${alone.url}/v1/status`, { headers: as('tenant') })).text()).not.toContain('secret');
});

test("tokens: through a follower → the tenant's lane alone, also when another lane has taken the leader's address", async () => {
  const file = tokenFile();
  const own = laneNamed('t-1');
  const other = laneNamed('u-1');
  const leader = await serveLanes([own, other], file);
  const usurper = await serveLanes(other, file);
  const following = (lane: string, url: string) =>
    Object.assign(laneNamed(lane, 'seq-b'), {
      state: { lane, role: 'follower', leader: { id: 'seq-a', epoch: 7, url } },
    });
  const lanes = ['t-1', 'u-1'].map((lane) => following(lane, `${leader.url}/lanes/${lane}`));
  const { url } = await serveLanes([...lanes, following('t-2', usurper.url)], file);
  const submit = async (lane: string) => {
    const headers = { ...as('tenant'), 'idempotency-key': 'k' };
    const response = await fetch(`${url}/lanes/${lane}/v1/submit`, { method: 'POST', body: lane, headers });
    return [response.status, (await response.text()).includes('"u-1')];
  };
  expect([await submit('t-1'), await submit('u-1'), await submit('t-2')]).toEqual([
    [200, false],
    [403, false],
    [503, false],
  ]);
  expect([own.items.length, other.items.length]).toEqual([1, 0]);
});

test.each([
  ['is removed', [], 'TOKEN_NEEDED'],
  ['loses its scope', ['token-tenant submit:t-*'], 'TOKEN_SCOPE'],
  ['loses the lane', ['token-tenant read:t-2'], 'TOKEN_SCOPE'],
])('tokens: a token %s → its feeds end before the next block, or at rest; others go on', async (_, left, code) => {
  for (const rests of [false, true]) {
    const { tokens, write } = tokenFile();
    const api = laneNamed('t-1');
    const { url } = await serveLanes([api], { tokens, bounds: { heartbeatMs: rests ? 10 : 600_000 } });
    const open = (route: string, name: string) => openFeed(`${url}/lanes/t-1/v1/${route}?from=1`, as(name));
    const feeds = [await open('blocks', 'tenant'), await open('items', 'tenant')];
    const kept = await open('items', 'read');
    write(['token-all', 'token-read read', ...left]);
    if (!rests) pushItems(api, 'later');
    for (const feed of feeds) expect(linesOf(await feed.ended)).toMatchObject([{ error: { code } }]);
    pushItems(api, 'last');
    await until('the feed of the other token', () => kept.text().includes('last'));
  }
});

test('tokens: a token is removed while its body arrives → nothing is submitted', async () => {
  const { tokens, write } = tokenFile();
  const api = laneNamed('t-1');
  const socket = connect((await serveLanes(api, { tokens })).port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  socket.write('POST /v1/submit HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer token-tenant\r\n');
  socket.write('Expect: 100-continue\r\nContent-Length: 1\r\n\r\n');
  await once(socket, 'data');
  write(['token-all']);
  socket.write('x');
  expect([String((await once(socket, 'data'))[0]).slice(0, 12), api.calls]).toEqual(['HTTP/1.1 401', []]);
});

test.each(['read:', 'read:T-1', 'read:t-1,t-2', 'metrics:t-*', 'write:t-*', 'read:t-*:x'])(
  'tokens: the scope %s → the file is refused',
  (scope) => expect(() => tokenFile(['token-all', `token-tenant ${scope}`])).toThrow('does not hold a token in each'),
);

test('tokens: the first token is for some lanes → the file is refused', () => {
  expect(() => tokenFile(['token-all submit:t-*,read:t-*,metrics'])).toThrow('does not have full access');
});
