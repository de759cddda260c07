// What git knows about this clone. Results of long runs and benchmarks name their commit.
import { spawnSync } from 'node:child_process';
import { root } from './paths.mjs';

/** @param {string[]} args */
const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });

/** The checked-out commit. Undefined in a source archive. */
export const currentCommit = () => git('rev-parse', '--short=8', 'HEAD').stdout?.trim() || undefined;

/**
 * Compares the work tree with a commit. A commit that this clone lacks counts as different.
 * @param {string} commit
 * @param {readonly string[]} paths
 */
export function hasChangedSince(commit, paths) {
  // The lockfile repeats the version of seq. A dependency's new version also changes its checksum.
  const { status, stdout } = git('diff', '--ignore-matching-lines=^ *"version": ', commit, '--', ...paths);
  return status !== 0 || stdout !== '';
}
