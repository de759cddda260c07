// What the digest of `seq repair --lanes` depends on, in virtual time.
import { expect, test } from 'vitest';
import { digestOfLanes } from '../../../src/core/change/lanes-digest.js';
import { planRepair } from '../../../src/core/change/repair/plan.js';
import { plannedRepair, type RepairOptions } from '../../../src/core/change/repair/repair.js';
import { steadyDigest } from '../../../src/core/change/repair/steady-digest.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster } from '../../support/memory/virtual-cluster.js';

test.each([
  { lane: 'an intact lane', isDamaged: false },
  { lane: 'a damaged lane', isDamaged: true },
])('a node of $lane lags behind the leader → the steady digest stays', async ({ isDamaged }) => {
  const cluster = new VirtualCluster({ nodes: 3 });
  cluster.start('a');
  const { servers, clock } = cluster;
  await cluster.until(() => servers.every(({ state }) => state.entries.length > 5), 30_000, 'some blocks');
  const { entries } = servers[0]!.state;
  if (isDamaged) entries[2] = { ...entries[2]!, damage: 'its hash does not match its content' };
  const nodes = servers.map((server) => new MemoryNode(server, IDENTITY, clock));
  const options = { nodes, clock, lane: '', limitMs: 50, expectedCluster: IDENTITY.cluster, choose: [], without: [], progress: () => {} } as unknown as RepairOptions; // prettier-ignore
  let isRead = false;
  const reading = plannedRepair(options).finally(() => (isRead = true));
  await cluster.until(() => isRead, 30_000, 'the plan');
  const { plan, evidence } = await reading;

  const behind = evidence.nodes.map((node, at) =>
    at === 2 ? { ...node, lacks: 2, view: { ...node.view!, head: evidence.top.height - 2 } } : node,
  );
  const lagging = { ...evidence, nodes: behind };
  const planWithLag = planRepair(lagging, options);
  expect(planWithLag.steps.at(-1)).toMatchObject({ kind: 'backfill' });
  expect(planWithLag.digest).not.toBe(plan.digest);
  expect(steadyDigest(planWithLag, lagging, options)).toBe(isDamaged ? plan.digest : undefined);
});

test('the digest of a fleet covers the names and digests of the lanes with steps, in any order', () => {
  const a = { name: 'a', digest: '1' };
  const b = { name: 'b', digest: '2' };
  expect(digestOfLanes([b, { name: 'c' }, a])).toBe(digestOfLanes([a, b]));
  const others = [[a], [a, { ...b, digest: '3' }], [a, { ...b, name: 'c' }]];
  for (const lanes of others) expect(digestOfLanes(lanes)).not.toBe(digestOfLanes([a, b]));
});
