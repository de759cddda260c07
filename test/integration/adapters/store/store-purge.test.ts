// @module-tag slow
// What a store does with tombstones and purge marks (docs/LIMITS.md, "Purged data").
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { storeSource } from '../../../../src/cli/compose/backups.js';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { chainFolder } from '../../../../src/core/backup/layout/files.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import { completeRegistry } from '../../../../src/core/ports/tombstones.js';
import { damagesIn, prune, tombstoneOf, watcher } from '../../../support/states/backups.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { eventually } from '../../../support/patience.js';
import { filesContaining } from '../../../support/search-files.js';

const REGISTRY = { cluster: 'c1.1', entries: [{ name: 'm-10', text: '1 open ab at=1 by=me' }] };
const MARK = tombstoneOf('m-1', 'c1');
let root: string;
let dir: string;
let opened: Set<LaneStores>;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'seq-purge-'));
  dir = join(root, 'store');
  opened = new Set();
});
afterEach(async () => {
  for (const stores of opened) await stores.close();
  rmSync(root, { recursive: true, force: true });
});

async function open(at = dir): Promise<LaneStores> {
  const stores = await LaneStores.open(at);
  opened.add(stores);
  return stores;
}

async function fill(stores: LaneStores, lane: string, { blocks = 3, cluster = 'c1' } = {}) {
  const store = await stores.lane({ cluster, lane, generation: 1 });
  const maker = new ChainMaker(cluster, lane);
  await Promise.all(Array.from({ length: blocks }, (_, at) => store.append(maker.block(keyed(`${lane}/${at}`)))));
  store.history.keep({ height: blocks, hash: maker.hash });
  store.saveLog('terms', 'a term');
  const draft = await snapshotFolder(dir, { cluster, lane }).draft();
  writeFileSync(join(draft.path, 'state'), lane);
  return store;
}

/** The tables that have records of the lane, and its snapshots. */
async function remainsOf(lane: string, at = dir): Promise<string[]> {
  const environment = openEnvironment(at, lanesPath(at), { readOnly: true });
  const file = laneFile(environment, lane);
  const tables = (['blocks', 'headers', 'keys', 'meta'] as const).filter((table) => file[table].firstKey());
  await environment.root.close();
  return readdirSync(join(at, 'snapshots')).some((name) => name.startsWith(`${lane}.`))
    ? [...tables, 'snapshots']
    : tables;
}

const EVERYTHING = ['blocks', 'headers', 'keys', 'meta', 'snapshots'];
const erased = (stores: LaneStores) => eventually(() => expect(stores.erasing()).toEqual([]));

test.each([
  ['a mark', MARK, 'c1', []],
  ['a plain removal', tombstoneOf('m-1'), 'c1', EVERYTHING],
  ['a mark for an earlier chain of the name', MARK, 'c1_anew_0123abcd', EVERYTHING],
])('purge: %s', async (_name, tombstone, cluster, remains) => {
  const stores = await open();
  for (const lane of ['m-1', 'm-10']) await (await fill(stores, lane, { cluster })).close();
  await stores.keepRegistry(REGISTRY, [tombstone]);
  await erased(stores);
  expect([await remainsOf('m-1'), await remainsOf('m-10')]).toEqual([remains, EVERYTHING]);
  expect(completeRegistry(stores.folder())!.entries).toContainEqual({ name: 'm-1', text: tombstone.text });
});

test('purge: the lane is still open, and the process is killed → neither the journal nor a start brings it back', async () => {
  const stores = await open();
  await fill(stores, 'm-10');
  const store = await fill(stores, 'm-1');
  await stores.keepRegistry(REGISTRY, [MARK]);
  const killed = join(root, 'killed');
  cpSync(dir, killed, { recursive: true });
  expect([stores.erasing(), stores.folder().lanes, store.get(1)?.height]).toEqual([['m-1'], ['m-10'], 1]);
  await store.close();
  for (const [one, at] of [
    [stores, dir],
    [await open(killed), killed],
  ] as const) {
    await erased(one);
    await one.keepRegistry(REGISTRY, [tombstoneOf('m-1')]);
    await expect(one.lane({ cluster: 'c1', lane: 'm-1' })).rejects.toMatchObject({ code: 'LANE_REMOVED' });
    expect([await remainsOf('m-1', at), one.folder().chainOf('m-10')!.head().height]).toEqual([[], 3]);
  }
});

