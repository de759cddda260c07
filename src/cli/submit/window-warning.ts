// Warns before `seq submit` sends lines that an earlier run may have committed under keys that are now forgotten. Pure.
import { duration } from '../../core/base/duration.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import type { FoundChain } from '../../core/submit/submit.js';

/** `earlier` is the state of a run with the same keys. Undefined if the window covers what is sent again. */
export function windowWarning(
  earlier: Pick<ResumeState, 'items' | 'first' | 'last' | 'unconfirmed'>,
  window: FoundChain['dedupWindow'],
  { isResumed, nowMs }: { isResumed: boolean; nowMs: number },
): string | undefined {
  const { items, first, last, unconfirmed } = earlier;
  // A resumed run states the age of the recorded attempts, so the sequencer decides.
  if (!window || (isResumed && unconfirmed !== undefined)) return undefined;
  const oldest = isResumed ? last : first;
  const isCovered = oldest
    ? oldest.height > window.evictedHeight
    : unconfirmed?.every(({ sentAtWallMs }) => nowMs - sentAtWallMs < window.lengthMs);
  if (isCovered) return undefined;
  const reach = `the de-duplication window reaches back only ${duration(window.lengthMs)}`;
  return isResumed
    ? `${reach}, so any line after line ${items} that the earlier run committed ` +
        `without a receipt may be sequenced twice`
    : `this input was submitted before, but ${reach}, so lines whose keys are forgotten are sequenced again; ` +
        '--resume sends only the lines without a receipt';
}
