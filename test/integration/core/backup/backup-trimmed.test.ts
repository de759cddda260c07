// @module-tag slow
// Backups of stores that begin above block 1, and restores that leave old blocks out.
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { readOffline } from '../../../../src/cli/compose/archives.js';
import { restoreBackup } from '../../../../src/cli/compose/backup-restore.js';
import { storeSource } from '../../../../src/cli/compose/backups.js';
import { presentRestored, presentSaved, presentVerified } from '../../../../src/cli/present/backup.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { BackupSource } from '../../../../src/core/backup/source.js';
import { verifyBackup } from '../../../../src/core/backup/verify/verify.js';
import { ResidentPages } from '../../../../src/adapters/store/lmdb/resident-pages.js';
import { BlockTrimmed } from '../../../../src/core/ports/trimmed.js';
import { DEFAULT_AGREED, type Configuration } from '../../../../src/core/protocol/configuration.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { openStore } from '../../../support/store/open-store.js';

let base: string;
const at = (...names: string[]): string => join(base, ...names);
const closers: (() => unknown)[] = [];
const onClose = (close: () => unknown): void => void closers.push(close);
const closeAll = async (): Promise<void> => void (await Promise.all(closers.splice(0).map((close) => close())));
beforeEach(() => void (base = mkdtempSync(join(tmpdir(), 'seq-backup-'))));
afterEach(() => closeAll().then(() => rmSync(base, { recursive: true, force: true })));

const watcher = { signal: new AbortController().signal, progress: () => {} };
const target = () => folderTarget(at('backup'));
const FIVE_KEYS: Configuration = {
  version: { epoch: 1, turn: 0 },
  members: [{ id: 'r1', url: 'redis://127.0.0.1:1', incarnation: 'n' }],
  settings: { ...DEFAULT_AGREED, dedupItems: 5 },
};

/** The store holds first…head. Block H has the key `kH`, or `otherH` from `forksAt` on. */
async function hold(first: number, head: number, { dir = 'a', forksAt = Infinity } = {}): Promise<void> {
  const store = await openStore({ dir: at(dir), cluster: 'c1', lane: '', keepItems: 5 });
  const maker = new ChainMaker();
  store.keepSettings(FIVE_KEYS);
  for (let height = 1; height <= head; height++) {
    const block = maker.block(keyed(`${height >= forksAt ? 'other' : 'k'}${height}`));
    if (height > store.head().height) await store.append(block);
  }
  await store.trim(first);
  await store.close();
}

async function save({
  dir = 'a',
  writer = new BackupWriter({ wall: Date.now }),
  bend = (one: BackupSource) => one,
} = {}) {
  const source = bend(await storeSource(at(dir), onClose));
  return (await writer.save(target(), source, watcher).finally(closeAll)).lanes[0]!.addedBlocks;
}

async function verified() {
  const catalog = await requireCatalog(target());
  return presentVerified('backup', catalog, await verifyBackup(catalog, watcher));
}

async function restored(more = {}) {
  await restoreBackup({ target: target(), dir: at('new'), lane: undefined, toHeight: undefined, ...watcher, ...more });
  const store = await openStore({ dir: at('new'), cluster: 'c1', lane: '' });
  onClose(() => store.close());
  const { height } = store.head();
  expect(store.receipt(`k${height - 4}`)).toMatchObject({ height: height - 4 });
  return [store.first(), height];
}

async function read(from: number | 'floor', sources: { store?: string; backup?: string }): Promise<number[]> {
  const heights: number[] = [];
  for await (const block of readOffline({ lane: '', store: undefined, ...sources, onClose, from, to: undefined }))
    heights.push(block.height);
  return [heights[0]!, heights.at(-1)!, heights.length];
}

