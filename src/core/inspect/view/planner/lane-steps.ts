// The steps of a finding that several lanes share, which must end it in all of them. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { readsLanes, stepLine } from '../../../errors/step-lines.js';
import { seqIn, withCommand, type NextStep, type SeqStep } from '../../../errors/steps.js';
import { restartedBy } from './safe-restarts.js';
import { effectOf } from './stages.js';

export interface LaneSteps {
  lane: string;
  next: readonly NextStep[];
}

/** In the default lane, these cover every lane of the cluster. */
const CLUSTER_COMMANDS = ['node admit', 'node replace', 'cluster resize', 'cluster upgrade'];
/** A command that only reads gets `*` instead of a longer list of names. */
const MAX_PATTERN_LENGTH = 40;

/** `shown` is the lane whose text the finding has, and is one of `all`. */
export function stepsForAllLanes(shown: LaneSteps, all: readonly LaneSteps[]): NextStep[] {
  if (all.length < 2) return [...shown.next];
  const names = all.map(({ lane }) => lane).filter((lane) => lane !== DEFAULT_LANE);
  const raise = seqIn(shown.next[0]);
  if (raise?.flags['dedup-items'] !== undefined && names.length === all.length) {
    // A lane with another cause may have a higher limit, which this step would lower.
    const limited = all.filter(({ next }) => seqIn(next[0])?.flags['dedup-items'] !== undefined);
    return [{ ...raise, flags: { ...raise.flags, lanes: limited.map(({ lane }) => lane).join() } }];
  }
  const steps = shown.next.flatMap((step) => {
    const command = seqIn(step);
    if (command?.command === 'lane balance') return all.every(offersBalance) ? step : [];
    const widened = command && widen(command, shown.lane, names);
    if (widened !== undefined) return withCommand(step, widened);
    return step;
  });
  const effects = new Set(shown.next.filter((step) => !takesLanes(step, shown.lane)).map(effectOf));
  effects.delete(undefined);
  // The command has no --lanes, or each lane has sequencers of its own.
  const ofOthers = all.flatMap(({ next }) => next.filter((step) => effects.has(effectOf(step))));
  // A restart interrupts every lane of the process, so the hold of any of them is in its way.
  const firstSteps = shown.next.some(restartedBy) ? all.flatMap(({ next }) => next.slice(0, 1)) : [];
  const resumes = firstSteps.filter((step) => seqIn(step)?.command === 'resume');
  const lines = new Map<string, NextStep>();
  for (const step of [...resumes, ...steps, ...ofOthers]) if (!lines.has(lineOf(step))) lines.set(lineOf(step), step);
  return [...lines.values()];
}

function lineOf(step: NextStep): string {
  return stepLine(step).text;
}

/** A group is emptied as a whole, so the move must be able to finish in each of its lanes. */
function offersBalance({ next }: LaneSteps): boolean {
  return next.some((step) => seqIn(step)?.command === 'lane balance');
}

function takesLanes(step: NextStep, lane: string): boolean {
  const command = seqIn(step);
  return command !== undefined && widen(command, lane, []) !== undefined;
}

/** One command for all the lanes. Undefined if there is none. */
function widen(step: SeqStep, lane: string, names: readonly string[]): SeqStep | undefined {
  if (CLUSTER_COMMANDS.includes(step.command)) return { ...step, lane: DEFAULT_LANE };
  // No pattern names the default lane alone.
  if (lane === DEFAULT_LANE) return undefined;
  const list = names.join();
  if (step.command === 'lane freeze') return { ...step, args: [], flags: { ...step.flags, lanes: list } };
  const isOfOneChain = String(step.flags['for']).startsWith('height=');
  if (!(readsLanes(step) || step.command === 'snapshot') || isOfOneChain) return undefined;
  return { ...step, flags: { ...step.flags, lanes: list.length > MAX_PATTERN_LENGTH ? '*' : list } };
}
