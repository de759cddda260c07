// A writer goes on working on files that a start would refuse. `checkFiles` notices that, and nothing else.
import {
  copyFileSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import type { LmdbStore } from '../../../../src/adapters/store/lmdb-store.js';
import { makeBlock } from '../../../../src/core/format/chain/block.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';

let base: string;
let stores: LaneStores;
let store: LmdbStore;
const path = (name: string) => join(base, 'store', name);

async function append(count: number) {
  for (let done = 0; done < count; done++) {
    const { height, hash } = store.head();
    const data = encodeItems([{ key: `k${height}`, data: Buffer.from(`MARK${height + 1}X`.padEnd(500)) }]);
    await store.append({ ...makeBlock({ height: height + 1, parent: hash, timestamp: height + 1, data }), epoch: 1 });
  }
  await store.flush();
}

const faults = async (of = store, pages = true) => (await of.checkFiles({ pages })).faults.map(({ code }) => code);
const overwrite = (name: string, bytes: Buffer) => writeFileSync(path(name), bytes, { flag: 'r+' });

function zeroPageOf(text: string) {
  const file = readFileSync(path('lanes.mdb'));
  for (let at = file.indexOf(text); at >= 0; at = file.indexOf(text)) file.fill(0, at & ~4095, (at & ~4095) + 4096);
  overwrite('lanes.mdb', file);
}

beforeEach(async () => {
  base = mkdtempSync(join(tmpdir(), 'seq-files-'));
  stores = await LaneStores.open(join(base, 'store'));
  store = await stores.lane({ cluster: 'c1', lane: 'a' });
  await append(20);
  copyFileSync(path('lanes.mdb'), join(base, 'older'));
  await append(20);
});
afterEach(async () => {
  await stores.close();
  rmSync(base, { recursive: true, force: true });
});

test.each<[string, string, string, () => void]>([
  ['lanes.mdb', 'deleted', 'STORE_DELETED', () => rmSync(path('lanes.mdb'))],
  ['lanes.mdb', 'replaced', 'STORE_DELETED', () => renameSync(join(base, 'older'), path('lanes.mdb'))],
  ['lanes.mdb', 'rolled back', 'STORE_UNREADABLE', () => overwrite('lanes.mdb', readFileSync(join(base, 'older')))],
  ['lanes.mdb', 'cut', 'STORE_UNREADABLE', () => truncateSync(path('lanes.mdb'), statSync(join(base, 'older')).size)],
  ['lanes.mdb', 'without its first page', 'STORE_UNREADABLE', () => overwrite('lanes.mdb', Buffer.alloc(4096))],
  ['lanes.mdb', 'without a page of blocks', 'STORE_UNREADABLE', () => zeroPageOf('MARK10X')],
  ['journal', 'deleted', 'STORE_DELETED', () => rmSync(path('journal'))],
  ['journal', 'cut', 'STORE_DELETED', () => truncateSync(path('journal'), 4096)],
  ['journal', 'zeroed', 'STORE_DELETED', () => overwrite('journal', Buffer.alloc(statSync(path('journal')).size))],
])('%s is %s → %s', async (name, _, code, damage) => {
  expect(await faults()).toEqual([]);
  const intact = readFileSync(path(name));
  damage();
  const found = await faults();
  // The store is closed in order, and LMDB would end this process at a page that was cut off.
  writeFileSync(path(name), intact, { flag: code === 'STORE_DELETED' ? 'w' : 'r+' });
  expect(found).toEqual([code]);
});

test('a damaged page → every lane of the file reports it, although one has checked the pages', async () => {
  const other = await stores.lane({ cluster: 'c1', lane: 'b' });
  zeroPageOf('MARK10X');
  expect([await faults(), await faults(other, false)]).toEqual([['STORE_UNREADABLE'], ['STORE_UNREADABLE']]);
});

test('the repair of a block in a zeroed page → it is known to be unrepairable', async () => {
  // lmdb also rejects a promise of its own for a failed commit, which `seq run` ignores in the same way.
  const ignore = (cause: unknown) => expect(cause).toHaveProperty('commitError');
  process.on('unhandledRejection', ignore);
  onTestFinished(() => void process.off('unhandledRejection', ignore));
  const block = store.get(10)!;
  zeroPageOf('MARK10X');
  expect(store.get(10)).toBeUndefined();
  await expect(store.repair(block)).rejects.toMatchObject({ code: 'STORE_WRITE_FAILED' });
  expect(store.damaged.get(10)).toMatchObject({ isUnrepairable: true });
  expect(await faults(store, false)).toEqual(['STORE_UNREADABLE']);
});

test('appends and trims during the checks → no fault', async () => {
  let isWriting = true;
  const writing = (async () => {
    for (let round = 0; round < 60; round++) {
      await append(3);
      await store.trim(store.head().height - 10);
    }
  })().finally(() => (isWriting = false));
  while (isWriting) expect(await faults()).toEqual([]);
  await writing;
});
