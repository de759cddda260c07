// Shares one child among the lanes that this process leads (docs/EXEC.md, "Block size and turns"). A lane needs a turn
// before it commits items, so that overload waits in that lane's inbox and the child's own queue stays short. The lane
// that has used the least of the child's time goes first (start-time fair queuing).
import { BlockCost } from './block-cost.js';
import type { ChildTraits } from './pending-requests.js';
import { ProvenCost } from './proven-cost.js';

/** No turn is granted while the child has this much work from earlier turns. */
export const WINDOW_MS = 200;
/** A lane with this much work takes a full share of the child. */
export const BUSY_LANE_MS = 50;

/** A lane that another process leads competes for this long after its last block, because its queue is not visible. */
const FOLLOWED_FOR_MS = 1000;

export interface TurnTaker {
  /** On the virtual clock, the end of the lane's last turn. */
  finishedAt: number;
  /** The lane's own earlier blocks leave room for another one. */
  hasRoom(): boolean;
  /** Returns the estimated time of the turn. */
  grant(): number;
}

export class ChildTurns {
  /** Measured over all lanes. It stands in for the cost of a lane that has not been measured. */
  readonly cost: BlockCost = new BlockCost();
  readonly provenCost: ProvenCost = new ProvenCost();
  /** When the child last took far too long for a block of any lane. */
  overranAt = -Infinity;
  /** Counts the blocks with items that the child has applied. */
  progress = 0;
  /** With the start of each turn on the virtual clock. */
  private readonly waiting = new Map<TurnTaker, number>();
  private readonly loads = new Map<TurnTaker, { grantedMs: number; demandMs: number }>();
  /** The last block of each lane that another process leads, the oldest first. */
  private readonly followed = new Map<TurnTaker, { ms: number; at: number }>();
  private readonly total = { grantedMs: 0, demandMs: 0, followedMs: 0 };
  private virtualNow = 0;

  constructor(private readonly traits: ChildTraits) {}

  /** The child works on the blocks of several lanes at once, so they need not take turns. */
  get isParallel(): boolean {
    return this.traits.overlapsBlocks;
  }

  /** How many lanes compete for the child, this one included. A lane with little work counts as a fraction. */
  countCompetitors(lane: TurnTaker): number {
    const { demandMs, followedMs } = this.total;
    return 1 + Math.max(0, demandMs + followedMs - (this.loads.get(lane)?.demandMs ?? 0)) / BUSY_LANE_MS;
  }

  /** The child has worked for `ms` on a block of another leader. */
  recordFollowed(lane: TurnTaker, ms: number, now: number): void {
    this.forgetFollowed(lane, now);
    const block = { ms: Math.min(ms, BUSY_LANE_MS), at: now };
    this.followed.set(lane, block);
    this.total.followedMs += block.ms;
  }

  /** For the lanes that this process leads. `demandMs` also covers queued items. */
  setLoad(lane: TurnTaker, grantedMs: number, demandMs: number): void {
    const before = this.loads.get(lane);
    // One lane alone never fills the window, so a quiet lane beside it does not wait.
    const load = { grantedMs: Math.min(grantedMs, 0.6 * WINDOW_MS), demandMs: Math.min(demandMs, BUSY_LANE_MS) };
    this.total.grantedMs += load.grantedMs - (before?.grantedMs ?? 0);
    this.total.demandMs += load.demandMs - (before?.demandMs ?? 0);
    if (demandMs > 0) this.loads.set(lane, load);
    else this.loads.delete(lane);
  }

  /** A lane that was quiet has a little credit, so that it goes ahead of all busy lanes. */
  enqueue(lane: TurnTaker, now: number): void {
    this.forgetFollowed(lane, now);
    this.waiting.set(lane, Math.max(lane.finishedAt, this.virtualNow - WINDOW_MS));
    this.dispatch();
  }

  remove(lane: TurnTaker): void {
    this.waiting.delete(lane);
  }

  /**
   * The child has run out of work, so the turns that are still being committed were too few. That happens when commits
   * are slow, or when this process reads replies late and overestimates the child's time.
   */
  refill(): void {
    this.dispatch(this.total.grantedMs);
  }

  dispatch(extraMs: number = 0): void {
    while (this.isParallel || this.total.grantedMs < this.windowMs + extraMs) {
      let next: { lane: TurnTaker; startsAt: number } | undefined;
      for (const [lane, startsAt] of this.waiting)
        if (startsAt < (next?.startsAt ?? Infinity) && lane.hasRoom()) next = { lane, startsAt };
      if (next === undefined) return;
      this.waiting.delete(next.lane);
      this.virtualNow = Math.max(this.virtualNow, next.startsAt);
      next.lane.finishedAt = next.startsAt + next.lane.grant();
    }
  }

  /** Every child applies the blocks of all leaders, so they divide one window by their busy lanes. */
  private get windowMs(): number {
    const { demandMs, followedMs } = this.total;
    return followedMs < 1 ? WINDOW_MS : Math.max(BUSY_LANE_MS, (WINDOW_MS * demandMs) / (demandMs + followedMs));
  }

  /** Forgets this lane, and those that have fallen quiet. */
  private forgetFollowed(lane: TurnTaker, now: number): void {
    const forget = (one: TurnTaker): void => {
      this.total.followedMs -= this.followed.get(one)?.ms ?? 0;
      this.followed.delete(one);
    };
    forget(lane);
    for (const [other, { at }] of this.followed) {
      if (now - at < FOLLOWED_FOR_MS) return;
      forget(other);
    }
  }
}
