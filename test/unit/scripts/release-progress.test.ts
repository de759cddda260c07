import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { findOutdatedSteps, readPassed } from '../../../scripts/release-progress.mjs';
import Reporter from '../../../scripts/test-reporter.mjs';

const ended = (file: string, isOk: boolean) => ({
  relativeModuleId: file,
  ok: () => isOk,
  errors: () => [],
  diagnostic: () => ({ duration: 0 }),
  children: { allSuites: () => [], allTests: () => [] },
});

it.each([
  ['no other error', [], ['a', 'b']],
  ['a late error of one file', [{ message: 'late', VITEST_TEST_PATH: 'a' }], ['b']],
  ['an error of no file', [{ message: 'late' }], []],
])('two files pass, one fails and one hangs, with %s → a resumed run skips only what passed', (_, errors, passed) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'seq-progress-'));
  const path = join(folder.path, 'progress');
  vi.stubEnv('SEQ_TEST_PROGRESS', path).stubEnv('SEQ_TEST_REPORT', join(folder.path, 'report'));
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => {
    vi.unstubAllEnvs();
    log.mockRestore();
  });
  const reporter = new Reporter();
  for (const file of ['a', 'b', 'c']) reporter.onTestModuleEnd(ended(file, file !== 'c'));
  reporter.onTestModuleQueued({ relativeModuleId: 'd' });
  reporter.onTestRunEnd([], errors);
  expect([...readPassed(path).keys()]).toEqual(passed);
});

it.each([
  ['nothing', [], []],
  ['a slow test', ['a.test.ts'], ['quick.test.ts', 'a.test.ts']],
  ['a slow test and its helper', ['a.test.ts', 'test/support/setup.ts'], ['quick.test.ts', 'a.test.ts', 'b.test.ts']],
  ['a page', ['README.md'], ['quick.test.ts', 'a.test.ts', 'b.test.ts']],
])('a commit changes %s → the steps that it can affect are repeated', (_, changed, outdated) => {
  const steps = ['quick.test.ts', 'a.test.ts', 'b.test.ts'];
  expect(findOutdatedSteps(changed, steps, (step) => step === 'quick.test.ts')).toEqual(outdated);
});
