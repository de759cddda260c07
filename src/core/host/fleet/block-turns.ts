// Every item of a block costs processor time at its commit, and the leases of all lanes wait meanwhile. So the lanes of
// a process together put only as many items into blocks at one time as a single lane may.
import type { Clock } from '../../base/ports.js';
import { MOST_BLOCK_ITEMS, type Cancel } from '../../base/schedule.js';

/** Its timer runs at most once in a turn of the event loop. So the busier the loop is, the fewer blocks are made. */
const ROUND_MS = 50;

export class BlockTurns {
  /** Granted in this round. 0: no round has begun. */
  private items = 0;
  private readonly waiting = new Set<{ items: number; run: () => void }>();

  constructor(private readonly clock: Clock) {}

  /** Calls `run`, possibly at once, in order of arrival. Returns a function that leaves the queue. */
  take(items: number, run: () => void): Cancel {
    const block = { items, run };
    this.waiting.add(block);
    this.grant();
    return () => void this.waiting.delete(block);
  }

  private grant(): void {
    for (const block of this.waiting) {
      if (this.items + block.items > MOST_BLOCK_ITEMS) return;
      if (this.items === 0) this.clock.after(ROUND_MS, () => this.nextRound());
      this.items += block.items;
      this.waiting.delete(block);
      block.run();
    }
  }

  private nextRound(): void {
    this.items = 0;
    this.grant();
  }
}
