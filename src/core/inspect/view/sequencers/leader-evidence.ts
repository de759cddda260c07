// Evidence of a working leader, for a command that reaches fewer than a quorum of the nodes (docs/PROTOCOL.md
// section 9). It only chooses between "no quorum" and "unknown". No change to the cluster relies on it. Pure.
import type { Height } from '../../../protocol/types.js';
import type { ClusterView } from '../cluster-view.js';
import { isLate, leaseTiming } from './lease.js';
import type { SequencerRow } from './presence.js';
import { canVote } from '../nodes/write-refusal.js';

type PartialView = Pick<ClusterView, 'nodes' | 'sequencers' | 'quorum'>;

/** The sequencer that renews its lease on time on a node that responded, and reports a quorum of usable nodes. */
export function findLeaderReportingQuorum({ nodes, sequencers, quorum }: PartialView): SequencerRow | undefined {
  const candidates = nodes.filter((node) => node.state === 'DOWN' || node.state === 'REFUSED' || canVote(node));
  return sequencers.find(({ id, alive, role, ttlMs, nodeProblems }) => {
    if (!alive || role !== 'leader' || ttlMs === null || nodeProblems === undefined) return false;
    const locks = nodes.filter(({ admitted, holder, lockStuck }) => admitted && holder === id && lockStuck === '');
    const isRenewing = locks.some((lock) => !isLate(ttlMs - (lock.ttlMs ?? 0), leaseTiming(id, sequencers)));
    const usable = candidates.filter((node) => !nodeProblems.some((problem) => problem.node === node.id));
    return isRenewing && usable.length >= quorum;
  });
}

/**
 * Whether a block above the heads of `before` is committed. A sequencer announces only committed heights, and a leader
 * writes a block only after its parent is committed.
 */
export function hasCommittedSince(before: PartialView, now: PartialView): boolean {
  const announced = (view: PartialView): Height => findLeaderReportingQuorum(view)?.height ?? 0;
  return Math.max(announced(now), maxHead(now) - 1) > Math.max(announced(before), maxHead(before));
}

function maxHead({ nodes }: PartialView): Height {
  return Math.max(0, ...nodes.map(({ admitted, head }) => (admitted ? (head ?? 0) : 0)));
}
