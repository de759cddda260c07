// How late are the timers of this process? The proxies run in it. When the machine gives it no time every link is slow,
// and a delay then says nothing about the sequencers. So the time in which the loop was late is not counted against
// them.
const BEAT_MS = 20;

export class LoopLag {
  /** The largest delay of one beat. */
  worstMs = 0;
  private readonly slowPeriods: { from: number; to: number }[] = [];
  private last = performance.now();
  private readonly timer: NodeJS.Timeout;

  /** A beat that is late by more than `toleratedMs` is slow. */
  constructor(private readonly toleratedMs: number) {
    this.timer = setInterval(() => {
      const now = performance.now();
      const late = now - this.last - BEAT_MS;
      this.worstMs = Math.max(this.worstMs, late);
      if (late > this.toleratedMs) this.slowPeriods.push({ from: this.last, to: now });
      this.last = now;
    }, BEAT_MS);
    this.timer.unref();
  }

  /** For how much of the last `periodMs` the loop was slow. */
  slowMs(periodMs = Infinity): number {
    const since = performance.now() - periodMs;
    return Math.round(this.slowPeriods.reduce((sum, { from, to }) => sum + Math.max(0, to - Math.max(from, since)), 0));
  }

  stop(): void {
    clearInterval(this.timer);
  }
}
