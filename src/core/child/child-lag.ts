// Decides whether a child that is up is too far behind its sequencer's store for a hand-over (docs/EXEC.md, "Ready").
// It counts blocks and time together: a fast child is many blocks behind for a moment, and a slow one few for long.
import type { Clock } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';

/** With `--apply`, receipts may be this many blocks ahead of the child. */
export const APPLY_LAG_BLOCKS = 8;
/** A child is behind when a block has waited this long, and the blocks that wait would hold up receipts. */
const MANY_WAIT_MS = 1000;
/** Or when any block has waited this long. */
const ANY_WAITS_MS = 5000;
/** A child is busy from the first block that has waited this long. */
const BUSY_WAIT_MS = 250;
/** A child that has been busy for this long without falling behind keeps up. */
const MOST_BUSY_MS = 2 * ANY_WAITS_MS;

export interface LagOptions {
  clock: Clock;
  head(): Height;
  applied(): Height;
  changed(): void;
}

export class ChildLag {
  isBehind = false;
  /** It is not known yet whether it keeps up. A hand-over that is not urgent waits for that. */
  isBusy = false;
  private slowSince: number | undefined;
  /** The head of the store at some moment, until the child has applied it. */
  private goal: { height: Height; since: number } | undefined;
  private cancelCheck: (() => void) | undefined;

  constructor(private readonly options: LagOptions) {}

  /** The store or the child has a new block. */
  update(): void {
    const { clock, head, applied, changed } = this.options;
    const blocks = head() - applied();
    const waitedMs = clock.now() - (this.goal?.since ?? Infinity);
    const isLate = blocks > 0 && waitedMs >= (blocks > APPLY_LAG_BLOCKS ? MANY_WAIT_MS : ANY_WAITS_MS);
    const hasArrived = this.goal === undefined || applied() >= this.goal.height;
    // A child that reached its goal late stays behind until it has reached one in time.
    const isBehind = isLate || (this.isBehind && !hasArrived);
    if (blocks > 0 && waitedMs >= BUSY_WAIT_MS) this.slowSince ??= clock.now();
    else if (hasArrived) this.slowSince = undefined;
    const isBusy = this.slowSince !== undefined && clock.now() - this.slowSince < MOST_BUSY_MS;
    if (hasArrived) this.goal = blocks > 0 ? { height: head(), since: clock.now() } : undefined;
    if (this.goal !== undefined) this.cancelCheck ??= clock.after(BUSY_WAIT_MS, () => this.check());
    if (isBehind === this.isBehind && isBusy === this.isBusy) return;
    this.isBusy = isBusy;
    this.isBehind = isBehind;
    changed();
  }

  /** The child is not up any more. */
  stop(): void {
    this.cancelCheck?.();
    this.cancelCheck = undefined;
    this.goal = undefined;
    this.isBehind = false;
    this.isBusy = false;
    this.slowSince = undefined;
  }

  private check(): void {
    this.cancelCheck = undefined;
    this.update();
  }
}
