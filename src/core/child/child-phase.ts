// The phases of one lane in a child process, and the sentence that says why it is not up (docs/EXEC.md, "Ready").
// Pure: child-machine.ts moves from one phase to the next.
import type { ChildFailure } from '../ports/child-report.js';
import type { Height } from '../protocol/types.js';

export type Phase =
  /**
   * `preparing`: its snapshot is being checked or fetched. `queued`: it waits for its turn. `loading`: `open` is sent.
   */
  | { phase: 'starting'; step?: 'preparing' | 'queued' | 'loading' }
  /** The child is getting the blocks that it lacked when it started. */
  | { phase: 'catching-up' }
  | { phase: 'up' }
  | { phase: 'down'; why: string }
  | { phase: 'closed' };

export const BUSY = 'the child process is busy with a snapshot or other work';

export function isLoading({ phase }: Phase): boolean {
  return phase === 'starting' || phase === 'catching-up';
}

interface Progress {
  /** The snapshot that the child was offered. */
  snapshot: Height | undefined;
  applied: Height;
  target: Height;
  /** See `formatPace`. */
  pace?: string;
  /** What the child is busy with, while a request of the lane is overdue. */
  delay: string | undefined;
  failure: ChildFailure | undefined;
}

export function whyNotUp(state: Exclude<Phase, { phase: 'up' }>, progress: Progress): string {
  const { snapshot, applied, target, pace = '', delay, failure } = progress;
  // A child that fails at every start is starting most of the time, so its failure is told then, too.
  const before = failure?.isOver === false ? `, after it failed: ${failure.why}` : '';
  const notYet = (doing: string): string => `the producer ${doing}${before}`;
  switch (state.phase) {
    case 'starting':
      if (state.step === 'preparing') return notYet('is getting its snapshot');
      if (state.step === 'queued') return notYet('is loading other lanes first');
      if (snapshot !== undefined) return notYet(`is loading the snapshot at height ${snapshot}`);
      return notYet(`has not ${state.step === 'loading' ? 'opened the lane' : 'said hello'} yet`);
    case 'catching-up':
      return delay ?? notYet(`has applied block ${applied} of ${target}${pace}`);
    case 'down':
      return state.why;
    case 'closed':
      return 'the child process has been shut down';
  }
}
