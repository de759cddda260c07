// @module-tag slow
// @module-tag slow
// A chain moves between `chain.mdb` and `lanes.mdb`. test/released shows the same with files that the releases wrote.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { isMarker, readAbout } from '../../../../src/adapters/store/chain-file.js';
import { laneFile, openEnvironment, wholeFile } from '../../../../src/adapters/store/lmdb/environment.js';
import { isLegacyTableCurrent } from '../../../../src/adapters/store/keys/legacy-table.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import { downgrade } from '../../../../src/adapters/store/migration/migrate.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { compileProgram } from '../../../support/compile.js';
import { openStore } from '../../../support/store/open-store.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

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
  await downgrade(apart, '');
  mkdirSync(dir, { recursive: true });
  rmSync(join(dir, 'chain.mdb-lock'), { force: true });
  copyFileSync(join(apart, 'chain.mdb'), join(dir, 'chain.mdb'));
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

test('migration: kill -9 at each step, there and back → the chain is whole for readers and the next writer', async () => {
  const blocks = 45_000;
  const program = compileProgram('test/support/store/store-mover.ts');
  await writeFirstLayout(blocks);
  for (const direction of ['forwards', 'back']) {
    for (const step of [1, 2, 2]) {
      const child = spawn(process.execPath, [program, dir, direction, String(step)], { stdio: 'inherit' });
      expect((await once(child, 'exit'))[1], `${direction}, step ${step}`).toBe('SIGKILL');
      expect((await read())[0]).toBe(blocks);
    }
    await expectWhole(blocks);
  }
});

test('store downgrade: a lane, again, and one that is not there → moved, nothing to do, 66', async () => {
  await write(dir, 4);
  const ask = async (...more: string[]) => {
    const { code, stdout } = await runSeq(newHome(), ['store', 'downgrade', '--store', dir, '-o', 'json', ...more]);
    expect(schemaProblems(JSON.parse(stdout))).toEqual([]);
    return { code, ...JSON.parse(stdout) };
  };
  expect(await ask('--lane', 't-1')).toMatchObject({ code: 66, error: { why: 'the store contains the default lane' } });
  expect(await ask()).toMatchObject({ code: 0, data: { height: '4', moved: true } });
  expect(existsSync(join(dir, 'lanes.mdb'))).toBe(false);
  expect(await ask()).toMatchObject({ code: 0, data: { height: '4', moved: false } });
  await expectWhole(4);
});

/** `mark`: what the last start of this release noted. Earlier releases note nothing. */
async function writeLanes(lanes: string[], mark: boolean | undefined, trimmed?: string): Promise<void> {
  const stores = await LaneStores.open(dir);
  await stores.keepRegistry({ cluster: 'c1.1', entries: [] });
  for (const lane of lanes) {
    const store = await stores.lane({ cluster: 'c1', lane });
    const maker = new ChainMaker('c1', lane);
    while (maker.height < 3) await store.append(maker.block());
    if (lane === trimmed) await store.trim(2);
  }
  if (mark !== undefined) await stores.markFleet(mark);
  await stores.close();
}

test.each([
  { lanes: ['', 'a'], mark: true, asked: '', outcome: 'fleet' },
  { lanes: ['', 'a'], mark: undefined, asked: '', outcome: 'fleet' },
  { lanes: ['a', 'b'], mark: undefined, asked: '', outcome: 'fleet' },
  { lanes: ['a'], mark: true, asked: '', outcome: 'fleet' },
  { lanes: [''], mark: true, asked: '', outcome: 'fleet' },
  { lanes: ['a'], mark: true, asked: 'a', outcome: 'STORE_OF_FLEET' },
  { lanes: ['', 'a'], mark: undefined, asked: 'a', outcome: 'STORE_OF_FLEET' },
  { lanes: ['', 'a'], mark: true, trimmed: 'a', asked: '', outcome: 'STORE_TRIMMED' },
  { lanes: ['', 'a'], mark: false, asked: 'a', outcome: 'moved' },
  { lanes: [''], mark: false, asked: '', outcome: 'moved' },
  { lanes: ['a'], mark: false, asked: '', outcome: 'STORE_NOT_FOUND' },
])('downgrade of lane $asked: lanes $lanes, of a fleet: $mark → $outcome', async (row) => {
  await writeLanes(row.lanes, row.mark, row.trimmed);
  const before = readFileSync(join(dir, 'lanes.mdb'));
  const answer = await downgrade(dir, row.asked).catch((error) => ({ outcome: error.code, message: error.message }));
  expect(answer.outcome).toBe(row.outcome);
  expect(JSON.stringify(answer)).not.toContain('there is no store');
  if (row.outcome === 'fleet') {
    // Only the key tables are converted, and every lane stays in its file.
    const environment = openEnvironment(dir, join(dir, 'lanes.mdb'), { readOnly: true });
    const files = row.lanes.map((lane) => laneFile(environment, lane));
    expect(files.filter((file) => isMarker(file) || !isLegacyTableCurrent(file))).toEqual([]);
    await environment.root.close();
  } else if (row.outcome !== 'moved') expect(readFileSync(join(dir, 'lanes.mdb')).equals(before)).toBe(true);
});

test('downgrade: a lane of a fleet that release 0.2.0 has moved → it is moved back', async () => {
  await writeLanes(['', 'a'], false);
  await downgrade(dir, '');
  const environment = openEnvironment(dir, join(dir, 'lanes.mdb'), {});
  await laneFile(environment, '').meta.remove(Buffer.from('fleet'));
  await environment.root.close();
  expect(await downgrade(dir, '')).toEqual({ outcome: 'fleet', height: 3 });
});

// The command also takes a journal in, so it must not tell the operator that the other hosts can do without it.
test('store downgrade: the store of a fleet → ready now, and nothing moved', async () => {
  await writeLanes(['', 'a'], true);
  const { stdout } = await runSeq(newHome(), ['store', 'downgrade', '--store', dir]);
  expect(stdout).toContain('release 0.1.0 can open the store now, if it runs with --lanes; no lane had to be moved');
});