const segments = (): string[] =>
  readdirSync(at('backup'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.gz'))
    .sort()
    .map((name) => at('backup', name));

test('backup: of a trimmed store → it begins there, is sound, and is restored with its keys', async () => {
  await hold(11, 20);
  expect([await save(), await save()]).toEqual([10, 0]);
  expect(await verified()).toMatchObject({ data: { lanes: [{ heightFrom: 11 }], damages: [] }, warnings: [] });
  expect(await read('floor', { backup: at('backup') })).toEqual([11, 20, 10]);
  await expect(read(3, { backup: at('backup') })).rejects.toMatchObject({ code: 'BLOCK_TRIMMED', firstHeight: 11 });
  expect(await restored()).toEqual([11, 20]);
});

test.each([
  ['alone', undefined, 11],
  ['with its store', 'a', 11],
  ['with a longer store', 'b', 6],
])('backup: read %s, below its first block → no advice to read the backup', async (_, dir, first) => {
  await hold(6, 20, { dir: 'b' });
  await hold(11, 20);
  await save();
  await expect(read(3, { backup: at('backup'), ...(dir && { store: at(dir) }) })).rejects.toMatchObject({
    why: 'the block was never backed up there, or it has been pruned',
    next: [`read from block ${first}, or from another store or backup that has the older blocks`],
  });
});

test('restore: into a store that is in use → no advice to stop its writer', async () => {
  await hold(11, 20);
  await save();
  // This leaves the new store open.
  await restored();
  await expect(restored()).rejects.toMatchObject({
    code: 'STORE_LOCKED',
    next: ['specify a new directory with --store'],
  });
});

test('backup: its oldest segment is removed → damage, not a later beginning', async () => {
  await hold(11, 20);
  await save();
  await hold(21, 30);
  await save();
  rmSync(segments()[0]!);
  expect(await verified()).toMatchObject({ exit: 1, data: { damages: [{ heightTo: 20 }] } });
  await expect(restored()).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
  expect(await restored({ fromHeight: 21 })).toEqual([21, 30]);
});

test('backup: the store was trimmed beyond it → it goes on above a gap, says so, and another store fills it', async () => {
  await hold(1, 10);
  await save();
  await hold(21, 30);
  await save();
  expect(await verified()).toMatchObject({
    exit: 1,
    verdict: { reasonCode: 'CHAIN_GAP' },
    data: { lanes: [{ heightFrom: 21 }], damages: [{ heightFrom: 11, heightTo: 20 }] },
  });
  await expect(read(1, { backup: at('backup') })).rejects.toMatchObject({ code: 'BLOCK_TRIMMED', firstHeight: 21 });
  await hold(1, 30, { dir: 'whole' });
  expect(await save({ dir: 'whole' })).toBe(10);
  expect(await restored()).toEqual([1, 30]);
  expect(await verified()).toMatchObject({ exit: 0 });
});

async function created(first: number, head: number) {
  await hold(first, head);
  const round = await new BackupWriter({ wall: Date.now }).save(target(), await storeSource(at('a'), onClose), watcher);
  await closeAll();
  const { exit, verdict } = presentSaved('backup', round);
  return `${exit} ${verdict!.reasonCode}`;
}

test('backup create: exits with 1 once for each new hole, and not for the blocks below its beginning', async () => {
  const results = [await created(6, 10), await created(21, 30), await created(21, 35), await created(41, 50)];
  expect(results).toEqual(['0 OK', '1 CHAIN_GAP', '0 CHAIN_GAP', '1 CHAIN_GAP']);
  rmSync(segments()[0]!);
  expect([await created(41, 50), await created(41, 50)]).toEqual(['1 BACKUP_DAMAGED', '0 BACKUP_DAMAGED']);
});

test('backup create: a hole is filled in part and lost again → it is new again, and the rest is not', async () => {
  await created(1, 10);
  expect(await created(31, 40)).toBe('1 CHAIN_GAP');
  const before = segments();
  await hold(21, 40, { dir: 'b' });
  await save({ dir: 'b' });
  expect(await created(31, 40)).toBe('0 CHAIN_GAP');
  for (const path of segments()) if (!before.includes(path)) rmSync(path);
  expect((await created(31, 40))[0]).toBe('1');
});

test.each([
  [{}, 1],
  [{ fromHeight: 15 }, 1],
  [{ fromHeight: 21 }, 0],
  [{ toHeight: 10 }, 0],
])('restore %j of a backup that lacks blocks 11 to 20 → exit %i', async (more, exit) => {
  await created(1, 10);
  await created(21, 30);
  const request = { target: target(), dir: at('new'), lane: undefined, toHeight: undefined, ...watcher, ...more };
  expect(presentRestored('backup', 'new', await restoreBackup(request))).toMatchObject({ exit });
});

test('backup: a trimmed store that forked at the head of the backup → BACKUP_FOREIGN', async () => {
  await hold(1, 10);
  await save();
  await hold(11, 20, { dir: 'b', forksAt: 10 });
  await expect(save({ dir: 'b' })).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
});

test('backup: a new history was saved above a gap → nobody joins it to the abandoned blocks below', async () => {
  await hold(1, 10);
  await save();
  await hold(21, 30, { dir: 'late', forksAt: 9 });
  await save({ dir: 'late' });
  await hold(1, 30, { dir: 'b', forksAt: 9 });
  const before = segments();
  await expect(save({ dir: 'b' })).rejects.toMatchObject({
    code: 'BACKUP_FOREIGN',
    why: expect.stringContaining('block 10 '),
  });
  expect(segments()).toEqual(before);
});

test('backup: the store is trimmed while it is read → the backup begins at the new first block', async () => {
  await hold(11, 20);
  const bend = ({ chains, registry }: BackupSource) => ({ registry, chains: [{ ...chains[0]!, first: 5 }] });
  expect(await save({ bend })).toBe(10);
  expect(await verified()).toMatchObject({ data: { lanes: [{ heightFrom: 11 }], damages: [] } });
});

test('backup: its newest segment disappears under a running writer → it is written again', async () => {
  const writer = new BackupWriter({ wall: Date.now });
  for (const head of [10, 20]) await hold(1, head).then(() => save({ writer }));
  rmSync(segments()[1]!);
  await hold(1, 30);
  expect(await save({ writer })).toBe(20);
  expect(await restored()).toEqual([1, 30]);
});

test.each([
  [12, 12],
  [29, 26],
  [Infinity, 26],
])('restore: from height %d → the store begins at %d, with every remembered key', async (fromHeight, first) => {
  for (const head of [10, 28, 30]) await hold(1, head).then(() => save());
  expect(await restored({ fromHeight })).toEqual([first, 30]);
});

const restoring = (more: object) =>
  restoreBackup({ target: target(), dir: at('new'), lane: undefined, toHeight: undefined, ...watcher, ...more });

test.each([{}, { fromHeight: Infinity }])(
  'restore: to a height whose remembered keys were trimmed (%j) → KEYS_MISSING, until the window fits',
  async (from) => {
    await hold(11, 20);
    await save();
    await expect(restoring({ ...from, toHeight: 14 })).rejects.toMatchObject({
      code: 'KEYS_MISSING',
      next: [expect.stringContaining('--to-height 20'), expect.stringContaining('--accept-missing-keys')],
    });
    expect(existsSync(at('new'))).toBe(false);
    expect(await restored({ ...from, toHeight: 15 })).toEqual([11, 15]);
  },
);

test('restore: missing keys are accepted → it warns, and a backup of that store is refused in turn', async () => {
  await hold(11, 20);
  await save();
  const lanes = await restoring({ toHeight: 12, acceptsMissingKeys: true });
  expect(presentRestored('backup', 'new', lanes).warnings).toEqual([expect.stringContaining('blocks below 11')]);
  rmSync(at('backup'), { recursive: true });
  await save({ dir: 'new' });
  await expect(restoring({ dir: at('again') })).rejects.toMatchObject({ code: 'KEYS_MISSING' });
});

test('restore: the store was trimmed for a later head while it was saved → KEYS_MISSING, until a repeat', async () => {
  await hold(11, 20);
  await save({ bend: ({ chains }) => ({ registry: undefined, chains: [{ ...chains[0]!, first: 5, head: 12 }] }) });
  await expect(restoring({})).rejects.toMatchObject({ code: 'KEYS_MISSING' });
  await save();
  expect(await restored()).toEqual([11, 20]);
});

test('restore: a trimmed store has fewer keys than its window allows → it is restored without a warning', async () => {
  const store = await openStore({ dir: at('a'), cluster: 'c1', lane: '' });
  const maker = new ChainMaker();
  store.keepSettings(FIVE_KEYS);
  for (let height = 1; height <= 6; height++) await store.append(maker.block(height > 4 ? keyed(`k${height}`) : []));
  await store.trim(5);
  await store.close();
  await save();
  expect(presentRestored('backup', 'new', await restoring({}))).toMatchObject({
    data: { lanes: [{ heightFrom: 5, height: 6 }] },
    warnings: [],
  });
});

test('restore: resident memory grows → the store is mapped again, and no block or key is lost', async () => {
  const due = vi.spyOn(ResidentPages.prototype, 'isDue').mockReturnValue(true);
  onTestFinished(() => due.mockRestore());
  for (const head of [40, 42]) await hold(1, head).then(() => save());
  expect(await restored()).toEqual([1, 42]);
  expect(due).toHaveBeenCalled();
});

test('tail: a trimmed store and its backup → together they give every block; the store alone says where it begins', async () => {
  await hold(1, 15);
  await save();
  await hold(11, 20);
  expect(await read('floor', { store: at('a'), backup: at('backup') })).toEqual([1, 20, 20]);
  await closeAll();
  await expect(read(1, { store: at('a') })).rejects.toBeInstanceOf(BlockTrimmed);
});

test.each([
  [true, 'BLOCK_PENDING'],
  [false, 'BLOCK_TRIMMED'],
])(
  'a suspended backfill (awaits a source: %s) → a warning, until a round adds the rest',
  async (awaitsSource, code) => {
    const maker = new ChainMaker();
    const chain = Array.from({ length: 30 }, (_, index) => maker.block(keyed(`k${index + 1}`)));
    const open = () => openStore({ dir: at('a'), cluster: 'c1', lane: '', keepItems: 5 });
    const created = async () => {
      const source = await storeSource(at('a'), onClose);
      const round = await new BackupWriter({ wall: Date.now }).save(target(), source, watcher).finally(closeAll);
      return presentSaved('backup', round);
    };
    let store = await open();
    store.keepSettings(FIVE_KEYS);
    await store.begin(chain[19]!, 30, 1);
    for (const block of chain.slice(20)) await store.append(block);
    await store.backfill.suspend({ awaitsSource });
    await store.close();
    await expect(read(5, { store: at('a') })).rejects.toMatchObject({ code });
    expect(await created()).toMatchObject({
      verdict: { verdict: 'WARN', reasonCode: 'BACKFILL_SUSPENDED' },
      warnings: [expect.stringContaining('blocks 1 to 19 ')],
    });
    expect(await verified()).toMatchObject({ verdict: { verdict: 'OK' } });

    store = await open();
    await store.backfill.prepend(chain.slice(0, 19));
    await store.close();
    expect(await created()).toMatchObject({ verdict: { verdict: 'OK' }, warnings: [] });
    expect(await restored()).toEqual([1, 30]);
  },
);
