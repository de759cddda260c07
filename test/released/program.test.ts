// @module-tag slow
// A TypeScript program that was written for the previous release compiles against this package, and does the same.
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { newHome, root, runSeq } from '../support/spawn-seq.js';
import { answerOf, onStage, TALLY } from './stage.js';

const SOURCE = join(import.meta.dirname, PREVIOUS, 'program.mts');

/** A project of its own that has `program` as its package `seqctl`. Returns the compiled file. */
function compiled(program: string): string {
  const project = newHome();
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(program, join(project, 'node_modules', 'seqctl'));
  copyFileSync(SOURCE, join(project, 'program.mts'));
  const tsc = join(root, 'node_modules', '.bin', 'tsc');
  const strict = ['--strict', '--exactOptionalPropertyTypes', '--module', 'node16', '--target', 'es2022'];
  const { stdout } = spawnSync(process.execPath, [tsc, ...strict, 'program.mts'], {
    cwd: project,
    encoding: 'utf8',
  });
  expect(stdout, `against ${program}`).toBe('');
  return join(project, 'program.mjs');
}

test('the released program, with either package, against a sequencer of either release → the same output', async () => {
  const old = builtRelease(PREVIOUS);
  const clients = [compiled(old), compiled(root)];
  for (const server of [old, root])
    await onStage(async (stage) => {
      const flags = [...stage.nodeFlags, '--bootstrap', '--eager', '--ttl', '10s', '--node-timeout', '2s'];
      const { address } = await stage.start(server, 'a', [...flags, '--apply', '--', process.execPath, TALLY]);
      await answerOf(`${address}/v1/head`);
      for (const [at, bin] of clients.entries()) {
        const { stdout, stderr } = await runSeq(stage.home, [address, '', `client-${at}`], { bin });
        expect(stderr).toBe('');
        expect(JSON.parse(stdout)).toEqual({
          items: 2,
          counted: 2,
          read: ['one', 'two', 'three'],
          afterCursor: ['two', 'three'],
          block: [['one'], null],
          refusal: 'KEY_CONFLICT',
          confirmed: true,
          answered: [true],
        });
      }
    });
});
