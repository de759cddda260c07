// @module-tag slow
// Restores of backups that have lost a part, and of lanes whose settings have changed since.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/cli/compose/backup-restore.js';
import { storeSource } from '../../../../src/cli/compose/backups.js';
import { presentSaved, presentVerified } from '../../../../src/cli/present/backup.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { REGISTRY_FOLDER, ROUNDS_MARKER, chainFolder } from '../../../../src/core/backup/layout/files.js';
import { encodeNote } from '../../../../src/core/backup/layout/notes.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { BackupSource } from '../../../../src/core/backup/source.js';
import type { BackupTarget } from '../../../../src/core/backup/target.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { configurationText, parseConfiguration } from '../../../../src/core/protocol/configuration.js';
import {
  Lanes,
  configurationAt,
  damagesIn,
  memoryTarget,
  prune,
  rangesIn,
  watcher,
} from '../../../support/states/backups.js';

let base: string;
beforeEach(() => void (base = mkdtempSync(join(tmpdir(), 'seq-backup-'))));
afterEach(() => rmSync(base, { recursive: true, force: true }));

const VERIFY = expect.stringContaining('backup verify');

const save = (target: BackupTarget, source: BackupSource, atMs = Date.now()) =>
  new BackupWriter({ wall: () => atMs }, { repeats: true }).save(target, source, watcher);

async function restore(target: BackupTarget, more = {}) {
  const dir = mkdtempSync(join(base, 'store-'));
  const warnings: string[] = [];
  const lanes = await restoreBackup({ target, dir, warn: (text) => warnings.push(text), ...watcher, ...more });
  const ranges = lanes.map(({ chain, first, height }) => `${chain.lane} ${first}-${height}`);
  return { dir, ranges, snapshots: lanes.map(({ snapshot }) => snapshot?.height), warnings };
}

/** The receipt of a key in a restored store, and the window with which a recovery would go on. */
async function remembered(dir: string, key: string) {
  const stores = await LaneStores.open(dir);
  const store = await stores.lane({ cluster: 'c1', lane: 't-1' });
  const found = [store.receipt(key), parseConfiguration(store.keptSettings())!.settings.dedupItems];
  await stores.close();
  return found;
}

function remove(target: ReturnType<typeof memoryTarget>, pattern: RegExp): void {
  expect(target.names(pattern)).not.toEqual([]);
  for (const name of target.names(pattern)) target.files.delete(name);
}

/** Sixty blocks in each lane, and in `t-1` the snapshots 25 and 45. */
async function withSnapshots(lanes: Lanes) {
  const target = memoryTarget();
  const snapshots = snapshotFolder(join(base, 'source'), { cluster: 'c1', lane: 't-1' });
  for (const height of [25, 45]) {
    lanes.grow(30);
    const draft = await snapshots.draft();
    writeFileSync(join(draft.path, 'state'), String(height));
    await draft.publish({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, by: 'a' });
    const source = lanes.source();
    Object.assign(source.chains[0]!, { snapshots, hasChild: true });
    await save(target, source);
  }
  return target;
}

/** The same store after a `seq cluster set --dedup-items`. */
function withWindow(source: BackupSource, level: number, dedupItems: number): BackupSource {
  const config = configurationText({ ...configurationAt(level, { dedupItems }), version: { epoch: 9, turn: 0 } });
  return { ...source, chains: source.chains.map((chain) => ({ ...chain, note: { ...chain.note, config } })) };
}

