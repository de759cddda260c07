// The released commits, and a release as a built program: taken from the git history, installed from its own lock
// file and built by its own script, once, into .cache/releases/. SEQ_TEST_RELEASES names another folder for it.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';

export const FIRST = '6f991fa';
export const SECOND = '39b4285';
const THIRD = 'c399fe75';
export const FOURTH = 'a1badc78';
export const FIFTH = 'b4dcdb47';
const SIXTH = '313d3c07';
const SEVENTH = '2cca595c';
const EIGHTH = 'bec69701';
export const NINTH = '2ba016ed';
export const TENTH = '5eda3815';
const ELEVENTH = 'c56b2dd5';
/** Oldest first. A new release is added here, and then recorded: `node scripts/record-release.mjs COMMIT`. */
export const RELEASES = [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH, NINTH, TENTH, ELEVENTH];
/** The only release that tests and benches build and run. Of the others, they use the recorded data. */
export const PREVIOUS = ELEVENTH;

/**
 * The folder of a release. The first call builds it, which takes about half a minute.
 * @param {string} commit
 */
export function builtRelease(commit) {
  const cache = process.env.SEQ_TEST_RELEASES ?? join(root, '.cache', 'releases');
  const folder = join(cache, commit);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  // Built beside its place and then renamed: a folder that exists is whole, also after an interrupted build.
  const fresh = mkdtempSync(`${folder}-`);
  try {
    const archive = join(fresh, 'source.tar');
    step(root, ['git', 'archive', '--output', archive, commit], 'a shallow clone needs: git fetch --unshallow');
    step(fresh, ['tar', '-xf', archive]);
    rmSync(archive);
    step(fresh, ['npm', 'ci', '--include=dev', '--no-audit', '--no-fund', '--prefer-offline']);
    step(fresh, ['npm', 'run', 'build']);
    renameSync(fresh, folder);
  } catch (error) {
    // Another process may have built it meanwhile.
    if (!existsSync(folder)) throw new Error(`the release ${commit} could not be built: ${error.message}`);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
  return folder;
}

/**
 * The program of a release, for the `bin` option of `runSeq` and `startSequencer`.
 * @param {string} commit
 */
export const releasedBin = (commit) => join(builtRelease(commit), 'bin', 'run.js');

function step(cwd, [program, ...args], advice = '') {
  const { status, stderr, error } = spawnSync(program, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} ${args[0]}: ${error?.message ?? stderr.slice(-2000)}${advice}`);
}
