import { isSeq, type NextStep } from '../core/base/steps.js';
import { IF_IT_RUNS } from '../core/inspect/view/why-unable.js';

/** For the label of the first step. A silent sequencer may only be frozen or cut off. */
export function restartCaveat(steps: readonly NextStep[]): string {
  return isSeq(steps[0], 'run') && steps.includes(IF_IT_RUNS) ? ' (only if it has exited)' : '';
}
