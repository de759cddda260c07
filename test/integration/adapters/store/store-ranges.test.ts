// Range reads of a store return what single reads return, also around damage.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { readChunk } from '../../../../src/adapters/store/block-range.js';
import type { ChainFile } from '../../../../src/adapters/store/chain-file.js';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { openStoreReader, type StoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import { heightKey } from '../../../../src/adapters/store/records/records.js';
import { readingAhead } from '../../../../src/core/ports/state-history.js';
import { generateAgedStore } from '../../../support/store/aged-store.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { openStore } from '../../../support/store/open-store.js';

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'seq-ranges-'))));
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const heights = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, at) => from + at);

function openReader(lane?: string): StoreReader {
  const reader = openStoreReader(dir, lane);
  onTestFinished(() => reader.close());
  return reader;
}

async function withFile<T>(use: (file: ChainFile) => T): Promise<T> {
  const environment = openEnvironment(dir, lanesPath(dir), {});
  const result = await use(laneFile(environment, ''));
  await environment.root.close();
  return result;
}

test('range: a lane between two others, read past its head → its own blocks', async () => {
  for (const lane of ['a', 'b', 'c'])
    await generateAgedStore(dir, { blocks: 700, cluster: 'c1', lane, itemBytes: 2500 });
  const reader = openReader('b');
  expect([...reader.range(3, 9000)]).toEqual(heights(3, 700).map(reader.get));
});

test('load: sparse keys → the same key window as appends give', async () => {
  const maker = new ChainMaker();
  const blocks = heights(1, 300).map((height) => maker.block(height % 20 < 2 ? keyed(`k${height}`) : []));
  for (const way of ['load', 'append']) {
    const options = { dir: join(dir, way), cluster: 'c1', lane: '', keepItems: 3, journal: false };
    const writer = await openStore(options);
    for (const chunk of [blocks.slice(0, 270), blocks.slice(270)])
      await (way === 'load' ? writer.load(chunk) : Promise.all(chunk.map((block) => writer.append(block))));
    await writer.close();
    const store = await openStore(options);
    const found = [store.keysFrom(), store.receipt('k261'), store.receipt('k280'), store.lastEviction()];
    await store.close();
    expect(found).toMatchObject([280, undefined, { height: 280 }, { height: 261, cause: 'count' }]);
  }
});

test('range: large blocks → a chunk holds few of them', async () => {
  await generateAgedStore(dir, { blocks: 9, itemsEvery: 1, itemBytes: 100_000, keys: 'uuid' });
  expect(await withFile((file) => readChunk(file, 2, 9).map(({ height }) => height))).toEqual([2, 3]);
});

test.each<[string, (file: ChainFile, key: Buffer) => Promise<unknown>]>([
  ['a missing header', ({ headers }, key) => headers.remove(key)],
  ['a short header', ({ headers }, key) => headers.put(key, Buffer.alloc(9))],
  ['a missing empty payload', ({ blocks }, key) => blocks.remove(key)],
  ['a changed payload', ({ blocks }, key) => blocks.put(key, Buffer.of(1))],
])('range: %s → every block below it, and then the error', async (_name, damage) => {
  await generateAgedStore(dir, { blocks: 400 });
  await withFile((file) => damage(file, heightKey(301)));
  const read: number[] = [];
  expect(() => {
    for (const { height } of openReader().range(1)) read.push(height);
  }).toThrow(/301/);
  expect(read).toEqual(heights(1, 300));
});

test.each([
  [false, 357],
  [true, 214],
])('history: read ahead, disputed %s → the records of single reads', async (disputed, count) => {
  await generateAgedStore(dir, { blocks: 2500, cluster: 'c1' });
  const store = await openStore({ dir, cluster: 'c1', lane: '', journal: false });
  for (let height = 7; height <= 2500; height += 7)
    store.history.keep({ height, hash: store.header(height)!.hash, digest: `d${height}` });
  store.history.note({ agreed: 1500, disputed, revision: 0 });
  await store.close();
  const { history } = openReader();
  const records = heights(1, 2500).map(readingAhead(history, 2500));
  expect(records).toEqual(heights(1, 2500).map(history.get));
  expect(records.filter(Boolean)).toHaveLength(count);
});
