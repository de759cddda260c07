// `npm run check:release`: `npm run check`, and every test file of every tier, the long ones at their smallest scale.
// A second run on the same tree repeats only what has not passed. The last line is `N passed, N failed`.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';
import { readPassed, recordResult } from './release-progress.mjs';
import { listTestFiles } from './test-projects.mjs';

const SMALLEST_SCALE = '0.05';
const CHECK = 'npm run check';
const EXIT_USAGE = 64;
const EXIT_INTERRUPTED = 130;

/** @type {{ flags: string[], has: (project: string) => boolean }[]} */
const TIERS = [
  { flags: [], has: (project) => project !== 'long' && !project.endsWith('-slow') },
  { flags: ['--slow'], has: (project) => project.endsWith('-slow') },
  { flags: ['--long'], has: (project) => project === 'long' },
];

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
const progress = join(root, '.cache', `release-${tree}.jsonl`);
mkdirSync(join(root, '.cache'), { recursive: true });

function runScript(/** @type {string[]} */ ...args) {
  const env = { ...process.env, SEQ_TEST_PROGRESS: progress, SEQ_TEST_SCALE: SMALLEST_SCALE };
  const { status, signal } = spawnSync(process.execPath, args, { cwd: root, env, stdio: 'inherit' });
  if (signal !== null || (status ?? 0) > 128) process.exit(EXIT_INTERRUPTED);
  return status === 0;
}

if (!readPassed(progress).has(CHECK))
  recordResult(progress, { step: CHECK, ok: runScript('scripts/check.mjs'), passed: 1 });
const files = listTestFiles();
for (const { flags, has } of TIERS) {
  const passed = readPassed(progress);
  const left = files.filter(({ file, project }) => has(project) && !passed.has(file)).map(({ file }) => file);
  if (left.length > 0) runScript('scripts/test.mjs', ...flags, ...left);
}
if (committedTree() !== tree) throw new Error('the tree was changed during the run, so its results prove nothing');

const passed = readPassed(progress);
const failed = [CHECK, ...files.map(({ file }) => file)].filter((step) => !passed.has(step));
const sum = (/** @type {'passed' | 'skipped'} */ key) => passed.values().reduce((all, one) => all + (one[key] ?? 0), 0);
for (const step of failed) console.log(`failed: ${step}`);
console.log(
  `${sum('passed')} passed, ${failed.length} failed${sum('skipped') > 0 ? `, ${sum('skipped')} skipped` : ''}`,
);
process.exitCode = failed.length === 0 ? 0 : 1;
