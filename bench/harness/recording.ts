// The content of bench/latest.json, which holds the newest result of each bench. Pure.
import type { Machine } from './machine.js';
import type { Outcome } from './words.js';

export interface RecordedOutcome extends Outcome {
  /** The version of seq and its commit. */
  build: string;
  processors: string;
  /** The command line that repeats the run. */
  command: string;
}

export interface Recording {
  /** Of the latest run. */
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

/** The pages state these once, for all results. */
const SHARED_CONDITIONS = ['memory', 'node', 'redis', 'etcd', 'nats-server'];

/** Replaces the results of these benches. Those of other benches stay, unless a shared condition has changed. */
export function addToRecording(before: Recording | null, outcomes: readonly Outcome[], run: RunConditions): Recording {
  const { machine } = run;
  const { seq, processors = 'unknown' } = machine;
  const build = `${seq} (commit ${run.commit})`;
  const added = outcomes.map((outcome) => ({ ...outcome, build, processors, command: formatCommand(outcome, run) }));
  // A peer's program is listed only while it is installed, so a missing entry is no difference.
  const hasChanged = ([key, value]: [string, string]): boolean =>
    SHARED_CONDITIONS.includes(key) && (machine[key] ?? value) !== value;
  if (before === null || Object.entries(before.machine).some(hasChanged)) return { machine, outcomes: added };
  const kept = before.outcomes.filter(({ name }) => !added.some((outcome) => outcome.name === name));
  return { machine: { ...before.machine, ...machine }, outcomes: [...kept, ...added] };
}
