// @module-tag slow
// What other processes and limits do to a store: readers that die or stand still, a shared pid, little address space.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { compileProgram } from '../../../support/compile.js';
import { openStore } from '../../../support/store/open-store.js';
import { inflateStore } from '../../../support/store/sparse-store.js';

let dir: string;
let child: ChildProcess | undefined;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'seq-neighbours-'))));
afterEach(() => {
  vi.useRealTimers();
  child?.kill('SIGKILL');
  rmSync(dir, { recursive: true, force: true });
});

const HOLD_A_TRANSACTION = `
  const root = require('lmdb').open({ path: process.argv[1], noSubdir: true, readOnly: true, maxDbs: 8 });
  root.useReadTransaction();
  console.log('reading');
  process.stdin.resume();`;

test('store: a reader stands still → it is named once; it is killed → its pages are used again', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const named: number[] = [];
  const stores = await LaneStores.open(dir, { journal: false, heldBack: (pid) => named.push(pid) });
  const chain = await stores.lane({ cluster: 'c1', lane: '' });
  const maker = new ChainMaker();
  const path = join(dir, 'lanes.mdb');
  const growthOfABlock = async (): Promise<number> => {
    const before = statSync(path).size;
    for (let count = 0; count < 250; count++) await chain.append(maker.block());
    return (statSync(path).size - before) / 250;
  };
  child = spawn(process.execPath, ['-e', HOLD_A_TRANSACTION, path]);
  await once(child.stdout!, 'data');
  expect(await growthOfABlock()).toBeGreaterThan(8000);
  vi.advanceTimersByTime(3000);
  expect(named).toEqual([child.pid]);
  child.kill('SIGKILL');
  await once(child, 'exit');
  vi.advanceTimersByTime(1000);
  expect(await growthOfABlock()).toBeLessThan(1000);
  await stores.close();
});

test.each([
  ['a small store', 0, 0, /^$/],
  ['a store of 100 GiB', 100 * 1024 ** 3, 78, /needs \d+ MiB of address space/],
])('store: ulimit -v of 32 GiB, %s → it opens, or 78 says why', async (_name, bytes, exit, why) => {
  const store = await openStore({ dir, cluster: 'c1', lane: '' });
  await store.append(new ChainMaker().block(keyed('a')));
  await store.close();
  if (bytes > 0) inflateStore(join(dir, 'lanes.mdb'), bytes);
  // No step has this number, so the program only opens and closes the store.
  const writer = [process.execPath, compileProgram('test/support/store/store-mover.ts'), dir, 'progress', '0'];
  const limited = ['-c', `ulimit -v ${32 * 1024 ** 2}; exec "$@"`, 'sh', ...writer];
  const { status, stderr } = spawnSync('sh', limited, { encoding: 'utf8' });
  expect(status).toBe(exit);
  expect(stderr).toMatch(why);
});

test('store: it outgrows what ulimit -v leaves while it is written → a sentence and 78, no signal', async () => {
  const writer = [process.execPath, compileProgram('test/support/store/store-writer.ts'), dir, 'c1'];
  child = spawn('sh', ['-c', `ulimit -v ${32 * 1024 ** 2}; exec "$@"`, 'sh', ...writer]);
  let said = '';
  child.stderr!.on('data', (text) => (said += text));
  const closed = once(child, 'close');
  await once(child.stdout!, 'data');
  truncateSync(join(dir, 'lanes.mdb'), 16 * 1024 ** 3);
  expect([(await closed)[1], said]).toEqual([null, expect.stringMatching(/cannot grow any further[^]*exit: 78/)]);
});
