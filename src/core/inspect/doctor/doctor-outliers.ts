// Finds the nodes whose epoch or clock is far from that of the others, with tighter limits than `seq status`. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice } from '../../errors/steps.js';
import { quorumOf } from '../../protocol/quorum.js';
import { MAX_EPOCH_LEAP } from '../../protocol/types.js';
import { deleteEpoch } from '../view/nodes/epochs.js';
import type { CheckedNode, DoctorObservation, DoctorOptions, DoctorTopic } from './doctor-finding.js';

export const OUTLIERS: DoctorTopic<Record<never, never>> = {
  findings: {},
  rule: (nodes, options) => [...ofEpochs(nodes, options), ...ofClocks(nodes, options)],
};

/**
 * A clock that jumps frees locks early or holds them too long. Safety does not depend on clocks (I9), but availability
 * does.
 */
function ofClocks(nodes: readonly CheckedNode[], { ttlMs }: DoctorOptions): DoctorObservation<never>[] {
  const read = nodes.flatMap((node) =>
    node.checkup.outcome === 'accepted' ? [{ id: node.id, at: node.checkup.value.clockMs }] : [],
  );
  const middle = [...read].sort((a, b) => a.at - b.at)[Math.floor(read.length / 2)]?.at ?? 0;
  return read
    .filter(({ at }) => Math.abs(at - middle) > Math.max(100, ttlMs / 10))
    .map(({ id, at }): DoctorObservation<never> => ({
      code: 'CLOCK_OFF',
      node: id,
      what: `its clock is ${Math.round(at - middle)} ms off the clocks of the other nodes`,
      fix: advice('chronyc tracking (on that host)'),
    }));
}

/** An epoch that no term has reached was written by hand. No leader has such an epoch, so the node takes no block. */
function ofEpochs(
  nodes: readonly CheckedNode[],
  { lane = DEFAULT_LANE, judged = [] }: DoctorOptions,
): DoctorObservation<never>[] {
  if (judged.some(({ code }) => code === 'NODE_FENCED')) return [];
  const admitted = nodes.flatMap(({ id, url, view }) =>
    view.outcome === 'accepted' && view.value.admission === 'admitted' ? [{ id, url, epoch: view.value.epoch }] : [],
  );
  const epochs = admitted.map(({ epoch }) => epoch).sort((a, b) => a - b);
  const reachedByAll = epochs[quorumOf(nodes.length) - 1] ?? Infinity;
  return admitted
    .filter(({ epoch }) => epoch > reachedByAll + MAX_EPOCH_LEAP)
    .map(({ id, url, epoch }) => ({
      code: 'NODE_FENCED',
      node: id,
      what: `its epoch ${epoch} was written by hand (the other nodes are at ${reachedByAll}), so it rejects all blocks`,
      fix: deleteEpoch(url, lane),
    }));
}
