// Every page of a store that a process has touched counts as its resident memory until the file is unmapped, and Node
// cannot give single pages back. So whoever writes a whole store maps the file again now and then.

const MOST_GROWTH_BYTES = 24 * 1024 ** 2;

/** Says when to map the file again. It measures, because what the kernel maps along with a page differs by system. */
export class ResidentPages {
  /** The least resident memory of the process since the file was mapped. */
  private least = Infinity;

  /** True: the caller maps the file again now. */
  isDue(): boolean {
    const resident = process.memoryUsage.rss();
    const isDue = resident - this.least > MOST_GROWTH_BYTES;
    this.least = isDue ? Infinity : Math.min(this.least, resident);
    return isDue;
  }
}
