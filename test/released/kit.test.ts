// @module-tag slow
// The kit of a release and today's kit give the same digests and the same snapshot files, and load each other's.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease } from '../../scripts/releases.mjs';
import { newHome, root } from '../support/spawn-seq.js';

const table = 'Object.create(null)';
const APPLICATIONS = {
  'plain JSON with nested tables': `
    initial: () => ({ list: [], lots: ${table}, users: ${table} }),
    apply(state, { text }) {
      for (let at = 3000; at > 0; at--) state.lots[at % 7 ? text + at : at] = { z: at / 3, a: ['é"', null], skip: undefined };
      state.users[text] = Object.assign(${table}, { b: 1, a: 2 });
      return state.list.push({ text });
    }`,
  'save and load': `
    initial: () => ({ sums: new Map() }),
    apply: (state, { text }) => state.sums.set(text, { b: 2n ** 70n, a: 1 }).size,
    save: ({ sums }) => [...sums].map(([name, { a, b }]) => [name, a, String(b)]),
    load: (saved) => ({ sums: new Map(saved.map(([name, a, b]) => [name, { a, b: BigInt(b) }])) })`,
};

function converse(program: string, application: string, messages: object[]): unknown[] {
  const source = `import { serve } from '${join(program, 'dist/app.js')}'; serve({ ${application} });`;
  const input = messages.map((message) => `${JSON.stringify({ lane: '', ...message })}\n`).join('');
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', source], {
    input,
    encoding: 'utf8',
  });
  expect(stderr).toBe('');
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

const block = (height: number) => ({ type: 'committed', height, timestamp: 1, items: [{ data: btoa(`k${height}`) }] });

test.each(Object.entries(APPLICATIONS))('the kit of a1badc78: %s', (_, application) => {
  const programs = [builtRelease('a1badc78'), root];
  const [old, today] = programs.map((program) => {
    const path = newHome();
    const blocks = Array.from({ length: 16 }, (_, at) => block(at + 1));
    const replies = converse(program, application, [
      { type: 'open' },
      ...blocks,
      { type: 'snapshot', height: 16, path },
    ]);
    return { path, replies, files: readdirSync(path).map((name) => [name, readFileSync(join(path, name), 'utf8')]) };
  });
  expect(old!.replies.at(-1)).toMatchObject({ type: 'snapshotted', state: expect.any(String) });
  expect([today!.replies, today!.files]).toEqual([old!.replies, old!.files]);
  const [first, second] = programs.map((program) => {
    const path = newHome();
    const open = { type: 'open', snapshot: { height: 16, path: old!.path } };
    const replies = converse(program, application, [open, block(17), { type: 'snapshot', height: 17, path }]);
    return [replies, readdirSync(path).map((name) => readFileSync(join(path, name), 'utf8'))];
  });
  expect(second).toEqual(first);
});
