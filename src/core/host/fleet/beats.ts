// The timers that the lanes of a process share. A period is cut into ticks, and each lane is assigned one tick, its
// beat. The lanes of a tick act together, so their calls are batched. The ticks spread the leases of a process over the
// period, so they do not all end at one moment when it dies.
import type { Timing } from '../../timings/config.js';
import type { Clock } from '../../ports/ports.js';
import type { Schedule } from '../../ports/schedule.js';

/** The length of a tick for all but renewals. Each tick wakes every server, which costs as much as ten lanes do. */
export function watchTickMs({ blockTimeMs }: Pick<Timing, 'blockTimeMs'>): number {
  return Math.min(200, Math.max(100, blockTimeMs / 5));
}

export class Beats {
  private readonly due = new Map<number, { waiting: Set<{ run: () => void }>; cancel: () => void }>();
  private readonly ticks: number;
  private readonly tickMs: number;
  private lanes = 0;
  /** The last tick that ran. A timer may fire a moment early. */
  private reached = -Infinity;

  constructor(
    private readonly clock: Clock,
    periodMs: number,
    tickMs: number,
  ) {
    this.ticks = Math.ceil(periodMs / tickMs);
    this.tickMs = periodMs / this.ticks;
  }

  /** The beat of one more lane. */
  next(): Schedule['beat'] {
    const { ticks, tickMs, clock } = this;
    const own = this.lanes++ % ticks;
    return (run, afterMs = 0) => {
      const first = Math.max(this.reached, Math.floor((clock.now() + afterMs) / tickMs)) + 1;
      return this.at(first + ((own - (first % ticks) + ticks) % ticks), run);
    };
  }

  readonly tick: Schedule['tick'] = (run, withinMs) =>
    this.at(Math.max(this.reached + 1, Math.floor((this.clock.now() + withinMs) / this.tickMs)), run);

  /** How long the oldest tick has been due: the event loop has not turned for at least that long. */
  overdueMs(): number {
    return Math.max(0, this.clock.now() - Math.min(...this.due.keys()) * this.tickMs);
  }

  private at(tick: number, run: () => void): () => void {
    const timer = this.due.get(tick) ?? {
      waiting: new Set(),
      cancel: this.startTimer(tick),
    };
    const one = { run };
    this.due.set(tick, timer);
    timer.waiting.add(one);
    return () => {
      if (!timer.waiting.delete(one) || timer.waiting.size > 0) return;
      timer.cancel();
      this.due.delete(tick);
    };
  }

  /** A closure made in `at` would share its scope, so every lane of the tick would keep the first one in memory. */
  private startTimer(tick: number): () => void {
    return this.clock.after(Math.max(0, tick * this.tickMs - this.clock.now()), () => this.fire(tick));
  }

  private fire(tick: number): void {
    const { waiting } = this.due.get(tick)!;
    this.due.delete(tick);
    this.reached = Math.max(this.reached, tick);
    for (const { run } of waiting) run();
    waiting.clear();
  }
}
