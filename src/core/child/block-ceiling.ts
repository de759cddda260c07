// Limits the harm of a wrong prediction (docs/EXEC.md, "Block size and turns"). The next items may be far slower than
// the measured ones, and a committed block cannot be split. So a block is no larger than throughput requires. Pure.
import { MIN_GROWTH_ITEMS } from './block-cost.js';

/** Enough for a lane that is far from its capacity. At 5 ms for each item, such a block costs no term. */
const EFFICIENT_ITEMS = 1024;
/** Slow links, disks and signers need larger blocks, so the ceiling always allows 100,000 items a second. */
const ITEMS_PER_OVERHEAD_MS = 100;
/** Under sustained load, smaller blocks do cost throughput. A block may then hold this much of the lane's traffic. */
const TRAFFIC = { blockMs: 400, averageMs: 5000 };
const ROUND_TRIPS_KEPT = 16;
/** After a pause of this length, and of this many times a block's overhead, a small block costs little throughput. */
const PAUSE = { minMs: 100, overheads: 10 };

export class BlockCeiling {
  /** Of recent small blocks, from the proposal to the child's acknowledgement. */
  private readonly roundTripsMs: number[] = [];
  /** When the child last applied a block that was not small. A trickle of items says little about a burst. */
  private busyAt = -Infinity;
  /** An exponentially weighted average. */
  private rate = { itemsPerMs: 0, at: -Infinity };

  record(items: number, proposedAt: number, appliedAt: number): void {
    const weight = Math.exp((this.rate.at - appliedAt) / TRAFFIC.averageMs);
    this.rate = { itemsPerMs: weight * this.rate.itemsPerMs + items / TRAFFIC.averageMs, at: appliedAt };
    if (2 * items >= MIN_GROWTH_ITEMS) this.busyAt = appliedAt;
    if (items > MIN_GROWTH_ITEMS) return;
    if (this.roundTripsMs.push(appliedAt - proposedAt) > ROUND_TRIPS_KEPT) this.roundTripsMs.shift();
  }

  /** A burst after a pause starts with a small block, like TCP's slow start after an idle time. */
  countAfterPause(now: number, blockTimeMs: number, fixedMs: number): number {
    const pauseMs = 2 * blockTimeMs + Math.max(PAUSE.minMs, PAUSE.overheads * this.estimateOverheadMs(fixedMs));
    return now - this.busyAt > pauseMs ? MIN_GROWTH_ITEMS : Infinity;
  }

  countEfficient(fixedMs: number): number {
    const forOverhead = ITEMS_PER_OVERHEAD_MS * this.estimateOverheadMs(fixedMs);
    return Math.floor(Math.max(EFFICIENT_ITEMS, forOverhead, TRAFFIC.blockMs * this.rate.itemsPerMs));
  }

  private estimateOverheadMs(fixedMs: number): number {
    return Math.max(fixedMs, this.roundTripsMs.length === 0 ? 0 : Math.min(...this.roundTripsMs));
  }
}
