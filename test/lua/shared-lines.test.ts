// Many lanes over the connections of one process to one server: what one lane is told is its own, and the server has
// at most six connections however many lanes there are.
import type { Redis } from 'ioredis';
import { afterAll, afterEach, onTestFinished, beforeAll, beforeEach, expect, test } from 'vitest';
import { genesisHash, makeBlock } from '../../src/core/format/chain/block.js';
import { PROCESS_LANE } from '../../src/core/format/heartbeat/process-lane.js';
import type { RedisNode } from '../../src/adapters/redis/node.js';
import { LinePool } from '../../src/adapters/redis/shared/lines.js';
import { leaseState, type Block } from '../../src/core/protocol/types.js';
import { until } from '../support/patience.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { A, IDENTITY, LIMIT, must, nodeOf, plainClient, TTL } from './fixture.js';

let server: RedisServer;
let redis: Redis;
let pool: LinePool;
beforeAll(async () => {
  server = await startRedis();
  redis = plainClient(server);
});
afterAll(async () => {
  redis.disconnect();
  await server.stop();
});
beforeEach(async () => {
  await redis.flushall();
  pool = new LinePool();
});
afterEach(() => pool.close());

const laneNode = (lane: string): RedisNode => nodeOf({ url: server.url, identity: { ...IDENTITY, lane }, pool });

/** A led node of that lane, with its first blocks. */
async function led(lane: string, count: number, bytes = 0): Promise<{ node: RedisNode; blocks: Block[] }> {
  const node = laneNode(lane);
  await must(node, { script: 'bootstrap_prepare', nonce: 'n' });
  const { challenge } = (await must(node, { script: 'inspect' })).value;
  await must(node, { script: 'bootstrap_commit', nonce: 'n', challenge: challenge ?? '' });
  await must(node, { script: 'promote_leader', owner: A, expectedEpoch: 0, ttlMs: TTL });
  await must(node, { script: 'claim', owner: A, epoch: 1 });
  const blocks: Block[] = [];
  for (let height = 1; height <= count; height++) {
    const parent = blocks[height - 2]?.hash ?? genesisHash('test', lane);
    blocks.push(makeBlock({ height, parent, timestamp: 1000, data: Buffer.from(`${lane} ${height}`.padEnd(bytes)) }));
    await write(node, blocks.at(-1)!);
  }
  return { node, blocks };
}
const write = (node: RedisNode, block: Block) =>
  must(node, { script: 'write_block', owner: A, epoch: 1, ttlMs: TTL, mode: 'append', block, entryEpoch: 1 });

async function connections(): Promise<number> {
  return (
    String(await redis.client('LIST'))
      .trim()
      .split('\n').length - 1
  );
}

test('shared lines: each lane reads its own stream, with its own record', async () => {
  const lanes = ['a', 'a-b', 'b'];
  const all = await Promise.all(lanes.map((lane, i) => led(lane, i + 1)));
  const read = await Promise.all(all.map(({ node }) => node.tail('0-0', 5000, 10)));
  read.forEach((reply, i) => {
    expect(reply).toMatchObject({ outcome: 'accepted', incarnation: 'n' });
    const entries = reply.outcome === 'accepted' ? reply.value.entries : [];
    expect(entries.map(({ hash }) => hash)).toEqual(all[i]!.blocks.map(({ hash }) => hash));
  });
});

test("shared lines: closing a port ends its own tail, and no other port's", async () => {
  const { node } = await led('a', 1);
  const first = node.tail('0-0', 600_000, 10);
  await laneNode('a').close();
  expect((await first).outcome).toBe('accepted');
  const second = node.tail('1-1', 600_000, 10);
  await node.close();
  expect((await second).outcome).toBe('unknown');
});

test('shared lines: the server cuts answers of more than two blocks → every lane gets its blocks', async () => {
  const all = await Promise.all(['a', 'b', 'c', 'd', 'e'].map((lane) => led(lane, 4, 100_000)));
  await redis.config('SET', 'client-output-buffer-limit', 'normal 250000 0 0');
  onTestFinished(async () => void (await redis.config('SET', 'client-output-buffer-limit', 'normal 0 0 0')));
  const reached = all.map(async ({ node }) => {
    let after = '0-0';
    for (let attempt = 0; attempt < 50 && after !== '4-1'; attempt++) {
      const reply = await node.tail(after, 5000, 10);
      if (reply.outcome === 'accepted') after = reply.value.lastId || after;
    }
    return after;
  });
  expect(await Promise.all(reached)).toEqual(all.map(() => '4-1'));
});

