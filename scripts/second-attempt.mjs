// Which failures get a second attempt. Only a staging failure does, which means that the machine could not provide a
// port or a server. Any other failure counts immediately, because a second attempt may miss a fork that the first found.

/**
 * @typedef {{ file?: string, name?: string }} Test
 * @typedef {Test & { why: string, staging?: boolean }} Failure
 * @typedef {{ passed: Test[], skipped: Test[], failed: Failure[] }} Attempt
 */

/** @param {Test} test */
export const label = ({ file, name }) => [file, name].filter(Boolean).join(' > ') || 'the run';

/**
 * Evaluates the errors of one test or hook. A TypeError may follow the staging error, because the clean-up of a fixture
 * that never started throws one.
 * @param {readonly { name?: string, code?: unknown }[]} errors
 */
export function isStagingFailure(errors) {
  const isStaging = ({ name = '', code = undefined }) => name === 'StagingError' || code === 'EADDRINUSE';
  return errors.length > 0 && errors.every((error, at) => isStaging(error) || (at > 0 && error.name === 'TypeError'));
}

/**
 * The files that had only staging failures. The complete file runs again, because a test may need the ones before it.
 * @param {Failure[]} failed
 */
export function filesToRepeat(failed) {
  const files = new Set(failed.flatMap(({ file }) => file ?? []));
  return [...files].filter((file) => failed.every((failure) => failure.file !== file || failure.staging));
}

/**
 * Replaces the results of the repeated files with those of their second attempt.
 * @param {Attempt} first
 * @param {Attempt} second
 * @returns {Attempt & { notes: string[] }}
 */
export function mergeAttempts(first, second) {
  const repeated = filesToRepeat(first.failed);
  const isFinal = (/** @type {Test} */ { file = '' }) => !repeated.includes(file);
  return {
    passed: [...first.passed.filter(isFinal), ...second.passed],
    skipped: [...first.skipped.filter(isFinal), ...second.skipped],
    failed: [...first.failed.filter(isFinal), ...second.failed],
    notes: first.failed
      .filter((failure) => !isFinal(failure))
      .map((failure) => `second attempt: ${label(failure)}: ${failure.why.split('\n')[0].slice(0, 200)}`),
  };
}