describe.each([
  ['layout 1', 2],
  ['layout 2', 3],
])('%s', (_name, level) => {
  test('window: lowered later → a prune keeps the keys of the earlier one, and a restore to then has them', async () => {
    const lanes = new Lanes(['t-1'], level);
    lanes.settings = { dedupItems: 40 };
    const target = await withSnapshots(lanes);
    await save(target, withWindow(lanes.grow(10).source(), level, 2), 65_000);
    expect((await prune(target, 50_500)).lanes).toMatchObject([{ heightFrom: 11, keptFor: 'keys' }]);
    for (const end of [{ toTimeMs: 50_500 }, { toHeight: 50 }, { toHeight: 50, fromHeight: Infinity }]) {
      const { dir, warnings } = await restore(target, end);
      expect([await remembered(dir, 'k11'), warnings]).toMatchObject([
        [{ height: 11 }, 40],
        [expect.stringContaining('40 keys')],
      ]);
    }
    for (const end of [{}, { toTimeMs: 66_000 }])
      expect(await remembered((await restore(target, end)).dir, 'k60')).toEqual([undefined, 2]);
    expect((await prune(target, 66_000)).lanes).toMatchObject([{ heightFrom: 45 }]);
  });

  test('snapshot: the only one of a pruned lane is lost → refused, with a command that restores its blocks', async () => {
    const target = await withSnapshots(new Lanes(['t-1', 't-2'], level));
    await prune(target, 50_500);
    remove(target, /snapshots/);
    await expect(restore(target)).rejects.toMatchObject({
      code: 'BACKUP_DAMAGED',
      next: expect.arrayContaining([expect.stringContaining('--accept-missing-snapshots')]),
    });
    const { dir, ranges, warnings } = await restore(target, { acceptsMissingSnapshots: true });
    expect([ranges[0], await remembered(dir, 'k56')]).toMatchObject(['t-1 45-60', [{ height: 56 }, 5]]);
    expect(warnings).toContain(
      'lane t-1 begins at block 45 without a snapshot, so its child process cannot rebuild the application state',
    );
  });

  test.each([
    ['its newest', [45]],
    ['an older one', [45, 55]],
  ])(
    "snapshot: the one that an age keeps is lost → another replica's of that height replaces it (%s)",
    async (_which, heights) => {
      const lanes = new Lanes(['t-1'], level);
      const target = await withSnapshots(lanes);
      await prune(target, 50_500);
      remove(target, /snapshots/);
      const snapshots = snapshotFolder(join(base, 'other'), { cluster: 'c1', lane: 't-1' });
      for (const height of heights) {
        const draft = await snapshots.draft();
        writeFileSync(join(draft.path, 'state'), String(height));
        await draft.publish({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, by: 'b' });
      }
      const saved = await save(target, lanes.source({ snapshots, hasChild: true }));
      expect([saved.snapshots.map(({ height }) => height), await damagesIn(target)]).toEqual([heights, []]);
      await prune(target, 50_500);
      expect(await restore(target, { toTimeMs: 50_500 })).toMatchObject({ snapshots: [45], warnings: [] });
    },
  );

  test('time: in the first round above blocks that were never saved → restored; among those → refused', async () => {
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    for (const first of [11, 41]) await save(target, lanes.grow(30).source({ first }));
    expect((await restore(target, { toTimeMs: 20_500 })).ranges).toEqual(['t-1 11-20']);
    expect((await restore(target, { toTimeMs: 50_500 })).ranges).toEqual(['t-1 41-50']);
    for (const toTimeMs of [5000, 35_000])
      await expect(restore(target, { toTimeMs })).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
  });

  test('keys: a time before the kept age → the printed command has the same lanes, at a time that suits all', async () => {
    const lanes = new Lanes(['t-1', 't-2', 'u'], level);
    const target = await withSnapshots(lanes);
    await prune(target, 50_500);
    const asked = { lanes: 't-*', toTimeMs: 46_000, acceptsMissingSnapshots: true };
    const { code, steps } = await restore(target, asked).catch((error) => error);
    const time = new Date(50_000).toISOString();
    expect([code, steps[0].lane, steps[0].flags]).toMatchObject([
      'KEYS_MISSING',
      undefined,
      { lanes: 't-*', 'to-time': time, 'to-height': undefined, 'accept-missing-snapshots': true },
    ]);
    await expect(restore(target, { ...asked, toTimeMs: 2000 })).rejects.toMatchObject({
      code: 'BACKUP_NOT_FOUND',
      next: expect.arrayContaining([expect.stringContaining(`--to-time ${time}`)]),
    });
    const { ranges } = await restore(target, { ...asked, toTimeMs: Date.parse(time) });
    expect(ranges).toEqual(['t-1 45-50', expect.stringMatching(/^t-2 \d+-50$/)]);
  });

  test('gap: the store was trimmed beyond the backup → the round that leaves it warns, and verify fails', async () => {
    const lanes = new Lanes(['t-1'], level).grow(10);
    const target = memoryTarget();
    await save(target, lanes.source());
    const { warnings } = await save(target, lanes.grow(20).source({ first: 21 }));
    expect(warnings).toEqual(['blocks 11 to 20 of lane t-1 were trimmed before they were backed up']);
    expect((await save(target, lanes.grow(1).source({ first: 21 }))).warnings).toEqual([]);
    expect(presentVerified('memory', await requireCatalog(target), [])).toMatchObject({
      exit: 1,
      data: { damages: [{ heightFrom: 11, heightTo: 20 }] },
    });
  });

  test('time: before every block → a warning that the store is empty', async () => {
    const target = await withSnapshots(new Lanes(['t-1', 't-2'], level));
    expect((await restore(target, { toTimeMs: 999 })).warnings).toEqual([expect.stringContaining('is empty')]);
    expect((await restore(target, { toTimeMs: 1000 })).warnings).toEqual([]);
  });

  test('keys: one lane of a fleet lacks some at every height → a printed command restores the others', async () => {
    const source = new Lanes(['t-1', 't-2'], level).grow(10).source();
    Object.assign(source.chains[0]!, { first: 9, keysWholeAt: () => 14 });
    const target = memoryTarget();
    await save(target, source);
    await expect(restore(target)).rejects.toMatchObject({
      code: 'KEYS_MISSING',
      next: expect.arrayContaining([expect.stringContaining("--lanes '*,!t-1'")]),
    });
    expect((await restore(target, { lanes: '*,!t-1' })).ranges).toEqual(['t-2 1-10']);
  });

  test('snapshot: changed, in a target that nobody may change → the flag takes the one before, or none', async () => {
    const target = await withSnapshots(new Lanes(['t-1'], level));
    for (const [height, taken] of [
      [45, 25],
      [25, undefined],
    ]) {
      const [name] = target.names(new RegExp(`snapshots/0+${height}-.*gz$`));
      target.files.set(name!, Buffer.alloc(target.files.get(name!)!.length));
      await expect(restore(target)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
      const { snapshots, warnings } = await restore(target, { acceptsMissingSnapshots: true });
      expect([snapshots, warnings.join()]).toEqual([[taken], expect.stringContaining(name!)]);
    }
  });

  test('requests: small pruned lanes → none is listed twice, and a prune at any moment costs no block', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { files } = await withSnapshots(lanes);
    await prune(memoryTarget(files));
    const listings: string[] = [];
    await restore(memoryTarget(files, (request, name) => request === 'list' && listings.push(name)));
    // In layout 1 the survey looks at the end of each lane once more.
    expect(listings.filter((prefix) => prefix.includes('t-1'))).toHaveLength(level === 3 ? 0 : 1);
    for (let at = 0, left = -1; left < 0; at++) {
      left = at;
      const copy = new Map(files);
      const target = memoryTarget(copy, () => left-- === 0 && prune(memoryTarget(copy), 50_500));
      const { ranges, snapshots } = await restore(target);
      expect([ranges, snapshots], `at request ${at}`).toEqual([[expect.stringMatching(/ (1|45)-60$/)], [45]]);
    }
  });

  test('recovery: it has lost blocks that the backup has → those keep their generation', async () => {
    const lanes = new Lanes(['t-1'], level).grow(20);
    const target = memoryTarget();
    await save(target, lanes.source());
    const generations = [];
    for (const head of [10, 20]) {
      const source = lanes.source({ head });
      source.chains[0]!.note.generation = 2;
      await save(target, source);
      generations.push((await requireCatalog(target)).chains[0]!.note!.generation);
    }
    expect(generations).toEqual([1, 2]);
  });

  test('create: lost blocks that the store lacks, too → its verdict is not OK', async () => {
    const lanes = new Lanes(['t-1'], level).grow(20);
    const target = memoryTarget();
    await save(target, lanes.source());
    await prune(target);
    await save(target, lanes.grow(5).source());
    remove(target, /0001-0+20-/);
    expect(presentSaved('memory', await save(target, lanes.source({ first: 11 })))).toMatchObject({
      verdict: { verdict: 'WARN', reasonCode: 'BACKUP_DAMAGED' },
    });
  });

  test('lanes: a part of the pattern fits none → refused', async () => {
    const target = memoryTarget();
    await save(target, new Lanes(['', 't-1'], level).grow(3).source());
    await expect(restore(target, { lanes: 't-1,t-9' })).rejects.toThrow('lacks a lane that matches t-9');
    expect((await restore(target, { lanes: 'default,t-*,!t-9' })).ranges).toEqual([' 1-3', 't-1 1-3']);
  });
});

