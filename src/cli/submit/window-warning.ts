// Warns before `seq submit` sends lines that an earlier run may have committed under keys that are now forgotten. Pure.
import { duration } from '../../core/text/duration.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import type { FoundChain } from '../../core/submit/submit.js';

/** `earlier` is the state of a run with the same keys. Undefined if the window covers what is sent again. */
export function windowWarning(
  { first, unconfirmed }: Pick<ResumeState, 'first' | 'unconfirmed'>,
  window: FoundChain['dedupWindow'],
  nowMs: number,
): string | undefined {
  if (!window) return undefined;
  const isCovered = first
    ? first.height > window.evictedHeight
    : unconfirmed.every(({ sentAtWallMs }) => nowMs - sentAtWallMs < window.lengthMs);
  if (isCovered) return undefined;
  return (
    `this input was submitted before, but the de-duplication window reaches back only ${duration(window.lengthMs)}, ` +
    'so this run now sequences every line whose key is forgotten a second time. To avoid that in future, repeat a ' +
    'submission with --resume'
  );
}
