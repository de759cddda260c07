// @module-tag slow
// A process with --group serves a lane of another group, whose sequencers are in memory.
import { once } from 'node:events';
import { createServer as createHttpServer, request } from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../../../scripts/releases.mjs';
import type { HttpToken } from '../../../../src/adapters/http-server/auth/tokens.js';
import { peerSnapshots } from '../../../../src/adapters/snapshot/peer.js';
import { PeerLacksLane } from '../../../../src/core/ports/peer-port.js';
import { askStoreStatus } from '../../../../src/core/sequencer-api/sequencer-client.js';
import { freePort } from '../../../../src/lab/free-port.js';
import type { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { laneNamed, linesOf, openFeed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { fetch } from '../../../support/openapi.js';
import { until } from '../../../support/patience.js';
import { startRelay, type RelayOptions } from '../../../support/network/relay.js';

async function startPair(options: RelayOptions = {}) {
  const api = laneNamed('m-1', 'a');
  const owner = await serveLanes([api], { tokens: options.tokens });
  api.state.leader = { id: 'a', epoch: 7, url: `${owner.url}/lanes/m-1` };
  return { api, owner, relay: await startRelay({ a: owner.url }, options) };
}

function fullToken(token: string): HttpToken {
  return { token, scopes: ['submit', 'read', 'metrics'] };
}

/** `rotate` replaces the sequencers' token. The token `reader` stays. */
async function startRotatingPair() {
  const reader: HttpToken = { token: 'reader', scopes: ['read'] };
  let tokens: [HttpToken, ...HttpToken[]] = [fullToken('old'), reader];
  return { ...(await startPair({ tokens: () => tokens })), rotate: () => (tokens = [fullToken('new'), reader]) };
}

async function call(url: string, body?: string, headers: Record<string, string> = {}) {
  const response = await fetch(url, { method: body === undefined ? 'GET' : 'POST', body, headers, redirect: 'manual' });
  const lines = linesOf(await response.text());
  return { status: response.status, headers: response.headers, lines, code: lines[0]?.error?.code };
}

function stall(api: FakeSequencer): () => void {
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  api.intercept = (items) => released.then(() => api.commit(items));
  return release;
}

test('relay: reads and refusals are those of the process that runs the lane', async () => {
  const { api, owner, relay } = await startPair();
  pushItems(api, 'one', 'x'.repeat(300_000));
  const ndjson = { 'content-type': 'application/x-ndjson' };
  const requests: [string, string?, Record<string, string>?][] = [
    ...['head', 'sync', 'blocks/1', 'blocks/9', 'blocks/x', 'blocks?from=1&to=1'].map((path): [string] => [path]),
    ...['items?to=1', 'items?cursor=1', 'head?chain=another'].map((path): [string] => [path]),
    ['query', '1'],
    ['submit', '{"Key":1}', ndjson],
    ['submit', 'x', { 'content-encoding': 'gzip' }],
    ['submit?wait=never', 'x'],
    ['submit', 'x'.repeat(2 ** 20)],
  ];
  for (const [path, ...rest] of requests) {
    const { status, lines } = await call(`${owner.url}/v1/lanes/m-1/${path}`, ...rest);
    expect(await call(`${relay.url}/lanes/m-1/v1/${path}`, ...rest), path).toMatchObject({ status, lines });
  }
  for (const path of ['items', 'status', 'blocks/1'])
    expect((await fetch(`${relay.lane}/${path}`, { method: 'HEAD' })).status).toBe(200);
  await until('no feed is left', () => relay.callers().readers + owner.callers().readers === 0);
});

test.each(['blocks/1', 'blocks/2', 'blocks/9', 'blocks?from=1', 'items', 'items?to=1', 'head', 'sync', 'terms'])(
  'relay: HEAD %s → the status and the length that the lane states',
  async (path) => {
    const { api, owner, relay } = await startPair();
    pushItems(api, 'one');
    pushItems(api, 'x'.repeat(300_000));
    const head = async (url: string) => {
      const [response] = await once(request(`${url}/${path}`, { method: 'HEAD', agent: false }).end(), 'response');
      return [response.statusCode, response.headers['content-length'], response.headers['content-type']];
    };
    expect(await head(relay.lane)).toEqual(await head(`${owner.url}/v1/lanes/m-1`));
  },
);

test.each([
  ['an item above the block size', 2, '', 'ITEM_TOO_LARGE'],
  ["a body above the lane's limit", 5, '', 'BODY_TOO_LARGE'],
  ['an item above the largest block size', 9, '', 'BODY_TOO_LARGE'],
  ['a body above the limit of any lane', 17, '', 'BODY_TOO_LARGE'],
  ["a malformed batch above the lane's limit", 5, '{}', 'BODY_TOO_LARGE'],
  ['an oversized line before a malformed one', 2, '{}', 'ITEM_TOO_LARGE'],
])('relay: %s → the 413 of the lane, with its limit', async (_name, mebibytes, lastLine, code) => {
  const { owner, relay } = await startPair();
  const body = `{"key":"k","data":"${'x'.repeat(mebibytes * 2 ** 20)}"}\n${lastLine}`;
  const headers = { 'content-type': 'application/x-ndjson' };
  const { status, lines } = await call(`${owner.url}/v1/lanes/m-1/submit`, body, headers);
  expect(await call(`${relay.lane}/submit`, body, headers)).toMatchObject({ status, lines, code });
});

test.each([
  ['head', undefined, undefined],
  ['submit', '', undefined],
  ['submit', 'x', '100-continue'],
])(
  'relay: %s with the body %j → Via is extended, Expect is %s, and hop-by-hop fields end',
  async (path, body, expectation) => {
    const target = createHttpServer((_request, response) => {
      response.writeHead(200, { 'seq-id': 'a', connection: 'x-hop', 'x-hop': '1' }).end('{"height":1}');
    });
    onTestFinished(() => void target.close().closeAllConnections());
    await once(target.listen(0, '127.0.0.1'), 'listening');
    const relay = await startRelay({ a: `http://127.0.0.1:${(target.address() as AddressInfo).port}` });
    const headers = {
      via: '1.0 front',
      connection: 'close, x-hop',
      'x-hop': '1',
      te: 'trailers',
      'idempotency-key': 'k',
    };
    const sent = request(`${relay.lane}/${path}`, { method: body === undefined ? 'GET' : 'POST', headers }).end(body);
    const [[received], [response]] = await Promise.all([once(target, 'request'), once(sent, 'response')]);
    const valuesOf = (names: string[]) => names.map((name) => received.headers[name]);
    expect(valuesOf(['via', 'expect'])).toEqual(['1.0 front, 1.1 seq', expectation]);
    // The relay states the options of its own connection, not those of its caller's.
    expect(received.headers.connection).toBe('keep-alive');
    expect([...valuesOf(['x-hop', 'te']), response.headers['x-hop']].filter(Boolean)).toEqual([]);
  },
);

test.each(['submit', 'query'])(
  "relay: the sequencers' token is replaced under a %s → it is sent again",
  async (path) => {
    const { api, owner } = await startPair({ tokens: () => [fullToken('new')] });
    const sent: string[] = [];
    // The relay reads its file again after the owner has refused the old token.
    const relay = await startRelay(
      { a: owner.url },
      {
        tokens: () => [fullToken(sent.length === 0 ? 'old' : 'new'), fullToken('caller')],
        outgoingTls: () => (sent.push('attempt'), {}),
      },
    );
    const { status } = await call(`${relay.lane}/${path}`, '1', { authorization: 'Bearer caller' });
    expect([status, api.items.length]).toEqual(path === 'submit' ? [200, 1] : [501, 0]);
  },
);

test('relay: a submission passes a follower once, and later ones go to its leader', async () => {
  const { api, owner } = await startPair();
  const follower = laneNamed('m-1', 'b');
  follower.state = { ...api.state, role: 'follower' };
  const second = await serveLanes([follower]);
  const relay = await startRelay({ b: second.url, a: owner.url });
  for (const duplicates of '01') {
    const { headers, lines } = await call(`${relay.lane}/submit?wait=result`, 'x', { 'idempotency-key': 'k' });
    expect(lines).toMatchObject([{ height: 1, resultCode: 'RESULT_NO_CHILD' }]);
    expect(['id', 'leader', 'duplicates'].map((name) => headers.get(`seq-${name}`))).toEqual([
      'relay',
      'a',
      duplicates,
    ]);
  }
  expect((await call(`${relay.lane}/trace?key=k`)).lines).toMatchObject([{ item: { height: 1 } }]);
  expect((await call(`${second.url}/v1/lanes/m-1/trace?key=k`)).lines[0].submissions).toMatchObject([
    { from: 'sequencer' },
  ]);
});

test('relay: it is neither a leader nor a copy, and other lanes stay 404', async () => {
  const { relay } = await startPair();
  const status = { id: 'relay', role: 'follower', leaseMs: 0, ready: false, leader: { id: 'a' }, relayedFrom: 'a' };
  expect((await call(`${relay.lane}/status`)).lines).toMatchObject([status]);
  expect(await askStoreStatus(relay.url, { lane: 'm-1' }, 30_000)).toMatchObject({ code: 'LANE_NOT_FOUND' });
  expect((await call(`${relay.lane}/blocks?from=1`, undefined, { 'seq-replication': '1' })).status).toBe(404);
  const snapshots = peerSnapshots(`${relay.url}/lanes/m-1`, {}, new AbortController().signal);
  await expect(snapshots.list()).rejects.toBeInstanceOf(PeerLacksLane);
  for (const path of ['other/status', 'm-absent/status'])
    expect((await call(`${relay.url}/v1/lanes/${path}`)).code, path).toBe('LANE_NOT_FOUND');
  expect((await call(`${relay.url}/v1/lanes`)).lines[0]).not.toHaveProperty('cluster');
  expect((await call(`${relay.url}/v1/lanes?scope=cluster`)).lines[0]).toMatchObject({
    lanes: [{ lane: 'm-own' }],
    cluster: [{ lane: 'm-1', group: 'two' }, { group: 'one' }, { group: null }],
  });
});

test('relay: an address leads back to the relay, or to another cluster → 503, and nothing is submitted', async () => {
  const urls = { a: '' };
  const relay = await startRelay(urls);
  urls.a = relay.url;
  expect(await call(`${relay.lane}/submit`, 'x')).toMatchObject({ status: 503, code: 'NO_LEADER' });
  const events = await openFeed(`${relay.lane}/items`, { accept: 'text/event-stream' });
  expect([events.status, await events.ended]).toEqual([200, expect.stringContaining('NO_LEADER')]);
  const stranger = laneNamed('m-1', 'a');
  stranger.state.cluster = 'another.1';
  urls.a = (await serveLanes([stranger])).url;
  expect(await call(`${relay.lane}/submit`, 'x')).toMatchObject({ status: 503, code: 'LEADER_ADDRESS' });
  expect(stranger.calls).toEqual([]);
});

test('relay: the first process hangs → a keyed item goes to the next one, and so do later requests', async () => {
  const { api, owner } = await startPair();
  const hung = createServer((socket) => socket.resume().on('error', () => undefined)).listen(0, '127.0.0.1');
  onTestFinished(() => void hung.close());
  await once(hung, 'listening');
  const relay = await startRelay({ b: `http://127.0.0.1:${(hung.address() as AddressInfo).port}`, a: owner.url });
  expect((await call(`${relay.lane}/submit`, 'x', { 'idempotency-key': 'k' })).status).toBe(200);
  expect((await call(`${relay.lane}/submit`, 'y')).status).toBe(200);
  expect(api.items.map(({ text }) => text)).toEqual(['x', 'y']);
});

test('relay: scopes come first, and a feed ends with its token', async () => {
  const full: HttpToken = { token: 'full', scopes: ['submit', 'read', 'metrics'] };
  let tokens: [HttpToken, ...HttpToken[]] = [full, { token: 'reader', scopes: ['read'] }];
  const { api, relay } = await startPair({ tokens: () => tokens });
  const headers = { authorization: 'Bearer reader' };
  expect((await call(`${relay.lane}/submit`, 'x')).status).toBe(401);
  expect((await call(`${relay.lane}/submit`, 'x', headers)).status).toBe(403);
  expect(api.calls).toEqual([]);
  const feed = await openFeed(`${relay.lane}/items`, headers);
  pushItems(api, 'allowed');
  await until('the item', () => feed.text().includes('allowed'));
  tokens = [full];
  pushItems(api, 'secret');
  expect(linesOf(await feed.ended)).toMatchObject([{ data: 'allowed' }, { error: { code: 'TOKEN_NEEDED' } }]);
});

test('relay: a flooded lane gets BUSY and TOO_MANY_FEEDS, and a local lane is still served', async () => {
  const { api, relay } = await startPair({ limits: { maxHeldBytes: 1000, maxFeeds: 2 } });
  const release = stall(api);
  const held = call(`${relay.lane}/submit`, 'x'.repeat(900));
  await until('the first item', () => api.calls.length === 1);
  expect((await call(`${relay.lane}/submit`, 'x'.repeat(900))).code).toBe('BUSY');
  expect((await call(`${relay.url}/v1/lanes/m-own/submit`, 'x'.repeat(900))).status).toBe(200);
  expect((await openFeed(`${relay.lane}/items`)).status).toBe(200);
  expect((await call(`${relay.lane}/items`)).code).toBe('TOO_MANY_FEEDS');
  release();
  expect((await held).status).toBe(200);
});

test('relay: it drains → feeds and new requests get the address of the lane', async () => {
  const drain = new AbortController();
  const { owner, relay } = await startPair({ lanes: { draining: drain.signal } });
  const feed = await openFeed(`${relay.lane}/items`);
  drain.abort();
  const lines = [{ error: { code: 'LANE_MOVED', url: `${owner.url}/lanes/m-1` } }];
  expect(linesOf(await feed.ended)).toMatchObject(lines);
  expect(await call(`${relay.lane}/submit`, 'x')).toMatchObject({ status: 503, lines });
});

test('metrics: every group is shown, also one without a process', async () => {
  const { relay } = await startPair();
  const text = await (await fetch(`${relay.url}/metrics`)).text();
  expect(text.replace(/,cluster=[^}]*/g, '').match(/^seq_group_(info|processes|lanes).*/gm)).toEqual([
    'seq_group_info{group="one"} 1',
    'seq_group_processes{group="one"} 0',
    'seq_group_processes{group="two"} 1',
    'seq_group_lanes{group="one"} 1',
    'seq_group_lanes{group="two"} 1',
  ]);
});

test('the lane has not started, or the registry is unknown → 503 for the lanes of the pattern', async () => {
  const { url } = await startRelay({}, { lanes: { get: () => undefined, isListed: () => false } });
  for (const [lane, status] of Object.entries({ 'm-own': 503, 'm-unknown': 503, other: 404 }))
    expect((await call(`${url}/v1/lanes/${lane}/submit`, 'x')).status, lane).toBe(status);
});

test('a lane has failed in this process → 503, or another process of the group serves it', async () => {
  const lanes = { get: () => undefined, failedLanes: () => ['m-own'] };
  const submit = ({ url }: { url: string }) => call(`${url}/v1/lanes/m-own/submit`, 'x');
  expect(await submit(await startRelay({}, { lanes }))).toMatchObject({ status: 503, code: 'STATE_NOT_READY' });
  const sibling = await serveLanes([laneNamed('m-own', 'a')]);
  expect((await submit(await startRelay({ a: sibling.url }, { lanes }))).status).toBe(200);
});

test('relay: a released client knows only the relay → it submits and reads', async () => {
  const library = pathToFileURL(join(builtRelease(PREVIOUS), 'dist/index.js')).href;
  const { SequencerClient } = (await import(library)) as typeof import('../../../../src/index.js');
  const { api, relay } = await startPair();
  api.state.leader!.url = `http://127.0.0.1:${await freePort()}`;
  const client = new SequencerClient({ urls: [relay.url], lane: 'm-1' });
  onTestFinished(() => client.close());
  for (const key of 'xy') await client.submit({ key, data: key });
  const heights = [];
  for await (const { height } of client.follow({ from: 2, to: 2 })) heights.push(height);
  expect(heights).toEqual([2]);
  expect(await client.head()).toMatchObject({ height: 2 });
});

test("relay: the sequencers' token is rotated → a released client reads on", async () => {
  const library = pathToFileURL(join(builtRelease(PREVIOUS), 'dist/index.js')).href;
  const { SequencerClient } = (await import(library)) as typeof import('../../../../src/index.js');
  const { api, owner, relay, rotate } = await startRotatingPair();
  const client = new SequencerClient({ urls: [relay.url], lane: 'm-1', token: 'reader' });
  onTestFinished(() => client.close());
  pushItems(api, 'before');
  const feed = client.follow({ from: 2 })[Symbol.asyncIterator]();
  const first = feed.next();
  await until('the feed', () => owner.callers().readers === 1);
  rotate();
  pushItems(api, 'after');
  expect((await first).value).toMatchObject({ height: 2 });
  await feed.return?.();
});
