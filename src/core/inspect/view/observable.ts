// Decides whether a view could show a finding. One that is missing from a view has ended only if it could. Pure.
import type { Subject } from '../../errors/verdicts.js';
import { subjectOf } from './planner/cluster-report.js';
import type { ClusterView, NodeRow } from './cluster-view.js';
import { isSilent } from './findings/facts.js';
import { declarationOf } from './findings/registry.js';
import { activeLeader } from './nodes/leader-view.js';
import { canVote, whyNoWrites } from './nodes/write-refusal.js';

const FAST_SYNC_MS = 250;

/** Also true when the subject was removed from the cluster, which ends its findings. */
export function isObservable({ code, subject }: { code: string; subject: Subject }, view: ClusterView): boolean {
  if (isCoveredByAnother(code, subject, view)) return false;
  if (subject.kind === 'node') {
    const node = view.nodes.find(({ id, state }) => id === subject.id && state !== 'STRANGER');
    return node === undefined || showsNode(code, node, view);
  }
  if (code === 'NODES_UNREACHED') return view.answered >= view.quorum;
  if (view.nodes.filter(canVote).length < view.quorum) return false;
  if (subject.kind === 'sequencer' || subject.kind === 'backup') return showsSequencer(code, subject, view);
  // Unknown while the roster cannot be read.
  if (subject.kind === 'store') return view.powerCut.recovers !== null;
  const declared = declarationOf(code);
  const isAboutQuorum = declared !== undefined && 'check' in declared && declared.check === 'quorum';
  return isAboutQuorum || hasWorkingLeader(view) || (code === 'LEADER_UNKNOWN' && view.leaderKnown);
}

/** A finding about several nodes or sequencers has its lane as the subject, and includes each of them. */
function isCoveredByAnother(code: string, subject: Subject, { findings, serviceFindings = [] }: ClusterView): boolean {
  return [...findings, ...serviceFindings].some(
    (one) => one.code === code && (subject.kind === 'lane') !== (subjectOf(one, '').kind === 'lane'),
  );
}

/** A node gets only its first finding, which hides the others. */
function showsNode(code: string, node: NodeRow, view: ClusterView): boolean {
  if (code === 'NODE_DOWN') return node.state !== 'DOWN';
  if (isSilent(node)) return false;
  if (code === 'NODE_REFUSED') return whyNoWrites(node) === '';
  if (code === 'NODE_NOT_ADMITTED' || code === 'NODE_FOREIGN' || code === 'EVICTION') return node.admitted;
  // A repair needs no leader.
  const holdsCommittedHead = node.lag === 0 && view.conflicts.length === 0 && view.answered === view.configured;
  const isRepaired = (code === 'DIVERGED' || code === 'NODE_ORPHAN') && holdsCommittedHead;
  return node.state === 'OK' && (isRepaired || hasWorkingLeader(view));
}

function showsSequencer(code: string, { kind, id }: Subject, { sequencers, absent }: ClusterView): boolean {
  const row = sequencers.find((one) => one.id === id);
  if (row === undefined) return !absent.some((one) => one.id === id);
  if (!row.alive || row.role === 'stopping') return false;
  // A disk without work has no symptom.
  if (code === 'DISK_SLOW')
    return (row.load?.latency.sync?.p50Ms ?? Infinity) < Math.max(FAST_SYNC_MS, (row.blockTimeMs ?? 0) / 4);
  // A restarted process counts the lag of a failing backup from its own start.
  return kind !== 'backup' || row.backupFailure === undefined;
}

function hasWorkingLeader(view: ClusterView): boolean {
  return view.locksOnly || activeLeader(view) !== undefined;
}
