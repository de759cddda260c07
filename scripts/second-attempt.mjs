// Which failures get a second attempt, and what counts after it. Only a suite that starts servers or programs gets one:
// a busy machine can cost such a test its lease. Anywhere else a failure is a fault, and counts at once.

/**
 * @typedef {{ file?: string, name?: string, why: string, hung?: boolean }} Failure
 * @typedef {{ passed: string[], failed: Failure[] }} Attempt
 */

/** When more files fail, something is broken. A second attempt of all of them would only take time. */
const MOST_REPEATED = 5;

/** @param {{ file?: string, name?: string }} test */
export const label = ({ file, name }) => [file, name].filter(Boolean).join(' > ') || 'the run';

/**
 * The files to run again, whole: a test may need the ones before it.
 * @param {{ secondAttempt?: boolean }} suite
 * @param {string[]} files
 * @param {Failure[]} failed
 */
export function filesToRepeat(suite, files, failed) {
  if (!suite.secondAttempt || failed.some(({ hung }) => hung)) return [];
  const again = [...new Set(failed.flatMap(({ file }) => (file ? [file] : files)))];
  return failed.every(({ file }) => file) && again.length > MOST_REPEATED ? [] : again;
}

/**
 * A test has failed when it passed in neither attempt. `notes` has a line for every failure of either attempt.
 * @param {Attempt} first
 * @param {Attempt} second
 * @returns {Attempt & { notes: string[] }}
 */
export function afterBoth(first, second) {
  const passedBefore = new Set(first.passed);
  const failedBefore = new Set(first.failed.map(label));
  const passed = [...first.passed, ...second.passed.filter((test) => !passedBefore.has(test))];
  // Rows of a table may share their name, so a name that failed twice has failed, whatever else passed under it.
  const failed = second.failed.filter((one) => failedBefore.has(label(one)) || !passedBefore.has(label(one)));
  const note = (one, outcome) => `second attempt: ${label(one)}: ${outcome}: ${one.why.split('\n')[0].slice(0, 200)}`;
  const failedAgain = new Set(second.failed.map(label));
  const notes = [
    ...first.failed.map((one) => note(one, failedAgain.has(label(one)) ? 'failed twice' : 'failed in the first')),
    ...second.failed.filter((one) => !failedBefore.has(label(one))).map((one) => note(one, 'failed in the second')),
  ];
  return { passed, failed, notes };
}
