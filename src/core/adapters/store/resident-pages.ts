// Every page of a store that a process has touched counts as its resident memory until the file is unmapped, and Node
// cannot give single pages back. So whoever goes through a whole store maps the file again now and then.

const MOST_GROWTH_BYTES = 24 * 1024 ** 2;
/** The kernel may map a whole group of pages for one small block, so blocks count for at least this much. */
const LEAST_BLOCK_BYTES = 32 * 1024;
const MEASURED_EVERY_BYTES = 1024 ** 2;

/** Says when to map the file again. It measures, because what the kernel maps along with a page differs by system. */
export class ResidentPages {
  /** The least resident memory of the process since the file was mapped. */
  private least = Infinity;
  private unmeasured = 0;

  /** As `isDue`, for a reader that asks after each block. Measuring takes longer than reading a small one. */
  isDueAfter(bytes: number): boolean {
    this.unmeasured += Math.max(bytes, LEAST_BLOCK_BYTES);
    return this.unmeasured >= MEASURED_EVERY_BYTES && this.isDue();
  }

  /** True: the caller maps the file again now. */
  isDue(): boolean {
    const resident = process.memoryUsage.rss();
    const isDue = resident - this.least > MOST_GROWTH_BYTES;
    this.least = isDue ? Infinity : Math.min(this.least, resident);
    this.unmeasured = 0;
    return isDue;
  }
}
