// A fixed number of bytes for each height. Memory follows the heights that were written, however far apart they are.
import type { Height } from '../../protocol/types.js';

const PAGE_HEIGHTS = 1024;

export class HeightTable {
  private readonly pages = new Map<number, Buffer>();

  constructor(private readonly slotBytes: number) {}

  /** A view of the bytes at this height, to write into. They begin as zeros. */
  allocate(height: Height): Buffer {
    const page = Math.floor(height / PAGE_HEIGHTS);
    if (!this.pages.has(page)) this.pages.set(page, Buffer.alloc(PAGE_HEIGHTS * this.slotBytes));
    return this.find(height)!;
  }

  /** Zeros or undefined where nothing was written. */
  find(height: Height): Buffer | undefined {
    const offset = (height % PAGE_HEIGHTS) * this.slotBytes;
    return this.pages.get(Math.floor(height / PAGE_HEIGHTS))?.subarray(offset, offset + this.slotBytes);
  }
}
