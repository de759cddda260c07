// Running sums of the payload sizes of a chain's newest blocks, so that the size of a range needs no read of the store.
import type { ChainStore } from '../../ports/ports.js';
import type { Height } from '../../protocol/types.js';

/** A leader that inherits a long tail measures it over several calls, so that its first block is not delayed. */
const MAX_HEADER_READS = 2048;

export class BlockSizes {
  /** `sums[i] - sums[0]` is the payload of the blocks `base + 1` to `base + i`. */
  private sums = [0];
  private base: Height = 0;

  constructor(private readonly store: Pick<ChainStore, 'head' | 'header'>) {}

  /** Measures the blocks above `floor`, which must never decrease. */
  measureAbove(floor: Height): void {
    if (2 * (floor - this.base) > this.sums.length) {
      this.sums = floor > this.top ? [0] : this.sums.slice(floor - this.base);
      this.base = floor;
    }
    const last = Math.min(this.store.head().height, this.top + MAX_HEADER_READS);
    while (this.top < last) this.sums.push(this.sums.at(-1)! + (this.store.header(this.top + 1)?.size ?? 0));
  }

  /** The payload of the blocks `above + 1` to `to`. A block that is not measured yet counts as empty. */
  payload(above: Height, to: Height): number {
    return this.sumAt(to) - this.sumAt(above);
  }

  private get top(): Height {
    return this.base + this.sums.length - 1;
  }

  private sumAt(height: Height): number {
    return this.sums[Math.min(height, this.top) - this.base]!;
  }
}
