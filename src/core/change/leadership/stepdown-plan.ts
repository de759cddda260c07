// Decides whether leadership may be moved, from which sequencer, and which one could take over. This is decided before
// anything is sent (docs/PROTOCOL.md sections 5 and 6). Pure. A target that is unknown or not ready is refused by name:
// nothing is released before another sequencer can take over.
import { blank, seq, type NextStep } from '../../errors/steps.js';
import { knownStarts } from '../../inspect/view/planner/starts.js';
import { SeqError } from '../../errors/errors.js';
import { factOf } from '../../format/heartbeat/presence.js';
import type { Epoch, Height } from '../../protocol/types.js';
import type { ClusterView, LeaderRow } from '../../inspect/view/cluster-view.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { uncordonSteps } from '../../inspect/view/findings/cordon.js';
import { leaderWatchMs } from '../../inspect/view/sequencers/lease.js';
import { refused } from '../operator-change.js';

/**
 * A presence record is renewed every poll (500 ms at most) and lives for 3 s. With less than this left, several
 * renewals are missing.
 */
const SILENT_BELOW_MS = 1500;

interface Candidate {
  id: string;
  role: string;
  ready: boolean;
  /** Why it is not ready, '' otherwise. */
  why: string;
  height: Height;
  lag: number | null;
  /** Its node list is another than the leader's. */
  configDrift: boolean;
  host: string;
}

export interface StepdownPlan {
  leader: LeaderRow;
  /**
   * The sequencer that will take over: the named one, otherwise the best candidate. Without a name the old leader would
   * compete with its successors.
   */
  to: string;
  named: boolean;
  candidates: Candidate[];
  /** Committed height that the plan was made at. */
  height: Height;
  /** Of the leader, from its own record. Null when the record lacks it. */
  blockTimeMs: number | null;
  /** The leader runs many lanes, and makes no block without work. */
  rests: boolean;
  /** A leader that lives renews its lease within this time. */
  watchMs: number;
  margin: number;
}

export interface StepdownWish {
  to?: string;
  /** The leader hangs, so a cordoned sequencer may be the last resort. */
  revoke?: boolean;
  expect?: { leader?: string; epoch?: Epoch };
  /** The commands that start sequencers again, when they are known. */
  startSequencers?: () => NextStep[];
}

export function planStepdown(view: ClusterView, probes: readonly NodeProbe[], wish: StepdownWish): StepdownPlan {
  const leader = leaderOf(view, wish);
  refuseHeld(view);
  const candidates = applyCordons(candidatesOf(view, probes, leader), view, wish);
  const own = view.sequencers.find(({ id }) => id === leader.id);
  const to = wish.to ?? '';
  if (to === '') requireSuccessor(view, candidates, leader, wish);
  else requireCandidate(to, candidates, leader, view);
  const readiest = candidates
    .filter((one) => one.ready)
    .sort(
      (a, b) =>
        Number(isBusy(view, a.id)) - Number(isBusy(view, b.id)) || b.height - a.height || (a.id < b.id ? -1 : 1),
    )[0];
  return {
    leader,
    to: to === '' ? (readiest?.id ?? '') : to,
    named: to !== '',
    candidates,
    height: view.committed?.height ?? 0,
    blockTimeMs: blockTimeOf(probes, leader.id),
    // The record of a leader that hangs has expired. The others run the lane as it did.
    rests: (own === undefined ? view.sequencers : [own]).some(({ restMs }) => restMs !== undefined),
    watchMs: leaderWatchMs(leader.id, view.sequencers),
    margin: view.margin,
  };
}

/** Blocks wait for this sequencer's child, and it is not known yet whether it keeps up. */
export function isBusy({ sequencers }: ClusterView, id: string): boolean {
  return sequencers.some((one) => one.id === id && one.child?.busy === true);
}

/** The leader that the operator means. */
function leaderOf(view: ClusterView, wish: StepdownWish): LeaderRow {
  const { leader } = view;
  const { expect = {} } = wish;
  if (leader === null) throw nobodyLeads(view);
  if (expect.leader !== undefined && expect.leader !== leader.id)
    throw refused('EXPECTATION', `the leader is ${leader.id}, not ${expect.leader}`, '--expect-leader does not match');
  if (expect.epoch !== undefined && expect.epoch !== leader.epoch)
    throw refused('EXPECTATION', `the epoch is ${leader.epoch}, not ${expect.epoch}`, '--expect-epoch does not match');
  return leader;
}

function nobodyLeads(view: ClusterView): SeqError {
  const admitted = view.nodes.filter((n) => n.admitted).length;
  if (!view.leaderKnown || view.verdict === 'UNKNOWN' || admitted < view.quorum)
    return new SeqError({
      code: view.leaderKnown ? 'NO_QUORUM' : 'LEADER_UNKNOWN',
      message: `the leader cannot be determined (${view.reason})`,
      why: `${view.answered} of ${view.configured} nodes responded, and the quorum is ${view.quorum}`,
      changed: 'nothing',
      next: view.next,
      retryable: true,
    });
  return refused(
    'NO_LEADER',
    'there is no leader to step down',
    view.reason,
    view.next.length > 0 ? view.next : [seq('status')],
  );
}

