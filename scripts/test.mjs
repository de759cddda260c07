// `npm test`: bootstrap, then every suite without the files that scripts/suites.mjs assigns to the long run. The last
// line is the total: `N passed, N failed`, followed by `, N skipped` if any test was skipped.
//   node scripts/test.mjs unit cli        only these suites
//   node scripts/test.mjs FILE…           only these files, also those of the long run
//   node scripts/test.mjs --long          what `npm test` leaves out
//   node scripts/test.mjs --all           both, the short part first
//   … --ci                                without test/long, what ci-scope.mjs lists, and the short form of what --long deepens
// A slow test is never ended. A suite in which no test starts or ends for STILL_MINUTES counts as hung: it is ended,
// and the test that hung is named. A file that had only staging failures is run once more
// (second-attempt.mjs), and the lines above the total name it.
import { spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { basename, join, relative } from 'node:path';
import { bootstrapOrEnd, ensureTestTools } from './bootstrap.mjs';
import { FILES_NOT_IN_CI, skipArguments, TESTS_NOT_IN_CI } from './ci-scope.mjs';
import { root } from './paths.mjs';
import { builtRelease, RELEASES } from './releases.mjs';
import { newRunFolder, removeRunFolder } from './run-folder.mjs';
import { filesToRepeat, label, mergeAttempts } from './second-attempt.mjs';
import { DEEPER, isLong, suites } from './suites.mjs';
import { COMMITTED_TIMES, MEASURED_TIMES, queueLongestFirst, readTimes, recordTimes } from './test-times.mjs';

/** Slower files are named, so that whoever slows `npm test` down sees it. */
const SLOW_FILE_MS = 8000;
const STILL_MINUTES = 8;
/** A search gets only the CPU time that other tests leave. */
const STILL_MINUTES_SEARCH = 16;
/** In test/long one test is one search of up to half an hour. */
const STILL_MINUTES_LONG = 40;
const SEARCH_NICENESS = 5;

const argv = process.argv.slice(2);
const names = argv.filter((word) => !word.startsWith('-'));
const [all, onlyLong, ci] = ['--all', '--long', '--ci'].map((flag) => argv.includes(flag));
const say = (text) => process.stdout.write(`${text}\n`);
const plural = (count, what) => `${count} ${what}${count === 1 ? '' : 's'}`;

/** Test files of a suite, in a stable order. */
function filesOf({ paths }) {
  return paths
    .filter((path) => existsSync(join(root, path)))
    .flatMap((path) =>
      readdirSync(join(root, path), { recursive: true, encoding: 'utf8' })
        .filter((file) => /\.test\.tsx?$/.test(file))
        .map((file) => `${path}/${file}`),
    )
    .sort();
}

/** Parts of the titles of the tests that this run skips. */
const omittedTitles = (files) => (ci ? files.flatMap((file) => TESTS_NOT_IN_CI[file] ?? []) : []);

/** Ends the whole process group: vitest's workers and the servers that they started belong to it. */
function end(child, signal) {
  try {
    process.kill(-child.pid, signal);
  } catch {
    /* it is gone */
  }
}

/** Leaves the CPU to the tests with real processes first, because their leases end in real time. */
function lowerPriority(child) {
  try {
    setPriority(child.pid, SEARCH_NICENESS);
    // Linux shares the CPU between sessions first, and a detached process has its own.
    writeFileSync(`/proc/${child.pid}/autogroup`, String(SEARCH_NICENESS));
  } catch {
    /* this system has no such groups */
  }
}

/** The folder of each vitest that runs. */
const running = new Map();
/** It lasts for this run only, so that it cannot be stale. */
const moduleCache = newRunFolder();
process.on('exit', () => removeRunFolder(moduleCache));

/**
 * One run of vitest over `files`, with `workers` files at a time; a process is reused for the next file. `failed` has
 * one entry for every test that failed or hung, for every file that cannot be loaded, and for a runner that crashed.
 */
async function runTests(suite, files, workers) {
  const folder = newRunFolder();
  const report = join(folder, 'report.ndjson');
  writeFileSync(report, '');
  const child = spawn(
    process.execPath,
    [
      join(root, 'node_modules', 'vitest', 'vitest.mjs'),
      'run',
      ...files,
      ...skipArguments(omittedTitles(files)),
      '--no-isolate',
      // A search takes as long as the machine needs. A test that hangs is still found, below.
      ...(suite.cpuBound ? ['--testTimeout=0', '--hookTimeout=0'] : []),
      `--maxWorkers=${workers}`,
      ...(workers > 1 ? ['--fileParallelism'] : []),
      `--reporter=${join(root, 'scripts', 'heartbeat-reporter.mjs')}`,
    ],
    {
      cwd: root,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        ...process.env,
        // Every Node.js process parses this file when it starts, which takes longer than the start itself.
        ...(suite.installs ? {} : { NODE_EXTRA_CA_CERTS: undefined }),
        NODE_ENV: 'test',
        NO_COLOR: '1',
        CI: '1',
        TMPDIR: folder,
        SEQ_TEST_LINES: report,
        SEQ_TEST_MODULE_CACHE: moduleCache,
        ...(all || onlyLong || files.some(isLong) ? { SEQ_TEST_LONG: '1' } : {}),
      },
    },
  );
  running.set(child, folder);
  if (suite.cpuBound) lowerPriority(child);
  let output = '';
  const keep = (data) => {
    output = (output + data).slice(-8 * 1024);
  };
  child.stdout.on('data', keep);
  child.stderr.on('data', keep);
  const still = suite.ci === false ? STILL_MINUTES_LONG : suite.cpuBound ? STILL_MINUTES_SEARCH : STILL_MINUTES;
  let size = 0;
  let movedAt = performance.now();
  let saidAt = performance.now();
  let hung = false;
  const beat = setInterval(() => {
    const now = performance.now();
    const grown = statSync(report).size;
    if (grown !== size) {
      size = grown;
      movedAt = now;
    }
    if (now - saidAt > 20_000) {
      saidAt = now;
      const lines = readLines(report);
      const at = unfinished(lines).map(({ file, name }) => (name ? `${file} > ${name}` : file));
      const count = lines.filter(({ is }) => is === 'passed').length;
      say(`  ${suite.name}: ${count} passed so far; ${at[0] ?? 'starting'}`);
    }
    if (hung || now - movedAt < still * 60_000) return;
    hung = true;
    end(child, 'SIGTERM');
    setTimeout(() => end(child, 'SIGKILL'), 3000).unref();
  }, 1000);
  const code = await new Promise((resolve) => {
    child.on('error', () => resolve(1));
    child.on('close', resolve);
  });
  clearInterval(beat);
  running.delete(child);
  end(child, 'SIGKILL');
  const lines = readLines(report);
  removeRunFolder(folder);
  /** @type {import('./second-attempt.mjs').Failure[]} */
  const failed = lines
    .filter(({ is, why }) => is === 'failed' || (is === 'end' && why))
    .map(({ file, name, why, staging }) => ({ file, name, why, staging }));
  const tail = () => (output.trim() ? `its last output:\n${output.trim().slice(-2000)}` : 'it wrote nothing');
  if (hung) {
    const open = unfinished(lines);
    const why = `stood still: no test started or ended for ${still} minutes; ${tail()}`;
    failed.push(...(open.length > 0 ? open : [{}]).map(({ file, name }) => ({ file, name, why })));
  } else if (code !== 0 && failed.length === 0) {
    failed.push({ file: undefined, name: undefined, why: `the runner ended with ${code}; ${tail()}` });
  } else if (code === 0 && lines.at(-1)?.is !== 'done') {
    failed.push({ file: undefined, name: undefined, why: `the runner did not come to its end; ${tail()}` });
  }
  const ended = lines.filter(({ is }) => is === 'end').sort((a, b) => b.ms - a.ms);
  const [passed, skipped] = ['passed', 'skipped'].map((state) => lines.filter(({ is }) => is === state));
  return { passed, skipped, failed, ended };
}