test('window: lowered before the first backup → the store says what it was', async () => {
  const stores = await LaneStores.open(join(base, 'source'));
  const store = await stores.lane({ cluster: 'c1', lane: 't-1' });
  store.keepSettings(configurationAt(3, { dedupItems: 40 }));
  for (const block of new Lanes(['t-1']).grow(30).blocks.get('t-1')!) await store.append(block);
  store.keepSettings({ ...configurationAt(3, { dedupItems: 2 }), version: { epoch: 9, turn: 0 } });
  await stores.close();
  const closers: (() => unknown)[] = [];
  const target = memoryTarget();
  await save(target, await storeSource(join(base, 'source'), (close) => closers.push(close)));
  for (const close of closers) await close();
  expect(await remembered((await restore(target, { toTimeMs: 20_000 })).dir, 'k1')).toMatchObject([{ height: 1 }, 40]);
});

test('child: it comes after a prune → writers and verify say that the backup cannot serve it', async () => {
  const lanes = new Lanes(['t-1']).grow(30);
  const target = memoryTarget();
  await save(target, lanes.source());
  await prune(target, 20_500);
  const warnings = [
    expect.stringContaining('has a child process, but its backup begins at block 16 without a snapshot'),
  ];
  expect(await save(target, lanes.source({ hasChild: true }))).toMatchObject({ warnings });
  expect(presentVerified('memory', await requireCatalog(target), [])).toMatchObject({ warnings });
});

