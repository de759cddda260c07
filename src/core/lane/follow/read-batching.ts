// When does a follower that has caught up read again (docs/PROTOCOL.md section 7)? A read of every node and a sync cost
// about as much for several blocks as for one, and on shared servers and disks the leader's receipts wait behind them.
// So while blocks come in quick succession, the reads of all nodes pause together until a few have gathered.
import type { Clock } from '../../ports/ports.js';
import { TIMES } from '../../timings/times.js';
import type { Height } from '../../protocol/types.js';

const MOST_BLOCKS = 24;
/** The gathered blocks are at most this share of what one read can bring, so that one read brings them all. */
const READ_SHARE = 3 / 4;
/** The gathered blocks are at most this share of those that the nodes retain. */
const RETAINED_SHARE = 1 / 4;

export class ReadBatcher {
  private pause: { over: Promise<void>; end(): void } | null = null;
  /** The last read that brought new blocks, and the time between two blocks until then. */
  private last = { at: -Infinity, height: 0, intervalMs: Infinity };
  private suspendedUntil = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly readLimit: number,
  ) {}

  get pauses(): boolean {
    return this.pause !== null;
  }

  /**
   * A read has brought all that a node has, up to `height`. `retained`: how many blocks the nodes keep. Resolves when
   * the next read is due. Undefined: it is due now.
   */
  afterRead(height: Height, retained: number): Promise<void> | undefined {
    const { last } = this;
    if (this.pause || height <= last.height) return this.pause?.over;
    const at = this.clock.now();
    const intervalMs = (at - last.at) / (height - last.height);
    this.last = { at, height, intervalMs };
    const blocks = Math.min(MOST_BLOCKS, this.readLimit * READ_SHARE, retained * RETAINED_SHARE);
    // One slow round must not lengthen the pause: at the usual pace, too many blocks would gather in it.
    const ms = Math.min(TIMES.gatherMs, blocks * Math.min(intervalMs, last.intervalMs));
    if (at < this.suspendedUntil || blocks === 0 || ms < 1 || ms < 2 * intervalMs) return undefined;
    let end!: () => void;
    const over = new Promise<void>((resolve) => {
      const cancel = this.clock.after(ms, () => this.end());
      end = () => {
        cancel();
        resolve();
      };
    });
    this.pause = { over, end };
    return over;
  }

  /** A hand-over may be near, and a follower with every block promotes without a probe. */
  suspend(): void {
    this.suspendedUntil = this.clock.now() + TIMES.attentiveMs;
    this.end();
  }

  /** The reads go on at once. False when they had not paused. */
  end(): boolean {
    const { pause } = this;
    this.pause = null;
    pause?.end();
    return pause !== null;
  }
}
