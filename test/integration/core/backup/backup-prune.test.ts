// @module-tag slow
// Prunes of both layouts: what is merged, what an age keeps, and what happens beside writers, readers and other prunes.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/cli/compose/backup-restore.js';
import { presentVerified } from '../../../../src/cli/present/backup.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { planPrune } from '../../../../src/core/backup/prune/prune.js';
import { PruneSchedule } from '../../../../src/core/backup/prune/prune-schedule.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { SourceChain } from '../../../../src/core/backup/source.js';
import { targetFailed, type BackupTarget } from '../../../../src/core/backup/target.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import { Lanes, damagesIn, memoryTarget, prune, rangesIn, watcher } from '../../../support/states/backups.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

let base: string;
beforeEach(() => void (base = mkdtempSync(join(tmpdir(), 'seq-backup-'))));
afterEach(() => rmSync(base, { recursive: true, force: true }));

const SEGMENT = /\/0000000000\//;
const newWriter = (takesTurns = false) => new BackupWriter({ wall: Date.now }, { repeats: true, takesTurns });

/** Six rounds of ten blocks. With `snapshotsAt`, the child of lane `t-1` takes snapshots at these heights. */
async function saved<Target extends BackupTarget>(
  target: Target,
  lanes: Lanes,
  { snapshotsAt = [], ...more }: Partial<SourceChain> & { snapshotsAt?: number[] } = {},
): Promise<Target> {
  const writer = newWriter();
  const snapshots = snapshotFolder(join(base, 'source'), { cluster: 'c1', lane: 't-1' });
  for (let head = 10; head <= 60; head += 10) {
    lanes.grow(10);
    for (const height of snapshotsAt.filter((one) => one > head - 10 && one <= head)) {
      const draft = await snapshots.draft();
      writeFileSync(join(draft.path, 'state'), String(height));
      await draft.publish({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, by: 'a' });
    }
    await writer.save(target, lanes.source({ snapshots, ...more }), watcher);
  }
  return target;
}

