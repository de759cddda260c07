// Adapts the number of entries that one read of a node asks for, because no setting knows the speed of the link. A read
// that was cut off or got no answer is retried with half as many entries. A slow read is followed by a smaller one, and
// a fast read by a larger one.

import { backoffMs } from '../../core/protocol/backoff.js';

/** A read is sized to take about this long. A follower applies what has come once a read is complete. */
const TARGET_MS = 500;
/** The measured rate follows the newest reads. */
const THROUGHPUT_EWMA_WEIGHT = 0.3;
const MIN_SAMPLE_BYTES = 32 * 1024;
const MOST = 1 << 20;

export class ReadSize {
  private most = MOST;
  private rate: number | null = null;
  private failures = 0;
  private cutAt = 0;

  /** Bytes per second of the newest reads that filled the link. Null: none has. */
  get bytesPerS(): number | null {
    return this.rate;
  }

  /** What prevents whole reads; '' while reads succeed. */
  get trouble(): string {
    if (this.cutAt === 0) return '';
    return (
      `a read of ${this.cutAt} ${this.cutAt === 1 ? 'block' : 'blocks'} was cut off, so smaller reads are ` +
      "used; check the server's client-output-buffer-limit and any proxy in between"
    );
  }

  /** How long to wait before the next read: not at all after one failure. */
  get pauseMs(): number {
    return backoffMs({ firstMs: 50, mostMs: 1000 }, this.failures - 1);
  }

  asked(limit: number): number {
    return Math.min(limit, this.most);
  }

  /** `cut`: the connection ended while the answer was due. Otherwise no byte came in time. */
  failed(asked: number, cut: boolean): void {
    this.failures++;
    if (cut && this.failures > 1) this.cutAt = asked;
    this.most = Math.max(1, Math.floor(asked / 2));
  }

  /** `full`: there were as many entries as asked for, so the time is that of the transfer. */
  passed(asked: number, full: boolean, bytes: number, tookMs: number): void {
    this.failures = 0;
    if (asked >= this.cutAt) this.cutAt = 0;
    if (!full) return;
    const rate = (1000 * bytes) / Math.max(1, tookMs);
    // A read of one entry may have waited for it. If the entry is small, its time says nothing about the link.
    if (asked > 1 || bytes >= MIN_SAMPLE_BYTES)
      this.rate = this.rate === null ? rate : this.rate + THROUGHPUT_EWMA_WEIGHT * (rate - this.rate);
    if (tookMs > TARGET_MS) this.most = Math.max(1, Math.floor((asked * TARGET_MS) / tookMs));
    // A size that was cut off is not tried again at once: the cause may be a limit.
    else if (tookMs < TARGET_MS / 2) this.most = Math.min(MOST, this.cutAt > 1 ? this.cutAt - 1 : MOST, asked * 2);
  }
}
