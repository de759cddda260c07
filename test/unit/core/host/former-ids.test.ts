// A sequencer under a new id deletes the heartbeats of its old one, unless another sequencer has used that id since.
import { expect, test, vi } from 'vitest';
import { nextFormerIds, nextHistory } from '../../../../src/core/base/run-history.js';
import { forgetFormerIds } from '../../../../src/core/host/former-ids.js';
import { orderCall } from '../../../../src/core/fleet/processes.js';
import { MemoryNode } from '../../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster } from '../../../support/memory/virtual-cluster.js';

test.each([
  ['it had stopped', { runsAgain: false, isCut: false }, false],
  ['a node is unreachable at first', { runsAgain: false, isCut: true }, false],
  ['the original of a cloned store runs on for a moment', { runsAgain: true, isCut: false }, true],
])('%s', async (_, { runsAgain, isCut }, isRemembered) => {
  const { clock, servers } = new VirtualCluster();
  const nodes = servers.map((server) => new MemoryNode(server, IDENTITY, clock));
  const settle = async <T>(work: Promise<T>[]): Promise<T[]> => (await clock.advance(100), Promise.all(work));
  const announce = () => settle(nodes.map((node) => node.call({ ...orderCall('old', '', ''), ttlMs: 3000 }, 100)));
  await announce();
  const former = { id: 'old', untilMs: clock.wall() };
  await clock.advance(100);
  if (runsAgain) await announce();
  const cut = vi.spyOn(nodes[2]!, 'call');
  if (isCut) cut.mockResolvedValue({ outcome: 'unknown', step: 'call', cause: 'cut' });
  const forgetting = forgetFormerIds([former], nodes, { clock, limitMs: 100 }, new AbortController().signal);
  await clock.advance(20_000);
  cut.mockRestore();
  await clock.advance(20_000);
  await forgetting;
  const replies = await settle(nodes.map((node) => node.call({ script: 'inspect' }, 100)));
  const remembered = replies.map((reply) => reply.outcome === 'accepted' && reply.value.absent?.map(({ id }) => id));
  expect(remembered).toEqual(nodes.map(() => (isRemembered ? ['old'] : [])));
});

test.each([
  ['the same id', 'b', 'b', 10, ['a']],
  ['a third id', 'b', 'c', 10, ['b', 'a']],
  ['the first id again', 'b', 'a', 10, ['b']],
  ['a day later', 'b', 'b', 86_400_000, []],
])('former ids: %s', (_, lastId, id, nowMs, expected) => {
  const before = { ...nextHistory(undefined, {}, 0), formerIds: [{ id: 'a', untilMs: 0 }] };
  expect(nextFormerIds(before, lastId, id, nowMs).map((one) => one.id)).toEqual(expected);
});