test('shared lines: an entry that comes later ends the wait of its own lane alone', async () => {
  const [a, b] = await Promise.all([led('a', 1), led('b', 1)]);
  const waits = { a: a.node.tail('1-1', 60_000, 10), b: b.node.tail('1-1', 300, 10) };
  // Nothing came in lane b: the answer still says whose data it is.
  expect(await waits.b).toMatchObject({ outcome: 'accepted', incarnation: 'n', value: { entries: [], lastId: '' } });
  const next = makeBlock({ height: 2, parent: a.blocks[0]!.hash, timestamp: 1000, data: Buffer.from('next') });
  await write(a.node, next);
  expect(await waits.a).toMatchObject({ value: { entries: [{ hash: next.hash }], lastId: '2-1' } });
});

test('shared lines: a lane that is wiped shows no incarnation, the other one goes on', async () => {
  const [a, b] = await Promise.all([led('a', 1), led('b', 1)]);
  await redis.del('seq:a:node:admission');
  expect(await a.node.tail('0-0', 1000, 10)).toMatchObject({ outcome: 'accepted', incarnation: '' });
  expect(await b.node.tail('0-0', 1000, 10)).toMatchObject({ outcome: 'accepted', incarnation: 'n' });
});

test('shared lines: a released lock is told to the listeners of that lane alone, until they leave', async () => {
  const [a, b] = await Promise.all([led('a', 1), led('b', 1)]);
  const heard: string[] = [];
  const stopA = a.node.onHint((hint) => heard.push(`a ${hint}`));
  b.node.onHint((hint) => heard.push(`b ${hint}`));
  const subscribed = async () => ((await redis.pubsub('CHANNELS', 'seq:*')) as string[]).sort();
  await expect.poll(subscribed).toEqual(['seq:a:hints', 'seq:b:hints']);
  await must(a.node, { script: 'release_lock', owner: A });
  await expect.poll(() => heard).toEqual(['a released']);
  stopA();
  await expect.poll(subscribed).toEqual(['seq:b:hints']);
  await must(b.node, { script: 'release_lock', owner: A });
  await expect.poll(() => heard).toEqual(['a released', 'b released']);
});

test('shared lines: fifty lanes → five connections; one lane that closes leaves them open', async () => {
  const before = await connections();
  const nodes = Array.from({ length: 50 }, (_, i) => laneNode(`t${i}`));
  for (const node of nodes) node.onHint(() => undefined);
  await Promise.all(
    nodes.flatMap((node) => [node.prepare(LIMIT), node.tail('0-0', 50, 1), node.call({ script: 'inspect' }, LIMIT)]),
  );
  expect((await connections()) - before).toBe(5);
  await nodes[0]!.close();
  expect(await nodes[1]!.call({ script: 'inspect' }, LIMIT)).toMatchObject({ outcome: 'accepted' });
  pool.close();
  await expect.poll(connections).toBe(before);
});

test('shared lines: the connection is lost → every lane sees another generation, and what waited is unknown', async () => {
  const [a, b] = await Promise.all([led('a', 1), led('b', 1)]);
  const before = [a, b].map(({ node }) => node.connectionGeneration);
  const waits = [a.node.tail('1-1', 60_000, 1), b.node.tail('1-1', 60_000, 1)];
  // A tail survives a connection that is lost between two XREADs. The transaction shows whether one was blocked.
  const isBlocked = (clients: unknown) => /flags=b .*cmd=xread/.test(String(clients));
  await until('a blocked XREAD to lose its connection', async () => {
    if (!isBlocked(await redis.client('LIST'))) return false;
    const replies = await redis.multi().client('LIST').call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes').exec();
    return isBlocked(replies![0]![1]);
  });
  for (const reply of await Promise.all(waits)) expect(reply.outcome).toBe('unknown');
  [a, b].forEach(({ node }, i) => expect(node.connectionGeneration).toBeGreaterThan(before[i]!));
  await expect.poll(() => a.node.call({ script: 'inspect' }, LIMIT)).toMatchObject({ outcome: 'accepted' });
});

const extension = { script: 'extend_lock', owner: A, epoch: 1, ttlMs: TTL } as const;

