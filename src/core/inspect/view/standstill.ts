// Finds what keeps a lane from committing until an operator acts. Commands that examine only the streams or the epochs
// add it to their verdict, because a healthy part is misleading while no sequencer can lead. Pure.
import { distinct } from '../../errors/steps.js';
import { isWorse, type Assessment } from '../../errors/verdicts.js';
import type { ClusterView, Finding, ReasonCode } from './cluster-view.js';
import { canLead } from './sequencers/why-unable.js';
import { canVote } from './nodes/write-refusal.js';

const LASTING: readonly ReasonCode[] = [
  'WRONG_CLUSTER',
  'LANE_REMOVED',
  'CLUSTER_MIXED',
  'NOT_INITIALISED',
  'NO_QUORUM',
  'NODE_DENIED',
  'NODES_UNREACHED',
  'LOCK_STUCK',
  'LEADER_STALLED',
];

/** Null while somebody commits, and while a living sequencer may take over at any moment. */
export function standstill(view: ClusterView): Finding | null {
  return (
    view.findings.find(
      ({ code, verdict }) =>
        verdict !== 'WARN' &&
        (LASTING.includes(code) || ((code === 'NO_LEADER' || code === 'LEADER_SILENT') && !somebodyMayLead(view))),
    ) ?? null
  );
}

/** The chain itself is not one, or was cut: no answer about a part of it is good news. */
const BROKEN: readonly ReasonCode[] = ['FORKED', 'TWO_LEADERS', 'NODES_SET_BACK'];

/** The findings that every command with a verdict reports, whatever it checks. */
export function saidByAll(view: ClusterView): Finding | null {
  return standstill(view) ?? view.findings.find(({ code }) => BROKEN.includes(code)) ?? null;
}

/**
 * Combines a command's own result with the finding of `saidByAll`. The worse of the two sets the verdict, so fixing the
 * command's own subject can never make the verdict worse. The reason starts with a fault, never with good news.
 */
export function withStandstill(own: Assessment, standing: Finding | null): Assessment {
  if (standing === null) return own;
  const { verdict, code, reason, next } = standing;
  // `seq repair` works without a leader. Every other standstill has to end before the command's own steps can work.
  const steps = code === 'NO_LEADER' ? [...own.next, ...next] : [...next, ...own.next];
  const worst = isWorse(standing, own) ? { verdict, reasonCode: code } : own;
  const cause = code === 'NO_LEADER' ? 'there is no leader' : reason;
  const both = own.verdict === 'OK' ? `${cause}; ${own.reason}` : `${own.reason}; also, ${cause}`;
  return { verdict: worst.verdict, reasonCode: worst.reasonCode, reason: both, next: distinct(steps) };
}

/** Holds leave too few of the nodes that answer to elect anybody. One may be enough while another node is lost. */
export function isHeld({ nodes, heldOn, quorum }: Pick<ClusterView, 'nodes' | 'heldOn' | 'quorum'>): boolean {
  const free = nodes.filter((row) => canVote(row) && row.lockStuck === '' && !heldOn.includes(row.id));
  return heldOn.length > 0 && free.length < quorum;
}

export function somebodyMayLead(
  view: Pick<ClusterView, 'leader' | 'sequencers' | 'nodes' | 'heldOn' | 'quorum'>,
): boolean {
  const { leader, sequencers } = view;
  return !isHeld(view) && sequencers.some((one) => one.id !== leader?.id && canLead(one));
}
