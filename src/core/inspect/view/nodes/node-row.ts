// Turns the reply of one node into its row of the cluster view: its state, and a note that explains the state. Pure.
import { isRetired } from '../../../format/chain/generation.js';
import { describeNodeProblem } from '../../../format/heartbeat/node-problems.js';
import type { NodeProbe } from '../../../nodes/node-probe.js';
import { describeUnknown, isHanging } from '../../../protocol/no-answer.js';
import {
  isNearEnd,
  MAX_EPOCH_LEAP,
  sequencerOf,
  serverOf,
  type Entry,
  type NodeView,
} from '../../../protocol/types.js';
import type { LeaderRow, NodeRow } from '../cluster-view.js';
import { connectionProblem } from './leader-view.js';
import { whyStuck } from '../sequencers/lease.js';
import type { SequencerRow } from '../sequencers/presence.js';
import type { Committed, Conflict, Fork } from './proof.js';
import { formatCount } from '../text/words.js';
import { whyNoWrites } from './write-refusal.js';
import { admissionText } from '../../../protocol/refusals.js';

/** What a node is compared with. */
export interface RowContext {
  expectedCluster: string | undefined;
  lagAgainst: Committed | null;
  committed: Committed | null;
  conflicts: readonly Conflict[];
  forks: readonly Fork[];
  leader: LeaderRow | null;
  sequencers: readonly SequencerRow[];
}

export function isForeign(view: NodeView, expectedCluster: string | undefined): boolean {
  if (view.admission === 'foreign') return true;
  return (
    expectedCluster !== undefined && expectedCluster !== '' && view.cluster !== '' && view.cluster !== expectedCluster
  );
}

/** A listed node that is not a member is shown, so that nobody mistakes its state for the cluster's. It has no vote. */
export function nonMemberRow(
  probe: NodeProbe,
  expectedCluster: string | undefined,
  members: readonly string[],
): NodeRow {
  const nothing = { lagAgainst: null, committed: null, conflicts: [], forks: [], leader: null, sequencers: [] };
  const row = nodeRow(probe, { expectedCluster, ...nothing });
  const wasRemoved = probe.reply.outcome === 'accepted' && isRetired(probe.reply.value);
  const standing = wasRemoved ? 'no longer a member, because it was removed' : 'not a member of the cluster';
  const note = joinNotes(`${standing} (the members are ${members.join(', ')})`, wasRemoved ? '' : row.note);
  return { ...row, state: 'STRANGER', admitted: false, lag: null, note };
}

export function nodeRow(probe: NodeProbe, context: RowContext): NodeRow {
  const { reply } = probe;
  const blank = blankRow(probe);
  if (reply.outcome === 'unknown') {
    const message = describeUnknown(reply);
    const error = { step: reply.step, limitMs: reply.limitMs ?? null, code: 'NO_ANSWER' as const, message };
    const limited = reply.kind === 'client-limit' && { atClientLimit: true as const };
    return { ...blank, state: 'DOWN', error: { ...error, ...limited }, note: message };
  }
  if (reply.outcome === 'refused') {
    const { reason, detail } = reply;
    // The server's own text starts with the error code.
    const text = (detail.message ?? detail.why ?? '').replace(new RegExp(`^${reason} `), '');
    const message = text === '' ? reason : `${reason}: ${text}`;
    const grant = detail.grant === undefined ? {} : { grant: detail.grant };
    const error = { step: null, limitMs: null, code: reason, message, ...grant };
    return { ...blank, state: 'REFUSED', error, note: message };
  }
  const view = reply.value;
  const { expectedCluster, lagAgainst, sequencers } = context;
  const foreign = isForeign(view, expectedCluster);
  const admitted = !foreign && view.admission === 'admitted';
  const lag = admitted && lagAgainst !== null ? Math.max(0, lagAgainst.height - view.head) : null;
  const diverged = admitted && (lag ?? 0) > 0 ? divergedAt(probe, view) : null;
  // The blank row is filled in place, because a fleet has thousands of rows.
  const row: NodeRow = Object.assign(blank, {
    admitted,
    admission: view.admission,
    holder: view.lock === null ? null : sequencerOf(view.lock.owner),
    owner: view.lock?.owner ?? null,
    ttlMs: view.lock?.pttlMs ?? null,
    lockStuck: admitted ? whyStuck(view.lock, sequencers) : '',
    epoch: view.epoch,
    floor: view.floor,
    head: view.head,
    headEpoch: view.headEpoch,
    headHash: view.headHash,
    lag,
    diverged,
    strayConfig: view.admission === 'damaged' && view.strayConfig !== undefined,
    cluster: view.cluster,
    runId: view.runId,
    info: view.info,
  });
  const replica = view.info['role'] === 'slave' ? 'its server is a replica and rejects writes' : '';
  if (foreign) {
    const other = `belongs to cluster ${view.cluster}${expectedCluster ? `, not ${expectedCluster}` : ''}`;
    return { ...row, state: 'FOREIGN', note: joinNotes(view.admissionWhy || other, replica) };
  }
  if (view.admission === 'pristine') return { ...row, state: 'EMPTY', note: joinNotes('the node is empty', replica) };
  if (!admitted)
    return { ...row, state: 'OUT', note: joinNotes(whyNotAdmitted(view), replica), hasRestarted: hasRestarted(view) };
  if (diverged !== null || hasOtherHead(view, context.committed))
    row.firstDivergentHeight = context.forks.find(({ node }) => node === row.id)?.height ?? view.head;
  const wrong = joinNotes(whyNoWrites(view) || admittedNote(view, row, context), replica);
  // The leader's view is up to a second old, so it only explains a fault that the node itself shows.
  const problem = wrong === '' ? undefined : connectionProblem(context, row);
  const cause = problem === undefined ? '' : describeNodeProblem(context.leader!.id, problem);
  // A healthy node that was busy for a moment is mentioned, but raises no alarm.
  const late = probe.firstTry === undefined ? '' : `responded at the second attempt (${probe.firstTry})`;
  row.state = wrong === '' ? 'OK' : 'WARN';
  row.note = joinNotes(cause, wrong, late);
  return row;
}

