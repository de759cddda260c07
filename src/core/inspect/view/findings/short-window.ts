// The limit on the number of keys can cut a window of a day down to seconds. Only a late retry is harmed, so this is a
// notice. Pure.
import { seq } from '../../../errors/steps.js';
import { DEFAULT_AGREED } from '../../../protocol/configuration.js';
import { fact, time } from '../text/statements.js';
import { observed, type Declarations, type Topic } from './topic.js';

const MIN_WINDOW_MS = 5 * 60_000;
/** Leaves room for the rate to double. */
const SUGGESTED_WINDOW_MS = 2 * MIN_WINDOW_MS;
/** A shorter window shows a burst rather than a rate. */
const MIN_SAMPLE_MS = 1000;

const FINDINGS = {
  DEDUP_WINDOW_SHORT: {
    kind: 'notice',
    explanation: {
      meaning:
        'Idempotency keys are remembered for less than five minutes. A later retry has an unknown outcome, or is ' +
        'committed again if it does not state its age.',
      causes: ['the lane commits more keys in five minutes than --dedup-items allows it to remember'],
      todo: ['raise the limit with `seq cluster set --dedup-items N`; docs/DISK.md has the cost of each key'],
    },
  },
} satisfies Declarations;

export const SHORT_WINDOW: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { dedupWindow, settings } }) => {
    if (!dedupWindow?.limitedByCount || dedupWindow.lengthMs === null || !settings) return [];
    const { lengthMs } = dedupWindow;
    const { dedupItems, dedupMs } = settings;
    if (dedupItems === null || lengthMs >= Math.min(MIN_WINDOW_MS, dedupMs ?? Infinity)) return [];
    const reason = [
      fact`idempotency keys are remembered for only ${time(lengthMs)}`,
      `--dedup-items limits the de-duplication window to ${dedupItems} keys`,
    ];
    const raise = seq('cluster set', { 'dedup-items': suggestLimit(dedupItems, lengthMs) });
    return [observed('DEDUP_WINDOW_SHORT', reason, [], [raise])];
  },
};

/** A multiple of the default, so that similar lanes get the same step. */
function suggestLimit(dedupItems: number, lengthMs: number): number {
  const needed = (dedupItems * SUGGESTED_WINDOW_MS) / Math.max(MIN_SAMPLE_MS, lengthMs);
  return DEFAULT_AGREED.dedupItems * Math.max(1, Math.ceil(needed / DEFAULT_AGREED.dedupItems));
}
