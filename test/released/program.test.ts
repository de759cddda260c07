// @module-tag slow
// A TypeScript program that was written against a release compiles against today's package, and does the same with it.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { builtRelease, RELEASES } from '../../scripts/releases.mjs';
import { newHome, root, runSeq } from '../support/spawn-seq.js';
import { answerOf, onStage, TALLY } from './stage.js';

const sourceOf = (commit: string): string => join(import.meta.dirname, commit, 'program.mts');

/** A project of its own that has `program` as its package `seqctl`. Returns the compiled file. */
function compiled(source: string, program: string, types: string[]): string {
  const project = newHome();
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(program, join(project, 'node_modules', 'seqctl'));
  copyFileSync(source, join(project, 'program.mts'));
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const strict = ['--strict', '--exactOptionalPropertyTypes', '--module', 'node16', '--target', 'es2022'];
  const { stdout } = spawnSync(process.execPath, [tsc, ...strict, ...types, 'program.mts'], {
    cwd: project,
    encoding: 'utf8',
  });
  expect(stdout, `against ${program}`).toBe('');
  return join(project, 'program.mjs');
}

/** Release 0.2.0 needed them. Today's package does not. */
const NODE_TYPES = ['--types', 'node', '--typeRoots', join(root, 'node_modules', '@types'), '--skipLibCheck'];

describe.each(RELEASES.filter((commit) => existsSync(sourceOf(commit))))('the program of %s', (commit) => {
  test('with either package, against a sequencer of either version → the same output', async () => {
    const old = builtRelease(commit);
    const clients = [compiled(sourceOf(commit), old, NODE_TYPES), compiled(sourceOf(commit), root, [])];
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
});
