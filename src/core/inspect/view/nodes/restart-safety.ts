// Decides whether the next node may be restarted in a rolling restart (docs/PERSISTENCE.md). A restarted node counts
// only after the leader has admitted it again. So there must be a leader and a margin, and no other node may still be
// on its way back. Pure. An unknown state means no.
import type { ClusterView } from '../cluster-view.js';
import { formatCount, verb } from '../text/words.js';

export interface RestartSafety {
  safe: boolean;
  why: string;
}

/** With one of these, the leader that a restarted node needs may be gone in a moment. */
const RISKS: ReadonlySet<string> = new Set([
  'LEASE_CLOSING',
  'LEADER_SILENT',
  'LEADER_STALLED',
  'LOCK_STUCK',
  'CONFLICT',
  'FORKED',
  'NODES_SET_BACK',
]);

export function restartSafety(view: ClusterView): RestartSafety {
  const risk = restartRisk(view);
  return risk === '' ? { safe: true, why: 'it is safe to restart one node' } : unsafeRestart(risk);
}

export function unsafeRestart(risk: string): RestartSafety {
  return { safe: false, why: `do not restart a node now (${risk})` };
}

/** Why no node should be restarted now. '' when it is safe. */
export function restartRisk(view: ClusterView): string {
  // Where only locks are used, `seq lock` and `seq repair` admit a restarted node.
  if (view.leader === null && !view.locksOnly) return view.leaderKnown ? 'there is no leader' : 'the leader is unknown';
  const lease = view.findings.find((finding) => RISKS.has(finding.code));
  if (lease !== undefined) return lease.reason;
  if (view.hold === null && view.heldOn.length > 0)
    return `a failover pause (seq hold) is still set on ${view.heldOn.join(', ')}`;
  const members = view.nodes.filter((node) => node.state !== 'STRANGER');
  const coming = members.filter((node) => !node.admitted && node.state !== 'DOWN' && node.state !== 'REFUSED');
  if (coming.length > 0) return coming.map((node) => `${node.id} is not admitted yet`).join(', ');
  if (view.margin < 1) {
    const unhealthy = members.filter((node) => node.state !== 'OK').map((node) => node.id);
    if (unhealthy.length === 0) return 'the quorum needs every node';
    return `${unhealthy.join(', ')} ${verb(unhealthy, 'is', 'are')} not healthy`;
  }
  const behind = members.filter((node) => node.admitted && (node.lag ?? 0) > 1);
  return behind.map((node) => `${node.id} is ${node.lag} blocks behind`).join(', ');
}

/** How many more node failures the quorum tolerates. */
export function marginText(margin: number, quorum: number): string {
  if (margin > 0) return `${formatCount(margin, 'more node')} can fail (quorum is ${quorum})`;
  if (margin === 0) return `no more nodes can fail (quorum is ${quorum})`;
  return `${formatCount(-margin, 'more healthy node')} needed (quorum is ${quorum})`;
}
