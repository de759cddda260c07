// Explains a lane that has no leader because no running process of the fleet has a pattern for it. Pure.
import { isRestart, restartedId } from '../../../base/launch.js';
import { namesText } from '../../../base/names-text.js';
import { shellWord } from '../../../base/step-lines.js';
import { advice, blank, isSeq, type NextStep } from '../../../base/steps.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { Facts } from './facts.js';

/** `start` are the steps that would start a sequencer. Undefined when the lane's own sequencer has only stopped. */
export function describeUnmatched(
  { lane, sequencers, absent }: Facts,
  { unmatching = [] }: SummarizeOptions,
  start: readonly NextStep[],
): { why: string; next: NextStep[] } | undefined {
  const [first] = unmatching;
  const isRunning = (id: unknown): boolean => unmatching.some((one) => one.id === id);
  if (first === undefined || [...sequencers, ...absent].some(({ id }) => !isRunning(id))) return undefined;
  const idsWith = (pattern: string): string =>
    namesText(unmatching.flatMap((one) => (one.pattern === pattern ? one.id : [])));
  const patterns = [...new Set(unmatching.map(({ pattern }) => pattern))];
  const widen = advice(
    `restart ${idsWith(first.pattern)} (one at a time) with --lanes ${shellWord(`${first.pattern},${lane}`)} and ` +
      'otherwise the same flags',
  );
  const others = start.flatMap((step): NextStep[] => {
    if (isRestart(step)) return isRunning(restartedId(step)) ? [] : [step];
    if (!isSeq(step, 'run')) return [step];
    // With a wider pattern, a new process would take over healthy lanes, at an address that their callers do not know.
    return [
      { ...step, flags: { id: blank('NEW'), http: blank('HOST:PORT'), producer: step.flags['producer'], lanes: lane } },
    ];
  });
  const running = namesText(patterns.map((pattern) => `${shellWord(pattern)} on ${idsWith(pattern)}`));
  return { why: `the lane matches the --lanes of no running process (${running})`, next: [widen, ...others] };
}