test('purge: the store closes between two transactions → each start continues', async () => {
  let stores = await open();
  await fill(stores, 'm-10');
  await (await fill(stores, 'm-1', { blocks: 2000 })).close();
  await stores.keepRegistry(REGISTRY, [MARK]);
  const steps: string[] = [];
  for (let starts = 0; starts < 2; starts++) {
    opened.delete(stores);
    await stores.close();
    steps.push((await remainsOf('m-1')).join());
    stores = await open();
    expect(stores.folder().lanes).toEqual(['m-10']);
  }
  await erased(stores);
  expect([...steps, await remainsOf('m-1')]).toEqual(['headers,keys,meta,snapshots', 'keys,meta,snapshots', []]);
});

test('purge: eight small lanes → one transaction for their marks, and one for their records', async () => {
  const stores = await open();
  const lanes = Array.from({ length: 8 }, (_, at) => `m-${at}`);
  await Promise.all(lanes.map(async (lane) => (await fill(stores, lane)).close()));
  await stores.keepRegistry(REGISTRY);
  const before = stores.transactions;
  await stores.keepRegistry(
    REGISTRY,
    lanes.map((lane) => tombstoneOf(lane, 'c1')),
  );
  await erased(stores);
  expect([stores.transactions - before, await remainsOf('m-7')]).toEqual([2, []]);
});

test('tombstones: 2,500 → less than 1 KB each, none in the copy, and a reader resumes at a position', async () => {
  const stores = await open();
  const all = Array.from({ length: 2500 }, (_, at) => tombstoneOf(`match-${at}`, 'c1'));
  await Promise.all([stores.keepRegistry(REGISTRY, all.slice(0, 1200)), stores.keepRegistry(REGISTRY, all)]);
  expect(stores.usedBytes()).toBeLessThan(1000 * all.length);
  expect(stores.folder().registry).toEqual(REGISTRY);
  expect(Array.from(stores.tombstones.after(1), ({ tombstone }) => tombstone)).toEqual(all.slice(1));
  expect(stores.tombstones.newest(2)).toEqual(all.slice(-2));
  for (const tombstone of [tombstoneOf('m-1'), MARK]) await stores.keepRegistry(REGISTRY, [tombstone]);
  const { tombstones } = await storeSource(dir, onTestFinished);
  expect(Array.from(tombstones!.after(0), ({ tombstone }) => tombstone)).toEqual([...all, MARK, MARK]);
});

test('purge: the last lane is deleted while a backup reads it → no failure, and a prune leaves no folder', async () => {
  const stores = await open();
  await (await fill(stores, 'm-1')).close();
  await stores.keepRegistry({ ...REGISTRY, entries: [] }, [tombstoneOf('m-1')]);
  const target = folderTarget(join(root, 'backup'));
  const source = () => storeSource(dir, onTestFinished);
  const save = async (from = source()) => new BackupWriter({ wall: Date.now }).save(target, await from, watcher);
  await save();
  const folder = join(target.name, chainFolder({ cluster: 'c1', lane: 'm-1' }));
  mkdirSync(join(folder, 'history'), { recursive: true });
  writeFileSync(join(folder, 'history/.draft-1'), 'bytes of m-1');
  const early = source();
  await early;
  await stores.keepRegistry({ ...REGISTRY, entries: [] }, [MARK]);
  await erased(stores);
  for (const from of [early, undefined])
    expect(await save(from)).toMatchObject({ failures: [], warnings: [], lanes: [] });
  expect(await prune(target)).toMatchObject({ purgedLanes: 1 });
  expect([existsSync(folder), filesContaining(target.name, 'bytes of m-1'), await damagesIn(target)]).toEqual([
    false,
    [],
    [],
  ]);
});
