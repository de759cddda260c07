// @module-tag slow
// @module-tag slow
// A chain moves from `chain.mdb` to `lanes.mdb`, and a key log replaces its key table. test/released shows the same
// with files that the releases wrote.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { META, readAbout } from '../../../../src/adapters/store/chain-file.js';
import { openEnvironment, wholeFile } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { compileProgram } from '../../../support/compile.js';
import { openStore } from '../../../support/store/open-store.js';
import { withLaneFile, writeChainFile, writeKeyTable } from '../../../support/store/old-store.js';

let base: string;
let dir: string;
beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'seq-migration-'));
  dir = join(base, 'store');
});
afterEach(() => rmSync(base, { recursive: true, force: true }));

/** Block H has the key `PREFIX H`, so two chains with one prefix are the same as far as both go. */
async function write(at: string, blocks: number, { prefix = 'k', cluster = 'c1', generation = 1 } = {}): Promise<void> {
  const store = await openStore({ dir: at, cluster, lane: '', generation });
  const maker = new ChainMaker(cluster);
  const made = Array.from({ length: blocks }, (_, index) => maker.block(keyed(`${prefix}${index + 1}`)));
  await Promise.all(made.map((block) => store.append(block)));
  await store.close();
}

async function writeFirstLayout(blocks: number, options = {}): Promise<void> {
  const apart = join(base, 'apart');
  await write(apart, blocks, options);
  await writeChainFile(apart, dir);
  rmSync(apart, { recursive: true });
}

async function read(): Promise<[height: number, generation: number]> {
  const folder = openStoreFolder(dir);
  const chain = folder.chainOf('')!;
  const found: [number, number] = [chain.head().height, chain.generation];
  await folder.close();
  return found;
}

async function expectWhole(blocks: number): Promise<void> {
  const store = await openStore({ dir, cluster: 'c1', lane: '' });
  const heights = Array.from({ length: blocks }, (_, index) => index + 1);
  const remembered = (height: number) => (store.receipt(`k${height}`) as { height: number } | undefined)?.height;
  const missing = heights.filter((height) => store.get(height) === undefined || remembered(height) !== height);
  expect([store.head().height, missing]).toEqual([blocks, []]);
  await store.close();
}

test.each([
  ['chain.mdb alone', 30, null],
  ['an empty chain.mdb alone', 0, null],
  ['chain.mdb is ahead of lanes.mdb', 30, 10],
  ['lanes.mdb is ahead of chain.mdb', 10, 30],
  ['lanes.mdb began anew beside the chain', 30, 0],
])('migration: %s → readers and the writer have the longer chain, with its receipts', async (_name, first, lanes) => {
  if (lanes !== null) await write(dir, lanes, { generation: 1 });
  await writeFirstLayout(first, { generation: 3 });
  const height = Math.max(first, lanes ?? 0);
  expect(await read()).toEqual([height, 3]);
  await expectWhole(height);
  expect(await read()).toEqual([height, 3]);
});

test.each([
  ['other blocks', { prefix: 'other' }],
  ['another cluster', { cluster: 'c2' }],
])('migration: the two files hold %s → STORE_FOREIGN for writer and reader, and both stay', async (_name, other) => {
  await write(dir, 5);
  await writeFirstLayout(9, other);
  const size = statSync(join(dir, 'chain.mdb')).size;
  await expect(LaneStores.open(dir)).rejects.toMatchObject({ code: 'STORE_FOREIGN', changed: 'nothing' });
  await expect(read()).rejects.toMatchObject({ code: 'STORE_FOREIGN' });
  expect(statSync(join(dir, 'chain.mdb')).size).toBe(size);
  rmSync(join(dir, 'chain.mdb'));
  await expectWhole(5);
});

test('migration: a new store → chain.mdb says a format that earlier releases refuse', async () => {
  await write(dir, 1);
  const environment = openEnvironment(dir, join(dir, 'chain.mdb'), { readOnly: true });
  const file = wholeFile(environment);
  expect(JSON.parse(String(file.meta.get(Buffer.from('about'))))).toMatchObject({ format: 2, cluster: '', lane: '' });
  expect(() => readAbout(file, dir)).toThrow();
  await environment.root.close();
});

test('migration: kill -9 during the move and the key rebuild → the chain is whole, with its receipts', async () => {
  const blocks = 45_000;
  const program = compileProgram('test/support/store/store-mover.ts');
  await writeFirstLayout(blocks);
  for (const report of ['progress', 'keyProgress'])
    for (const step of [1, 2, 2]) {
      const child = spawn(process.execPath, [program, dir, report, String(step)], { stdio: 'inherit' });
      expect((await once(child, 'exit'))[1], `${report}, step ${step}`).toBe('SIGKILL');
      expect((await read())[0]).toBe(blocks);
    }
  await expectWhole(blocks);
});

test('key table: a lane opens → only after the rebuild, which reports its progress and deletes the table', async () => {
  await write(dir, 1200);
  await writeKeyTable(dir);
  const reports: number[][] = [];
  const stores = await LaneStores.open(dir, { keyProgress: ({ done, total }) => reports.push([done, total]) });
  const store = await stores.lane({ cluster: 'c1', lane: '' });
  expect([store.keysInDoubt, store.receipt('new')]).toEqual([false, undefined]);
  expect(reports).toEqual([512, 1024, 1200].map((done) => [done, 1200]));
  await store.buildKeys();
  await stores.close();
  expect(await withLaneFile(dir, '', ({ keys }) => keys.get('k1'))).toBeUndefined();
  await expectWhole(1200);
});

// After a rollback, release 0.9.0 would take every key that such a table lacks for a new one.
test('key table: a new log is stored → the table is no longer marked as current or intact', async () => {
  const intactMark = Buffer.of(0);
  await write(dir, 1200);
  await writeKeyTable(dir);
  await withLaneFile(dir, '', ({ keys }) => keys.put(intactMark, Buffer.from('1')));
  const child = spawn(process.execPath, [compileProgram('test/support/store/store-mover.ts'), dir, 'keyProgress', '2']);
  expect((await once(child, 'exit'))[1]).toBe('SIGKILL');
  const records = await withLaneFile(dir, '', ({ meta, keys }) => ({
    hasTable: keys.get('k1') !== undefined,
    isCurrent: meta.get(META.rebuild) === undefined,
    isIntact: keys.get(intactMark) !== undefined,
  }));
  expect(records).toEqual({ hasTable: true, isCurrent: false, isIntact: false });
});
