// What git knows about this clone. Results of long runs and benchmarks name their commit.
import { spawnSync } from 'node:child_process';
import { root } from './paths.mjs';

/** @param {string[]} args */
const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });

/** The checked-out commit. Undefined in a source archive. */
export const currentCommit = () => git('rev-parse', '--short=8', 'HEAD').stdout?.trim() || undefined;

/** Lines that cannot change a result. */
const IGNORED_LINES = [
  // The lockfile repeats the version of seq. A dependency's new version also changes its checksum.
  '^ *"version": ',
  '^ *// ',
  '^ */[*][*] [^*]*[*]/$',
  '^ *[*] ',
];

/**
 * Compares the code in the work tree with a commit. A commit that this clone lacks counts as different.
 * @param {string} commit
 * @param {readonly string[]} paths
 * @param {string} clone
 */
export function hasChangedSince(commit, paths, clone = root) {
  const ignored = IGNORED_LINES.map((pattern) => `--ignore-matching-lines=${pattern}`);
  const { status, stdout } = git('-C', clone, 'diff', ...ignored, commit, '--', ...paths);
  return status !== 0 || stdout !== '';
}
