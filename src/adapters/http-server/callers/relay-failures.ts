// Finds the lanes whose submissions this process keeps failing to relay. The processes that run such a lane never see
// those submissions.
import { FailureStreak, MIN_OUTAGE_MS } from '../../../core/base/failure-streak.js';
import type { FailingLane } from '../../../core/format/heartbeat/host-reports.js';

const MAX_REPORTED = 16;

export class RelayFailures {
  /** Only the lanes of the registry are relayed, which bounds this. */
  readonly #streaks = new Map<string, FailureStreak>();

  recordSuccess(lane: string): void {
    this.#streaks.delete(lane);
  }

  recordFailure(lane: string, now: number): void {
    this.#streaks.getOrInsertComputed(lane, () => new FailureStreak()).recordFailure(now);
  }

  /** Undefined without any. */
  endPeriod(now: number): FailingLane[] | undefined {
    const rows: FailingLane[] = [];
    for (const [lane, streak] of this.#streaks) {
      const forMs = streak.durationMs(now);
      if (forMs === undefined) this.#streaks.delete(lane);
      else if (forMs >= MIN_OUTAGE_MS && rows.length < MAX_REPORTED) rows.push({ lane, forMs });
    }
    return rows.length === 0 ? undefined : rows;
  }
}
