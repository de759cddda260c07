// Decides what an action key runs: only the first of the given steps, and only as a typed value.
// No text from a node or from the screen is ever parsed into a command. Pure.
import { stepLine, stepLines, type Aim } from '../../core/errors/step-lines.js';
import { isSeq, type NextStep, type SeqStep } from '../../core/errors/steps.js';
import type { ClusterFinding } from '../../core/inspect/view/planner/cluster-report.js';

export interface Action {
  step: SeqStep;
  aim: Aim;
  /** What the plan of an undo omits, such as the findings that its sequencer still has. */
  warnings: string[];
}

/** Runs the command on the normal screen, and resolves when the operator wants the live screen back. */
export type RunAction = (action: Action) => Promise<void>;

export interface ActionContext {
  allowsActions: boolean;
  isFrozen: boolean;
  steps: readonly NextStep[];
  aim: Aim | undefined;
  findings?: readonly ClusterFinding[];
}

export function suggestedAction({
  allowsActions,
  isFrozen,
  steps,
  aim = {},
  findings = [],
}: ActionContext): Action | { refusal: string } {
  if (!allowsActions) return { refusal: 'this watch is read-only; start it with --allow-actions to run commands' };
  if (isFrozen) return { refusal: 'the screen is frozen, so its suggestion may be outdated; press Space first' };
  const [shown] = stepLines(steps, aim);
  if (shown?.label !== 'next') return { refusal: 'there is no command to run' };
  const step = steps.find((one) => stepLine(one, aim).text === shown.text);
  if (!isSeq(step)) return { refusal: 'other programs are not run from here; press y to copy the command' };
  if (step.command === 'run') return { refusal: 'a sequencer must outlive this watch; press y to copy the command' };
  const remaining = findings.filter(({ subject }) => subject.kind === 'sequencer' && subject.id === step.args[0]);
  const warnings = step.flags['undo'] ? remaining.map(({ reason }) => reason) : [];
  if (step.flags['undo'] && step.command === 'cordon') warnings.push('a fleet moves lanes back to this sequencer');
  // The command must ask for its confirmation itself.
  return { step: { ...step, flags: { ...step.flags, yes: undefined, confirm: undefined } }, aim, warnings };
}
