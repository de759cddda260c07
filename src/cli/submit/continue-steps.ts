// How a run continues after a sequencer has refused a late retry. Lines are committed in order, so the operator only
// has to find the last committed one, and to submit the lines after it under new keys. Pure.
import { shellWord, stepLine, type Aim } from '../../core/errors/step-lines.js';
import { advice, seq, type NextStep } from '../../core/errors/steps.js';
import { callerFlags, type HttpFlags } from './http-steps.js';
import type { SubmitJob } from './plan.js';

type StoppedJob = Pick<SubmitJob, 'source' | 'keyPrefix' | 'lastCheckpoint'>;
type SubmitFlags = HttpFlags & { binary?: boolean; text?: boolean; results?: boolean };

/** These follow the step that traces the first item after the checkpoint. */
export function continueSteps(job: StoppedJob, flags: SubmitFlags, aim: Aim): NextStep[] {
  const { source, keyPrefix } = job;
  const checkpoint = job.lastCheckpoint();
  const noun = flags.binary ? 'frame' : 'line';
  const caller = callerFlags(flags);
  const steps = [
    advice(
      `${noun}s are committed in order, so the chain has all of them before some number NEXT ` +
        `(${checkpoint.items + 1} or higher), except those that the application refused. To find NEXT, bisect with ` +
        'other numbers at the end of the key in that command',
    ),
  ];
  // `stream tail` reads from the nodes, which a caller with --http may not know.
  if (flags.http === undefined) {
    const from = checkpoint.last?.height ?? 1;
    const keys = seq('stream tail', { items: true, from, o: 'ndjson', fields: 'key', ...caller });
    const pattern = shellWord(JSON.stringify(`${keyPrefix}:`).slice(0, -1));
    const lastKey = `${stepLine(keys, aim).text} | grep -F ${pattern} | tail -n 1`;
    steps.push(advice(`or, if this prints a key and no error, NEXT is that key's number plus 1: ${lastKey}`));
  }
  // `tail` needs a file whose lines are the items.
  if (source.size === null || flags.binary || flags.text)
    return [...steps, advice(`then submit only the ${noun}s from NEXT on, with a new --key-prefix`)];
  const rest = seq('submit', { 'key-prefix': `${keyPrefix}-rest`, resume: true, results: flags.results, ...caller });
  return [
    ...steps,
    advice(`then submit the rest: tail -n +NEXT ${shellWord(source.path)} | ${stepLine(rest, aim).text}`),
  ];
}
