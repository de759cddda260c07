// The time per item that the child has demonstrably needed. block-cost.ts errs towards small blocks, and takes the
// millisecond of a one-item block for the cost of every item. This estimate errs towards unsplit blocks. Pure.

/** A shorter time may be only the pipe, a cold start or a garbage collection. */
const MIN_SAMPLE_MS = 50;
/** Fewer cheap items do not disprove a larger slow block. */
const MIN_DISPROOF_ITEMS = 16;
/** A block whose items are this many times faster shows that the slow one was an outlier. */
const OUTLIER_FACTOR = 4;

export class ProvenCost {
  /** 0 while the child has only been fast, and undefined before the first sample. */
  itemMs: number | undefined;
  private slowItems = 0;

  /** `ms` excludes the fixed time of a block, as far as that is known. */
  record(items: number, ms: number): void {
    if (items === 0) return;
    const { itemMs = 0 } = this;
    if (ms >= MIN_SAMPLE_MS) {
      this.itemMs = ms / items;
      this.slowItems = items;
    } else if (items >= Math.min(this.slowItems, MIN_DISPROOF_ITEMS)) {
      this.itemMs = OUTLIER_FACTOR * ms < items * itemMs ? 0 : Math.min(itemMs, ms / items);
    }
  }
}
