// Sets the machine up and runs vitest. The last line is `N passed, N failed`, with `, N skipped` if a test was skipped.
//   node scripts/test.mjs              the quick tests
//   node scripts/test.mjs --slow       the files with the tag `slow`. With --ci, only this commit's shard of them.
//   node scripts/test.mjs --long       test/long
//   node scripts/test.mjs unit FILE…   only these folders of test/, and these files of any tier
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, setPriority } from 'node:os';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { bootstrapOrEnd, ensureTestTools } from './bootstrap.mjs';
import { currentCommit } from './commit.mjs';
import { root } from './paths.mjs';
import { builtRelease, PREVIOUS } from './releases.mjs';
import { filesToRepeat, label, mergeAttempts } from './second-attempt.mjs';
import { listTestFiles, selectShard } from './test-projects.mjs';

/** CI runs one in this many slow files, chosen by the commit. Raise it if CI needs more than an hour. */
const SLOW_SHARDS = 3;
const SEARCH_NICENESS = 7;
const MIN_RECORDED_SECONDS = 30;

const FLAG = /** @type {const} */ ({ type: 'boolean' });
const { values: flags, positionals } = parseArgs({
  options: { slow: FLAG, ci: FLAG, long: FLAG },
  allowPositionals: true,
});
const seconds = {};

function chooseFiles() {
  const isInTier = ({ project }) =>
    flags.long ? project === 'long' : project !== 'long' && project.endsWith('-slow') === Boolean(flags.slow);
  const files = listTestFiles();
  const named = positionals.flatMap((name) => {
    const found = files.filter(
      (one) => one.file === relative(root, name) || (one.file.startsWith(`test/${name}/`) && isInTier(one)),
    );
    if (found.length > 0) return found;
    console.error(
      `${name} is neither a test file nor a folder of test/ with tests of this tier (see --slow and --long)`,
    );
    return process.exit(64);
  });
  const chosen = positionals.length > 0 ? named : files.filter(isInTier);
  if (!flags.ci) return chosen;
  const shard = (parseInt(currentCommit() ?? '0', 16) % SLOW_SHARDS) + 1;
  console.log(`slow tests: shard ${shard} of ${SLOW_SHARDS}`);
  return selectShard(chosen, shard, SLOW_SHARDS);
}

function ignoringErrors(/** @type {() => unknown} */ action) {
  try {
    action();
  } catch {
    /* The process has ended, or the system lacks the feature. */
  }
}

/** @returns {Promise<import('./second-attempt.mjs').Attempt>} */
async function runVitest(/** @type {string[]} */ files, niceness = 0) {
  if (files.length === 0) return { passed: [], skipped: [], failed: [] };
  const report = join(root, '.cache', `report-${randomUUID()}.json`);
  // Node.js parses the extra certificates at every start. test/support/setup.ts restores them for tests that install.
  const { NODE_EXTRA_CA_CERTS: SEQ_TEST_CA_CERTS, ...inherited } = process.env;
  const env = { ...inherited, SEQ_TEST_CA_CERTS, SEQ_TEST_REPORT: report, NODE_ENV: 'test', NO_COLOR: '1', CI: '1' };
  const args = ['node_modules/vitest/vitest.mjs', 'run', '--reporter=./scripts/test-reporter.mjs', ...files];
  const child = spawn(process.execPath, args, { cwd: root, env, detached: true, stdio: ['ignore', 1, 2] });
  const pid = Number(child.pid);
  if (niceness > 0) ignoringErrors(() => setPriority(pid, niceness));
  // Linux shares the CPU between sessions first, and a detached process has its own.
  if (niceness > 0) ignoringErrors(() => writeFileSync(`/proc/${pid}/autogroup`, String(niceness)));
  process.on('exit', () => child.kill());
  const [code, signal] = await once(child, 'exit');
  ignoringErrors(() => process.kill(-pid, 'SIGKILL'));
  const result = existsSync(report)
    ? JSON.parse(readFileSync(report, 'utf8'))
    : { passed: [], skipped: [], failed: [] };
  rmSync(report, { force: true });
  Object.assign(seconds, result.seconds);
  const missing = files.filter((file) => result.seconds?.[file] === undefined);
  if (missing.length > 0 || (code !== 0 && result.failed.length === 0))
    result.failed.push({ why: `vitest ended with ${code ?? signal}, and did not finish [${missing.join(', ')}]` });
  return result;
}

async function runWithRetry(/** @type {{ file: string }[]} */ chosen, niceness = 0) {
  const first = await runVitest(
    chosen.map(({ file }) => file),
    niceness,
  );
  return mergeAttempts(first, await runVitest(filesToRepeat(first.failed), niceness));
}

/** Of the whole machine, because a process does not learn the CPU time of detached servers. */
const readCpuSeconds = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0) / 1000;

process.on('SIGINT', () => process.exit(130)).on('SIGTERM', () => process.exit(143));
const cpuAtStart = readCpuSeconds();
bootstrapOrEnd();
const chosen = chooseFiles();
mkdirSync(join(root, '.cache'), { recursive: true });
const needsAllTools = chosen.some(({ project }) => project === 'real-slow' || project === 'long');
ensureTestTools({ long: needsAllTools });
// Built here, so that no test spends its timeout on it.
if (needsAllTools) builtRelease(PREVIOUS);
// Leases end in real time, so searches use the CPU time that the tests with real servers leave.
const virtual = chosen.filter(({ project }) => project.startsWith('virtual'));
const real = chosen.filter((one) => !virtual.includes(one));
const runs = await Promise.all([runWithRetry(real), runWithRetry(virtual, flags.slow ? SEARCH_NICENESS : 0)]);
const [passed, failed, skipped, notes] = ['passed', 'failed', 'skipped', 'notes'].map((key) =>
  runs.flatMap((run) => run[key]),
);

const longest = Object.entries(seconds).filter(([, time]) => time >= MIN_RECORDED_SECONDS);
if (flags.slow)
  writeFileSync(
    join(root, '.cache/test-times.json'),
    `${JSON.stringify(Object.fromEntries(longest.sort()), null, 2)}\n`,
  );
for (const test of skipped) console.log(`skipped ${label(test)}`);
const cpuSeconds = Math.round(readCpuSeconds() - cpuAtStart);
console.log(`${Math.round(process.uptime())} s, ${cpuSeconds} CPU s, on ${cpus().length} × ${cpus()[0]?.model}`);
for (const note of notes) console.log(note);
for (const failure of failed) console.log(`failed: ${label(failure)}: ${failure.why.split('\n')[0].slice(0, 300)}`);
console.log(
  `${passed.length} passed, ${failed.length} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ''}`,
);
process.exitCode = failed.length === 0 && passed.length > 0 ? 0 : 1;
