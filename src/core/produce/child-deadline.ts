// The time that a child has for its hello, for `open` and for a block (docs/EXEC.md). A sequencer and `seq replay` use
// the same one, so that a child that is too slow for the one is too slow for the other. One deadline runs at a time.
import type { Clock } from '../base/ports.js';
import type { Height } from '../protocol/types.js';

const HELLO_MS = 10_000;
const ACK_MS = 10_000;
export const SNAPSHOT_MS = 10 * 60_000;
/** A child gets a millisecond more to open a lane for this much of its snapshot. */
const LOADED_BYTES_PER_MS = 1000;

export const FLUSH_HINT = 'if it has written that line, it must flush its output after each line (Python: flush=True)';

export interface DeadlineTimes {
  clock: Clock;
  /** Time until the child has said which block of this lane its state holds. */
  helloMs?: number;
  /** Time to acknowledge the oldest block that the child was told. */
  ackMs?: number;
}

export interface DeadlineEvents {
  /** The child has not opened the lane in time. */
  unopened(why: string): void;
  /** It has not acknowledged a block or a snapshot in time. */
  unacknowledged(why: string): void;
}

export class ChildDeadline {
  private cancelTimer = (): void => {};

  /** `progress`: when the child last answered a query. Queries ahead of a block do not count against it. */
  constructor(
    private readonly times: DeadlineTimes,
    private readonly progress: () => { answeredAt: number },
    private readonly events: DeadlineEvents,
  ) {}

  awaitHello(): void {
    const { helloMs = HELLO_MS } = this.times;
    const why = `it did not say hello within ${helloMs} ms, or did not answer open; ${FLUSH_HINT}`;
    this.after(helloMs, () => this.events.unopened(why));
  }

  awaitOpened(snapshotBytes = 0): void {
    const { helloMs = HELLO_MS } = this.times;
    const openMs = helloMs + Math.floor(snapshotBytes / LOADED_BYTES_PER_MS);
    this.after(openMs, () => this.events.unopened(`it did not answer open within ${openMs} ms; ${FLUSH_HINT}`));
  }

  /** `height` undefined: it owes no block. `isFirst`: it has acknowledged none yet. */
  awaitAck(height: Height | undefined, isFirst: boolean): void {
    const { clock, ackMs = ACK_MS } = this.times;
    if (height === undefined) return this.cancel();
    const check = (): void => {
      const leftMs = this.progress().answeredAt + ackMs - clock.now();
      if (leftMs > 0) return this.after(leftMs, check);
      const hint = isFirst ? `; ${FLUSH_HINT}` : '';
      this.events.unacknowledged(`it did not acknowledge block ${height} within ${ackMs} ms${hint}`);
    };
    this.after(ackMs, check);
  }

  awaitSnapshot(): void {
    this.after(SNAPSHOT_MS, () => this.events.unacknowledged(`it did not finish within ${SNAPSHOT_MS} ms`));
  }

  cancel(): void {
    this.cancelTimer();
  }

  private after(ms: number, passed: () => void): void {
    this.cancelTimer();
    this.cancelTimer = this.times.clock.after(ms, passed);
  }
}