test('age rule: a resting lane has lost all its blocks, and a busy one its oldest → a command for the rest', async () => {
  const lanes = new Lanes(['', 't-1']).grow(4);
  const target = memoryTarget();
  await save(target, lanes.source());
  const old = target.names(/^seq-backup-2/);
  await save(target, lanes.grow(10, ['t-1']).source());
  for (const name of old) target.files.delete(name);
  await expect(restore(target)).rejects.toMatchObject({
    next: expect.arrayContaining([
      expect.stringContaining('restores no blocks of the default lane;'),
      expect.stringContaining(`--lanes '*,!default' --from-height head`),
    ]),
  });
  expect((await restore(target, { lanes: '*,!default', fromHeight: Infinity })).ranges).toEqual(['t-1 10-14']);
});

test('history: its files are lost → the restore says so', async () => {
  const lanes = new Lanes(['t-1']).grow(10);
  const target = memoryTarget();
  const get = (height: number) => ({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, digest: 'd' });
  await save(target, lanes.source({ history: { mark: () => ({ agreed: 10, revision: 0, disputed: false }), get } }));
  await prune(target);
  remove(target, /history/);
  expect((await restore(target)).warnings).toEqual([expect.stringContaining('the history of blocks 1 to 10')]);
});

describe('rounds: their folder is lost', () => {
  async function withoutRounds() {
    const lanes = new Lanes(['t-1', 't-2']);
    const target = await withSnapshots(lanes);
    await prune(target, 40_500);
    await save(target, lanes.grow(5).source());
    remove(target, /^seq-backup-2/);
    return { lanes, target };
  }

  test("the printed step → a restore of the lanes' own files, with a warning", async () => {
    const { target } = await withoutRounds();
    await expect(restore(target)).rejects.toMatchObject({ next: [VERIFY, expect.stringContaining(ROUNDS_MARKER)] });
    target.files.delete(ROUNDS_MARKER);
    expect(await restore(target)).toMatchObject({
      ranges: ['t-1 25-60', 't-2 36-60'],
      snapshots: [45, undefined],
      warnings: [expect.stringContaining('may lack its newest blocks')],
    });
  });

  test('a writer goes on → what was pruned is no damage', async () => {
    const { lanes, target } = await withoutRounds();
    await save(target, lanes.source({ first: 50 }));
    expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['25-65', '36-65']]);
  });

  test('and the spare records → the printed step, where a snapshot names the cluster', async () => {
    const { target } = await withoutRounds();
    remove(target, /record-/);
    await expect(restore(target)).rejects.toMatchObject({ next: [VERIFY, expect.stringContaining(ROUNDS_MARKER)] });
    target.files.delete(ROUNDS_MARKER);
    const { warnings } = await restore(target, { lane: 't-1', fromHeight: Infinity, acceptsMissingKeys: true });
    expect(warnings).toContainEqual(expect.stringContaining('metadata files for lane t-1 are lost'));
  });

  test('and it had every block → no step is promised', async () => {
    const target = await withSnapshots(new Lanes(['t-1', 't-2']));
    remove(target, /^seq-backup-2/);
    await expect(restore(target)).rejects.toMatchObject({ next: [VERIFY, expect.stringContaining('copy the backup')] });
  });

  test('and all that names the cluster → no step is promised', async () => {
    const { target } = await withoutRounds();
    remove(target, /record-|note-|snapshots/);
    await expect(restore(target)).rejects.toMatchObject({ next: [VERIFY, expect.stringContaining('copy the backup')] });
  });
});

