// Runs two applications on the kit of a program, and notes their replies and snapshot files.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { newHome } from '../support/spawn-seq.js';
import type { KitData, KitRun } from './data.js';

export const KIT = 'kit';
const SNAPSHOT_HEIGHT = 16;

const table = 'Object.create(null)';
const APPLICATIONS = {
  'plain-json': `
    initial: () => ({ list: [], lots: ${table}, users: ${table} }),
    apply(state, { text }) {
      for (let at = 3000; at > 0; at--) state.lots[at % 7 ? text + at : at] = { z: at / 3, a: ['é"', null], skip: undefined };
      state.users[text] = Object.assign(${table}, { b: 1, a: 2 });
      return state.list.push({ text });
    }`,
  'save-and-load': `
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

/** Sends the messages, and then asks for a snapshot in `path`. */
function runToSnapshot(program: string, application: string, messages: object[], height: number, path: string): KitRun {
  mkdirSync(path, { recursive: true });
  const replies = converse(program, application, [...messages, { type: 'snapshot', height, path }]);
  expect(replies.at(-1)).toMatchObject({ type: 'snapshotted', state: expect.any(String) });
  const hashOf = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(path, name)))
      .digest('hex');
  return { replies, files: Object.fromEntries(readdirSync(path).map((name) => [name, hashOf(name)])) };
}

/** Each application writes a snapshot below `home`, and then continues from the one below `loadFrom`. */
export function runKit(program: string, home: string, loadFrom = home): KitData {
  const blocks = Array.from({ length: SNAPSHOT_HEIGHT }, (_, at) => block(at + 1));
  const next = SNAPSHOT_HEIGHT + 1;
  const runs = Object.entries(APPLICATIONS).map(([name, source]) => {
    const reopen = { type: 'open', snapshot: { height: SNAPSHOT_HEIGHT, path: join(loadFrom, 'snapshots', name) } };
    const path = join(home, 'snapshots', name);
    return {
      name,
      fromStart: runToSnapshot(program, source, [{ type: 'open' }, ...blocks], SNAPSHOT_HEIGHT, path),
      fromSnapshot: runToSnapshot(program, source, [reopen, block(next)], next, newHome()),
    };
  });
  return { home, runs };
}
