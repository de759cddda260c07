// Those who wait until a child has applied a block. A receipt waits for the present child only. A caller that wants a
// result or a read waits for the next child, too, up to a limit of its own.
import type { Clock } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';

interface Waiter {
  height: Height;
  /** It waits for the next child, too. */
  outlasts: boolean;
  /** When a wait for results ends at the latest. */
  resultsDueAt?: number;
  resolve(): void;
}

export class BlockWaiters {
  private readonly waiters = new Set<Waiter>();

  constructor(private readonly clock: Clock) {}

  forThisChild(height: Height): Promise<void> {
    return new Promise((resolve) => this.waiters.add({ height, outlasts: false, resolve }));
  }

  forAnyChild(height: Height, limitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.clock.after(limitMs, () => (this.waiters.delete(waiter), resolve()));
      const waiter: Waiter = { height, outlasts: true, resolve: () => (cancel(), resolve()) };
      this.waiters.add(waiter);
    });
  }

  /** As `forAnyChild`. If the child `isApplying` at the timeout, it goes on waiting for that child, up to `maxMs`. */
  forResults(height: Height, timeoutMs: number, maxMs: number, isApplying: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const giveUp = (): void => (this.waiters.delete(waiter), resolve());
      let cancel = this.clock.after(timeoutMs, () => {
        if (maxMs <= timeoutMs || !isApplying()) return giveUp();
        waiter.outlasts = false;
        cancel = this.clock.after(Math.max(0, resultsDueAt - this.clock.now()), giveUp);
      });
      const resultsDueAt = this.clock.now() + maxMs;
      const waiter: Waiter = { height, outlasts: true, resultsDueAt, resolve: () => (cancel(), resolve()) };
      this.waiters.add(waiter);
    });
  }

  /** How much longer somebody may wait for results. 0 if nobody does. */
  get resultsAwaitedMs(): number {
    const now = this.clock.now();
    return [...this.waiters].reduce((max, { resultsDueAt = now }) => Math.max(max, resultsDueAt - now), 0);
  }

  applied(upTo: Height): void {
    this.release(({ height }) => height <= upTo);
  }

  childIsAway(): void {
    this.release(({ outlasts }) => !outlasts);
  }

  releaseAll(): void {
    this.release(() => true);
  }

  private release(isDue: (waiter: Waiter) => boolean): void {
    for (const waiter of this.waiters) if (isDue(waiter) && this.waiters.delete(waiter)) waiter.resolve();
  }
}
