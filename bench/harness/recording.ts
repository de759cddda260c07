// The content of bench/latest.json, which holds the newest result of each bench on one machine. Pure.
import type { Machine } from './machine.js';
import type { Outcome } from './words.js';

export interface RecordedOutcome extends Outcome {
  /** The version of seq and its commit. */
  build: string;
  /** The build and the processors. */
  measuredOn: string;
  /** The command line that repeats the run. */
  command: string;
}

export interface Recording {
  machine: Machine;
  outcomes: RecordedOutcome[];
}

interface RunConditions {
  machine: Machine;
  commit: string;
  /** The values of `--only`. */
  cases: readonly string[];
  env: NodeJS.ProcessEnv;
}

const quote = (word: string): string => (/^[\w.-]+$/.test(word) ? word : `'${word}'`);

function formatCommand({ name, form }: Outcome, { cases, env }: RunConditions): string {
  return [
    ...Object.entries(env).flatMap(([key, value = '']) => (key.startsWith('BENCH_') ? `${key}=${quote(value)}` : [])),
    `npm run bench -- ${name}`,
    ...(form === 'short' ? ['--short'] : []),
    ...cases.map((text) => `--only ${quote(text)}`),
  ].join(' ');
}

/** Replaces the results of these benches. Those of other benches stay only if the machine is the same. */
export function addToRecording(before: Recording | null, outcomes: readonly Outcome[], run: RunConditions): Recording {
  const { machine } = run;
  const build = `${machine['seq']} (commit ${run.commit})`;
  const measuredOn = `Release ${build} on ${machine['processors']}`;
  const added = outcomes.map((outcome) => ({ ...outcome, build, measuredOn, command: formatCommand(outcome, run) }));
  // A peer's program is listed only while it is installed, so a missing entry is no difference.
  if (
    before === null ||
    Object.entries(before.machine).some(([key, value]) => key !== 'seq' && (machine[key] ?? value) !== value)
  )
    return { machine, outcomes: added };
  const kept = before.outcomes.filter(({ name }) => !added.some((outcome) => outcome.name === name));
  return { machine: { ...before.machine, ...machine }, outcomes: [...kept, ...added] };
}
