// The lanes at whose block a child of many lanes has hung as a whole (docs/EXEC.md, "Version 2"). The next child would
// hang at that block again, and hold up every other lane once more. So such a lane is opened ever more rarely.
import type { Clock } from '../base/ports.js';

const FIRST_PAUSE_MS = 30_000;
const LONGEST_PAUSE_MS = 3_600_000;
const GROWTH = 4;

export class HangingLanes {
  private readonly lanes = new Map<string, { pauseMs: number; until: number }>();

  constructor(private readonly clock: Clock) {}

  hung(lane: string): void {
    const before = this.lanes.get(lane)?.pauseMs;
    const pauseMs = before === undefined ? FIRST_PAUSE_MS : Math.min(LONGEST_PAUSE_MS, before * GROWTH);
    this.lanes.set(lane, { pauseMs, until: this.clock.now() + pauseMs });
  }

  /** How long the lane stays closed from now on. */
  leftMs(lane: string): number {
    return Math.max(0, (this.lanes.get(lane)?.until ?? 0) - this.clock.now());
  }

  /** A child has caught up with the lane. */
  forgive(lane: string): void {
    this.lanes.delete(lane);
  }
}
