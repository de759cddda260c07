// The phases of one lane in a child process, and the sentence that says why it is not up (docs/EXEC.md, "Ready").
// Pure: child-machine.ts moves from one phase to the next.
import type { ChildFailure } from '../base/child-report.js';
import type { Height } from '../protocol/types.js';
import { FLUSH_HINT } from './child-deadline.js';

export type Phase =
  /** `preparing`: its snapshot is being checked or fetched. `loading`: it has been sent `open` after that. */
  | { phase: 'starting'; step?: 'preparing' | 'loading' }
  /** The child is getting the blocks that it lacked when it started. */
  | { phase: 'catching-up' }
  | { phase: 'up' }
  | { phase: 'down'; why: string }
  | { phase: 'closed' };

interface Progress {
  /** The snapshot that the child was offered. */
  snapshot: Height | undefined;
  applied: Height;
  target: Height;
  /** It has missed a deadline while it wrote a snapshot. */
  isAbsent: boolean;
  /** It did not open the lane in time at its last start. */
  wasUnheard: boolean;
  failure: ChildFailure | undefined;
}

export function whyNotUp(state: Exclude<Phase, { phase: 'up' }>, progress: Progress): string {
  const { snapshot, applied, target, isAbsent, wasUnheard, failure } = progress;
  // A child that fails at every start is starting most of the time, so its failure is told then, too.
  const before = failure?.isOver === false ? `, after it failed: ${failure.why}` : '';
  const notYet = (doing: string): string => `the producer ${doing}${before}`;
  switch (state.phase) {
    case 'starting':
      if (state.step === 'preparing') return notYet('is getting its snapshot');
      if (snapshot !== undefined) return notYet(`is loading the snapshot at height ${snapshot}`);
      return notYet(`has not said hello yet${wasUnheard ? `, as at its last start; ${FLUSH_HINT}` : ''}`);
    case 'catching-up':
      return isAbsent ? 'the producer is busy with a snapshot' : notYet(`has applied block ${applied} of ${target}`);
    case 'down':
      return state.why;
    case 'closed':
      return 'the producer is closed';
  }
}