function joinNotes(...notes: string[]): string {
  return notes.filter(Boolean).join('; ');
}

function blankRow({ id, url, rttMs, reply }: NodeProbe): NodeRow {
  return {
    id,
    url,
    admitted: false,
    admission: null,
    holder: null,
    owner: null,
    ttlMs: null,
    lockStuck: '',
    epoch: null,
    floor: null,
    head: null,
    headEpoch: null,
    headHash: null,
    lag: null,
    diverged: null,
    firstDivergentHeight: null,
    rttMs,
    cluster: '',
    runId: '',
    info: {},
    error: null,
    hangs: isHanging(reply),
    strayConfig: false,
    state: 'DOWN',
    note: '',
  };
}

/** The committed block at the height of the node's head, if the node holds a different block there. */
export function committedBlockIfDiverged({ chainAtHead }: NodeProbe, view: NodeView): Entry | undefined {
  if (chainAtHead?.outcome !== 'accepted') return undefined;
  const there = chainAtHead.value.entries.find((entry) => entry.height === view.head);
  return there?.hash === view.headHash ? undefined : there;
}

function divergedAt(probe: NodeProbe, view: NodeView): NodeRow['diverged'] {
  const there = committedBlockIfDiverged(probe, view);
  if (there === undefined) return null;
  return { height: view.head, has: view.headHash, committed: there.hash, epoch: there.epoch };
}

function hasOtherHead({ head, floor, headHash }: NodeView, committed: Committed | null): boolean {
  return Boolean(committed?.hash) && head > floor && head === committed?.height && headHash !== committed.hash;
}

/** Whether two blocks compete on this node at or below its head. No leader chooses between such blocks. */
export function isInConflict({ id, head }: NodeRow, conflicts: readonly Conflict[]): boolean {
  return conflicts.some(({ height, nodes }) => nodes.includes(id) && height <= (head ?? 0));
}

/** A replica, a former replica and a replaced server have the admission `restarted` too, without any restart. */
function hasRestarted({ admission, admissionWhy, info, runId, admittedRunId }: NodeView): boolean {
  const isSameProcess = serverOf(runId) === serverOf(admittedRunId);
  return admission === 'restarted' && info['role'] !== 'slave' && !(isSameProcess && admissionWhy !== '');
}

function whyNotAdmitted(view: NodeView): string {
  const { admission, admissionWhy, strayConfig, info } = view;
  if (admission === 'damaged' && strayConfig !== undefined)
    return `${admissionWhy}; that field was written by hand and must be deleted`;
  if (admission !== 'restarted') return admissionText(admission, admission === 'wiped' ? '' : admissionWhy);
  if (hasRestarted(view)) return 'its server restarted and may have lost recent writes';
  return info['role'] === 'slave' ? 'replication may have replaced its data' : admissionWhy;
}

function admittedNote(view: NodeView, row: NodeRow, { leader, conflicts }: RowContext): string {
  const { epoch, lock } = view;
  // An impossible epoch causes everything else that is wrong with this node.
  if (leader !== null && epoch > leader.epoch + MAX_EPOCH_LEAP)
    return `its epoch ${epoch} was written by hand (the leader's is ${leader.epoch})`;
  if (isNearEnd(view)) return `its epoch ${epoch} was written by hand`;
  const lag = row.lag ?? 0;
  const height = row.firstDivergentHeight;
  if (height !== null && isInConflict(row, conflicts)) return `conflicts with another node at height ${height}`;
  if (height !== null) return `diverged at height ${height}${lag > 0 ? `, ${formatCount(lag, 'block')} behind` : ''}`;
  if (lag > 0) return joinNotes(`${formatCount(lag, 'block')} behind`, row.lockStuck);
  if (leader !== null && epoch > leader.epoch) return `its epoch ${epoch} is above the leader's ${leader.epoch}`;
  if (row.lockStuck !== '' || leader === null) return row.lockStuck;
  if (lock === null) return "the leader does not hold this node's lock";
  if (lock.owner !== leader.owner) return `its lock is held by ${sequencerOf(lock.owner)}, not by the leader`;
  return epoch < leader.epoch ? `its epoch ${epoch} is below the leader's ${leader.epoch}` : '';
}
