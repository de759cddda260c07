// A failure counts: which suites get a second attempt, what counts after one, and that `.ci/run` names it at its end.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { afterBoth, filesToRepeat } from '../../scripts/second-attempt.mjs';
import { suites } from '../../scripts/suites.mjs';

const FILES = ['a', 'b', 'c', 'd', 'e', 'f'];
const failure = (file?: string, name = 'x') => ({ file, name, why: 'wrong\nand more' });

test.each([
  ['unit', [failure('a')], []],
  ['property', [failure('a')], []],
  ['model', [failure('a')], []],
  ['sim', [failure('a')], []],
  ['integration', [failure('a'), failure('a', 'y'), failure('c')], ['a', 'c']],
  ['integration', [failure()], FILES],
  ['integration', FILES.map((file) => failure(file)), []],
  ['integration', [{ ...failure('a'), hung: true }], []],
])('second attempt: failures in %s → the files that run again (%#)', (name, failed, again) => {
  const suite = suites.find((one) => one.name === name)!;
  expect(filesToRepeat(suite, FILES, failed)).toEqual(again);
});

test.each([
  ['passes', ['a > x', 'a > y'], [], 0, ['a > x: failed in the first']],
  ['fails again', ['a > y'], ['x'], 1, ['a > x: failed twice']],
  ['passes, and another fails', ['a > x'], ['y'], 0, ['a > x: failed in the first', 'a > y: failed in the second']],
  ['passes, and a new one fails', ['a > x'], ['z'], 1, ['a > x: failed in the first', 'a > z: failed in the second']],
])('second attempt: the test %s → counted and named', (_, passed, failed, count, notes) => {
  const first = { passed: ['a > y'], failed: [failure('a')] };
  const both = afterBoth(first, { passed, failed: failed.map((name) => failure('a', name)) });
  expect(both.failed).toHaveLength(count);
  expect(both.notes).toEqual(notes.map((note) => `second attempt: ${note}: wrong`));
});

test('second attempt: .ci/run names those of every step right above its last line', () => {
  const programs = mkdtempSync(join(tmpdir(), 'seq-ci-'));
  onTestFinished(() => rmSync(programs, { recursive: true }));
  const program = (name: string, text: string) =>
    writeFileSync(join(programs, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  program('node', '');
  program('npx', '');
  program('npm', '[ "$2" = lint ] || printf "second attempt: in %s\\n3 passed, 0 failed\\n" "$1"');
  const { stdout, status } = spawnSync(resolve(import.meta.dirname, '../../.ci/run'), {
    encoding: 'utf8',
    env: { PATH: `${programs}:${process.env['PATH']}` },
  });
  expect(stdout.trimEnd().split('\n').slice(-4)).toEqual([
    '== second attempts: 2',
    'second attempt: in test',
    'second attempt: in run',
    '8 passed, 0 failed',
  ]);
  expect(status).toBe(0);
});
