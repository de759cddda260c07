// A reporter for vitest. It writes one line of JSON into the file SEQ_TEST_LINES whenever a file or test starts or
// ends. scripts/test.mjs reads that file: a file that does not grow means a hung test, and its last lines name that
// test.
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { root } from './paths.mjs';
import { isStagingFailure } from './second-attempt.mjs';

const path = process.env.SEQ_TEST_LINES ?? '/dev/null';
const write = (line) => appendFileSync(path, `${JSON.stringify(line)}\n`);
const fileOf = (module) => relative(root, module.moduleId);
/** The form that `vitest -t` compares: the names of the groups and of the test, joined by spaces. */
const nameOf = (test) =>
  test.parent && test.parent.type === 'suite' ? `${nameOf(test.parent)} ${test.name}` : test.name;
const messagesOf = (errors) => errors.map((error) => error.stack || error.message || String(error)).join('\n');

/** The assertion with its difference, then the stack lines in our own files. */
function describe(error) {
  const places = (error.stacks ?? []).map((at) => `    at ${relative(root, at.file)}:${at.line}:${at.column}`);
  const message = error.message ?? String(error);
  return [message, ...(error.diff ? [error.diff] : []), ...places.slice(0, 4)].join('\n');
}

export default class HeartbeatReporter {
  onTestModuleStart(module) {
    write({ is: 'file', file: fileOf(module) });
  }
  onTestCaseReady(test) {
    write({ is: 'start', file: fileOf(test.module), name: nameOf(test) });
  }
  onTestCaseResult(test) {
    const { state, errors = [] } = test.result();
    const why = errors.map(describe).join('\n');
    write({ is: state, file: fileOf(test.module), name: nameOf(test), why, staging: isStagingFailure(errors) });
  }
  onTestModuleEnd(module) {
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    const { duration: ms } = module.diagnostic();
    write({ is: 'end', file: fileOf(module), ms, why: messagesOf(errors), staging: isStagingFailure(errors) });
  }
  onTestRunEnd(_, errors) {
    // An error that nothing handled fails the file in which it was seen, although all its tests may have passed.
    for (const error of errors) {
      const file = error.VITEST_TEST_PATH && relative(root, error.VITEST_TEST_PATH);
      write({ is: 'failed', file, why: `unhandled: ${messagesOf([error])}` });
    }
    write({ is: 'done' });
  }
}