function refuseHeld({ hold }: ClusterView): void {
  if (hold === null) return;
  throw refused(
    'HELD',
    `no sequencer can take over, because ${hold.by} has paused failover with seq hold (${hold.reason})`,
    'while failover is paused, no sequencer can become the leader',
    [seq('resume')],
  );
}

/** The named one must be there and ready. */
function requireCandidate(to: string, candidates: readonly Candidate[], leader: LeaderRow, view: ClusterView): void {
  if (to === leader.id)
    throw refused(
      'CANDIDATE_NOT_READY',
      `${to} is already the leader`,
      `the ID argument selects the next leader; to make ${to} step down, give the id of another ` +
        'sequencer, or no id',
      [seq('stepdown', { 'expect-leader': to })],
    );
  const chosen = candidates.find((one) => one.id === to);
  if (chosen === undefined) {
    const known = candidates.map((one) => one.id).join(', ');
    throw new SeqError({
      code: 'CANDIDATE_NOT_FOUND',
      message: `there is no sequencer ${to} ` + (known === '' ? '(no follower is running)' : `(followers: ${known})`),
      why: 'no node has a heartbeat from a sequencer with this id',
      changed: 'nothing',
      next: [seq('status')],
    });
  }
  if (chosen.ready) return;
  throw refused(
    'CANDIDATE_NOT_READY',
    `${to} cannot take over: ${chosen.why}`,
    'the leader steps down only for a successor that is ready',
    [...uncordonSteps(view.sequencers.filter(({ id }) => id === to)), seq('status', { o: 'wide' })],
  );
}

/** Without a name, anybody that is ready will do. */
function requireSuccessor(
  view: ClusterView,
  candidates: readonly Candidate[],
  leader: LeaderRow,
  wish: StepdownWish,
): void {
  if (candidates.some((one) => one.ready)) return;
  const reasons = candidates.map((one) => `${one.id}: ${one.why}`).join('; ');
  const gone = [...view.sequencers.filter(({ alive }) => !alive), ...view.absent].map(({ id }) => id);
  const starts =
    wish.startSequencers?.() ??
    knownStarts(
      view,
      gone.filter((id) => id !== leader.id),
    );
  const another = starts.length === 0 ? [seq('run', { id: blank('ID'), store: blank('DIR') })] : starts;
  const lagging = view.sequencers.find(
    ({ id, alive, child }) => id !== leader.id && alive && child?.behind !== undefined,
  );
  throw refused(
    'NO_SUCCESSOR',
    `no sequencer can take over from ${leader.id}` + (reasons === '' ? ' (no follower is running)' : ` (${reasons})`),
    'a stepdown would stop block production',
    [
      ...uncordonSteps(view.sequencers.filter(({ id }) => id !== leader.id)),
      seq('status', { o: 'wide' }),
      ...(lagging ? [seq('wait', { for: `follower=${lagging.id}`, timeout: '10m' })] : another),
    ],
  );
}

function isCordoned({ sequencers }: ClusterView, id: string): boolean {
  return sequencers.some((one) => one.id === id && one.cordoned !== undefined);
}

/** A cordoned successor would hand the lane straight back. */
function applyCordons(candidates: Candidate[], view: ClusterView, { revoke }: StepdownWish): Candidate[] {
  const applied = candidates.map((one) =>
    one.ready && isCordoned(view, one.id) ? { ...one, ready: false, why: 'it is cordoned' } : one,
  );
  return revoke && !applied.some(({ ready }) => ready) ? candidates : applied;
}

function candidatesOf(view: ClusterView, probes: readonly NodeProbe[], leader: LeaderRow): Candidate[] {
  const leaderDigest = view.sequencers.find((s) => s.id === leader.id)?.configDigest ?? '';
  return view.sequencers
    .filter((s) => s.id !== leader.id)
    .map((s) => {
      const leftMs = Math.max(0, ...presencesOf(probes, s.id).map((presence) => presence.pttlMs));
      const configDrift = leaderDigest !== '' && s.configDigest !== '' && s.configDigest !== leaderDigest;
      const why =
        s.role === 'stopping'
          ? 'it is stopping'
          : leftMs < SILENT_BELOW_MS
            ? 'it has sent no recent heartbeat'
            : configDrift
              ? 'its node list differs from that of the leader'
              : s.ready
                ? ''
                : s.why || 'it reports that it is not ready';
      return {
        id: s.id,
        role: s.role,
        ready: why === '',
        why,
        height: s.height,
        lag: s.lag,
        configDrift,
        host: s.host,
      };
    });
}

function presencesOf(probes: readonly NodeProbe[], id: string) {
  return probes.flatMap((o) =>
    o.reply.outcome === 'accepted' ? o.reply.value.sequencers.filter((p) => p.id === id) : [],
  );
}

/** As the sequencer announces it. */
function blockTimeOf(probes: readonly NodeProbe[], id: string): number | null {
  return presencesOf(probes, id).flatMap((record) => factOf(record, 'blockTimeMs') ?? [])[0] ?? null;
}
