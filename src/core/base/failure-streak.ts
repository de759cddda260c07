// Measures for how long submissions have failed without a success in between (docs/LOAD.md). Pure.
import type { ErrorCode } from '../errors/error-codes.js';

/** A streak of this length is an outage. */
export const MIN_OUTAGE_MS = 15_000;
/** A streak ends when no submission has failed for this long. */
const MAX_GAP_MS = 15_000;

/** The other codes are the doing of the caller, the application or an operator. */
const SERVICE_FAILURES: readonly ErrorCode[] = [
  'BUSY',
  'FORWARD_DENIED',
  'LEADER_ADDRESS',
  'NO_LEADER',
  'NOT_LEADER',
  'OUTCOME_UNKNOWN',
];

/** A caller that disconnects sooner has not given the service a chance. */
const MIN_PATIENCE_MS = 250;

/** `abandonedAfterMs` is given if the caller has disconnected. */
export function isServiceFailure(code: ErrorCode, abandonedAfterMs = Infinity): boolean {
  return SERVICE_FAILURES.includes(code) && abandonedAfterMs >= MIN_PATIENCE_MS;
}

export class FailureStreak {
  succeededAt = -Infinity;
  private firstAt = Infinity;
  private lastAt = -Infinity;

  recordSuccess(now: number): void {
    this.succeededAt = now;
    this.lastAt = -Infinity;
  }

  /** `since` is earlier than `now` for a submission that is still waiting. */
  recordFailure(now: number, since = now): void {
    this.firstAt = now - this.lastAt < MAX_GAP_MS ? Math.min(this.firstAt, since) : since;
    this.lastAt = now;
  }

  /** From the first failure to the latest. Undefined without a streak. */
  durationMs(now: number): number | undefined {
    return now - this.lastAt < MAX_GAP_MS ? Math.round(this.lastAt - this.firstAt) : undefined;
  }
}
