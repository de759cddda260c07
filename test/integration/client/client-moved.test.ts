// @module-tag slow
// Callers that know only the address of one process of a fleet, while it is drained, restarts or closes their lane.
import { afterEach, expect, test } from 'vitest';
import { movedTo } from '../../../src/core/sequencer-api/forwarding-addresses.js';
import type { LaneDirectory } from '../../../src/core/host/directory.js';
import { startHttpServer } from '../../../src/adapters/http-server/server.js';
import { peerArchive } from '../../../src/core/read/tail-peer.js';
import { SequencerClient } from '../../../src/index.js';
import { FakeSequencer } from '../../support/memory/fake-sequencer.js';
import { directoryOf } from '../../support/network/http-server.js';
import { askStores } from '../../../src/core/change/repair/store-copies.js';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function start(id: string) {
  const api = new FakeSequencer(id);
  api.state = { lane: 'x' };
  for (const text of ['one', 'two']) api.push(Buffer.from(text));
  const drain = new AbortController();
  const lanes: LaneDirectory = { ...directoryOf([api], 4096), get: () => api, draining: drain.signal };
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ lanes, listen, bounds: { closeMs: 50 } });
  closers.push(() => server.close());
  return { api, lanes, drain, server, url: `${server.url}/lanes/x` };
}

async function fleet(giveUpMs = 60_000) {
  const a = await start('a');
  const b = await start('b');
  const client = new SequencerClient({ urls: [a.server.url], lane: 'x', giveUpMs });
  closers.push(() => client.close());
  const move = (): void => {
    a.drain.abort();
    a.api.become({ lane: 'x', role: 'follower', leader: { id: 'b', epoch: 8, url: b.url } });
  };
  return { a, b, client, move };
}

const CALLS = Object.entries<(client: SequencerClient) => Promise<unknown>>({
  submit: (client) => client.submit({ key: 'k', data: 'v' }),
  head: (client) => client.head(),
  follow: async (client) => {
    for await (const block of client.follow({ from: 2, to: 2 })) expect(block.height).toBe(2);
  },
});

test.each(CALLS)('%s at a drained process → it goes on at the new leader, and so do later calls', async (_, call) => {
  const { a, b, client, move } = await fleet();
  move();
  await call(client);
  await a.server.close();
  for (const [, later] of CALLS) await later(client);
  expect([a.api.items.length, b.api.items.length]).toEqual([0, 1]);
});

test('the lane moves under an open feed → each height once', async () => {
  const { b, client, move } = await fleet();
  b.api.push(Buffer.from('three'));
  const heights = [];
  for await (const { height } of client.follow({ from: 2, to: 3 })) if (heights.push(height) === 1) move();
  expect(heights).toEqual([2, 3]);
});

test('the named address is silent while the drained process ends → it is asked again', async () => {
  const { a, b, client, move } = await fleet();
  move();
  await client.head();
  b.lanes.get = () => undefined;
  a.api.become({ lane: 'x' });
  await client.head();
  await a.server.close();
  b.lanes.get = () => b.api;
  expect(await client.head()).toMatchObject({ height: 2 });
});

test('the named address is dead, and the given one is of another cluster now → WRONG_CLUSTER', async () => {
  const { a, b, client, move } = await fleet(5000);
  move();
  await client.head();
  await b.server.close();
  a.api.become({ lane: 'x', cluster: 'other.1' });
  await expect(client.head()).rejects.toMatchObject({ code: 'WRONG_CLUSTER' });
});

test('a follower on loopback names a leader on another host → the token stays here', async () => {
  const { api, server } = await start('a');
  api.become({ lane: 'x', role: 'follower', leader: { id: 'b', epoch: 8, url: 'http://b.invalid' } });
  const client = new SequencerClient({ urls: [server.url], lane: 'x', token: 'secret', giveUpMs: 0 });
  closers.push(() => client.close());
  await expect(client.head()).rejects.toMatchObject({ why: expect.stringContaining('the token is not sent') });
});

test('the lane has moved to a process without --http → submit says so', async () => {
  const { a, client } = await fleet(300);
  a.api.become({ lane: 'x', role: 'follower', leader: { id: 'b', epoch: 8, url: '' } });
  await expect(client.submit({ key: 'k', data: '' })).rejects.toMatchObject({
    why: expect.stringContaining('the leader b advertises no HTTP address'),
  });
});

test('--peer names a drained process → its blocks come from the new leader', async () => {
  const { a, move } = await fleet();
  move();
  const heights = [];
  for await (const { height } of peerArchive('', a.url, { limitMs: 60_000, followsMoves: true }).read(1, 2, undefined))
    heights.push(height);
  expect(heights).toEqual([1, 2]);
});

test('a repair asks the store of a drained process → no answer, and never the block of another store', async () => {
  const { a, move } = await fleet();
  move();
  const copies = await askStores(
    [peerArchive('a', a.url, { limitMs: 60_000 })],
    { sequencers: [], absent: [] },
    [1],
    undefined,
  );
  expect(copies).toMatchObject([{ id: 'a', hash: null, answered: false }]);
});

test.each([{ lane: 'y' }, { lane: 'x', cluster: 'other.1' }])(
  'the named address is of %o → not used',
  async (state) => {
    const { b, client, move } = await fleet(300);
    b.api.state = state;
    move();
    for (const [, call] of CALLS) await expect(call(client)).rejects.toMatchObject({ changed: 'nothing' });
    expect(b.api.calls).toEqual([]);
  },
);

test.each(CALLS)('%s: the lane stops for a moment after its status was read → it is tried again', async (_, call) => {
  const { a, client } = await fleet();
  let asked = 0;
  a.lanes.get = () => ((asked += 1) === 2 ? undefined : a.api);
  await call(client);
  expect(asked).toBeGreaterThan(2);
});

test.each(CALLS)('%s of a removed lane → LANE_REMOVED', async (_, call) => {
  const { a, client } = await fleet();
  Object.assign(a.lanes, { get: () => undefined, isClosed: () => true });
  await expect(call(client)).rejects.toMatchObject({ code: 'LANE_REMOVED', exit: 76 });
});

test('a closed lane whose sequencer has not finished stopping → LANE_REMOVED, which is not retryable', async () => {
  const { url, lanes, api } = await start('a');
  api.become({ lane: 'x', role: 'stopping', leader: null, ready: false });
  lanes.isClosed = () => true;
  const answer = await fetch(`${url}/v1/submit`, { method: 'POST', body: 'late' });
  expect(await answer.json()).toMatchObject({ error: { code: 'LANE_REMOVED', retryable: false } });
});

test.each([{}, { lane: 'typo', giveUpMs: 0 }])('submit to a fleet with %o → LANE_NOT_FOUND', async (options) => {
  const { server, lanes } = await start('a');
  lanes.get = () => undefined;
  const client = new SequencerClient({ urls: [server.url], ...options });
  closers.push(() => client.close());
  await expect(client.submit({ key: 'k', data: '' })).rejects.toMatchObject({ code: 'LANE_NOT_FOUND', exit: 66 });
});

test.each([
  ['https://a', 'https://b', true],
  ['http://a', 'https://b', true],
  ['HTTPS://a', 'http://b', false],
  ['http://a', 'file:///etc', false],
  ['http://a', '', false],
  ['http://127.0.0.1:1', 'http://[::1]:2', true],
  ['http://localhost:1', 'http://b', false],
])('%s names %s → followed: %s', (from, url, followed) => {
  expect(movedTo(from, { code: 'LANE_MOVED', message: '', why: '', facts: { url } })).toBe(followed ? url : null);
});
