// Measures the delays of the event loop with a periodic timer. Node's own `monitorEventLoopDelay` does not record when
// a delay happened, which is needed to tell a slow disk or node from a process that did not run meanwhile.
import type { EventLoopDelays } from '../../core/ports/load.js';
import type { Clock } from '../../core/ports/ports.js';

const TICK_MS = 100;
const MAX_TICKS = 100;
/** A tick that is later than this means that the loop was blocked, possibly ever since the previous tick. */
const BLOCKED_MS = 50;

export class EventLoopMonitor implements EventLoopDelays {
  /** When the timer ran, the newest last. */
  private readonly ticks: number[] = [];
  private cancelTimer: () => void = () => {};

  constructor(private readonly clock: Pick<Clock, 'now' | 'after'>) {
    this.tick();
  }

  stop(): void {
    this.cancelTimer();
  }

  maxDelayMs(lastMs: number): number {
    let maxMs = 0;
    this.forEachInterval(lastMs, (delayMs) => (maxMs = Math.max(maxMs, delayMs)));
    return maxMs;
  }

  blockedMs(lastMs: number): number {
    let totalMs = 0;
    this.forEachInterval(lastMs, (delayMs, overlapMs) => (totalMs += delayMs > BLOCKED_MS ? overlapMs : 0));
    return totalMs;
  }

  /** Includes the interval since the last tick, because after a pause other callbacks may run before the timer. */
  private forEachInterval(lastMs: number, visit: (delayMs: number, overlapMs: number) => void): void {
    let end = this.clock.now();
    const from = end - lastMs;
    for (let i = this.ticks.length - 1; i >= 0 && end > from; i--) {
      const start = this.ticks[i]!;
      visit(end - start - TICK_MS, end - Math.max(start, from));
      end = start;
    }
  }

  private tick(): void {
    if (this.ticks.push(this.clock.now()) > MAX_TICKS) this.ticks.shift();
    this.cancelTimer = this.clock.after(TICK_MS, () => this.tick());
  }
}
