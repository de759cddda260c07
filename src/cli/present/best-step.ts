// Chooses the step that a terminal shows below the verdict. Pure.
import { stepLines, type Aim, type StepLine } from '../../core/base/step-lines.js';
import { advice, isBlank, isSeq, type NextStep } from '../../core/base/steps.js';
import { IF_IT_RUNS } from '../../core/inspect/view/why-unable.js';
import type { Display } from './result.js';

/** IF_IT_RUNS on one line, in front of the restart. */
const UNLESS_RUNNING = advice('if it still runs, it is frozen or cut off and fails callers; otherwise:');

/** A fork has no best step, because only the operator can choose a chain. */
export function asSummary<Shown extends Display>(result: Shown): Shown {
  return { ...result, isSummary: result.verdict?.reasonCode !== 'FORKED' };
}

/**
 * Steps are listed in the order in which they are taken, and a sentence may be the condition for the command after it.
 * So the best step is always the first, even if a later one could be pasted.
 */
export function bestStep(steps: readonly NextStep[], aim: Aim = {}): { lines: StepLine[]; omitted: number } {
  const own = steps.filter((step) => !(isSeq(step) && step.fallback));
  const [first] = own;
  // A restart with only the flags that are printed would lose the sequencer's lanes, address and child.
  const isRestart = isSeq(first, 'run') && isBlank(first.flags['store']);
  const cautions = isRestart
    ? own.filter((step) => step.kind === 'advice' && step.action?.type === 'start-sequencers')
    : [];
  // Silence does not show that a process has ended.
  const condition = isRestart && own.includes(IF_IT_RUNS) ? [UNLESS_RUNNING] : [];
  // The hosts of a group may be gone, and then only this ends the outage.
  const evacuation = own.slice(1).filter((step) => step.kind === 'advice' && isSeq(step.command, 'lane balance'));
  const best = [...condition, ...own.slice(0, 1), ...cautions.slice(0, 1), ...evacuation];
  const omitted = own.length - best.length;
  return { lines: stepLines(omitted + condition.length === 0 ? steps : best, aim), omitted };
}
