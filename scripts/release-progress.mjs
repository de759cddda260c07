// Records which steps and test files of `npm run check:release` have passed, so that an interrupted run can resume.
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

/** @typedef {{ step: string, ok: boolean, passed?: number, skipped?: number }} StepResult */

/**
 * @param {string} path
 * @param {StepResult} result
 */
export function recordResult(path, result) {
  appendFileSync(path, `${JSON.stringify(result)}\n`);
}

/**
 * The steps whose results a commit makes void. No test file imports another, so a changed one leaves the results of the
 * other slow and long files valid. The quick tests and `npm run check` read the test files, so they are always repeated.
 * @param {string[]} changedPaths
 * @param {string[]} steps
 * @param {(step: string) => boolean} isQuick
 */
export function findOutdatedSteps(changedPaths, steps, isQuick) {
  if (changedPaths.length === 0) return [];
  if (!changedPaths.every((path) => /\.test\.tsx?$/.test(path))) return steps;
  return steps.filter((step) => isQuick(step) || changedPaths.includes(step));
}

/**
 * The steps whose latest result is a pass. An error may be reported after its test file has ended.
 * @param {string} path
 * @returns {Map<string, StepResult>}
 */
export function readPassed(path) {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  const latest = new Map(lines.map((line) => JSON.parse(line)).map((result) => [result.step, result]));
  return new Map([...latest].filter(([, { ok }]) => ok));
}
