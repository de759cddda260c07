// A reporter for vitest. It prints each failure as it happens and one line for each file. At the end it writes the
// results into the file SEQ_TEST_REPORT, for scripts/test.mjs. SEQ_TEST_PROGRESS gets the result of each file at once.
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { recordResult } from './release-progress.mjs';
import { isStagingFailure, label } from './second-attempt.mjs';

const MAX_DETAIL_CHARACTERS = 6000;
/** The form that `vitest -t` compares. */
const nameOf = (test) => (test.parent.type === 'suite' ? `${nameOf(test.parent)} ${test.name}` : test.name);
const toPattern = (name) => `'^${name.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replaceAll("'", "'\\''")}$'`;

function describe({ message, diff = '', stacks = [], stack = '', cause = undefined }) {
  const places = stacks.slice(0, 6).map(({ file, line }) => `    at ${relative('', file)}:${line}`);
  const parts = [message, diff, places.join('\n') || stack, cause && `caused by: ${describe(cause)}`];
  return parts.flatMap((part) => (part ? String(part).slice(0, MAX_DETAIL_CHARACTERS) : [])).join('\n');
}

/** @param {import('./release-progress.mjs').StepResult} result */
function recordProgress(result) {
  if (process.env.SEQ_TEST_PROGRESS) recordResult(process.env.SEQ_TEST_PROGRESS, result);
}

export default class Reporter {
  /** @type {import('./second-attempt.mjs').Attempt} */
  results = { passed: [], skipped: [], failed: [] };
  seconds = {};
  /** The files that have not ended, each with its latest test. */
  running = new Map();

  fail({ file, name = undefined }, errors) {
    const why = errors.map(describe).join('\n');
    this.results.failed.push({ file, name, why, staging: isStagingFailure(errors) });
    // An error without a file may come from any of them.
    for (const step of file ? [file] : Object.keys(this.seconds)) recordProgress({ step, ok: false });
    console.log(`FAILED ${label({ file, name })}\n${why}`);
    if (file) console.log(`  run it: npx vitest run ${file}${name ? ` -t ${toPattern(name)}` : ''}`);
  }
  onTestModuleQueued({ relativeModuleId: file }) {
    this.running.set(file, undefined);
  }
  onTestCaseReady(test) {
    const file = test.module.relativeModuleId;
    // vitest may report the start of a test after the end of its file.
    if (this.running.has(file)) this.running.set(file, nameOf(test));
  }
  onTestCaseResult(test) {
    const { state, errors = [] } = test.result();
    const id = { file: test.module.relativeModuleId, name: nameOf(test) };
    if (state === 'failed') this.fail(id, errors);
    else this.results[state]?.push(id);
  }
  onTestModuleEnd(module) {
    const file = module.relativeModuleId;
    this.running.delete(file);
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    if (errors.length > 0) this.fail({ file }, errors);
    this.seconds[file] = Math.round(module.diagnostic().duration / 1000);
    const [passed, skipped] = ['passed', 'skipped'].map((state) => [...module.children.allTests(state)].length);
    recordProgress({ step: file, ok: module.ok() && errors.length === 0, passed, skipped });
    console.log(`${module.ok() ? 'ok  ' : 'FAIL'} ${file}, ${this.seconds[file]} s`);
  }
  onTestRunEnd(_, unhandled) {
    for (const [file, name] of this.running) this.fail({ file, name }, [{ message: 'its process hung or crashed' }]);
    for (const error of unhandled)
      this.fail({ file: error.VITEST_TEST_PATH && relative('', error.VITEST_TEST_PATH) }, [error]);
    writeFileSync(
      process.env.SEQ_TEST_REPORT ?? '/dev/null',
      JSON.stringify({ ...this.results, seconds: this.seconds }),
    );
  }
}
