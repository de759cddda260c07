// The tests of test/released must fail when a promise is broken. Each row breaks a copy of the built program in one
// way, runs one of those tests on the copy, and names what its failure must say.
import { execFile } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { newHome, root } from '../support/spawn-seq.js';

const ROWS: [file: string, only: string, kind: string, from: string, to: string, says: RegExp][] = [
  ['surface', 'declared', 'rename', '"give-up"', '"patience"', /command submit \| --give-up=/],
  ['live-surface', 'live', 'field', 'leaderKnown', 'isLeaderKnown', /seq status \| \.data\.leaderKnown/],
  ['live-surface', 'live', 'format', '.isString?String(', '.isString?Number(', /seq submit .*\.height: string/],
  ['data', 'default-lane.*as it was left', 'rename', '"chain.mdb"', '"chain.db"', /STORE_NOT_FOUND/],
  ['data', 'default-lane.*bundle', 'field', '.looks', '.glances', /BUNDLE_DAMAGED/],
  ['data', 'fleet.*as it was left', 'format', 'seq/block/1', 'seq/block/2', /block 1 in the store .* is damaged/],
  ['mixed', 'one lane', 'rename', 'block:stream', 'block:chain', /readyz.*not admitted/],
  ['mixed', 'one lane', 'field', 'dedup-ms', 'dedup-time', /readyz.*has a membership record/],
  [
    'mixed',
    'one lane',
    'format',
    'seq/block/1',
    'seq/block/2',
    /readyz.*its store (ends at height 0|is \d+ blocks behind)/,
  ],
];

const COPIED = ['bin', 'dist', 'lua', 'schemas', 'scripts', 'src', 'test'];

/** A copy of this clone whose built program says `to` wherever it said `from`. */
function doctored(from: string, to: string): string {
  const copy = newHome();
  for (const name of [...COPIED, 'package.json', 'oclif.manifest.json', 'tsconfig.json', 'vitest.config.ts'])
    cpSync(join(root, name), join(copy, name), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  const built = readdirSync(join(copy, 'dist'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.js'))
    .map((file) => join(copy, 'dist', file));
  const holding = [...built, join(copy, 'oclif.manifest.json')].filter((file) => readFileSync(file).includes(from));
  expect(holding, `the built program says ${from}`).not.toEqual([]);
  for (const file of holding) writeFileSync(file, readFileSync(file, 'utf8').replaceAll(from, to));
  return copy;
}

test.concurrent.for(ROWS.map(([file, only, kind, from, to, says]) => ({ file, only, kind, from, to, says })))(
  'doctored: $file, a $kind → the test fails',
  { timeout: 900_000 },
  async ({ file, only, from, to, says }, { expect }) => {
    // A file has several cases, and each would wait for its whole timeout.
    const args = [
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      '--bail=1',
      `test/released/${file}.test.ts`,
      '-t',
      only,
    ];
    const env = { ...process.env, NO_COLOR: '1', SEQ_TEST_RELEASES: dirname(builtRelease(PREVIOUS)) };
    const { failed, output } = await new Promise<{ failed: boolean; output: string }>((resolve) =>
      execFile(process.execPath, args, { cwd: doctored(from, to), env }, (error, stdout, stderr) =>
        resolve({ failed: error !== null, output: stdout + stderr }),
      ),
    );
    expect(output).toMatch(says);
    expect(failed).toBe(true);
  },
);
