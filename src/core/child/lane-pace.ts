// One lane's use of the child's time (docs/EXEC.md, "Block size and turns"): how many items its next block may have,
// and when. block-cost.ts measures the child, and child-turns.ts decides between the lanes.
import type { ChildPace, TurnRequest } from '../ports/child-pace.js';
import type { Clock } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';
import { BlockCeiling } from './block-ceiling.js';
import { BlockCost, FIRST_BLOCK_ITEMS, MIN_GROWTH_ITEMS } from './block-cost.js';
import { BUSY_LANE_MS, WINDOW_MS, type ChildTurns, type TurnTaker } from './child-turns.js';
import { ProvenCost } from './proven-cost.js';

/** The work in a block of a lane that has the child to itself. */
const LONE_BLOCK_MS = { usual: 1000, max: 2000 };
/** Items get this many times the fixed time of a block if possible, so that splitting costs less than 5 %. */
const ITEMS_PER_FIXED_TIME = 20;
/** The child is falling behind if a block of this age is still unapplied when the next one is due. */
const LATE_BLOCK_MS = 500;
/** A block that takes this long is an overrun, after which all blocks are limited for a while. */
const OVERRUN = { blockMs: 5000, limitsForMs: 600_000 };

export interface PaceOptions {
  clock: Clock;
  turns: ChildTurns;
  /** The child also builds the blocks, so the lease depends on its replies. */
  produces: boolean;
  /** The child serves other lanes too. */
  isShared(): boolean;
  /** The items that the child was sent and has not acknowledged. */
  unackedItems(): number;
}

interface Turn {
  /** Infinity until the block is proposed. */
  height: Height;
  items: number;
  proposedAt: number;
}

export class LanePace implements ChildPace, TurnTaker {
  finishedAt = -Infinity;
  workedMs = 0;
  private cost = new BlockCost();
  private readonly ceiling = new BlockCeiling();
  private readonly provenCost = new ProvenCost();
  /** The child's time limits the block of the current turn. */
  private isLimited = false;
  /** The last turn was limited, and left items in the queue. */
  private hasBacklog = false;
  private firstItems = FIRST_BLOCK_ITEMS;
  /** A producer that takes nothing may be waiting for a larger batch. */
  private minItems = 1;
  /** The turns whose blocks the child has not applied, the oldest first. */
  private granted: Turn[] = [];
  private waiting: { request: TurnRequest; resolve(items: number): void } | undefined;
  private lastBuilt: { height: Height; items: number; ms: number } | undefined;

  constructor(private readonly options: PaceOptions) {}

  get grantedMs(): number {
    return this.granted.reduce((sum, { items }) => sum + this.estimateMs(items), 0);
  }

  /** Another committed block would only wait in the child, in front of the other lanes. */
  get hasFilledChild(): boolean {
    const { turns, isShared, unackedItems } = this.options;
    return isShared() && !turns.isParallel && unackedItems() * (this.cost.itemMs ?? 0) >= BUSY_LANE_MS;
  }

  requestTurn(request: TurnRequest): number | Promise<number> {
    const { turns, clock } = this.options;
    this.dropUnusedTurn();
    this.isLimited = this.needsLimit(request);
    let immediate: number | undefined;
    const waiting = (this.waiting = { request, resolve: (items: number): void => void (immediate = items) });
    turns.enqueue(this, clock.now());
    if (immediate !== undefined) return immediate;
    this.publishLoad();
    const { progress } = turns;
    return new Promise((resolve) => {
      const cancelTimer = clock.after(request.timeoutMs, () => {
        // Only a lane that has sent a block notices a child that is stuck, and hands over.
        const isStuck = request.timeoutMs > 0 && turns.progress === progress && this.granted.length === 0;
        this.endWait(isStuck ? 1 : 0);
      });
      waiting.resolve = (items) => {
        cancelTimer();
        resolve(items);
      };
    });
  }

