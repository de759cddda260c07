// The leader publishes its view of each node in its presence record. In virtual time.
import { expect, test } from 'vitest';
import { readNodeProblems } from '../../../src/core/format/heartbeat/node-problems.js';
import { factOf } from '../../../src/core/format/heartbeat/presence.js';
import type { RefusalReason } from '../../../src/core/protocol/types.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

async function running({ readmit = true, rests = false } = {}) {
  const cluster = new VirtualCluster({ rests });
  const leader = cluster.start('seq-a', undefined, { readmit });
  await cluster.until(() => cluster.leader() === leader, 2000);
  cluster.start('seq-b');
  await cluster.clock.advance(1000);
  const r1 = new MemoryNode(cluster.servers[0]!, IDENTITY, cluster.clock);
  const record = async (id: string) => {
    await cluster.clock.advance(3000);
    const reply = r1.call({ script: 'inspect' }, 100);
    await cluster.clock.advance(5);
    const view = await reply;
    return view.outcome === 'accepted' ? view.value.sequencers.find((one) => one.id === id) : undefined;
  };
  const problems = async () =>
    factOf(await record('seq-a'), 'nodeProblems')?.map(({ node, kind, code }) => `${node} ${kind} ${code}`.trim());
  return { cluster, leader, record, problems };
}

/** r3 answers probes and rejects every other call. Returns the function that ends this. */
function rejectWrites({ nodes }: VirtualSequencer, reason: RefusalReason): () => void {
  const port = nodes[2]!;
  const { call, backfill } = port;
  const refusal = { outcome: 'refused', reason, detail: {} } as const;
  port.call = (one, limitMs) => (one.script === 'inspect' ? call(one, limitMs) : Promise.resolve(refusal));
  port.backfill = () => Promise.resolve([refusal]);
  return () => void Object.assign(port, { call, backfill });
}

test('leader view: a healthy cluster → an empty list from the leader, and no list from a follower', async () => {
  const { record, problems } = await running();
  expect(await problems()).toEqual([]);
  expect(factOf(await record('seq-b'), 'nodeProblems')).toBeUndefined();
  expect(factOf(await record('seq-b'), 'readmit')).toBe(true);
});

test.each([false, true])('leader view: r3 is cut off from the leader (resting: %s) → unreachable', async (rests) => {
  const { leader, problems } = await running({ rests });
  leader.nodes[2]!.setCut(true);
  expect(await problems()).toEqual(['r3 unreachable TIMEOUT']);
  leader.nodes[2]!.setCut(false);
  expect(await problems()).toEqual([]);
});

test.each(['NOPERM', 'MISCONF'] as const)('leader view: r3 rejects writes with %s → refused', async (reason) => {
  const { leader, problems } = await running();
  const restore = rejectWrites(leader, reason);
  expect(await problems()).toEqual([`r3 refused ${reason}`]);
  restore();
  expect(await problems()).toEqual([]);
});

test.each([
  [true, []],
  [false, ['r3 not-admitted NO_READMIT']],
])('leader view: r3 loses its data (readmit: %s) → %j', async (readmit, expected) => {
  const { cluster, record, problems } = await running({ readmit });
  cluster.servers[2]!.restart('none');
  expect(await problems()).toEqual(expected);
  expect(factOf(await record('seq-a'), 'readmit')).toBe(readmit);
});

test('leader view: the copy to an empty r3 is slow → readmitting', async () => {
  const { cluster, leader, problems } = await running();
  leader.nodes[2]!.takes = (blocks) => (blocks > 1 ? 10_000 : 0);
  cluster.servers[2]!.restart('none');
  expect(await problems()).toEqual(['r3 readmitting']);
});

test.each([
  ['not JSON', undefined],
  ['{}', undefined],
  ['[null, {"node":"r1","kind":"of a later release","code":"","detail":""}]', []],
])('leader view: the record holds %s → %j', (text, expected) => {
  expect(readNodeProblems(text)).toEqual(expected);
});
