// `npm run evidence [-- NAME…]` makes the long runs, and writes their results into docs/PROOF.md. Each finished step is
// recorded in test/evidence.json, so the same command resumes after an interruption. `--table` runs nothing.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { bootstrapOrEnd } from './bootstrap.mjs';
import { currentCommit, hasChangedSince } from './commit.mjs';
import { pendingSteps, tableRow, withTable } from './evidence/results.mjs';
import { CHECKED_PATHS, RUNS } from './evidence/runs.mjs';
import { root } from './paths.mjs';

const RESULTS = join(root, 'test/evidence.json');
const PAGE = join(root, 'docs/PROOF.md');
const LOGS = join(root, '.cache/evidence');
/** A large space of the model takes gigabytes of memory. */
const MAX_PARALLEL_STEPS = 2;
const say = (text) => process.stdout.write(`${text}\n`);
const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

const { version: release } = readJson(join(root, 'package.json'));
const commit = currentCommit();
const isOutdated = (/** @type {string} */ recorded) => hasChangedSince(recorded, CHECKED_PATHS);
const isOfCommit = () => commit !== undefined && !hasChangedSince(commit, ['src', ...CHECKED_PATHS]);

function writeTable() {
  const rows = RUNS.map((run) => tableRow(run, readJson(RESULTS)));
  writeFileSync(PAGE, withTable(readFileSync(PAGE, 'utf8'), rows));
}

function record(step, result) {
  const results = Object.entries({ ...readJson(RESULTS), [step]: result });
  const lines = results
    .filter(([name]) => RUNS.some(({ steps }) => steps.includes(name)))
    .map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
  writeFileSync(`${RESULTS}.new`, `{\n${lines.join(',\n')}\n}\n`);
  renameSync(`${RESULTS}.new`, RESULTS);
  // A test compares the page with the results, and this process may be killed before its last step.
  writeTable();
}

/** @param {import('./evidence/runs.mjs').Run} run */
async function runStep(run, step) {
  const number = run.steps.indexOf(step) + 1;
  const log = join(LOGS, `${run.name}-${number}`);
  const label = `${run.name} ${number}/${run.steps.length}`;
  say(`${label}: node ${step} > ${log}.out`);
  const files = ['out', 'err'].map((suffix) => openSync(`${log}.${suffix}`, 'w'));
  const child = spawn(process.execPath, step.split(' '), { cwd: root, stdio: ['ignore', ...files] });
  children.add(child);
  const [code] = await once(child, 'close');
  children.delete(child);
  files.forEach((file) => closeSync(file));
  // An interrupted search prints a total too, which must not count as the step's result.
  if (isInterrupted) return;
  try {
    if (!isOfCommit()) throw new Error('the source has changed');
    const counts = run.count(readFileSync(`${log}.out`, 'utf8'));
    const machine = { node: process.versions.node.split('.')[0], load: Math.round(10 * loadavg()[0]) / 10 };
    record(step, { release, commit, ...machine, passed: code === 0, counts });
    say(`${label}: ${code === 0 ? 'ok' : 'FAILED'} ${JSON.stringify(counts)}`);
  } catch (error) {
    say(`${label}: FAILED with exit code ${code}, and not recorded: ${error.message} (see ${log}.err)`);
  }
}

const names = process.argv.slice(2);
if (!names.every((name) => name === '--table' || RUNS.some((run) => run.name === name))) {
  say(`usage: npm run evidence -- [--table | NAME…], where NAME is one of ${RUNS.map(({ name }) => name).join(', ')}`);
  process.exit(64);
}
const chosen = RUNS.filter(({ name }) => names.length === 0 || names.includes(name));
const children = new Set();
let isInterrupted = false;
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM']))
  process.on(signal, () => {
    isInterrupted = true;
    for (const child of children) child.kill(signal);
  });

if (chosen.length > 0 && !isOfCommit()) {
  say('Each result names its commit, so commit the changes to the source first.');
  process.exit(64);
}
if (chosen.length > 0) bootstrapOrEnd();
mkdirSync(LOGS, { recursive: true });
// The steps of a run share the cores. A chaos run has one step, so it has the machine to itself.
for (const run of chosen) {
  const queue = pendingSteps(run, readJson(RESULTS), isOutdated).values();
  const work = async () => {
    for (const step of queue) if (!isInterrupted) await runStep(run, step);
  };
  await Promise.all(Array.from({ length: Math.min(MAX_PARALLEL_STEPS, availableParallelism()) }, work));
}
writeTable();

const results = readJson(RESULTS);
const pending = chosen.flatMap((run) => pendingSteps(run, results, isOutdated));
const done = chosen.flatMap(({ steps }) => steps).filter((step) => !pending.includes(step));
const failed = done.filter((step) => !results[step].passed);
for (const step of failed) say(`FAILED node ${step}`);
say(`${done.length - failed.length} steps passed, ${failed.length} failed, ${pending.length} remain`);
process.exitCode = failed.length + pending.length === 0 ? 0 : 1;
