// The history records of a store: what a child made of each block.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import type { LmdbStore } from '../../../../src/adapters/store/lmdb-store.js';
import { recordKeys } from '../../../../src/adapters/store/records/stored-history.js';
import { partsOf } from '../../../../src/core/format/json/json-text.js';
import {
  decodeHistoryRecord,
  encodeHistoryRecord,
  hashResults,
} from '../../../../src/core/format/chain/state-history.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';

let dir: string;
let stores: LaneStores;
let store: LmdbStore;
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'seq-history-'));
  stores = await LaneStores.open(dir);
  store = await stores.lane({ cluster: 'c1', lane: '', keepItems: 2 });
});
afterEach(() => {
  vi.useRealTimers();
  rmSync(dir, { recursive: true, force: true });
});

async function fill(count: number): Promise<void> {
  const maker = new ChainMaker();
  for (let height = 1; height <= count; height++) {
    const block = maker.block(keyed(`k${height}`));
    await store.append(block);
    store.history.keep({ height, hash: block.hash, digest: `d${height}`, version: '1' });
  }
}

/** The digests that another process finds after the store is closed, and how many records lie on disk. */
async function onDisk(): Promise<{ digests: string; records: number }> {
  const { height } = store.head();
  await stores.close();
  const reader = openStoreReader(dir);
  const digests = Array.from({ length: height }, (_, at) => reader.history.get(at + 1)?.digest ?? '-').join(' ');
  await reader.close();
  const environment = openEnvironment(dir, lanesPath(dir), { readOnly: true });
  const records = recordKeys(laneFile(environment, ''), { above: 0, below: Infinity, limit: 100 }).length;
  await environment.root.close();
  return { digests, records };
}

test('history: a record for each block → no transaction more than the blocks need, and all are kept', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const before = stores.transactions;
  await fill(4);
  await store.flush();
  expect(stores.transactions - before).toBe(1);
  vi.useRealTimers();
  expect(await onDisk()).toEqual({ digests: 'd1 d2 d3 d4', records: 4 });
});

test('history: the store is trimmed → the records go with their blocks', async () => {
  await fill(6);
  await store.trim(4);
  expect(await onDisk()).toEqual({ digests: '- - - d4 d5 d6', records: 3 });
});

test('history: records are forgotten, and one is kept anew at once → only that one stays', async () => {
  await fill(5);
  store.history.forgetAbove(2);
  store.history.keep({ height: 3, hash: store.header(3)!.hash, digest: 'new' });
  expect([3, 4, 5].map((height) => store.history.get(height)?.digest)).toEqual(['new', undefined, undefined]);
  expect(await onDisk()).toEqual({ digests: 'd1 d2 new - -', records: 3 });
});

test('history: the state is in dispute → only the agreed records are read', async () => {
  await fill(4);
  store.history.note({ agreed: 2, disputed: true, revision: 0 });
  expect((await onDisk()).digests).toBe('d1 d2 - -');
});

test('history: a record of another block, or with any bit flipped → absent', async () => {
  await stores.close();
  const record = { height: 7, hash: 'aa', digest: 'd', results: 'r', version: '1' };
  const bytes = encodeHistoryRecord(record);
  expect(decodeHistoryRecord(record, bytes)).toEqual(record);
  expect(decodeHistoryRecord({ height: 7, hash: 'ab' }, bytes)).toBeUndefined();
  for (const at of bytes.keys())
    expect(decodeHistoryRecord(record, Buffer.from(bytes.map((byte, i) => byte ^ Number(i === at))))).toBeUndefined();
});

test('history: two lists of results → the same hash exactly when they mean the same', async () => {
  await stores.close();
  const rows: [string, string, boolean][] = [
    ['[1,{"a":1,"b":[2]}]', '[1, {"b": [ 2 ], "a": 1}]', true],
    ['["é",1]', '["\\u00e9",1.0]', true],
    ['[{"a":9007199254740993}]', '[{"a": 9007199254740993}]', true],
    ['[{"a":9007199254740993}]', '[{"a":9007199254740992}]', false],
    ['[9007199254740993]', '[9007199254740992]', false],
    ['[1,2]', '[2,1]', false],
    ['[1]', '["1"]', false],
    ['[12,3]', '[1,23]', false],
  ];
  const hashOf = (list: string) => hashResults(partsOf(list));
  for (const [one, other, same] of rows) expect(hashOf(one) === hashOf(other), one).toBe(same);
  // Stores and backups hold this hash.
  expect(hashOf('[5,{"b":"x","a":null}]')).toMatchInlineSnapshot(`"c5D6I6AZA_Ub_mLQTuix3r"`);
});