function readLines(path) {
  return readFileSync(path, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}

/** Tests that started and did not end. If there is none, files that did not end. */
function unfinished(lines) {
  const ended = new Set(
    lines.filter(({ is }) => is !== 'start' && is !== 'file').map(({ file, name = '' }) => `${file} ${name}`),
  );
  const open = lines.filter(
    ({ is, file, name = '' }) => (is === 'start' || is === 'file') && !ended.has(`${file} ${name}`),
  );
  const tests = open.filter(({ is }) => is === 'start');
  return tests.length > 0 ? tests : open;
}

const firstLines = (text) => text.split('\n').slice(0, 12).join('\n');
const exactly = (name) => `^${name.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')}$`;
const inShell = (text) => `'${text.replaceAll("'", "'\\''")}'`;
const howToRun = ({ file, name }) =>
  file ? `  run it: npx vitest run ${file}${name ? ` -t ${inShell(exactly(name))}` : ''}` : '';
const show = (heading, failure) =>
  [`${heading} ${label(failure)}`, firstLines(failure.why), howToRun(failure)].filter(Boolean).forEach(say);

const totals = { passed: 0, failed: 0, skipped: 0 };
const countsText = ({ passed, failed, skipped }) =>
  `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
const secondAttempts = [];
/** @type {import('./test-times.mjs').Times} */
const times = {};
/** Repeated above the total, because a CI service may keep only the end of a long log. */
const failures = [];

async function secondAttempt(suite, first) {
  const again = filesToRepeat(first.failed);
  if (again.length === 0) return first;
  for (const failure of first.failed) show('first attempt:', failure);
  const both = mergeAttempts(first, await runTests(suite, again, 1));
  secondAttempts.push(...both.notes);
  return both;
}

async function runPart(suite, files, workers) {
  const from = performance.now();
  const first = await runTests(suite, files, workers);
  const result = await secondAttempt(suite, first);
  const passed = result.passed.length;
  const skipped = result.skipped.length;
  const { failed } = result;
  if (passed + skipped + failed.length === 0)
    failed.push({ file: undefined, name: undefined, why: `${files.join(', ')}: no test ran` });
  for (const part of omittedTitles(files))
    if (failed.length === 0 && !result.skipped.some(({ name }) => name.includes(part)))
      failed.push({
        file: files[0],
        name: undefined,
        why: `scripts/ci-scope.mjs lists "${part}", but no title has it`,
      });
  for (const failure of failed) show('FAILED', failure);
  failures.push(...failed);
  totals.passed += passed;
  totals.failed += failed.length;
  totals.skipped += skipped;
  for (const test of result.skipped) say(`skipped ${label(test)}`);
  const counts = countsText({ passed, failed: failed.length, skipped });
  const title = files.length === 1 ? files[0] : `${suite.name} (${plural(files.length, 'file')})`;
  const seconds = ((performance.now() - from) / 1000).toFixed(1);
  say(`${failed.length === 0 ? 'ok  ' : 'FAIL'} ${title}: ${counts}, ${seconds} s`);
  // A file that ran alone is also charged for the start of vitest and its imports.
  for (const { file, ms } of first.ended)
    times[file] = files.length === 1 ? Number(seconds) : Math.round(ms / 100) / 10;
  const slow = first.ended.filter(({ ms }) => ms > SLOW_FILE_MS);
  if (files.length > 1 && slow.length > 0)
    say(`     slowest: ${slow.map(({ file, ms }) => `${basename(file)} ${Math.round(ms / 1000)} s`).join(', ')}`);
}

/** Takes parts from one queue after the other, until none is left. */
async function takeFrom(...queues) {
  for (const parts of queues)
    for (let part = parts.shift(); part; part = parts.shift()) await runPart(part.suite, part.files, part.workers);
}

for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) {
  process.on(signal, () => {
    for (const child of running.keys()) end(child, 'SIGKILL');
    for (const folder of running.values()) removeRunFolder(folder);
    process.exit(signal === 'SIGINT' ? 130 : 143);
  });
}

const namedFiles = names.map((name) => relative(root, name));
const testFiles = suites.flatMap(filesOf);
const unknown = names.filter(
  (name, at) => !suites.some((suite) => suite.name === name) && !testFiles.includes(namedFiles[at]),
);
if (unknown.length > 0) {
  say(`there is no suite or test file ${unknown.join(', ')}; suites: ${suites.map((suite) => suite.name).join(', ')}`);
  process.exit(64);
}

/** The part of this run that a file belongs to, if any. */
function partOf(suite, file) {
  const part = isLong(file) || (DEEPER.includes(file) && (all || onlyLong || ci)) ? 'long' : 'short';
  if (namedFiles.includes(file)) return part;
  const isInCi = suite.ci !== false && !FILES_NOT_IN_CI.includes(file);
  const isChosen = names.length > 0 ? names.includes(suite.name) : !ci || isInCi;
  return isChosen && (all || part === (onlyLong ? 'long' : 'short')) ? part : undefined;
}

const filesIn = (part, suite) => filesOf(suite).filter((file) => partOf(suite, file) === part);
const short = suites
  .map((suite) => ({ suite, files: filesIn('short', suite), workers: suite.workers ?? 1 }))
  .filter(({ files }) => files.length > 0);
// Each long file has a run of its own, after which every process that it has left behind is ended.
const long = suites.flatMap((suite) => filesIn('long', suite).map((file) => ({ suite, files: [file], workers: 1 })));

bootstrapOrEnd();
ensureTestTools({ long: long.length > 0 });
// Built here, so that no test spends its time limit on it, and no two tests build the same release.
if (long.some(({ suite }) => suite.name === 'released'))
  for (const commit of RELEASES) say(`the release ${commit} is built in ${builtRelease(commit)}`);
await Promise.all([takeFrom(short), takeFrom(short)]);
const shared = long.filter(({ suite }) => suite.ci !== false);
const { cpuBound, waiting } = queueLongestFirst(shared, readTimes(COMMITTED_TIMES));
// Two files with real processes at a time. One search uses the CPU time that they leave while they wait for leases.
await Promise.all([takeFrom(cpuBound), takeFrom(waiting, cpuBound), takeFrom(waiting, cpuBound)]);
// The files of test/long run alone on the machine.
await takeFrom(long.filter(({ suite }) => suite.ci === false));
recordTimes(times);
say(`${Math.round(process.uptime())} s in all; the time of each file is in ${MEASURED_TIMES}`);
if (totals.passed + totals.failed === 0) totals.failed = 1;
process.exitCode = totals.failed === 0 ? 0 : 1;
secondAttempts.forEach(say);
for (const failure of failures) say(`failed: ${label(failure)}: ${failure.why.split('\n')[0].slice(0, 300)}`);
say(countsText(totals));
