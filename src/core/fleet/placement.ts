// Decides which process should lead a lane, which is next, and when the lane may be moved (docs/PROTOCOL.md). Every
// process ranks the others for itself, by weighted rendezvous hashing: there is no coordinator, and a process that
// joins or leaves moves only its own share. When two processes disagree about who is running, a takeover may wait a
// turn, but safety is not affected. Pure.
import { createHash } from 'node:crypto';

export interface Candidate {
  id: string;
  /** Its share of the lanes is in proportion to this. */
  capacity: number;
  /** A higher number gets a lane only when no lower one is there. */
  priority: number;
  draining: boolean;
  runs(lane: string): boolean;
}

/**
 * The processes that run the lane and are not leaving, in the order in which they should lead it. `placedOn`: an
 * operator's choice.
 */
export function placementOrder<C extends Candidate>(lane: string, all: readonly C[], placedOn?: string): C[] {
  return all
    .filter((one) => !one.draining && one.runs(lane))
    .map((one) => ({ one, tier: one.id === placedOn ? -1 : one.priority, draw: drawOf(lane, one) }))
    .sort((a, b) => a.tier - b.tier || a.draw - b.draw || (a.one.id < b.one.id ? -1 : 1))
    .map(({ one }) => one);
}

/**
 * The draw is exponential, with the capacity as its rate. So a process's chance of the lowest draw is in proportion to
 * its capacity.
 */
function drawOf(lane: string, { id, capacity }: Candidate): number {
  const hash = createHash('sha256').update(`seq/placement/1\0${lane}\0${id}`).digest();
  return -Math.log1p(-hash.readUIntBE(0, 6) / 2 ** 48) / capacity;
}

/** What a leader knows of a lane for which another process comes first. */
export interface Misplaced {
  /** That process announces the same processes and the same places as the leader. */
  agreed: boolean;
  /** An operator has changed the lane's place, and no hand-over was made for that yet. */
  ordered: boolean;
  /** That process still catches up in its lanes, and has no time to spare. */
  starting: boolean;
  /** For how long no process has come or gone. */
  steadyMs: number;
  /** For how long this process has led the lane. */
  ledMs: number;
  /** How often it has handed the lane to that very process, and got it back. */
  returns: number;
}

/** A lane stays with a new leader for at least this many leases. */
const REST_LEASES = 3;
const MOST_DOUBLINGS = 6;

/** Whether the leader hands the lane over now. For a lane that keeps coming back, the wait doubles each time. */
export function isDue({ agreed, ordered, starting, steadyMs, ledMs, returns }: Misplaced, ttlMs: number): boolean {
  if (!agreed) return false;
  const steady = !starting && steadyMs >= ttlMs;
  return ordered || (steady && ledMs >= REST_LEASES * ttlMs * 2 ** Math.min(returns, MOST_DOUBLINGS));
}

/** Ends the reason of a term that gave its lane to the process which comes first. `seq chaos` counts these in logs. */
export const COMES_FIRST = 'comes first for this lane';
