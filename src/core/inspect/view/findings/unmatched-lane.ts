// Explains a lane that has no leader because no running process of the fleet has a pattern for it. Pure.
import { namesText } from '../../../text/names-text.js';
import { shellWord } from '../../../errors/step-lines.js';
import { advice } from '../../../errors/steps.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { Facts } from './facts.js';
import { addSequencer, NEW_SEQUENCER, type Intent } from './intents.js';

/** `start` would start a sequencer. Undefined when the lane's own sequencer has only stopped. */
export function describeUnmatched(
  { lane, sequencers, absent }: Facts,
  { unmatching = [] }: SummarizeOptions,
  start: readonly Intent[],
): { why: string; next: Intent[] } | undefined {
  const [first] = unmatching;
  const isRunning = (id: unknown): boolean => unmatching.some((one) => one.id === id);
  if (first === undefined || [...sequencers, ...absent].some(({ id }) => !isRunning(id))) return undefined;
  const idsWith = (pattern: string): string =>
    namesText(unmatching.flatMap((one) => (one.pattern === pattern ? one.id : [])));
  const patterns = [...new Set(unmatching.map(({ pattern }) => pattern))];
  const widen = advice(
    `restart ${idsWith(first.pattern)} (one at a time) with --lanes ${shellWord(`${first.pattern},${lane}`)} and ` +
      'otherwise the same flags; add any other lane that no process matches',
  );
  // With a wider pattern, a new process would take over healthy lanes, at an address that their callers do not know.
  const others = start
    .filter((intent) => intent.kind !== 'restart' || !intent.ids.some(isRunning))
    .map((intent) => (intent.kind === 'add-sequencer' ? addSequencer({ ...NEW_SEQUENCER, lanes: lane }) : intent));
  // Processes that ran this lane before get their earlier pattern back.
  const isMistyped = absent.some(({ summary }) => summary?.lost.some(({ name }) => name === 'lanes'));
  const running = namesText(patterns.map((pattern) => `${shellWord(pattern)} on ${idsWith(pattern)}`));
  return {
    why: `the lane matches the --lanes of no running process (${running})`,
    next: isMistyped ? [...others, widen] : [widen, ...others],
  };
}
