// Divides one memory bound equally among the lanes of a client that are submitting. Nobody waits for memory that
// another lane holds, because that lane may be stalled.

const TOTAL_BYTES = 16 * 1024 * 1024;
const MIN_SHARE_BYTES = 16 * 1024;

export class MemoryShares {
  #users = 0;

  /** The limit on one batch, on the batches that another may follow, and on what one stream reads ahead. */
  get bytes(): number {
    return Math.max(MIN_SHARE_BYTES, Math.floor(TOTAL_BYTES / Math.max(1, this.#users)));
  }

  join(): void {
    this.#users += 1;
  }

  leave(): void {
    this.#users -= 1;
  }
}
