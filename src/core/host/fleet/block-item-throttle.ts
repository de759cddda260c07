// Every item of a block costs processor time at its commit, and the leases of all lanes wait meanwhile. So the lanes of
// a process together put only as many items into blocks at one time as a single lane may, and fewer while its event
// loop is slow.
import type { Clock } from '../../ports/ports.js';
import { MOST_BLOCK_ITEMS, type Cancel } from '../../ports/schedule.js';

/** Its timer runs at most once in a turn of the event loop. So the busier the loop is, the fewer blocks are made. */
const ROUND_MS = 50;
/** A renewal needs several turns of the loop. A round this long grants no more, and the next one a quarter. */
const LONG_ROUND_MS = 200;
/** The fewest items of a round, and what each round that ends in time adds. */
const STEP_ITEMS = 1024;

interface Round {
  beganAt: number;
  items: number;
}

export class BlockItemThrottle {
  private mostItems = MOST_BLOCK_ITEMS;
  /** Undefined between rounds. */
  private round: Round | undefined;
  private readonly waiting = new Set<{ items: number; run: (items: number) => void }>();

  /** `overdueMs`: how long renewals have been waiting for the event loop. That time counts to the first round. */
  constructor(
    private readonly clock: Clock,
    private readonly overdueMs: () => number,
  ) {}

  /** Calls `run`, possibly at once, in order of arrival. Returns a function that leaves the queue. */
  take(items: number, run: (items: number) => void): Cancel {
    const block = { items, run };
    this.waiting.add(block);
    this.round ??= this.beginRound(this.clock.now() - this.overdueMs());
    this.grant();
    return () => void this.waiting.delete(block);
  }

  private grant(): void {
    const { round } = this;
    if (round === undefined || this.isLong(round)) return;
    for (const block of this.waiting) {
      const items = Math.min(block.items, this.mostItems);
      if (round.items + items > this.mostItems) return;
      round.items += items;
      this.waiting.delete(block);
      block.run(items);
    }
  }

  private isLong({ beganAt }: Round): boolean {
    return this.clock.now() - beganAt >= LONG_ROUND_MS;
  }

  private beginRound(beganAt: number): Round {
    const round = { beganAt, items: 0 };
    this.clock.after(ROUND_MS, () => this.endRound(round));
    return round;
  }

  private endRound(round: Round): void {
    this.mostItems = this.isLong(round)
      ? Math.max(Math.floor(this.mostItems / 4), STEP_ITEMS)
      : Math.min(this.mostItems + STEP_ITEMS, MOST_BLOCK_ITEMS);
    // Rounds go on without blocks until the size is back, so that a lane does not pay for a slow moment of the past.
    const goesOn = this.waiting.size > 0 || this.mostItems < MOST_BLOCK_ITEMS;
    this.round = goesOn ? this.beginRound(this.clock.now()) : undefined;
    this.grant();
  }
}
