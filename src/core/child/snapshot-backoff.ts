// Pauses scheduled snapshots after one has taken its lane down in the child (docs/EXEC.md, "A failed snapshot"). The
// next one would probably do the same, and would cost the leader another term.
import type { Clock } from '../ports/ports.js';

const FIRST_PAUSE_MS = 15_000;
const GROWTH = 4;
const MAX_PAUSE_MS = 4 * 3_600_000;

export class SnapshotBackoff {
  /** The consecutive failures of each lane, and the end of its pause. */
  private readonly lanes = new Map<string, { failures: number; until: number }>();
  /** The lanes whose snapshots have ended the whole child since any lane last wrote one. */
  private readonly crashedLanes = new Set<string>();
  private allPausedUntil = -Infinity;

  constructor(private readonly clock: Pick<Clock, 'now'>) {}

  /** From the second lane that ends the child, all lanes pause. Otherwise each of a thousand would get its turn. */
  recordFailure(lane: string, extent: 'lane' | 'child'): void {
    const failures = (this.lanes.get(lane)?.failures ?? 0) + 1;
    this.lanes.set(lane, { failures, until: this.endOfPause(failures) });
    if (extent === 'lane') return;
    this.crashedLanes.add(lane);
    if (this.crashedLanes.size > 1) this.allPausedUntil = this.endOfPause(this.crashedLanes.size - 1);
  }

  recordSuccess(lane: string): void {
    this.lanes.delete(lane);
    this.crashedLanes.clear();
    this.allPausedUntil = -Infinity;
  }

  remainingMs(lane: string): number {
    const until = Math.max(this.allPausedUntil, this.lanes.get(lane)?.until ?? -Infinity);
    return Math.max(0, until - this.clock.now());
  }

  private endOfPause(failures: number): number {
    return this.clock.now() + Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * GROWTH ** (failures - 1));
  }
}
