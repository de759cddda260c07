// @module-tag slow
// A store that begins above block 1: after a trim, or from a proven block. The store on disk and the one in memory
// behave alike.
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { META } from '../../../../src/adapters/store/chain-file.js';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import { heightOfKey } from '../../../../src/adapters/store/records/records.js';
import type { ChainStore, CommittedBlock } from '../../../../src/core/ports/ports.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { MemoryStore } from '../../../support/memory/memory-store.js';
import { openStore } from '../../../support/store/open-store.js';

let dir: string;
const opened: { close(): Promise<void> }[] = [];
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'seq-trim-'))));
afterEach(async () => {
  for (const one of opened.splice(0)) await one.close();
  rmSync(dir, { recursive: true, force: true });
});

const ABOUT = { cluster: 'c1', lane: '', keepItems: 5 };
async function onDisk(): Promise<ChainStore> {
  const store = await openStore({ dir, ...ABOUT });
  opened.push(store);
  return store;
}
const inMemory = async (): Promise<ChainStore> => new MemoryStore({ ...ABOUT, clock: new ManualClock() });

/** Block h has the key `k<h>`. */
function chainOf(count: number): CommittedBlock[] {
  const maker = new ChainMaker();
  return Array.from({ length: count }, (_, at) => maker.block(keyed(`k${at + 1}`)));
}
async function fill(store: ChainStore, blocks: CommittedBlock[]): Promise<void> {
  for (const block of blocks) await store.append(block);
}

describe.each([
  ['on disk', onDisk],
  ['in memory', inMemory],
])('a store %s', (_where, open) => {
  test('trim: below the window of keys → those blocks are gone, and the chain goes on', async () => {
    const store = await open();
    const blocks = chainOf(21);
    await fill(store, blocks.slice(0, 20));
    expect(store.retainedFloor({ blocks: 100, bytes: 1e9 })).toBe(0);
    await store.trim(10);
    expect([store.first(), store.get(9), store.header(9), store.get(10)?.hash]).toEqual([
      10,
      undefined,
      undefined,
      blocks[9]!.hash,
    ]);
    expect(store.retainedFloor({ blocks: 100, bytes: 1e9 })).toBe(9);
    await store.trim(3);
    await store.append(blocks[20]!);
    expect([store.first(), store.head().height]).toEqual([10, 21]);
  });

  test('trim: beyond the head → the blocks of the remembered keys stay', async () => {
    const store = await open();
    await fill(store, chainOf(20));
    await store.trim(1000);
    expect([store.first(), store.keysFrom()]).toEqual([16, 16]);
    expect([store.receipt('k15'), store.receipt('k16')]).toMatchObject([undefined, { height: 16 }]);
  });

  test('trim: blocks without keys → the window does not hold them, and the head stays', async () => {
    const store = await open();
    const maker = new ChainMaker();
    await fill(
      store,
      Array.from({ length: 20 }, () => maker.block()),
    );
    await store.trim(1000);
    expect([store.first(), store.head().height]).toEqual([20, 20]);
  });

  test.each([0, 4])('begin: a store of %i blocks → it has the new blocks and their keys alone', async (held) => {
    const store = await open();
    const blocks = chainOf(12);
    await fill(store, blocks.slice(0, held));
    await store.begin(blocks[9]!, 12);
    await fill(store, blocks.slice(10));
    expect([store.first(), store.head().height, store.get(4), store.get(9)]).toEqual([10, 12, undefined, undefined]);
    expect(['k4', 'k10', 'k12'].map((key) => store.receipt(key))).toMatchObject([
      undefined,
      { height: 10 },
      { height: 12 },
    ]);
  });

  test('begin: a block that does not match its hash → refused', async () => {
    const store = await open();
    await expect(store.begin({ ...chainOf(3)[2]!, timestamp: 1 }, 3)).rejects.toThrow(/I6/);
  });
});

async function onFile<T>(read: (file: ReturnType<typeof laneFile>) => T | Promise<T>, lane = ''): Promise<T> {
  const environment = openEnvironment(dir, lanesPath(dir), {});
  try {
    return await read(laneFile(environment, lane));
  } finally {
    await environment.root.close();
  }
}
const formatOf = (lane = '') => onFile(({ meta }) => JSON.parse(String(meta.get(META.about))).format, lane);

test('trim: opened again → same first block, a clean scrub, and a reader is told where the chain begins', async () => {
  const before = await onDisk();
  await fill(before, chainOf(20));
  await before.trim(10);
  await before.close();
  const store = await onDisk();
  while (await store.scrub!());
  expect([store.first(), store.head().height, store.damaged!.size]).toEqual([10, 20, 0]);
  await store.close();
  const reader = openStoreReader(dir);
  opened.push(reader);
  expect([reader.first(), [...reader.range(10)].length]).toEqual([10, 11]);
  expect(() => [...reader.range(9)]).toThrow(expect.objectContaining({ code: 'BLOCK_TRIMMED', firstHeight: 10 }));
});

test('trim: the process died before the records were removed → nobody sees them, and the next trim ends it', async () => {
  const before = await onDisk();
  await fill(before, chainOf(20));
  await before.trim(2);
  await before.close();
  await onFile(({ meta }) => meta.put(META.first, Buffer.from('10')));
  const store = await onDisk();
  expect([store.first(), store.get(9)]).toEqual([10, undefined]);
  await store.trim(10);
  await store.close();
  expect(await onFile(({ blocks }) => heightOfKey(blocks.firstKey()!))).toBe(10);
});

test('trim: one lane of two → only that lane has the format of a trimmed chain', async () => {
  const stores = await LaneStores.open(dir);
  for (const lane of ['a', 'b']) {
    const store = await stores.lane({ cluster: 'c1', lane });
    const maker = new ChainMaker('c1', lane);
    await fill(store, [maker.block(), maker.block(), maker.block()]);
    await store.trim(lane === 'a' ? 2 : 1);
  }
  await stores.close();
  expect([await formatOf('a'), await formatOf('b')]).toEqual([3, 1]);
});

test('trim: ten times the kept bytes are written → the file stops growing', async () => {
  const store = await onDisk();
  const maker = new ChainMaker();
  for (let round = 0; round < 100; round++) {
    await Promise.all(Array.from({ length: 20 }, () => store.append(maker.block([{ data: Buffer.alloc(32_000) }]))));
    await store.trim(maker.height - 200);
  }
  expect(statSync(lanesPath(dir)).blocks * 512).toBeLessThan(1.5 * 200 * 32_000);
});
