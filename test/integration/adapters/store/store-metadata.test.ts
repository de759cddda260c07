// @module-tag slow
// Bits are flipped in each kind of metadata record of a stopped store. Every key still gets its first receipt, or its
// lane is refused while the other lane works.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { META, type RecordDamage } from '../../../../src/adapters/store/chain-file.js';
import { lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import type { LmdbStore } from '../../../../src/adapters/store/lmdb-store.js';
import { CHECKSUM_BYTES } from '../../../../src/adapters/store/records/record-checksum.js';
import { heightKey } from '../../../../src/adapters/store/records/records.js';
import { parseConfiguration } from '../../../../src/core/protocol/configuration.js';
import { ChainMaker } from '../../../support/states/blocks.js';

const LANES = ['', 'other'];
const TOMBSTONE = { name: 'gone', text: 'removed' };
const HEIGHTS = [4, 5, 6, 7];
const optionsOf = (lane: string) => ({ cluster: 'c1', lane, generation: 1, agreed: {}, keepMs: 100 });
const configOf = (turn: number) => `5.${turn} dedup-ms=100 dedup-items=${100 - turn} max-block=1024 | r1=n0@redis://r1`;
const keysAt = (height: number) => [`key-${height}-0`, `key-${height}-1`];
const numbered = (prefix: string, number: number) => prefix + heightKey(number).toString('latin1');

function blockOf(lane: string, height: number) {
  const maker = new ChainMaker('c1', lane);
  const itemsAt = (at: number) => keysAt(at).map((key) => ({ key, data: Buffer.from('x') }));
  return Array.from({ length: height }, (_, at) => maker.block(itemsAt(at + 1))).at(-1)!;
}

let home: string;
afterAll(() => rmSync(home, { recursive: true }));
beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), 'seq-metadata-'));
  const dir = join(home, 'stopped');
  const stores = await LaneStores.open(dir);
  const lanes = await Promise.all(LANES.map((lane) => stores.lane(optionsOf(lane))));
  for (const store of lanes) {
    await store.begin(blockOf(store.lane, 4), 6, 1);
    for (const turn of [0, 1]) {
      store.keepSettings(parseConfiguration(configOf(turn))!);
      await store.append(blockOf(store.lane, 5 + turn));
    }
    store.noteLeader(1, { id: 'a', height: 4 });
    store.saveLog('terms', 'terms');
    store.saveLog('events', 'events');
    store.history.keep({ height: 6, hash: store.head().hash });
    store.history.note({ agreed: 6, disputed: false, revision: 0 });
    await Promise.all([store.history.flush(), store.checkDisk(), stores.noteChild(store.lane, true)]);
  }
  await Promise.all([
    stores.keepRegistry({ cluster: 'c1.1', entries: [] }, [TOMBSTONE]),
    stores.writeRoster('{"id":"a"}'),
    stores.keepNodeList({ urls: ['redis://r1'], isCopy: false }),
    stores.noteOwner('a'),
    stores.writeCordon('a', '1 '),
    stores.noteRestored(1000),
  ]);
  await Promise.all(lanes.map((store) => store.append(blockOf(store.lane, 7))));
  // Only the journal has block 7.
  cpSync(dir, join(home, 'killed'), { recursive: true, filter: (path) => !path.endsWith('lock') });
  await stores.close();
});

type Change = (record: Buffer) => Uint8Array;
const flip =
  (at: number, mask = 1): Change =>
  (record) =>
    record.map((byte, index) => (index === (at < 0 ? record.length + at : at) ? byte ^ mask : byte));
const LAST_BYTE = -CHECKSUM_BYTES - 1;

function copyOf(source: string): string {
  const dir = mkdtempSync(join(home, 'copy-'));
  cpSync(join(home, source), dir, { recursive: true });
  return dir;
}

async function open(dir: string) {
  const reports: RecordDamage[] = [];
  const stores = await LaneStores.open(dir, { journal: false, recordDamaged: (damage) => reports.push(damage) });
  onTestFinished(() => stores.close());
  return { dir, stores, reports };
}

/** Opens a copy in which one record of the default lane is changed. */
async function openDamaged(name: string, change: Change, source = 'stopped', table: 'meta' | 'headers' = 'meta') {
  const dir = copyOf(source);
  const environment = openEnvironment(dir, lanesPath(dir), {});
  const key = Buffer.from(`\0${name}`, 'latin1');
  await environment[table].put(key, Buffer.from(change(environment[table].get(key)!)));
  await environment.root.close();
  return open(dir);
}

/** The append moves the de-duplication window. */
async function extend(stores: LaneStores, lane = ''): Promise<LmdbStore> {
  const store = await stores.lane(optionsOf(lane));
  await store.append(blockOf(lane, 8));
  return store;
}

function expectFirstReceipts(store: LmdbStore): void {
  expect(HEIGHTS.flatMap(keysAt).map((key) => store.receipt(key))).toMatchObject(
    HEIGHTS.flatMap((height) => [0, 1].map((index) => ({ height, index, epoch: 1 }))),
  );
}

