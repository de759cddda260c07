// Chooses the steps that a terminal shows below a finding. Pure.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { stepLine, stepLines, type Aim, type StepLine } from '../../core/errors/step-lines.js';
import { blank, isSeq, seqIn, type NextStep } from '../../core/errors/steps.js';
import { effectOf, stageOf } from '../../core/inspect/view/planner/stages.js';
import type { Display } from './result.js';

const MAX_LINES_OF_ONE_EFFECT = 3;
const MAX_LANES_OF_LOOP = 30;

/** A fork has no best step, because only the operator can choose a chain. */
export function asSummary<Shown extends Display>(result: Shown): Shown {
  return { ...result, isSummary: result.verdict?.reasonCode !== 'FORKED' };
}

/**
 * Steps are listed in the order in which they are taken, and a sentence may be the condition for the command after it.
 * So the best step is always the first, even if a later one could be pasted. It comes with the same step for the other
 * lanes or sequencers, and with its essential advice.
 */
export function bestStep(steps: readonly NextStep[], aim: Aim = {}): { lines: StepLine[]; omitted: number } {
  const own = withoutFallback(steps);
  // An explanation ends nothing, so the step after it is shown too.
  const start = own.findIndex((step) => !isSeq(step, 'explain'));
  const [first, ...later] = own.slice(Math.max(0, start));
  if (first === undefined) return { lines: stepLines(steps, aim), omitted: 0 };
  const explanation = own.slice(0, start > 0 ? 1 : 0);
  const effect = effectOf(first);
  const alike = [first, ...later.filter((step) => effect !== undefined && effectOf(step) === effect)];
  const loop = alike.length > MAX_LINES_OF_ONE_EFFECT ? asLoop(alike.slice(0, MAX_LANES_OF_LOOP), aim) : undefined;
  const shown = alike.slice(0, loop ? MAX_LANES_OF_LOOP : MAX_LINES_OF_ONE_EFFECT);
  const essential = essentialAdvice(first, later);
  const omitted = own.length - explanation.length - shown.length - essential.length;
  // Only a bare sentence needs the fallback, which is an explanation.
  if (omitted === 0 && effect === undefined && seqIn(first) === undefined)
    return { lines: stepLines(steps, aim), omitted };
  const main = loop ? [loop] : stepLines(shown, aim);
  return { lines: [...stepLines(explanation, aim), ...main, ...stepLines(essential, aim)], omitted };
}

/** The best step of a finding, followed by that of each of its causes. */
export function bestSteps(
  { next = [], nextOfCauses = [] }: Pick<Display, 'next' | 'nextOfCauses'>,
  aim?: Aim,
): { lines: StepLine[]; omitted: number } {
  const { lines, omitted } = bestStep(next, aim);
  const all = [...lines, ...nextOfCauses.flatMap((steps) => bestStep(withoutFallback(steps), aim).lines)];
  return { lines: [...new Map(all.map((line) => [line.text, line])).values()], omitted };
}

export function withoutFallback(steps: readonly NextStep[]): NextStep[] {
  return steps.filter((step) => !(isSeq(step) && step.fallback));
}

/** Advice belongs to the steps before it, so that of a later stage is left out. */
function essentialAdvice(first: NextStep, later: readonly NextStep[]): NextStep[] {
  const end = later.findIndex((step) => ![undefined, 'observe', stageOf(first)].includes(stageOf(step)));
  return later.slice(0, end < 0 ? undefined : end).filter((step) => step.kind === 'advice' && step.isEssential);
}

/** One line of shell for commands that differ only in their named lanes. */
function asLoop(steps: readonly NextStep[], aim: Aim): StepLine | undefined {
  const commands = steps.filter((step) => isSeq(step)).filter(({ lane = DEFAULT_LANE }) => lane !== DEFAULT_LANE);
  const bodies = commands.map(
    (step) => stepLine({ ...step, flags: { ...step.flags, lane: blank('$lane') } }, aim).text,
  );
  if (commands.length < steps.length || new Set(bodies).size > 1) return undefined;
  const lanes = commands.map(({ lane }) => lane).join(' ');
  return { label: stepLine(commands[0]!, aim).label, text: `for lane in ${lanes}; do ${bodies[0]}; done` };
}
