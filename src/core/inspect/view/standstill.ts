// Explains why nothing is committed, when that will not end by itself. Every command that gives a verdict reports this,
// whatever it checks: a healthy stream, epoch or plan is misleading while no sequencer can lead. Pure.
import type { ClusterView, Finding, ReasonCode } from './cluster-view.js';
import { canLead } from './why-unable.js';
import { canVote } from './write-refusal.js';

const LASTING: readonly ReasonCode[] = [
  'WRONG_CLUSTER',
  'LANE_REMOVED',
  'CLUSTER_MIXED',
  'NOT_INITIALISED',
  'NO_QUORUM',
  'NODE_DENIED',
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
const BROKEN: readonly ReasonCode[] = ['TWO_LEADERS', 'NODES_SET_BACK'];

/** The findings that every command with a verdict reports, whatever it checks. */
export function saidByAll(view: ClusterView): Finding | null {
  return standstill(view) ?? view.findings.find(({ code }) => BROKEN.includes(code)) ?? null;
}

/** A verdict on something else, followed by what all say. */
export function andYet(what: string, { code, verdict, reason }: Finding): string {
  const stands = verdict === 'CRIT' && !BROKEN.includes(code);
  return `${what}, and ${stands ? 'nothing can be committed' : 'yet'}: ${reason}`;
}

/** Holds leave too few of the nodes that answer to elect anybody. One may be enough while another node is lost. */
export function isHeld({ nodes, heldOn, quorum }: Pick<ClusterView, 'nodes' | 'heldOn' | 'quorum'>): boolean {
  const free = nodes.filter((row) => canVote(row) && row.lockStuck === '' && !heldOn.includes(row.id));
  return heldOn.length > 0 && free.length < quorum;
}

function somebodyMayLead(view: ClusterView): boolean {
  const { leader, sequencers } = view;
  return !isHeld(view) && sequencers.some((one) => one.id !== leader?.id && canLead(one));
}