describe.each([
  ['layout 1', 2],
  ['layout 2', 3],
])('%s', (_name, level) => {
  test('merge: many small files → one for each lane, nothing to do for a repeat, and writers go on', async () => {
    const lanes = new Lanes(['t-1', 't-2'], level);
    const target = await saved(memoryTarget(), lanes);
    await prune(target);
    expect([target.names(SEGMENT).length, target.names(/^seq-backup-2/).length]).toEqual([2, level === 3 ? 2 : 0]);
    expect(await prune(target)).toMatchObject({ writtenFiles: 0, removedFiles: 0 });
    await newWriter().save(target, lanes.grow(1).source(), watcher);
    expect([await rangesIn(target, lanes), await damagesIn(target)]).toEqual([['1-61', '1-61'], []]);
  });

  test.each([
    ['pruned', 'lags', 20, 1, {}, undefined],
    ['pruned', 'lags after a lossless recovery', 20, 2, { lossless: '1-2' }, undefined],
    ['pruned', 'is empty after a recovery', 0, 2, {}, undefined],
    ['pruned', 'was recovered', 20, 2, {}, 'BACKUP_FOREIGN'],
    ['pruned', 'was recovered twice, once without loss', 20, 3, { lossless: '2-3' }, 'BACKUP_FOREIGN'],
    ['unsaved', 'lags', 20, 1, {}, undefined],
    ['unsaved', 'was recovered', 20, 2, {}, 'BACKUP_FOREIGN'],
  ])(
    'writer: a store ends among %s heights, and %s → saved only if it cannot have forked',
    async (heights, _, head, generation, settings, code) => {
      const lanes = new Lanes(['t-1'], level);
      const target = memoryTarget();
      if (heights === 'pruned') await prune(await saved(target, lanes, { snapshotsAt: [45] }), 50_000);
      else await newWriter().save(target, lanes.grow(60).source({ first: 40 }), watcher);
      lanes.settings = settings;
      const source = lanes.source({ head });
      source.chains[0]!.note.generation = generation;
      const outcome = await newWriter()
        .save(target, source, watcher)
        .catch((error) => error);
      expect(outcome).toMatchObject(code ? { code } : { lanes: [{ height: head }] });
    },
  );

  test.each([
    ['older than', 2, 39_999, undefined],
    ['as old as', 2, 40_000, undefined],
    ['newer than', 2, 40_001, 'BACKUP_FOREIGN'],
    ['newer than', 3, 40_001, 'BACKUP_FOREIGN'],
  ])(
    'writer: block 20 of generation 2 is %s the first saved block, 40 of generation %i → foreign only if newer',
    async (_, savedGeneration, timestamp, code) => {
      const lanes = new Lanes(['t-1'], level).grow(60);
      const target = memoryTarget();
      const trimmed = lanes.source({ first: 40 });
      trimmed.chains[0]!.note.generation = savedGeneration;
      await newWriter().save(target, trimmed, watcher);
      const blocks = lanes.blocks.get('t-1')!;
      blocks[19] = { ...blocks[19]!, timestamp };
      const source = lanes.source({ head: 20 });
      source.chains[0]!.note.generation = 2;
      const writer = newWriter();
      for (let round = 0; round < 2; round++) {
        const outcome = await writer.save(target, source, watcher).catch((error) => error);
        expect(outcome).toMatchObject(code ? { code } : { lanes: [{ height: 20 }] });
      }
    },
  );

  test('merge: a damaged file → it stays, and the files on both sides are merged', async () => {
    const lanes = new Lanes(['t-1'], level);
    const target = await saved(memoryTarget(), lanes);
    const file = target.names(level === 3 ? /-1-\w+\.gz$/ : SEGMENT)[2]!;
    target.files.set(file, Buffer.from('damaged'));
    expect((await prune(target)).damages).toMatchObject([{ file }]);
    target.files.delete(file);
    expect([target.names(SEGMENT).length, await damagesIn(target)]).toMatchObject([
      2,
      [{ range: { from: 21, to: 30 } }],
    ]);
  });

  test('age: a child with snapshots → the newest one before the age stays, and no writer brings back the rest', async () => {
    const lanes = new Lanes(['t-1'], level);
    const target = await saved(memoryTarget(), lanes, { hasChild: true, snapshotsAt: [5, 25, 45] });
    await prune(target);
    expect((await prune(target, 40_500)).lanes).toMatchObject([
      { heightFrom: 25, expiredBlocks: 24, expiredSnapshots: 1, keptFor: 'snapshot' },
    ]);
    expect((await newWriter().save(target, lanes.source(), watcher)).lanes).toMatchObject([{ addedBlocks: 0 }]);
    expect([await rangesIn(target, lanes), await damagesIn(target)]).toEqual([['25-60'], []]);
    expect([target.names(SEGMENT), target.names(/index-/).length]).toEqual([[expect.stringMatching(/0025-0+60-/)], 2]);
    const restore = (toTimeMs: number) => restoreBackup({ target, dir: join(base, 'new'), toTimeMs, ...watcher });
    await expect(restore(20_000)).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
    await expect(restore(26_000)).rejects.toMatchObject({ code: 'KEYS_MISSING' });
    expect(await restore(40_500)).toMatchObject([{ first: 25, height: 40, snapshot: { height: 25 } }]);
    for (const name of target.names(/snapshots\/0+25-/)) target.files.delete(name);
    expect(await damagesIn(target)).toMatchObject([{ snapshot: 25 }]);
  });

  test.each([
    ['has moved on', 40_500],
    ['ends at the same block', 70_000],
  ])('age: its snapshot is lost, keys hold every block, and it %s → a newer one replaces it', async (_, sinceMs) => {
    const lanes = new Lanes(['t-1'], level);
    lanes.settings = { dedupItems: 1000, dedupMs: 1_000_000 };
    const target = await saved(memoryTarget(), lanes, { hasChild: true, snapshotsAt: [5, 25] });
    await prune(target, sinceMs);
    for (const name of target.names(/snapshots/)) target.files.delete(name);
    const snapshots = snapshotFolder(join(base, 'other'), { cluster: 'c1', lane: 't-1' });
    const draft = await snapshots.draft();
    writeFileSync(join(draft.path, 'state'), '60');
    await draft.publish({ height: 60, hash: lanes.blocks.get('t-1')![59]!.hash, by: 'b' });
    await newWriter().save(target, lanes.source({ snapshots }), watcher);
    await prune(target, 59_500);
    expect(await damagesIn(target)).toMatchObject([{ snapshot: 25 }]);
    await prune(target, 70_000);
    expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['1-60']]);
    expect(await prune(target, 70_000)).toMatchObject({ writtenFiles: 0, removedFiles: 0 });
  });

  test.each([25, 40])('age: the snapshot at %i is of a lost chain → the older one stays', async (height) => {
    const draft = await snapshotFolder(join(base, 'source'), { cluster: 'c1', lane: 't-1' }).draft();
    writeFileSync(join(draft.path, 'state'), 'lost');
    await draft.publish({ height, hash: 'ab'.repeat(32), by: 'a' });
    const target = await saved(memoryTarget(), new Lanes(['t-1'], level), { hasChild: true, snapshotsAt: [5] });
    expect(await damagesIn(target)).toMatchObject([{ snapshot: height }]);
    expect((await prune(target, 40_500)).lanes).toMatchObject([{ heightFrom: 5 }]);
  });

  test('age: the snapshot before it is damaged → the older one stays', async () => {
    const lanes = new Lanes(['t-1'], level);
    const target = await saved(memoryTarget(), lanes, { hasChild: true, snapshotsAt: [5, 25] });
    target.files.set(target.names(/snapshots\/0+25-.*gz$/)[0]!, Buffer.from('damaged'));
    expect((await prune(target, 40_500)).lanes).toMatchObject([{ heightFrom: 5 }]);
  });

  test.each([
    ['among the keys', 4, 54_500, 25],
    ['between the snapshot and the keys', 2, 44_500, 5],
  ])(
    'age: a file %s is cut → what lies below is restored, until the age has passed it',
    async (_name, at, sinceMs, snapshot) => {
      const lanes = new Lanes(['t-1'], level);
      const target = await saved(memoryTarget(), lanes, { hasChild: true, snapshotsAt: [5, 25, 45, 55] });
      const file = target.names(level === 3 ? /-1-\w+\.gz$/ : SEGMENT)[at]!;
      target.files.set(file, target.files.get(file)!.subarray(0, -1));
      await prune(target, sinceMs);
      expect(await restoreBackup({ target, dir: join(base, 'new'), toHeight: 10 * at, ...watcher })).toMatchObject([
        { snapshot: { height: snapshot } },
      ]);
      expect((await prune(target, 60_500)).lanes).toMatchObject([{ heightFrom: 55 }]);
    },
  );

  test('mirror: it never deletes → pruned blocks are restored, and only an age removes them', async () => {
    const origin = await saved(memoryTarget(), new Lanes(['t-1'], level), { snapshotsAt: [5, 25, 45] });
    const before = [...origin.files];
    await prune(origin, 50_500);
    const target = memoryTarget(new Map([...before, ...origin.files]));
    const restore = (end: object) => restoreBackup({ target, dir: mkdtempSync(join(base, 'new')), ...end, ...watcher });
    const { warnings } = presentVerified('memory', await requireCatalog(target), []);
    expect(warnings).toEqual([expect.stringContaining('still has 44 pruned blocks')]);
    expect(await restore({ toHeight: 23 })).toMatchObject([{ first: 1, height: 23, snapshot: { height: 5 } }]);
    expect((await prune(target)).lanes).toMatchObject([{ heightFrom: 1, expiredBlocks: 0 }]);
    expect(await restore({ toTimeMs: 23_500 })).toMatchObject([{ first: 1, height: 23, snapshot: { height: 5 } }]);
    expect((await prune(target, 30_500)).lanes).toMatchObject([{ expiredBlocks: 24, expiredSnapshots: 1 }]);
    expect(await restore({ toHeight: 30 })).toMatchObject([{ first: 25, snapshot: { height: 25 } }]);
    await expect(restore({ toHeight: 23 })).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
    expect(await damagesIn(target)).toEqual([]);
  });

  test('age: the backup begins right above its snapshot → no gap is reported', async () => {
    const target = await saved(memoryTarget(), new Lanes(['t-1'], level), { first: 6, snapshotsAt: [5] });
    await prune(target, 40_500);
    expect(presentVerified('memory', await requireCatalog(target), []).warnings).toEqual([]);
  });

  test('age: lost blocks are put back from a store that has only its window → the rest is given up', async () => {
    const lanes = new Lanes(['t-1'], level);
    lanes.settings = { dedupItems: 100, dedupMs: 4000 };
    const target = await saved(memoryTarget(), lanes, { snapshotsAt: [55] });
    await prune(target);
    await newWriter().save(target, lanes.source(), watcher);
    for (const name of target.names(SEGMENT)) target.files.delete(name);
    await newWriter().save(target, lanes.source({ first: 56 }), watcher);
    expect(await damagesIn(target)).toMatchObject([{ range: { from: 1, to: 55 } }]);
    const restored = await restoreBackup({ target, dir: join(base, 'new'), fromHeight: Infinity, ...watcher });
    expect(restored).toMatchObject([{ first: 56, height: 60 }]);
    await prune(target, 70_000);
    expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['56-60']]);
  });

  test('prune: the target forbids deleting → it says so, and the backup is as before', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { files } = await saved(memoryTarget(), lanes, { snapshotsAt: [25] });
    const before = [...files.keys()];
    const locked = memoryTarget(files, (request) => {
      if (request === 'remove') throw targetFailed('memory', 'pruned', 'Access Denied');
    });
    await expect(prune(locked, 40_500)).rejects.toMatchObject({ why: expect.stringContaining('deleted') });
    expect([...files.keys()].filter((name) => !name.endsWith('may-be-deleted'))).toEqual(before);
  });

  test('prune: the target does not keep what is written → nothing is removed', async () => {
    const target = await saved(memoryTarget(), new Lanes(['t-1'], level));
    const before = [...target.files.keys()];
    await expect(prune({ ...target, write: async () => {} })).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
    expect([...target.files.keys()]).toEqual(before);
  });

  test('prune: it dies at each of its requests in turn → the backup is sound, and the next prune finishes', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { files } = await saved(memoryTarget(), lanes, { snapshotsAt: [5, 25] });
    for (let lives = 0, hasDied = true; hasDied; lives++) {
      let left = lives;
      const dying = memoryTarget(new Map(files), (request) => {
        if ((request === 'write' || request === 'remove') && left-- <= 0) throw new Error('killed');
      });
      hasDied = await prune(dying, 40_500).then(
        () => false,
        () => true,
      );
      const target = memoryTarget(dying.files);
      expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([
        [],
        [expect.stringMatching(/^(1|25)-60$/)],
      ]);
      await prune(target, 40_500);
      expect([await rangesIn(target, lanes), target.names(SEGMENT).length]).toEqual([['25-60'], 1]);
    }
  });

  const SEEDS = Number(process.env['SEQ_TEST_SEEDS'] ?? 6);
  test.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
    'prune: two that die at random, beside three writers (seed %d) → every block that was saved is there',
    async (seed) => {
      let state = seed * 7919;
      const random = (): number => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
      const lanes = new Lanes(['t-1', 't-2'], level);
      const files = new Map<string, Buffer>();
      const actor = (deaths: number) =>
        memoryTarget(
          files,
          async () => {
            for (let turns = random() < 0.05 ? 300 : 4 * random(); turns > 0; turns--) await setImmediate();
            if (random() < deaths) throw targetFailed('memory', 'written', 'killed');
          },
          5,
        );
      const unlessKilled = (error: { why?: string }): undefined => {
        if (error.why !== 'killed') throw error;
      };
      await newWriter().save(actor(0), lanes.grow(1).source(), watcher);
      const claimed = new Map<string, number>();
      const write = async (names: string[]): Promise<void> => {
        const writer = newWriter(true);
        for (let round = 0; round < 12; round++) {
          const done = await writer
            .save(actor(0.01), lanes.grow(2, names).source({}, names), watcher)
            .catch(unlessKilled);
          for (const { lane, height } of done?.lanes ?? []) claimed.set(lane, Math.max(height, claimed.get(lane) ?? 0));
        }
      };
      let isWriting = true;
      let sinceMs = 0;
      const pruneOften = async (expires: boolean): Promise<void> => {
        while (isWriting) {
          if (expires) sinceMs = 500 * (claimed.get('t-1') ?? 0);
          await prune(actor(0.01), expires ? sinceMs : undefined).catch(unlessKilled);
        }
      };
      const writers = Promise.all([['t-1', 't-2'], ['t-1'], ['t-2']].map(write)).finally(() => (isWriting = false));
      await Promise.all([writers, pruneOften(true), pruneOften(false)]);
      const target = memoryTarget(files);
      expect(await damagesIn(target)).toEqual([]);
      for (const [at, range] of (await rangesIn(target, lanes)).entries()) {
        const [first, last] = range.split('-').map(Number);
        expect(first).toBeLessThanOrEqual(Math.max(1, sinceMs / 1000 - 4));
        expect(last).toBeGreaterThanOrEqual(claimed.get(lanes.names[at]!)!);
      }
    },
  );

  test('prune: it runs between any two requests of a reader → the reader gets every block, and sees no damage', async () => {
    const lanes = new Lanes(['t-1', 't-2'], level);
    const { files } = await saved(memoryTarget(), lanes);
    for (const read of [damagesIn, (target: BackupTarget) => rangesIn(target, lanes)])
      for (let at = 0, left = -1; left < 0; at++) {
        left = at;
        const copy = new Map(files);
        const target = memoryTarget(copy, () => left-- === 0 && prune(memoryTarget(copy)), 4);
        expect(await read(target), `at request ${at}`).toEqual(read === damagesIn ? [] : ['1-60', '1-60']);
      }
  });
});

