// A recovery by release 0.1.0 wrote a block under epoch 0 when its store knew no epoch of it. Such an entry has the id
// `height-0`, the lowest of its height. Every reader must get it.
import { expect, test } from 'vitest';
import { runChecks } from '../../../src/core/inspect/report/check-read.js';
import { readHistory } from '../../../src/core/inspect/history/history.js';
import { oneLane } from '../../../src/core/inspect/survey/survey.js';
import { CHECKS } from '../../../src/core/inspect/view/check-answer.js';
import { followHead } from '../../../src/core/read/tail-follow.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const LIMITS = { marginWarn: 1, marginCrit: 0, lagWarn: 10, lagCrit: 100, nodesWarn: 1, nodesCrit: 3 };

/** seq-a leads, and the nodes hold the blocks of these heights under epoch 0. */
async function recovered(heights: readonly number[]) {
  const cluster = new VirtualCluster({ limits: { retainBlocks: 1000 } });
  const leader = cluster.start('seq-a');
  await cluster.until(() => leader.store.head().height >= 8, 20_000);
  for (const { state } of cluster.servers)
    state.entries = state.entries.map((entry) => (heights.includes(entry.height) ? { ...entry, epoch: 0 } : entry));
  const nodes = cluster.servers.map((server) => new MemoryNode(server, IDENTITY, cluster.clock));
  const done = async <T>(work: Promise<T>): Promise<T> => {
    let over = false;
    void Promise.allSettled([work]).then(() => (over = true));
    await cluster.until(() => over, 10_000);
    return work;
  };
  return { cluster, done, asked: { nodes, strangers: [], limitMs: 100, clock: cluster.clock } };
}

test.each([[[1]], [[4]], [[1, 2, 3]]])('epoch 0 at %j → a new follower gets the whole chain', async (heights) => {
  const { cluster } = await recovered(heights);
  const follower = cluster.start('seq-b');
  await cluster.until(() => follower.store.head().height >= 8, 2000);
  expect(follower.store.get(heights[0]!)?.hash).toBe(cluster.leader()!.store.get(heights[0]!)?.hash);
});

test('epoch 0 at the height where a tail begins → it yields that block', async () => {
  const { asked, done } = await recovered([4]);
  const blocks = followHead({ ...asked, configured: 3 }, { next: 4, parent: null, to: 4 });
  expect(await done(blocks.next())).toMatchObject({ done: false, value: { height: 4 } });
  await blocks.return({ next: 5, parent: null, configuration: null });
});

test('epoch 0 inside a term → every check is OK, and history counts the block', async () => {
  const { asked, done } = await recovered([4]);
  const { answers } = await done(runChecks(oneLane(asked), { checks: CHECKS, limits: LIMITS, depth: 20 }));
  expect(answers.filter(({ verdict }) => verdict !== 'OK')).toEqual([]);
  const { terms } = await done(readHistory({ ...asked, limit: 5, clean: (value) => value, progress: () => {} }));
  expect(terms).toMatchObject([{ heightFrom: 1, blocks: terms[0]!.heightTo }]);
});
