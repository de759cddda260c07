// `npm run bench` runs every bench, one after the other, each in a process of its own with a limit. Then it prints the
// table, the verdict against the last release (--check), the JSON (--json), and writes the files (--write). Exit: 0
// all well, 1 something is worse, 64 usage, 70 a bench failed.
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { renderPages } from '../pages/pages.js';
import { exitOf, judge, renew, type Baseline } from './budget.js';
import { describeCommit, machineOf } from './machine.js';
import { buildPreviousRelease, startReleasedBench } from './previous-release.js';
import { addToRecording, type Recording } from './recording.js';
import { summaryText } from './report.js';
import type { Bench, Outcome, Ratio } from './words.js';

/** What a program sees comes first, then the cheap benches. The report has the same order. */
const ORDER = [
  'client',
  'release',
  'key-scale',
  'scale-out',
  'failover',
  'power-cuts',
  'wan',
  'year',
  'startup',
  'fleet',
  'verify',
  'many-lanes',
];
const CHECK_LIMIT_S = 3000;
/** The other cases of these benches give no ratio, so a check leaves them out, unless it writes its results. */
const CHECKED_CASES: Record<string, string[]> = { startup: ['start'] };
const BASELINE = 'bench/baseline.json';
const LATEST = 'bench/latest.json';
const USAGE = `usage: npm run bench -- [NAME …] [--check] [--short] [--only TEXT] [--json] [--write]
  NAME      ${ORDER.join(', ')} (all of them)
  --check   the short form of the benches in ${BASELINE}, each also with the previous release;
            exits 1 when a ratio is worse than its budget
  --short   the short form without the verdict
  --only    only cases with TEXT in their name (repeatable), e.g. 'npm run bench -- wan --only "50 ms"'
  --json    one JSON document on stdout (npm writes there, too: npm run -s bench -- --json)
  --write   puts the results into ${LATEST} and the manual, and new ratios into ${BASELINE};
            other benches keep their results, unless Node.js, a server's version or the memory differs
  npm run bench -- watch live|beside     what the live screen costs
`;

const [bundle] = process.argv.slice(2) as [string];
const say = (text: string): void => {
  process.stderr.write(text);
};