test.each([
  ['has no child', 3, { hasChild: false }, 36, 'keys'],
  ['has a child without snapshots', 3, { hasChild: true }, 1, 'child'],
  ['was saved by a source that does not say', 3, { hasChild: undefined }, 1, 'unknown-child'],
  ['is in layout 1, which does not say', 2, { hasChild: false }, 1, 'unknown-child'],
])('age: a lane that %s', async (_name, level, more, heightFrom, keptFor) => {
  const lanes = new Lanes(['t-1'], level);
  const target = await saved(memoryTarget(), lanes, more);
  expect((await prune(target, 40_500)).lanes).toMatchObject([{ heightFrom, keptFor }]);
  expect(await rangesIn(target, lanes)).toEqual([`${heightFrom}-60`]);
  // Only a prune that gives up blocks is named as the end of a loss.
  const lost = { lane: 't-1', range: { from: 1, to: 2 }, file: null, why: 'lost' };
  const { next } = presentVerified('memory', await requireCatalog(target), [lost]);
  expect(JSON.stringify(next).includes('prune --keep')).toBe(heightFrom > 1);
});

test('half copy: any mix of the files from before and after a prune → verify, prune and restore agree', async () => {
  const lanes = new Lanes(['t-1']);
  const history = {
    mark: () => ({ agreed: 60, disputed: false, revision: 0 }),
    get: (height: number) => ({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, digest: `d${height}` }),
  };
  const before = await saved(memoryTarget(), lanes, { history });
  const after = memoryTarget(new Map(before.files));
  await prune(after, 40_500);
  const parts = [
    before.names(/^seq-backup-2/).slice(0, -1),
    before.names(/^seq-backup-2/).slice(-1),
    after.names(SEGMENT),
    after.names(/history/),
  ];
  const all = new Map([...before.files, ...after.files]);
  const whole: number[] = [];
  for (let lacks = 0; lacks < 2 ** parts.length; lacks++) {
    const target = memoryTarget(new Map(all));
    for (const name of parts.filter((_, at) => lacks & (1 << at)).flat()) target.files.delete(name);
    const damages = await damagesIn(target);
    expect((await planPrune(await requireCatalog(target), undefined)).missing).toEqual(damages);
    const dir = join(base, `store-${lacks}`);
    const restored = await restoreBackup({ target, dir, ...watcher }).catch(() => undefined);
    expect(restored !== undefined).toBe(damages.every(({ of }) => of === 'history'));
    if (damages.length > 0) continue;
    whole.push(lacks);
    const folder = openStoreFolder(dir);
    expect([36, 60].map((height) => folder.chainOf('t-1')!.history.get(height)?.digest)).toEqual(['d36', 'd60']);
    await folder.close();
    await prune(target);
    expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['36-60']]);
  }
  // Those that have all the old rounds, or all the new files.
  expect(whole).toEqual([0, 1, 2, 3, 4, 8, 12]);
});