  /** One block may wait behind the one in work, so that the child is never idle. So may several small ones. */
  hasRoom(): boolean {
    if (!this.isLimited) return true;
    if (this.granted.length <= (this.cost.covers(this.grantedItems) ? 1 : 0)) return true;
    if (this.options.isShared() && this.grantedMs >= WINDOW_MS) return false;
    return this.grantedItems < this.countMaxItems(this.waiting!.request);
  }

  grant(): number {
    const { request } = this.waiting!;
    if (this.isLimited) return this.estimateMs(this.endWait(this.countMaxItems(request)));
    // The estimate for an unmeasured burst may be minutes, which would cost the lane its later turns.
    return Math.min(this.estimateMs(this.endWait(Infinity)), this.computeBudgetMs(request));
  }

  proposed(height: Height, items: number): void {
    this.dropUnusedTurn();
    if (items > 0) this.granted.push({ height, items, proposedAt: this.options.clock.now() });
    this.reschedule();
  }

  cancelTurns(): void {
    this.granted = [];
    this.endWait(0);
    this.options.turns.dispatch();
  }

  estimateWaitMs(queued: number): number {
    const { turns } = this.options;
    // The items of a block that is not proposed yet are still queued.
    const unapplied = this.granted.reduce((sum, { height, items }) => (height === Infinity ? sum : sum + items), 0);
    const itemMs = this.cost.typicalItemMs ?? Math.min(this.cost.itemMs ?? Infinity, turns.cost.typicalItemMs ?? 0);
    return (queued + unapplied) * itemMs * (turns.isParallel ? 1 : turns.countCompetitors(this));
  }

  /** The producer has answered a `produce`. */
  built(height: Height, offered: number, taken: number, ms: number | undefined): void {
    this.minItems = taken === 0 ? Math.max(1, 2 * offered) : 1;
    this.workedMs += ms ?? 0;
    this.lastBuilt = ms === undefined ? undefined : { height, items: taken, ms };
  }

  /** The producer ran out of time for this many items, so the measurements are wrong. */
  overran(items: number): void {
    if (items === 0) return;
    this.options.turns.overranAt = this.options.clock.now();
    this.cost = new BlockCost();
    this.minItems = 1;
    this.firstItems = Math.min(FIRST_BLOCK_ITEMS, Math.ceil(items / FIRST_BLOCK_ITEMS));
  }

  /** The child has acknowledged a block after working on it for `ms`, if that is known. */
  applied(height: Height, items: number, ms: number | undefined): void {
    const { turns, produces, clock } = this.options;
    const { lastBuilt } = this;
    if (items > 0) turns.progress++;
    if (ms === undefined) return;
    this.workedMs += ms;
    // A producer's time includes building the block, which only the leader sees.
    if (!produces) this.record(items, ms);
    else if (lastBuilt?.height === height) this.record(lastBuilt.items, lastBuilt.ms + ms);
    if (items > 0 && !this.takesTurns) turns.recordFollowed(this, ms, clock.now());
  }

  /** The child was sent a block or has applied one. Its state includes the blocks up to `height`. */
  advanced(height: Height): void {
    while ((this.granted[0]?.height ?? Infinity) <= height) {
      const { items, proposedAt } = this.granted.shift()!;
      this.ceiling.record(items, proposedAt, this.options.clock.now());
    }
    this.reschedule();
  }

  private dropUnusedTurn(): void {
    if (this.granted.at(-1)?.height === Infinity) this.granted.pop();
  }

  private publishLoad(): void {
    const { turns, unackedItems } = this.options;
    const { grantedMs } = this;
    const otherMs = this.estimateMs(unackedItems() + (this.waiting?.request.queued() ?? 0));
    turns.setLoad(this, grantedMs, this.takesTurns ? Math.max(grantedMs, otherMs) : 0);
  }

  private get takesTurns(): boolean {
    return this.granted.length > 0 || this.waiting !== undefined;
  }

  private get grantedItems(): number {
    return this.granted.reduce((sum, { items }) => sum + items, 0);
  }