test('shared lines: calls of one moment → one script call, in which each lane is fenced by itself', async () => {
  const lanes = await Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map((lane) => led(lane, 1)));
  const together = () => Promise.all(lanes.map(({ node }) => node.call(extension, LIMIT)));
  await together();
  await redis.set('seq:b:leader:lock', 'other/1');
  await redis.set('seq:c:epoch:token', '2');
  await redis.set('seq:d:block:stream', 'no stream');
  await redis.hset('seq:e:node:admission', 'run', 'another+memory');
  await redis.config('RESETSTAT');
  const replies = await together();
  expect(await redis.info('commandstats')).toContain('cmdstat_evalsha:calls=1,');
  expect(replies.map((reply) => (reply.outcome === 'refused' ? reply.reason : reply.outcome))).toEqual([
    'accepted',
    'FENCING_ERROR',
    'FENCING_ERROR',
    'WRONG_TYPE',
    'NOT_ADMITTED',
    'accepted',
  ]);
  for (const [i, { node }] of lanes.entries()) expect(await node.call(extension, LIMIT)).toEqual(replies[i]);
});

test('shared lines: the calls of one lane keep their order among those of others', async () => {
  const [a, b] = await Promise.all([led('a', 1), led('b', 1)]);
  const release = { script: 'release_lock', owner: A } as const;
  await must(b.node, extension);
  await must(a.node, release);
  const [, ...own] = await Promise.all([
    a.node.call(release, LIMIT),
    b.node.call(extension, LIMIT),
    b.node.call(release, LIMIT),
  ]);
  expect(own).toMatchObject([{ outcome: 'accepted' }, { outcome: 'accepted' }]);
});

test('shared lines: the user lacks the keys of one lane → that lane alone is refused', async () => {
  await Promise.all([led('a', 1), led('b', 1)]);
  await redis.call('ACL', 'SETUSER', 'narrow', 'on', '>pw', '~seq:a:*', '+@all');
  const as = (lane: string) =>
    nodeOf({ url: server.url, identity: { ...IDENTITY, lane }, pool, username: 'narrow', password: 'pw' });
  const replies = await Promise.all(['a', 'b'].map((lane) => as(lane).call(extension, LIMIT)));
  expect(replies).toMatchObject([{ outcome: 'accepted' }, { reason: 'NOPERM' }]);
});

test('shared lines: a stream that stays quiet → it is read over a connection of its own, and its entry comes', async () => {
  const { node, blocks } = await led('a', 1);
  const waits = node.tail('1-1', 600_000, 10);
  const readers = async () => String(await redis.client('LIST')).match(/cmd=xread/g)?.length;
  await expect.poll(readers, { timeout: 60_000 }).toBe(2);
  await write(node, makeBlock({ height: 2, parent: blocks[0]!.hash, timestamp: 1000, data: Buffer.from('next') }));
  expect(await waits).toMatchObject({ value: { lastId: '2-1' } });
});

test('read_lease: it shows the state that a probe shows, so an unchanged lane is not probed again', async () => {
  const { node } = await led('a', 2);
  await must(node, { script: 'set_hold', by: 'op', reason: 'test', ttlMs: TTL });
  const state = leaseState((await must(node, { script: 'inspect' })).value);
  expect((await must(node, { script: 'read_lease' })).value).toMatchObject({ lock: { owner: A }, head: 2, state });
});

test("inspect: a lane's record lives by the record of that very process, and its last one by itself", async () => {
  const lane = laneNode('a');
  const processes = laneNode(PROCESS_LANE);
  const announce = (
    node: RedisNode,
    id: string,
    extra: Record<string, string>,
    role: 'follower' | 'stopping' = 'follower',
  ) =>
    must(node, {
      script: 'announce',
      ttlMs: TTL,
      presence: { id, role, extra, height: 7, version: '1', url: 'u', pid: 1, configDigest: '' },
    });
  const shown = async () => (await must(lane, { script: 'inspect' })).value;
  const absent = { sequencers: [], absent: [{ id: 'p' }] };
  await announce(lane, 'p+', { instance: 'one', seenAtMs: '1', why: 'ü "x"' });
  expect(await shown()).toMatchObject(absent);
  await announce(processes, 'p', { instance: 'one', seenAtMs: '2' });
  expect(await shown()).toMatchObject({
    sequencers: [{ id: 'p', height: 7, extra: { seenAtMs: '2', why: 'ü "x"' } }],
    absent: [],
  });
  await announce(processes, 'p', { instance: 'two' });
  expect(await shown()).toMatchObject(absent);
  await announce(lane, 'p+', { instance: 'one' }, 'stopping');
  expect((await shown()).sequencers).toMatchObject([{ id: 'p', role: 'stopping' }]);
});
