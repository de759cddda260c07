// Estimates how long the child needs for a block of one lane: a fixed time, plus a time for each item. The two must be
// told apart, because smaller blocks would only slow down a child whose time goes into a signature or a sync. Pure.

/** The size of a block while nothing has been measured. */
export const FIRST_BLOCK_ITEMS = 16;
/** Until the first fit, blocks stay this short, so that overload is recognised early. */
const UNFITTED_MS = 100;
/** A few cheap items say little about the next thousand, so a block is at most this many times the measured one. */
const MAX_GROWTH = 16;
export const MIN_GROWTH_ITEMS = 128;
/** A sample within these bounds of its estimate confirms the fit. */
const TOLERANCE = { share: 0.25, ms: 2 };
/** The time of a smaller block is mostly its fixed time and noise. */
const MIN_RATE_ITEMS = 8;
const RATES_KEPT = 3;
const MIN_SAMPLE_MS = 0.01;

interface Sample {
  items: number;
  ms: number;
}

export class BlockCost {
  fixedMs = 0;
  /** The median of the recent times per item, so that one hiccup does not count. Undefined before the first fit. */
  typicalItemMs: number | undefined;
  /** `fixedMs` comes from two blocks of different sizes, and no later block has contradicted it. */
  private isFitted = false;
  /** The latest sample, except that a small block which confirms the fit does not replace a large one. */
  private reference: Sample | undefined;
  private recentItemMs: number[] = [];

  /** Undefined before the first sample. */
  get itemMs(): number | undefined {
    return this.reference && Math.max(0, this.reference.ms - this.fixedMs) / this.reference.items;
  }

  /** A block of this size would reveal nothing new. */
  covers(items: number): boolean {
    return this.isFitted && items < 2 * this.reference!.items;
  }

  record(items: number, ms: number): void {
    if (items === 0) return;
    const sample = { items, ms: Math.max(MIN_SAMPLE_MS, ms) };
    const { reference = sample, itemMs = 0 } = this;
    const expectedMs = this.fixedMs + itemMs * items;
    const confirms = Math.abs(ms - expectedMs) <= TOLERANCE.share * expectedMs + TOLERANCE.ms;
    const isPair = areFarApart(items, reference.items);
    this.fixedMs = isPair ? fitFixedMs(sample, reference) : Math.min(this.fixedMs, sample.ms);
    this.isFitted = isPair || (this.isFitted && confirms);
    if (!confirms || 2 * items > reference.items) this.reference = sample;
    if (!isPair && (items < MIN_RATE_ITEMS || this.recentItemMs.length === 0)) return;
    this.recentItemMs = [this.itemMs!, ...this.recentItemMs.slice(0, RATES_KEPT - 1)];
    const sorted = [...this.recentItemMs].sort((a, b) => a - b);
    this.typicalItemMs = sorted[Math.floor((sorted.length - 1) / 2)]!;
  }

  /** How many items take `budgetMs` beyond the fixed time; at least one. Undefined before the first sample. */
  countItemsWithin(budgetMs: number): number | undefined {
    const { reference, itemMs = 0 } = this;
    if (reference === undefined) return undefined;
    const { items, ms } = reference;
    const cautious = Math.min(
      (items * (budgetMs + this.fixedMs)) / ms,
      budgetMs / (this.typicalItemMs ?? 0),
      Math.max(MIN_GROWTH_ITEMS, MAX_GROWTH * items),
      this.recentItemMs.length === 0 ? Math.max(FIRST_BLOCK_ITEMS, UNFITTED_MS / itemMs) : Infinity,
    );
    const count = Math.max(1, Math.floor(Math.min(budgetMs / itemMs, Math.max(2 * items, cautious))));
    if (this.isFitted || areFarApart(count, items)) return count;
    // Only a block of another size can separate the fixed time from that of the items.
    return items === 1 ? 2 : Math.floor(items / 2);
  }
}

function areFarApart(items: number, otherItems: number): boolean {
  return items >= 2 * otherItems || otherItems >= 2 * items;
}

/** The time at zero items on the line through both samples. */
function fitFixedMs(one: Sample, other: Sample): number {
  const itemMs = (one.ms - other.ms) / (one.items - other.items);
  return Math.max(0, Math.min(one.ms - itemMs * one.items, one.ms, other.ms));
}
