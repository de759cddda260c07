// Does a follower let quick blocks gather between two reads, and is it as ready as before (docs/PROTOCOL.md section 7)?
import { expect, it, vi } from 'vitest';
import { pause } from '../../../src/core/base/pause.js';
import type { Clock } from '../../../src/core/ports/ports.js';
import { MAX_ADOPT } from '../../../src/core/lane/lead/leadership.js';
import { ReadIndex } from '../../../src/core/routing/read-index.js';
import { TIMES } from '../../../src/core/timings/times.js';
import { MemoryStore } from '../../support/memory/memory-store.js';
import { CLUSTER, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

/** One caller submits an item each `everyMs`, until the follower has seen the nodes at that pace. */
async function busy(everyMs: number, retainBlocks: number) {
  const cluster = new VirtualCluster({ eager: true, limits: { retainBlocks } });
  const start = (id: string) =>
    cluster.start(id, new MemoryStore({ cluster: CLUSTER, lane: '', clock: cluster.clock, syncMs: 0 }));
  const a = start('seq-a');
  await cluster.until(() => cluster.leader() === a, 4000, 'a leader');
  const b = start('seq-b');
  await cluster.until(() => b.sequencer.status().ready, 4000, 'the follower is ready');
  let reads = 0;
  const node = b.nodes[0]!;
  const { tail } = node;
  node.tail = (...question) => ((reads += 1), tail(...question));
  const run = async (blocks: number) => {
    const seen = { mostBehind: 0, alwaysReady: true };
    reads = 0;
    for (let at = 0; at < blocks; at += 1) {
      void a.sequencer.submit([{ data: Buffer.from('item') }]);
      await cluster.clock.advance(everyMs);
      seen.mostBehind = Math.max(seen.mostBehind, a.store.head().height - b.store.head().height);
      seen.alwaysReady &&= b.sequencer.status().ready;
    }
    return { ...seen, readsPerBlock: reads / blocks };
  };
  await run(Math.ceil(300 / everyMs));
  return { cluster, a, b, run };
}

// prettier-ignore
it.each([
  // a block each (ms), retained blocks, most reads for a block, most blocks behind
  [0.5,  1000, 0.07, 24],
  [2,    1000, 0.07, 24],
  [8,    1000, 0.25, 6],
  [30,   1000, 1.2,  0],
  [2,    12,   0.5,  3],
  [2,    2,    1.2,  0],
])('a block each %d ms, %d retained → at most %d reads for each, at most %d behind', async (ms, kept, reads, lag) => {
  const { cluster, a, b, run } = await busy(ms, kept);
  const { readsPerBlock, mostBehind, alwaysReady } = await run(300);
  expect(readsPerBlock).toBeLessThanOrEqual(reads);
  expect(mostBehind).toBeLessThanOrEqual(lag);
  expect(alwaysReady).toBe(true);
  expect(b.events.filter(({ type }) => type === 'alarm')).toEqual([]);
  await cluster.clock.advance(TIMES.gatherMs);
  expect(b.store.head().hash).toBe(a.store.head().hash);
});

it('a reader follows the follower → no block waits', async () => {
  const { b, run } = await busy(2, 1000);
  const stop = new AbortController();
  let last = b.store.head().height;
  void (async () => {
    for await (const { height } of b.sequencer.follow(last + 1, stop.signal)) last = height;
  })();
  await run(20);
  expect(await run(100)).toMatchObject({ mostBehind: 0 });
  expect(last).toBe(b.store.head().height);
  stop.abort();
});

/** Runs until the follower lacks more blocks than a promotion could adopt. */
async function deepInPause() {
  const made = await busy(2, 1000);
  while (made.a.store.head().height - made.b.store.head().height <= MAX_ADOPT + 2) await made.run(1);
  return made;
}

it.each([
  ['a reader', ({ sequencer }, height) => sequencer.follow(height, AbortSignal.any([]))[Symbol.asyncIterator]().next()],
  [
    'a query',
    ({ sequencer }, height, clock) => new ReadIndex(sequencer, { readMs: 1000, clock } as never).expect(height),
  ],
] satisfies [string, (b: VirtualSequencer, height: number, clock: Clock) => unknown][])(
  '%s begins to wait during a pause → the gathered blocks come at once',
  async (_who, wait) => {
    const { cluster, a, b } = await deepInPause();
    const { height } = a.store.head();
    void wait(b, height, cluster.clock);
    await cluster.clock.advance(1);
    expect(b.store.head().height).toBe(height);
  },
);

it('a probe overtakes the reads of the gathered blocks → the follower stays ready, and takes over', async () => {
  const { cluster, a, b } = await deepInPause();
  for (const node of b.nodes) {
    const { tail } = node;
    node.tail = async (...question) => (await pause(cluster.clock, 1), tail(...question));
    const { call } = node;
    node.call = async (...question) => (await pause(cluster.clock, 0.6), call(...question));
  }
  void a.sequencer.stop('SIGTERM', 'a test');
  for (let ms = 0; ms < 10; ms += 0.25) {
    await cluster.clock.advance(0.25);
    expect(b.sequencer.status().why).not.toMatch(/behind/);
  }
  expect(cluster.leader()).toBe(b);
});

it.each([0, 1, 2, 5, 10, 15, 20])(
  'the leader stops %d blocks into a pause → the follower has them when it promotes',
  async (blocks) => {
    const { cluster, a, b, run } = await busy(2, 1000);
    await run(blocks);
    const { height, hash } = a.store.head();
    const reads = b.nodes.map((node) => vi.spyOn(node, 'read'));
    void a.sequencer.stop('SIGTERM', 'a test');
    await cluster.until(() => cluster.leader() === b && b.store.head().height >= height, 15, 'the follower leads');
    expect(b.store.header(height)?.hash).toBe(hash);
    expect(b.events.filter(({ type }) => type === 'promotion-failed')).toEqual([]);
    for (const read of reads) expect(read).not.toHaveBeenCalled();
  },
);

it.each([0, 1, 2, 5, 10, 15, 20])(
  'the leader gives notice %d blocks into a pause → it commits on, and the follower promotes without a probe',
  async (blocks) => {
    const { cluster, a, b, run } = await busy(2, 1000);
    await run(blocks);
    const { height } = a.store.head();
    const notice = a.sequencer.giveNotice();
    expect(await run(8)).toMatchObject({ mostBehind: 0 });
    await notice;
    expect(a.store.head().height).toBe(height + 8);
    const call = vi.spyOn(b.nodes[0]!, 'call');
    void a.sequencer.stop('SIGTERM', 'a test');
    await cluster.until(() => cluster.leader() === b, 15, 'the follower leads');
    expect(call.mock.calls[0]![0].script).toBe('promote_leader');
  },
);

it('no release follows a notice → the follower stays one, and blocks gather again', async () => {
  const { a, b, run } = await busy(2, 1000);
  void a.sequencer.giveNotice();
  await run(150);
  expect((await run(300)).readsPerBlock).toBeLessThanOrEqual(0.25);
  expect(b.events.filter(({ type }) => type === 'role')).toEqual([]);
});
