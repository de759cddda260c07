// Deadlines that are fair to the node. An answer that is already in the socket when the timer fires is still read.
// Time in which this process did not run (a stalled event loop, a busy machine) does not count against the server.
// A deadline comes after at most twice the limit. Safety never depends on it (I9); it only avoids that nodes that
// answered count as unknown.

const STALL_MS = 5;
/** Node fires a longer timer at once. */
const MAX_TIMER_MS = 2 ** 31 - 1;

interface Deadline {
  at: number;
  /** The most that a stall may add. 0 after it was added once. */
  graceMs: number;
  due(): void;
}

/** The deadlines of one connection. Nearly all are cancelled, so they share one timer that is rarely set again. */
export class Deadlines {
  private readonly pending = new Set<Deadline>();
  private timer: NodeJS.Timeout | undefined;
  private timerAt = Infinity;

  /** Calls `due` after `ms`, and later when the event loop was stalled (at most `ms` later). Returns cancel. */
  after(ms: number, due: () => void): () => void {
    const deadline = { at: performance.now() + ms, graceMs: ms, due };
    this.pending.add(deadline);
    this.wakeBy(deadline.at);
    return () => this.remove(deadline);
  }

  /**
   * A deadline for silence alone: while bytes come, it begins anew. The time that an answer takes depends on its size
   * and on the link, and bytes that flow are a sign of life.
   */
  afterSilence(ms: number, received: () => number, due: () => void): () => void {
    let seen = received();
    const check = (): void => {
      const before = seen;
      seen = received();
      if (seen === before) due();
      else cancel = this.after(ms, check);
    };
    let cancel = this.after(ms, check);
    return () => cancel();
  }

  private remove(deadline: Deadline): void {
    this.pending.delete(deadline);
    // A timer that nothing waits for must not keep the process alive.
    if (this.pending.size === 0) this.timer?.unref();
  }

  private wakeBy(at: number): void {
    if (at >= this.timerAt) return void this.timer?.ref();
    clearTimeout(this.timer);
    this.timerAt = at;
    this.timer = setTimeout(this.onTimer, Math.min(MAX_TIMER_MS, Math.max(0, Math.ceil(at - performance.now()))));
  }

  private readonly onTimer = (): void => {
    const now = performance.now();
    const expired: Deadline[] = [];
    let nextAt = Infinity;
    for (const deadline of this.pending) {
      const lateMs = now - deadline.at;
      if (lateMs >= STALL_MS && deadline.graceMs > 0) {
        deadline.at = now + Math.min(lateMs, deadline.graceMs);
        deadline.graceMs = 0;
      }
      if (deadline.at <= now) expired.push(deadline);
      else nextAt = Math.min(nextAt, deadline.at);
    }
    this.timer = undefined;
    this.timerAt = Infinity;
    this.wakeBy(nextAt);
    // Timers run before sockets are read. One turn later, every answer that had arrived is read.
    for (const deadline of expired) setImmediate(() => this.expire(deadline));
  };

  private expire(deadline: Deadline): void {
    if (!this.pending.has(deadline)) return;
    this.remove(deadline);
    deadline.due();
  }
}