test('half copy: snapshots lie above its last round → they are named, and only their chain goes on', async () => {
  const lanes = new Lanes(['t-1']);
  const target = await saved(memoryTarget(), lanes, { snapshotsAt: [25, 55] });
  const third = target.names(/^seq-backup-2.*-1-\w+\.gz$/)[2]!;
  for (const name of target.names(/^seq-backup-2/)) if (name >= third) target.files.delete(name);
  expect(await damagesIn(target)).toMatchObject([{ snapshot: 55 }, { snapshot: 25 }]);
  const warnings: string[] = [];
  await restoreBackup({ target, dir: join(base, 'new'), warn: (text) => warnings.push(text), ...watcher });
  expect(warnings).toEqual([expect.stringContaining('the latest incremental backups are missing')]);
  const other = new Lanes(['t-1']).grow(30);
  for (const block of other.blocks.get('t-1')!.slice(20)) block.hash = 'f'.repeat(64);
  await expect(newWriter().save(target, other.source(), watcher)).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
  await newWriter().save(target, lanes.source(), watcher);
  expect(await damagesIn(target)).toEqual([]);
});

test('restore from the head: a child has no snapshot → every block, unless their loss is accepted', async () => {
  const target = await saved(memoryTarget(), new Lanes(['t-1']), { hasChild: true });
  const restore = (more = {}) =>
    restoreBackup({ target, dir: mkdtempSync(join(base, 'new')), fromHeight: Infinity, ...more, ...watcher });
  expect(await restore()).toMatchObject([{ first: 1 }]);
  expect(await restore({ acceptsMissingSnapshots: true })).toMatchObject([{ first: 56 }]);
});

