// @module-tag slow
// A failure counts: which failures get a second attempt, what counts after one, and that `.ci/run` names it at its end.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { filesToRepeat, mergeAttempts, type Attempt } from '../../../scripts/second-attempt.mjs';

const root = resolve(import.meta.dirname, '../../..');
const failure = (file?: string) => ({ file, name: 'x', why: 'wrong\nand more' });
const staging = (file: string) => ({ ...failure(file), staging: true });

test.each([
  ['an assertion', [failure('a')], []],
  ['a crashed runner', [failure()], []],
  ['staging', [staging('a'), staging('a'), staging('c')], ['a', 'c']],
  ['staging and an assertion in one file', [staging('a'), failure('a')], []],
  ['staging and an assertion in two files', [staging('a'), failure('b')], ['a']],
])('second attempt: %s → the files that run again', (_, failed, again) => {
  expect(filesToRepeat(failed)).toEqual(again);
});

test.each([
  ['passes', []],
  ['cannot be staged again', [staging('a')]],
  ['fails a test that passed before', [{ ...failure('a'), name: 'y' }]],
])("second attempt: the file %s → that counts, and so does another file's failure", (_, failed) => {
  const passed = [{ file: 'a', name: 'y' }];
  const first = { passed, skipped: [{ file: 'a' }, { file: 'b' }], failed: [staging('a'), failure('b')] };
  expect(mergeAttempts(first, { passed, skipped: [], failed })).toEqual({
    passed,
    skipped: [{ file: 'b' }],
    failed: [failure('b'), ...failed],
    notes: ['second attempt: a > x: wrong'],
  });
});

/** Runs test files with the pool and the reporter of this repository. */
function runVitestOn(files: Record<string, string>, maxSilenceMs = 600_000): Attempt {
  const folder = mkdtempSync(join(tmpdir(), 'seq-attempts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pathOf = (file: string): string => JSON.stringify(join(root, file));
  const header = `import { StagingError } from ${pathOf('test/support/staging.ts')};`;
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, `${name}.test.js`), header + text);
  writeFileSync(
    join(folder, 'vitest.config.mjs'),
    `import { watchedPool } from ${pathOf('scripts/test-pool.mjs')};
     export default { test: { globals: true, maxWorkers: 1, testTimeout: 0, pool: watchedPool(${maxSilenceMs}) } };`,
  );
  const report = join(folder, 'report');
  const flags = ['--configLoader=native', `--reporter=${root}/scripts/test-reporter.mjs`];
  spawnSync(process.execPath, [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...flags], {
    cwd: folder,
    env: { SEQ_TEST_REPORT: report, TMPDIR: folder },
  });
  return JSON.parse(readFileSync(report, 'utf8')) as Attempt;
}

test('second attempt: failures as vitest reports them → only the type of the error decides', () => {
  const files = {
    anomaly: `test('x', () => { throw new Error('StagingError: a fork, EADDRINUSE'); });`,
    assertion: `test('x', () => { expect.soft(1).toBe(2); throw new StagingError('no port'); });`,
    hook: `let lab; beforeAll(() => { throw new StagingError('no port'); }); afterAll(() => lab.close()); test('x', () => {});`,
    listen: `test('x', () => { throw Object.assign(new Error('listen'), { code: 'EADDRINUSE' }); });`,
  };
  const { failed } = runVitestOn(files);
  expect(failed).toHaveLength(4);
  const repeated = filesToRepeat(failed).map((file) => basename(file, '.test.js'));
  expect(repeated.sort()).toEqual(['hook', 'listen']);
});

test.runIf(process.platform === 'linux')(
  'a test hangs → it is named, its orphan is killed, and other files run',
  async () => {
    const hangs = `import { spawn } from 'node:child_process';
    const { pid } = spawn('/bin/sleep', ['600'], { detached: true, stdio: 'ignore' });
    test(String(pid), () => new Promise(() => {}));`;
    const { passed, failed } = runVitestOn({ hangs, other: `test('x', () => {});` }, 30_000);
    expect(passed).toEqual([{ file: 'other.test.js', name: 'x' }]);
    expect(failed[0]).toMatchObject({ file: 'hangs.test.js', name: expect.stringMatching(/^\d+$/), staging: false });
    await expect.poll(() => existsSync(`/proc/${failed[0]!.name}/cwd`)).toBe(false);
  },
);

function runCiWith(npm: string) {
  const programs = mkdtempSync(join(tmpdir(), 'seq-ci-'));
  onTestFinished(() => rmSync(programs, { recursive: true }));
  const program = (name: string, text: string) =>
    writeFileSync(join(programs, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  program('node', '');
  program('npx', '');
  program('npm', npm);
  return spawnSync(join(root, '.ci/run'), {
    encoding: 'utf8',
    env: { PATH: `${programs}:${process.env['PATH']}` },
  });
}

test('.ci/run: the linter and tests fail → the last lines name each failure', () => {
  const { stdout, status } = runCiWith(
    '[ "$2" = lint ] || printf "failed: in %s\\n3 passed, 1 failed\\n" "$1"; exit 1',
  );
  expect(stdout.trimEnd().split('\n').slice(-4)).toEqual([
    'failed: npm run lint',
    'failed: in test',
    'failed: in run',
    '10 passed, 3 failed',
  ]);
  expect(status).toBe(1);
});

test('second attempt: .ci/run names each right above its last line', () => {
  const { stdout, status } = runCiWith(
    '[ "$2" = lint ] || printf "second attempt: in %s\\n3 passed, 0 failed, 1 skipped\\n" "$1"',
  );
  expect(stdout.trimEnd().split('\n').slice(-4)).toEqual([
    '== second attempts: 2',
    'second attempt: in test',
    'second attempt: in run',
    '11 passed, 0 failed, 2 skipped',
  ]);
  expect(status).toBe(0);
});