let parsed: { values: Record<string, string[] | boolean | undefined>; positionals: string[] };
try {
  parsed = parseArgs({
    args: process.argv.slice(3),
    allowPositionals: true,
    strict: true,
    options: {
      check: { type: 'boolean' },
      short: { type: 'boolean' },
      only: { type: 'string', multiple: true },
      json: { type: 'boolean' },
      write: { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
} catch (error) {
  say(`${(error as Error).message}\n${USAGE}`);
  process.exit(64);
}
const { values, positionals } = parsed;
const strangers = positionals.filter((name) => !ORDER.includes(name));
if (values['help'] || strangers.length > 0) {
  say(strangers.length > 0 ? `there is no bench ${strangers.join(', ')}\n${USAGE}` : USAGE);
  process.exit(strangers.length > 0 ? 64 : 0);
}
const only = values['only'] as string[] | undefined;

const read = <T>(file: string): T | null => (existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as T) : null);
const baseline = read<Baseline>(BASELINE);
// The id of a ratio begins with its bench. A bench without one has nothing to be held against.
const held = values['check'] && baseline ? Object.keys(baseline.ratios).map((id) => id.split('.')[0]) : ORDER;
const names = ORDER.filter((name) => (positionals.length > 0 ? positionals : held).includes(name));
const short = Boolean(values['check'] || values['short']);
const previous = values['check']
  ? await buildPreviousRelease().catch((error: Error) => {
      say(`BROKEN: ${error.message}\n`);
      process.exit(70);
    })
  : undefined;
const startedAt = performance.now();
const secondsLeft = (): number => (values['check'] ? CHECK_LIMIT_S - (performance.now() - startedAt) / 1000 : Infinity);

function casesOf(name: string): string[] {
  const checked = values['check'] && !values['write'] ? CHECKED_CASES[name] : undefined;
  return only ?? checked ?? [];
}

async function runOne(name: string, at: number): Promise<Outcome> {
  const module = join(bundle, `${name}.mjs`);
  const { bench } = (await import(module)) as { bench: Bench };
  const limitS = Math.min(short ? bench.limitS : (bench.fullLimitS ?? bench.limitS * 10), Math.max(1, secondsLeft()));
  say(
    `\n[${at + 1}/${names.length}] ${name}: ${bench.title} (${short ? 'short' : 'full'}, at most ` +
      `${Math.round(limitS)} s, load ${loadavg()[0]!.toFixed(1)})\n`,
  );
  const folder = mkdtempSync(join(tmpdir(), 'seq-bench-'));
  const file = join(folder, 'outcome.json');
  try {
    const child = spawn(
      process.execPath,
      [join(bundle, 'one.mjs'), name, module, file, short ? 'short' : 'full', ...casesOf(name)],
      { stdio: ['ignore', 2, 2] },
    );
    running = child;
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      child.kill('SIGTERM');
      setTimeout(() => child.kill('SIGKILL'), 5000).unref();
    }, limitS * 1000);
    const [code, signal] = await new Promise<[number | null, NodeJS.Signals | null]>((done) =>
      child.once('exit', (...end) => done(end)),
    );
    clearTimeout(timer);
    running = null;
    const outcome =
      read<Outcome>(file) ??
      ({
        name,
        title: bench.title,
        form: short ? 'short' : 'full',
        at: new Date().toISOString(),
        seconds: 0,
        loadBefore: 0,
        loadAfter: 0,
        tables: [],
        ratios: [],
        figures: [],
        skipped: [],
        notes: [],
        failure: 'nothing was measured',
      } satisfies Outcome);
    if (late) outcome.failure = `ended after its limit of ${Math.round(limitS)} s`;
    else if (code !== 0) outcome.failure = `ended with ${signal ?? code}`;
    return outcome;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function runPrevious(name: string): Promise<Ratio[]> {
  if (previous === undefined || interrupted || !held.includes(name) || secondsLeft() <= 0) return [];
  say(`\n${name} with release ${previous.version}\n`);
  const { child, ratios } = startReleasedBench(previous, name, casesOf(name));
  running = child;
  return ratios;
}

let interrupted = false;
let running: ChildProcess | null = null;
// On a signal, the running bench is ended too. Results so far are reported, and no other bench starts.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => {
    interrupted = true;
    // The launcher of a release's bench ignores SIGINT.
    running?.kill('SIGTERM');
  });
const outcomes: Outcome[] = [];
const commit = describeCommit();
const released: Ratio[] = [];
for (const [at, name] of names.entries()) {
  if (interrupted) break;
  outcomes.push(await runOne(name, at));
  released.push(...(await runPrevious(name)));
}

const seconds = (performance.now() - startedAt) / 1000;
// A partial run says nothing about missing ratios.
const judgements = values['check']
  ? judge(outcomes, baseline, released).filter(({ verdict }) => only === undefined || verdict !== 'gone')
  : null;
const exit = interrupted
  ? 130
  : judgements === null
    ? outcomes.some(({ failure }) => failure !== null)
      ? 70
      : 0
    : exitOf(outcomes, judgements);
const { version } = read<{ version: string }>('package.json')!;
const machine = machineOf(version);

say(`\n${summaryText(outcomes, judgements)}\n`);
if (judgements !== null) {
  const worse = judgements.filter(({ verdict }) => verdict === 'worse' || verdict === 'gone').length;
  const fresh = judgements.filter(({ verdict }) => verdict === 'new').length;
  const fixed = judgements.filter((one) => one.limit !== null && one.previous === undefined).map(({ id }) => id);
  if (fixed.length > 0) say(`compared with ${BASELINE}, because the last release gave no value: ${fixed.join(', ')}\n`);
  if (baseline === null) say(`there is no ${BASELINE}: nothing was held against anything; --write makes one\n`);
  say(
    `${exit === 0 ? 'OK' : exit === 1 ? 'WORSE' : 'BROKEN'}: ${judgements.length} ratios, ${worse} ` +
      `over budget${fresh > 0 ? `, ${fresh} not in the baseline yet` : ''}; ${Math.round(seconds)} s ` +
      `of at most ${CHECK_LIMIT_S}\n`,
  );
}
if (values['json'])
  process.stdout.write(
    `${JSON.stringify(
      { machine, seconds: Math.round(seconds), exit, outcomes, ...(judgements === null ? {} : { judgements }) },
      null,
      2,
    )}\n`,
  );
if (values['write'] && !interrupted) write();
process.exitCode = exit;

function write(): void {
  const completed = outcomes.filter(({ failure }) => failure === null);
  if (completed.length === 0) return;
  const recording = addToRecording(read<Recording>(LATEST), completed, {
    machine,
    commit,
    cases: only ?? [],
    env: process.env,
  });
  recording.outcomes.sort((a, b) => ORDER.indexOf(a.name) - ORDER.indexOf(b.name));
  writeFileSync(LATEST, `${JSON.stringify(recording, null, 1)}\n`);
  // A partial run would remove the ratios of the other cases.
  if (only === undefined) {
    const measuredOn = `${machine['processors']}, node ${machine['node']}, redis ${machine['redis']}`;
    const renewed = renew(baseline, completed, measuredOn, new Date().toISOString());
    writeFileSync(BASELINE, `${JSON.stringify(renewed, null, 2)}\n`);
  }
  for (const [path, content] of renderPages(recording)) writeFileSync(path, content);
  say(`${LATEST} now has: ${recording.outcomes.map(({ name }) => name).join(', ')}\n`);
}