test('age: only a standby has the child → it says so, and every block stays', async () => {
  const lanes = new Lanes(['t-1']);
  const target = await saved(memoryTarget(), lanes);
  for (const hasChild of [true, false]) await newWriter(true).save(target, lanes.source({ hasChild }), watcher);
  expect((await prune(target, 40_500)).lanes).toMatchObject([{ heightFrom: 1, keptFor: 'child' }]);
});

test('age: a prune that does not know the new floor merges beside one that cuts there → the blocks stay', async () => {
  const lanes = new Lanes(['t-1']);
  const { files } = await saved(memoryTarget(), lanes);
  await prune(memoryTarget(files));
  // The ignorant one has surveyed, and lists the lane when the cut segment is written and the old one not yet removed.
  const surveyed = resolvers();
  const cut = resolvers();
  let listings = 0;
  const ignorant = prune(
    memoryTarget(files, (request, name) => {
      if (request !== 'list' || name !== 'seq-backup-1/' || ++listings < 2) return undefined;
      surveyed.resolve();
      return cut.promise;
    }),
  );
  await surveyed.promise;
  const cutting = memoryTarget(files, (request, name) => {
    if (request !== 'remove' || !SEGMENT.test(name)) return undefined;
    cut.resolve();
    return ignorant;
  });
  await prune(cutting, 40_500);
  expect(await rangesIn(memoryTarget(files), lanes)).toEqual(['36-60']);
});

