// What the digest of `seq repair --lanes` depends on, in virtual time.
import { expect, test } from 'vitest';
import { digestOfLanes } from '../../../src/core/change/lanes-digest.js';
import { planRepair } from '../../../src/core/change/repair/plan.js';
import { plannedRepair, type RepairOptions } from '../../../src/core/change/repair/repair.js';
import { steadyDigest } from '../../../src/core/change/repair/steady-digest.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster } from '../../support/memory/virtual-cluster.js';

async function ledLane() {
  const cluster = new VirtualCluster({ nodes: 3, limits: { retainBlocks: 1000 } });
  const { sequencer } = cluster.start('a');
  const { servers, clock } = cluster;
  await cluster.until(() => servers.every(({ state }) => state.entries.length > 5), 30_000, 'some blocks');
  const corrupt = (node: number) => {
    const { entries } = servers[node]!.state;
    entries[2] = { ...entries[2]!, damage: 'its hash does not match its content' };
  };
  const nodes = servers.map((server) => new MemoryNode(server, IDENTITY, clock));
  const options = { nodes, clock, lane: '', limitMs: 50, expectedCluster: IDENTITY.cluster, choose: [], without: [], progress: () => {} } as unknown as RepairOptions; // prettier-ignore
  const read = async () => {
    let isRead = false;
    const reading = plannedRepair(options).finally(() => (isRead = true));
    await cluster.until(() => isRead, 30_000, 'the plan');
    const { plan, evidence } = await reading;
    return { plan, evidence, steady: steadyDigest(plan, evidence) };
  };
  return { cluster, sequencer, options, corrupt, read };
}

test.each([
  { lane: 'an intact lane', isDamaged: false },
  { lane: 'a damaged lane', isDamaged: true },
])('a node of $lane lags behind the leader → the steady digest stays', async ({ isDamaged }) => {
  const { options, corrupt, read } = await ledLane();
  if (isDamaged) corrupt(0);
  const { plan, evidence, steady } = await read();
  expect(steady !== undefined).toBe(isDamaged);

  const behind = evidence.nodes.map((node, at) =>
    at === 2 ? { ...node, lacks: 2, view: { ...node.view!, head: evidence.top.height - 2 } } : node,
  );
  const lagging = { ...evidence, nodes: behind };
  const planWithLag = planRepair(lagging, options);
  expect(planWithLag.steps.at(-1)).toMatchObject({ kind: 'backfill' });
  expect(planWithLag.digest).not.toBe(plan.digest);
  expect(steadyDigest(planWithLag, lagging)).toBe(steady);
});

test("another leader changes the lane's digest only; more damage changes the steady digest too", async () => {
  const { cluster, sequencer, corrupt, read } = await ledLane();
  cluster.start('b');
  // A standby that meets the damage while it catches up has the node rebuilt.
  await cluster.clock.advance(1000);
  corrupt(0);
  const before = await read();
  void sequencer.stop('STOPPED', 'test');
  await cluster.clock.advance(5000);
  const after = await read();
  expect([before.plan.hand, after.plan.hand]).toMatchObject([{ leader: { id: 'a' } }, { leader: { id: 'b' } }]);
  expect(after.plan.steps).toMatchObject([{ node: 'r1', kind: 'replace' }]);
  expect(after.plan.digest).not.toBe(before.plan.digest);
  expect(after.steady).toBe(before.steady);
  corrupt(1);
  expect((await read()).steady).not.toBe(before.steady);
});

test('the digest of a fleet covers the names and digests of the lanes with steps, in any order', () => {
  const a = { name: 'a', digest: '1' };
  const b = { name: 'b', digest: '2' };
  expect(digestOfLanes([b, { name: 'c' }, a])).toBe(digestOfLanes([a, b]));
  const others = [[a], [a, { ...b, digest: '3' }], [a, { ...b, name: 'c' }]];
  for (const lanes of others) expect(digestOfLanes(lanes)).not.toBe(digestOfLanes([a, b]));
});
