// Decides whether a key that is not found was never seen, or may have been forgotten (docs/PROTOCOL.md section 6). Only
// durations are compared, so the wall clocks of callers and sequencers do not matter. Pure.
import { duration, type DurationStyle } from '../../text/duration.js';
import type { DedupWindow, SubmitOutcome } from '../../ports/ports.js';

/** Allows for the retry's time in transit, and for two leaders' different readings of the nodes' clocks. */
const MAX_MARGIN_MS = 2000;
const AGE_STYLE: DurationStyle = { millisecondsBelowMs: 10_000 };

/** The outcome of a retried item whose key is not found. Undefined if the item is certainly new. */
export function checkRetryAge(ageMs: number, window: DedupWindow | undefined): SubmitOutcome | undefined {
  if (window === undefined || window.lengthMs > ageMs + Math.min(ageMs, MAX_MARGIN_MS)) return undefined;
  return {
    outcome: 'unknown',
    why:
      `the item was first sent ${duration(ageMs, AGE_STYLE)} ago, and the de-duplication window reaches back only ` +
      `${duration(window.lengthMs, AGE_STYLE)}, so its key may have been forgotten; ` +
      'this attempt has not added the item',
    dedupWindowMs: window.lengthMs,
  };
}