function resolvers() {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve };
}

test.each([
  ['all', Infinity, 1, true, [[], [], []]],
  ['all, as a standby', Infinity, 1, false, []],
  ['a long age', 86_400_000, 1, true, [['--keep=86400000ms'], [], []]],
  ['a long age and many lanes', 86_400_000, 1000, true, [['--keep=86400000ms']]],
  ['a short age, at rest', 60_000, 1, false, Array(3).fill(['--keep=60000ms'])],
])('--backup-keep %s → the prunes of thirty rounds', (_name, keepMs, lanes, hasWritten, prunes) => {
  const schedule = new PruneSchedule(keepMs);
  const due = Array.from({ length: 30 }, (_, at) =>
    schedule.after({ lanes, hasWritten }, { nowMs: at * 60_000, wallMs: at * 60_000, isBusy: false }),
  );
  expect(due.filter(Boolean)).toEqual(prunes);
});

test('--backup-keep: the wall clock leaps a year ahead → the age grows by as much', () => {
  const schedule = new PruneSchedule(60_000);
  const due = Array.from({ length: 10 }, (_, at) =>
    schedule.after({ lanes: 1, hasWritten: true }, { nowMs: at, wallMs: at + (at < 5 ? 0 : 3e10), isBusy: false }),
  );
  expect(due.at(-1)).toEqual(['--keep=30000060000ms']);
});