describe('a backup of release 0.2.0', () => {
  /** Its notes name neither a first head nor the saved lanes. */
  async function earlier(lanes: Lanes) {
    const target = memoryTarget();
    const source = lanes.source();
    await save(target, source);
    remove(target, /note-/);
    const notes = source.chains.map(({ note }) => encodeNote(chainFolder(note), note, 1));
    if (source.registry) notes.push(encodeNote(REGISTRY_FOLDER, source.registry, 1));
    for (const { name, bytes } of (await Promise.all(notes)).flat()) target.files.set(name, bytes);
    return target;
  }

  test('a listed lane has no file, because the writer never ran it → restored, with a warning that names it', async () => {
    const target = await earlier(new Lanes(['', 't-1', 't-2'], 2).grow(3));
    remove(target, /t-2/);
    expect(await damagesIn(target)).toEqual([]);
    expect(await restore(target)).toMatchObject({
      ranges: [' 1-3', 't-1 1-3'],
      warnings: [expect.stringContaining('t-2')],
    });
  });

  test('a lane has lost its segments → named, refused, and the others are restored', async () => {
    const target = await earlier(new Lanes(['', 't-1', 't-2'], 2).grow(3));
    expect(await damagesIn(target)).toEqual([]);
    remove(target, /t-2.*gz$/);
    await prune(target);
    expect(await damagesIn(target)).toMatchObject([{ lane: 't-2', of: 'lane' }]);
    await expect(restore(target)).rejects.toMatchObject({ next: [VERIFY, expect.stringContaining(`'*,!t-2'`)] });
    expect((await restore(target, { lanes: '*,!t-2' })).ranges).toEqual([' 1-3', 't-1 1-3']);
  });

  test('its only lane has lost its segments → refused', async () => {
    const target = await earlier(new Lanes([''], 2).grow(3));
    remove(target, /gz$/);
    await expect(restore(target)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
  });

  test('its window was lowered → a restore to an earlier time has the earlier one', async () => {
    const lanes = new Lanes(['t-1'], 2).grow(20);
    const target = await earlier(lanes);
    const { note } = withWindow(lanes.source(), 2, 2).chains[0]!;
    for (const { name, bytes } of await encodeNote(chainFolder(note), note, 15_000)) target.files.set(name, bytes);
    expect(await remembered((await restore(target, { toTimeMs: 10_000 })).dir, 'k6')).toMatchObject([{ height: 6 }, 5]);
  });
});

test.each([
  ['the list of lanes', /\.[0-9a-f]{8}\/note-|snapshots/, {}],
  ['the note of another lane', /(t-1\..*|_registry)\/note-|snapshots/, {}],
  ['the note of a lane that was not asked for', /(t-1\..*|_registry)\/note-|snapshots/, { lane: 't-1' }],
  ['its snapshot', /note-/, { lane: 't-1' }],
])(
  'notes: a lane has lost all, and %s names its cluster → restored with its keys, and a warning',
  async (_, lost, asked) => {
    const target = await withSnapshots(new Lanes(['t-1', 't-2'], 2));
    remove(target, lost);
    const { dir, ranges, warnings } = await restore(target, { ...asked, fromHeight: Infinity });
    expect(ranges[0]).toBe('t-1 1-60');
    expect(warnings).toEqual([expect.stringMatching(/^the backup's metadata files for lane t-1.* are lost/)]);
    const stores = await LaneStores.open(dir);
    const store = await stores.lane({ cluster: 'c1', lane: 't-1' });
    expect([store.receipt('k1'), store.keptSettings()]).toMatchObject([{ height: 1 }, '']);
    await stores.close();
    expect(await damagesIn(target)).toContainEqual(expect.objectContaining({ lane: 't-1', range: null }));
  },
);

test('notes: an age rule takes them with the oldest blocks → the printed steps restore the rest', async () => {
  const target = await withSnapshots(new Lanes(['t-1'], 2));
  remove(target, /note-|0001-0+30-/);
  const { next } = await restore(target).catch((error) => error);
  expect(next).toContainEqual(expect.stringContaining('--from-height 31'));
  await expect(restore(target, { fromHeight: 31 })).rejects.toMatchObject({ code: 'KEYS_MISSING' });
  const restored = await restore(target, { fromHeight: 31, acceptsMissingKeys: true });
  expect(restored).toMatchObject({ ranges: ['t-1 31-60'], snapshots: [45] });
});

test('notes: only another cluster is named → the refusal is final and names no command, and an old store helps', async () => {
  const lanes = new Lanes(['t-1'], 2).grow(10);
  const target = memoryTarget();
  await save(target, lanes.source());
  remove(target, /note-/);
  const other = await encodeNote(REGISTRY_FOLDER, { cluster: 'c2.1', entries: [] }, 1);
  for (const { name, bytes } of other) target.files.set(name, bytes);
  expect((await restore(target).catch((error) => error)).steps).toMatchObject([
    { text: expect.stringContaining('cannot be restored from this backup') },
    { text: expect.stringMatching(/^if another copy.* seq-backup-1\/t-1\./) },
  ]);
  remove(target, /note-/);
  await save(target, lanes.source({ head: 3 }));
  expect(await restore(target)).toMatchObject({ ranges: ['t-1 1-10'], warnings: [] });
});

test('notes: they are lost beside a running writer → its next round puts them back', async () => {
  const lanes = new Lanes(['t-1'], 2).grow(10);
  const target = memoryTarget();
  const writer = new BackupWriter({ wall: Date.now }, { repeats: true });
  await writer.save(target, lanes.source(), watcher);
  remove(target, /note-/);
  await writer.save(target, lanes.source(), watcher);
  expect(await damagesIn(target)).toEqual([]);
});

test('copy: the rounds from before a prune, and the segments from after it → what verify passes is restored', async () => {
  const lanes = new Lanes(['t-1']);
  const target = memoryTarget();
  for (const _ of [1, 2, 3]) await save(target, lanes.grow(10).source());
  const copy = memoryTarget(new Map(target.files));
  await save(target, lanes.grow(10).source());
  await prune(target, 30_500);
  for (const name of target.names(/^seq-backup-1/)) copy.files.set(name, target.files.get(name)!);
  const outcome = async () => [await damagesIn(copy), (await restore(copy)).ranges];
  expect(await outcome()).toEqual([[], ['t-1 1-40']]);
  await save(copy, lanes.grow(10).source({ first: 35 }));
  expect(await outcome()).toEqual([[], ['t-1 1-50']]);
  await prune(copy);
  expect(await outcome()).toEqual([[], ['t-1 1-50']]);
});

// Rounds of one number are listed by their digests, so the rows differ in which comes first.
test.each([11, 12, 13, 14])(
  'copy: the same, where two writers began at once, at 5 and at %d → restored from 5',
  async (first) => {
    const lanes = new Lanes(['t-1']).grow(30);
    const target = memoryTarget();
    const other = memoryTarget();
    await save(target, lanes.source({ first }), 1);
    await save(other, lanes.source({ first: 5 }), 1);
    for (const [name, bytes] of other.files) target.files.set(name, bytes);
    const copy = memoryTarget(new Map(target.files));
    await save(target, lanes.grow(10).source({ first }));
    await prune(target, 30_500);
    for (const name of target.names(/^seq-backup-1/)) copy.files.set(name, target.files.get(name)!);
    expect([await damagesIn(copy), (await restore(copy)).ranges]).toEqual([[], ['t-1 5-40']]);
  },
);
