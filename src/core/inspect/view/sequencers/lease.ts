// Decides which locks can be live leases, and whether the leader's lease is being renewed. It uses what one probe
// shows: the remaining time of each lock, how long a lease is, and who announces itself (docs/PROTOCOL.md sections 4
// and 9). A lock that no lease explains is stuck: its expiry was lengthened (a server's clock stepped back), or
// somebody wrote it by hand. A living leader renews its locks with every block, so a stuck lock belongs to no live
// leader. Pure.
import { sequencerOf, type NodeView } from '../../../protocol/types.js';
import { duration } from '../../../text/duration.js';
import type { ClusterView } from '../cluster-view.js';
import type { SequencerRow } from './presence.js';

/** A server counts a lease from the moment of the call, so no running lock has more than its ttl left. */
const COUNTDOWN_SLACK_MS = 50;
/** A renewal may be late by this much, or by half of the time between two, before anybody speaks of it. */
const LATE_MS = 250;
const BLOCK_TIME_MS = 1000;
const MOST_WATCHED_MS = 2000;

export interface LeaseTiming {
  ttlMs: number | null;
  /** The time between two renewals: a block time, or the rest of a lane in a fleet. */
  renewMs: number;
}

/** The timing of one sequencer. Where it announces none, the longest that another one announces. */
export function leaseTiming(id: string, sequencers: readonly SequencerRow[]): LeaseTiming {
  const own = sequencers.find((one) => one.id === id);
  const longest = (values: (number | null)[]): number | null => {
    const known = values.filter((value) => value !== null);
    return known.length === 0 ? null : Math.max(...known);
  };
  return {
    ttlMs: own?.ttlMs ?? longest(sequencers.map((one) => one.ttlMs)),
    renewMs: (own && renewMsOf(own)) ?? longest(sequencers.map(renewMsOf)) ?? BLOCK_TIME_MS,
  };
}

export interface Renewal {
  ageMs: number;
  intervalMs: number;
}

/** The latest renewal of the leader's lease. Undefined without a leader, or if nobody says how long a lease is. */
export function lastRenewal({ leader, sequencers }: Pick<ClusterView, 'leader' | 'sequencers'>): Renewal | undefined {
  if (leader === null || leader.renewedMs === null) return undefined;
  return { ageMs: leader.renewedMs, intervalMs: leaseTiming(leader.id, sequencers).renewMs };
}

function renewMsOf({ restMs, blockTimeMs }: SequencerRow): number | null {
  return restMs ?? blockTimeMs;
}

/** Why this lock is stuck. '' when it may be a running lease, and when nobody says how long a lease is. */
export function whyStuck(lock: NodeView['lock'], sequencers: readonly SequencerRow[]): string {
  if (lock === null) return '';
  const { owner, pttlMs } = lock;
  const holder = sequencerOf(owner);
  if (pttlMs < 0) return `the lock of ${holder} never expires, so it was not set by a sequencer`;
  const { ttlMs } = leaseTiming(holder, sequencers);
  if (ttlMs === null || pttlMs <= ttlMs + Math.max(COUNTDOWN_SLACK_MS, ttlMs / 100)) return '';
  return `the lock of ${holder} expires in ${inWords(pttlMs)}, but a lease lasts at most ${inWords(ttlMs)}`;
}

/** Whether a lease that was renewed this long ago should have been renewed again by now. */
export function isLate(renewedMs: number, { renewMs }: LeaseTiming): boolean {
  return renewedMs > renewMs + Math.max(LATE_MS, renewMs / 2);
}

/** How long a command watches the holders of locks that seem dead. */
export function watchMs(holders: readonly string[], sequencers: readonly SequencerRow[]): number {
  return Math.min(MOST_WATCHED_MS, 1.5 * Math.max(...holders.map((id) => leaseTiming(id, sequencers).renewMs)));
}

/** The same for a leader. One that announces itself is watched until a renewal is overdue, however long that takes. */
export function leaderWatchMs(id: string, sequencers: readonly SequencerRow[]): number {
  const announces = sequencers.some((one) => one.id === id && one.alive);
  return announces ? 1.5 * leaseTiming(id, sequencers).renewMs : watchMs([id], sequencers);
}

/** Seconds with one digit while that matters. */
export function inWords(ms: number): string {
  return duration(ms, { tenthsBelowMs: 60_000 });
}