test('the command: a damaged file is skipped → WARN and 1', async () => {
  const lanes = new Lanes(['t-1']);
  const target = await saved(folderTarget(join(base, 'damaged')), lanes);
  const rounds = await Array.fromAsync(target.list('seq-backup-2/'));
  await target.write(rounds[rounds.length >> 1]!.name, Buffer.from('damaged'));
  const { code, stdout } = await runSeq(newHome(), ['backup', 'prune', target.name, '-o', 'json']);
  expect([code, JSON.parse(stdout).data.verdict]).toEqual([1, 'WARN']);
});

test('the command: a dry run changes nothing, an age needs --yes, and the answers fit their schemas', async () => {
  const lanes = new Lanes(['t-1']);
  const target = await saved(folderTarget(join(base, 'backup')), lanes);
  const ask = async (...args: string[]) => {
    const { code, stdout } = await runSeq(newHome(), ['backup', ...args, '-o', 'json']);
    expect(schemaProblems(JSON.parse(stdout))).toEqual([]);
    return { code, ...JSON.parse(stdout) };
  };
  const words = ['prune', target.name, '--keep', '1h'];
  const planned = { lanes: [{ heightFrom: '56', expiredBlocks: 55 }] };
  expect(await ask(...words, '--dry-run')).toMatchObject({ code: 0, data: { dryRun: true, ...planned } });
  expect(await ask(...words)).toMatchObject({
    code: 81,
    error: { code: 'CONFIRMATION_NEEDED' },
  });
  for (const age of ['0', '6m'])
    expect(await ask(...words.with(-1, age), '--yes')).toMatchObject({ code: 64, error: { code: 'BAD_RETENTION' } });
  expect(await rangesIn(target, lanes)).toEqual(['1-60']);
  expect(await ask(...words, '--yes')).toMatchObject({ code: 0, data: planned });
  expect(await ask('verify', target.name)).toMatchObject({
    code: 0,
    data: { layout: 2, lanes: [{ heightFrom: '56' }] },
  });
  expect((await ask('ls', join(target.name, 'seq-backup-1'))).error.why).toContain(
    `inside the backup target ${target.name}`,
  );
  const restore = ['restore', target.name, '--store', join(base, 'new'), '--to-time'];
  expect(await ask(...restore, '2026-03-01T12:00:00')).toMatchObject({ code: 64 });
  expect(await ask(...restore, '2026-03-01T12:00:00+01:00')).toMatchObject({ data: { lanes: [{ height: '60' }] } });
});