  private record(items: number, ms: number): void {
    const { turns, clock } = this.options;
    this.cost.record(items, ms);
    turns.cost.record(items, ms);
    const itemsMs = ms - this.cost.fixedMs;
    this.provenCost.record(items, itemsMs);
    turns.provenCost.record(items, itemsMs);
    if (items > 0 && itemsMs >= OVERRUN.blockMs) turns.overranAt = clock.now();
  }

  /** Without `--eager`, applications rely on one block per block time, so only evidence of a slow child splits one. */
  private needsLimit(request: TurnRequest): boolean {
    if (request.blockTimeMs === 0 || this.hasBacklog) return true;
    const { turns, clock } = this.options;
    const now = clock.now();
    if (now - turns.overranAt < OVERRUN.limitsForMs) return true;
    if (now - (this.granted[0]?.proposedAt ?? now) >= LATE_BLOCK_MS) return true;
    const itemMs = this.provenCost.itemMs ?? turns.provenCost.itemMs ?? 0;
    return request.queued() * itemMs > this.computeBudgetMs(request);
  }

  private reschedule(): void {
    this.publishLoad();
    this.options.turns.dispatch();
  }

  /** Returns the number of items that the turn is expected to take. */
  private endWait(maxItems: number): number {
    const { waiting } = this;
    const queued = waiting?.request.queued() ?? 0;
    const items = Math.min(maxItems, queued);
    this.hasBacklog = this.isLimited && items < queued;
    this.waiting = undefined;
    this.options.turns.remove(this);
    if (items > 0) this.granted.push({ height: Infinity, items, proposedAt: Infinity });
    this.publishLoad();
    waiting?.resolve(maxItems);
    return items;
  }

  private estimateMs(items: number): number {
    const itemMs = this.cost.itemMs ?? this.options.turns.cost.itemMs ?? WINDOW_MS / FIRST_BLOCK_ITEMS;
    return items === 0 ? 0 : this.cost.fixedMs + items * itemMs;
  }

  private countMaxItems(request: TurnRequest): number {
    const budgetMs = Math.max(1, this.computeBudgetMs(request));
    const unmeasured = Math.min(this.firstItems, this.options.turns.cost.countItemsWithin(budgetMs) ?? Infinity);
    const predicted = this.cost.countItemsWithin(budgetMs) ?? unmeasured;
    return Math.max(this.minItems, Math.min(predicted, this.countSafeItems(request)));
  }

  private countSafeItems({ blockTimeMs }: TurnRequest): number {
    const { clock, produces } = this.options;
    const { fixedMs } = this.cost;
    const isBusy = this.granted.some(({ items }) => items > MIN_GROWTH_ITEMS);
    return Math.min(
      isBusy ? Infinity : this.ceiling.countAfterPause(clock.now(), blockTimeMs, fixedMs),
      // A producer's block that takes too long is never committed, and its blocks do not overlap.
      produces ? Infinity : this.ceiling.countEfficient(fixedMs),
    );
  }

  /** The time for the items of one block. */
  private computeBudgetMs({ blockTimeMs, leaseMs }: TurnRequest): number {
    const { turns, isShared, produces } = this.options;
    const { fixedMs } = this.cost;
    const efficientMs = ITEMS_PER_FIXED_TIME * fixedMs;
    if (!isShared()) {
      const usualMs = Math.min(LONE_BLOCK_MS.usual, leaseMs / 3);
      const wantedMs = Math.max(usualMs, blockTimeMs, Math.min(efficientMs, LONE_BLOCK_MS.max));
      return produces ? Math.min(wantedMs, Math.max(leaseMs / 6, (leaseMs - fixedMs) / 2)) : wantedMs;
    }
    const shareMs = Math.max(WINDOW_MS, blockTimeMs) / turns.countCompetitors(this);
    const wantedMs = Math.max(shareMs, BUSY_LANE_MS, Math.min(efficientMs, WINDOW_MS));
    // The `produce` of another lane waits behind this block, on a lease that may be half over.
    return produces ? Math.min(wantedMs, leaseMs / 8) : wantedMs;
  }
}