const CORRECTED = [
  'about',
  'head',
  'window',
  'first',
  'backfill',
  'keys whole at',
  'config',
  'proof',
  'history',
  'earlier windows',
  'registry',
  'roster',
  'restored',
  'tombstone-count',
  numbered('tombstone-log ', 1),
];
const OTHERS = [
  'config checksum',
  'node list',
  'owner',
  'cordon',
  'child',
  'checked',
  'term log',
  'event log',
  'leader 1',
  'tombstone gone',
  numbered('~history ', 6),
];

test('the tables cover every kind of record', () => {
  // Only the presence of `rebuild` is read, and store-journal.test.ts damages `journal`.
  expect([...CORRECTED, ...OTHERS, 'rebuild', 'journal']).toEqual(
    expect.arrayContaining(Object.values(META).map(String)),
  );
});

test.each([...CORRECTED, ...OTHERS])('one bit of %j → the first receipts', async (name) => {
  const isCorrected = CORRECTED.includes(name);
  const { stores, reports } = await openDamaged(name, flip(isCorrected ? LAST_BYTE : -1));
  const store = await extend(stores);
  expectFirstReceipts(store);
  expect([store.first(), store.keysWholeAt, store.keptSettings()]).toEqual([4, 6, configOf(1)]);
  expect(store.backfill.state).toEqual({ target: 1, isSuspended: false });
  expect([stores.tombstones.get('gone'), stores.readRoster()?.text]).toEqual([TOMBSTONE, '{"id":"a"}']);
  if (isCorrected) expect(reports).toEqual([{ lane: '', record: name.split(' \0')[0], outcome: 'corrected' }]);
});

const inBoth = (names: string[]) =>
  names.flatMap((name) => ['stopped', 'killed'].map((source) => [name, source] as const));

test.each(inBoth(['window', 'head', 'first']))('two bits of %s in a %s store → rebuilt', async (record, source) => {
  const { stores, reports } = await openDamaged(record, flip(LAST_BYTE, 3), source);
  expectFirstReceipts(await extend(stores));
  expect(reports).toContainEqual({ lane: '', record, outcome: 'rebuilt' });
});

test.each(inBoth(['about', 'keys whole at']))(
  'two bits of %s in a %s store → only that lane stops',
  async (name, source) => {
    const { dir, stores } = await openDamaged(name, flip(LAST_BYTE, 3), source);
    await expect(extend(stores)).rejects.toMatchObject({
      code: 'STORE_UNREADABLE',
      why: expect.stringContaining(name),
    });
    expectFirstReceipts(await extend(stores, 'other'));
    const reader = openStoreFolder(dir);
    onTestFinished(() => reader.close());
    for (const folder of [reader, stores.folder()]) {
      expect([folder.lanes.toSorted(), folder.chainOf('other')!.head().height]).toEqual([LANES, 8]);
      if (name === 'about')
        expect(folder.chainOf('')!.head).toThrow(expect.objectContaining({ code: 'STORE_UNREADABLE' }));
    }
    expect(stores.clusterId).toBe('c1');
  },
);

test.each([
  ['{"from":4,"keyed":8,"prunedTo":3}', []],
  ['{"from":5,"keyed":8,"prunedTo":3}', ['rebuilt']],
  ['{"from":4,"kexed":8,"prunedTo":3}', ['rebuilt']],
  ['{"from":4,"keyed":8,"prunedTo":7}', ['rebuilt']],
  ['{"from":7,"keyed":null,"prunedTo":6}', ['rebuilt']],
])('the unverified window %s → %j', async (text, outcomes) => {
  const { stores, reports } = await openDamaged('window', () => Buffer.from(text));
  expectFirstReceipts(await extend(stores));
  expect(reports.map(({ outcome }) => outcome)).toEqual(outcomes);
});

test.each([
  ['size', flip(83)],
  ['key count', flip(87, 2)],
])("the %s in the window's oldest header → its keys stay, and the scrub repairs it", async (_, change) => {
  const { stores, reports } = await openDamaged(numbered('', 4), change, 'stopped', 'headers');
  const store = await extend(stores);
  while (await store.scrub());
  expectFirstReceipts(store);
  expect(reports).toEqual([{ lane: '', record: 'header 4', outcome: 'rebuilt' }]);
});

test("the time in the window's oldest header → its keys are unproven until the block is repaired", async () => {
  const store = await extend((await openDamaged(numbered('', 4), flip(70), 'stopped', 'headers')).stores);
  expect(store.receipt('key-4-0')).toBe('unproven');
  await store.repair(blockOf('', 4));
  expectFirstReceipts(store);
});

// The last name is the prefix of the key log's pages.
test.each(['window', 'head', 'rebuild', '\x01'])(
  'one bit of the name %j → the first receipts at once',
  async (name) => {
    const dir = copyOf('stopped');
    const file = readFileSync(lanesPath(dir));
    const key = `other\0${name}`;
    expect(file.includes(key)).toBe(true);
    for (let at = file.indexOf(key); at >= 0; at = file.indexOf(key)) file[at + key.length - 1]! ^= 2;
    writeFileSync(lanesPath(dir), file);
    const store = await (await open(dir)).stores.lane(optionsOf('other'));
    expect(store.receipt('key-5-1')).toMatchObject({ height: 5, index: 1 });
    await store.append(blockOf('other', 8));
    expectFirstReceipts(store);
  },
);
