// `npm run check:release`: `npm run check`, and every test file of every tier, the long ones at their smallest scale.
// A second run repeats only what has not passed, or what a commit may have changed. The last line is `N passed, N failed`.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';
import { findOutdatedSteps, readPassed, recordResult } from './release-progress.mjs';
import { listTestFiles } from './test-projects.mjs';

const SMALLEST_SCALE = '0.05';
const CHECK = 'npm run check';
const EXIT_USAGE = 64;
const EXIT_INTERRUPTED = 130;

const files = listTestFiles();
const slowFiles = files
  .filter(({ project }) => project === 'long' || project.endsWith('-slow'))
  .map(({ file }) => file);
const isQuick = (/** @type {string} */ step) => !slowFiles.includes(step);

const git = (/** @type {string[]} */ ...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();

/** Results count only for the committed tree that they were obtained on. */
function committedTree() {
  const changed = git('status', '--porcelain');
  if (changed === '') return git('rev-parse', 'HEAD^{tree}');
  console.error(
    `A release is checked as it is committed. Commit or remove these changes, and run it again:\n${changed}`,
  );
  return process.exit(EXIT_USAGE);
}

const tree = committedTree();
const progress = join(root, '.cache/release.jsonl');
const lastTree = join(root, '.cache/release.tree');
mkdirSync(join(root, '.cache'), { recursive: true });
const steps = [CHECK, ...files.map(({ file }) => file)];
const changedPaths = () => git('diff', '--name-only', readFileSync(lastTree, 'utf8'), tree).split('\n').filter(Boolean);
const outdated = existsSync(lastTree) ? findOutdatedSteps(changedPaths(), steps, isQuick) : steps;
for (const step of outdated) recordResult(progress, { step, ok: false });
writeFileSync(lastTree, tree);

function runScript(/** @type {string[]} */ ...args) {
  const env = { ...process.env, SEQ_TEST_PROGRESS: progress, SEQ_TEST_SCALE: SMALLEST_SCALE };
  const { status, signal } = spawnSync(process.execPath, args, { cwd: root, env, stdio: 'inherit' });
  if (signal !== null || (status ?? 0) > 128) process.exit(EXIT_INTERRUPTED);
  return status === 0;
}

if (!readPassed(progress).has(CHECK))
  recordResult(progress, { step: CHECK, ok: runScript('scripts/check.mjs'), passed: 1 });
const passedBefore = readPassed(progress);
const left = files.map(({ file }) => file).filter((file) => !passedBefore.has(file));
const { quick, slow } = Object.groupBy(left, (file) => (isQuick(file) ? 'quick' : 'slow'));
if (quick) runScript('scripts/test.mjs', ...quick);
// One run for the slow and the long files, so that the searches use the CPU time that the long ones leave.
if (slow) runScript('scripts/test.mjs', '--slow', ...slow);
if (committedTree() !== tree) throw new Error('the tree was changed during the run, so its results prove nothing');

const passed = readPassed(progress);
const failed = steps.filter((step) => !passed.has(step));
const sum = (/** @type {'passed' | 'skipped'} */ key) =>
  steps.reduce((all, step) => all + (passed.get(step)?.[key] ?? 0), 0);
for (const step of failed) console.log(`failed: ${step}`);
console.log(
  `${sum('passed')} passed, ${failed.length} failed${sum('skipped') > 0 ? `, ${sum('skipped')} skipped` : ''}`,
);
process.exitCode = failed.length === 0 ? 0 : 1;
