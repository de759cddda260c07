// @module-tag slow
// Backups of layout 2, and what both layouts notice of their own losses. backup-prune.test.ts has the prunes.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/cli/compose/backup-restore.js';
import { backupChain } from '../../../../src/cli/compose/backups.js';
import { presentVerified } from '../../../../src/cli/present/backup.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { BackupWriter, type WriterOptions } from '../../../../src/core/backup/save/save.js';
import type { SourceChain } from '../../../../src/core/backup/source.js';
import { targetFailed, type BackupTarget } from '../../../../src/core/backup/target.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import type { CommittedBlock } from '../../../../src/core/ports/ports.js';
import { Lanes, damagesIn, memoryTarget, prune, rangesIn, watcher } from '../../../support/states/backups.js';
import { openStore } from '../../../support/store/open-store.js';

let dir: string;
beforeEach(() => void (dir = join(mkdtempSync(join(tmpdir(), 'seq-backup-')), 'store')));
afterEach(() => rmSync(join(dir, '..'), { recursive: true, force: true }));

let nowMs = 1;
const newWriter = (options: WriterOptions = { repeats: true }) =>
  new BackupWriter({ wall: () => (nowMs += 2) }, options);
const named = (count: number): string[] => Array.from({ length: count }, (_, at) => `t-${at + 1}`);
const ROUND = /^seq-backup-2\//;
/** The files with blocks of the lane `t-1`, in both layouts. */
const WITH_BLOCKS = /t-1\.\w+\/0.*gz$|^seq-backup-2\/.*\d-[1-9]\d*-\w+\.gz$/;

/** Rounds of ten blocks in each lane. */
async function saved(lanes: Lanes, rounds = 3, more: Partial<SourceChain> = {}) {
  const target = memoryTarget();
  const writer = newWriter();
  for (let round = 0; round < rounds; round++) await writer.save(target, lanes.grow(10).source(more), watcher);
  return { target, writer };
}

/** What the new store holds of each lane. */
async function restored(target: BackupTarget, more = {}): Promise<Record<string, string>> {
  await restoreBackup({ target, dir, ...watcher, ...more });
  const folder = openStoreFolder(dir);
  const ranges = folder.lanes.map((lane) => [
    lane,
    `${folder.chainOf(lane)!.first()}-${folder.chainOf(lane)!.head().height}`,
  ]);
  await folder.close();
  return Object.fromEntries(ranges);
}

test.each([1, 200])('round: %d busy lanes, three writers → one file and at most 15 requests', async (count) => {
  const lanes = new Lanes(named(count));
  const target = memoryTarget();
  const writers = [1, 2, 3].map(() => newWriter({ repeats: true, takesTurns: true }));
  const round = async () => {
    const before = target.files.size;
    target.requests.length = 0;
    for (const writer of writers) await writer.save(target, lanes.grow(1).source(), watcher);
    return { files: target.files.size - before, requests: target.requests.length };
  };
  await round();
  for (const { files, requests } of [await round(), await round()]) {
    expect(files).toBe(1);
    expect(requests).toBeLessThanOrEqual(15);
  }
  expect(new Set(await rangesIn(target, lanes))).toEqual(new Set(['1-9']));
});

describe.each([
  ['layout 1', 2],
  ['layout 2', 3],
])('%s', (_name, level) => {
  test('turns: a standby claims only what the backup has, and takes over when the writer stops', async () => {
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    const [a, b] = [1, 2].map(() => newWriter({ repeats: true, takesTurns: true }));
    const rounds: number[][] = [];
    for (const [at, writer] of [a, b, a, b, b, a].entries()) {
      const {
        lanes: [lane],
        asOfMs,
      } = await writer!.save(target, lanes.grow(10).source(), watcher, at);
      rounds.push([lane!.addedBlocks, lane!.height, asOfMs]);
    }
    // prettier-ignore
    expect(rounds).toEqual([[10, 10, 0], [10, 20, 1], [0, 20, 0], [20, 40, 3], [10, 50, 4], [0, 50, 2]]);
    expect(target.names(ROUND).length > 0).toBe(level === 3);
  });

  test('loss: an age rule removes the older files → named, refused, and put back by the running writer', async () => {
    const lanes = new Lanes(named(3), level);
    const { target, writer } = await saved(lanes, 2);
    const old = [...target.files.keys()];
    for (const _ of [1, 2]) await writer.save(target, lanes.grow(5, ['t-3']).source(), watcher);
    for (const name of old) if (!name.includes('_registry')) target.files.delete(name);
    expect(new Set((await damagesIn(target)).map(({ lane }) => lane))).toEqual(new Set(named(3)));
    await expect(restored(target)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
    const { warnings, missing } = await writer.save(target, lanes.source(), watcher);
    expect([warnings.length, missing, await damagesIn(target)]).toEqual([3, [], []]);
    expect(await restored(target)).toEqual({ 't-1': '1-20', 't-2': '1-20', 't-3': '1-30' });
  });

  test('loss: the files of two quiet lanes, while a later lane is busy → the running writer puts them back', async () => {
    const lanes = new Lanes(named(3), level).grow(10, ['t-1', 't-2']);
    const target = memoryTarget();
    const writer = newWriter();
    await writer.save(target, lanes.source({}, ['t-1', 't-2']), watcher);
    await prune(target);
    await writer.save(target, lanes.grow(5, ['t-3']).source(), watcher);
    const lost = target.names(/\/t-[12]\./);
    expect(lost.filter((name) => name.endsWith('.gz'))).toHaveLength(2);
    for (const name of lost) target.files.delete(name);
    expect((await damagesIn(target)).map(({ lane }) => lane)).toEqual(['t-1', 't-2']);
    await expect(restored(target)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
    await writer.save(target, lanes.grow(1, ['t-3']).source(), watcher);
    expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['1-10', '1-10', '1-6']]);
  });

  test('first backup: interrupted → no restore of nothing, and a warning until it is finished', async () => {
    const lanes = new Lanes(named(2), level).grow(10);
    const target = memoryTarget();
    const saveUpTo = (failing: RegExp) => {
      const full = memoryTarget(target.files, (request, name) => {
        if (request === 'write' && failing.test(name)) throw targetFailed('memory', 'written', 'the disk is full');
      });
      return expect(newWriter({}).save(full, lanes.source(), watcher)).rejects.toThrow('could not be written');
    };
    const warnings = async () => presentVerified('memory', await requireCatalog(target), []).warnings;
    await saveUpTo(/t-1.*gz$/);
    await expect(restored(target)).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
    await saveUpTo(/t-2.*gz$/);
    expect(await warnings()).toEqual(['the first backup has not finished for lane t-2 (up to block 0 of 10)']);
    const warned: string[] = [];
    await restored(target, { warn: (text: string) => warned.push(text) });
    expect(warned).toEqual(await warnings());
    await newWriter({}).save(target, lanes.source(), watcher);
    expect(await warnings()).toEqual([]);
  });

  test('restore: to a time before its beginning → refused, with the time of the first block', async () => {
    const target = memoryTarget();
    await newWriter().save(target, new Lanes(['t-1'], level).grow(30).source({ first: 21 }), watcher);
    await expect(restored(target, { toTimeMs: 5000 })).rejects.toThrow(
      '21, which was created at 1970-01-01T00:00:21.000Z',
    );
  });

  test('loss: the store no longer has the blocks either → every round names them', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { target, writer } = await saved(lanes);
    target.files.delete(target.names(WITH_BLOCKS)[0]!);
    for (const one of [writer, newWriter()])
      expect(await one.save(target, lanes.grow(1).source({ first: 6 }), watcher)).toMatchObject({
        missing: [{ lane: 't-1', range: { from: 1, to: 5 } }],
      });
  });

  test('loss: the newest files, and the store was trimmed on their word → a gap, and no later beginning', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { target, writer } = await saved(lanes);
    target.files.delete(target.names(WITH_BLOCKS).at(-1)!);
    await writer.save(target, lanes.grow(10).source({ first: 26 }), watcher);
    expect(await damagesIn(target)).toMatchObject([{ range: { from: 21, to: 25 } }]);
  });

  test.each([0, 1])('restore: above the gap of file %d → only where lost keys are accepted', async (index) => {
    const lanes = new Lanes(['t-1'], level);
    const { target, writer } = await saved(lanes, index + 1);
    await writer.save(target, lanes.grow(3).source(), watcher);
    target.files.delete(target.names(WITH_BLOCKS)[index]!);
    const fromHeight = 10 * index + 11;
    await expect(restored(target, { fromHeight: fromHeight - 1 })).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
    await expect(restored(target, { fromHeight })).rejects.toMatchObject({ code: 'KEYS_MISSING' });
    expect(await restored(target, { fromHeight, acceptsMissingKeys: true })).toEqual({
      't-1': `${fromHeight}-${fromHeight + 2}`,
    });
  });

  test('restore: a changed file lies in the window of keys → the same as for a lost one', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { target, writer } = await saved(lanes, 2);
    await writer.save(target, lanes.grow(3).source(), watcher);
    target.files.set(target.names(WITH_BLOCKS)[1]!, Buffer.from('changed'));
    await expect(restored(target, { fromHeight: Infinity })).rejects.toMatchObject({ code: 'KEYS_MISSING' });
    expect(await restored(target, { fromHeight: Infinity, acceptsMissingKeys: true })).toEqual({ 't-1': '21-23' });
  });

  test.each([
    [{ toTimeMs: 14_999 }, { '': '1-14', 't-1': '1-14', u: '1-3' }],
    [
      { toTimeMs: 20_000, lanes: 't-*' },
      { '': '1-20', 't-1': '1-20' },
    ],
    [
      { toTimeMs: 25_000, fromHeight: Infinity, lanes: '!default' },
      { 't-1': '21-25', u: '1-3' },
    ],
    [{ toTimeMs: 500, lane: 'default' }, { '': '1-0' }],
  ])('restore: %j → %j', async (wish, ranges) => {
    const lanes = new Lanes(['', 't-1', 'u'], level).grow(3, ['u']);
    const target = memoryTarget();
    const writer = newWriter();
    for (const _ of [1, 2, 3]) await writer.save(target, lanes.grow(10, ['', 't-1']).source(), watcher);
    expect(await restored(target, wish)).toEqual(ranges);
    rmSync(dir, { recursive: true });
    await prune(target);
    expect(await restored(target, wish)).toEqual(ranges);
  });

  test('restore: one lane is damaged → refused, with a command that restores the others', async () => {
    const lanes = new Lanes(['', ...named(3)], level);
    const { target } = await saved(lanes);
    await prune(target);
    for (const spoil of [
      (name: string) => target.files.set(name, Buffer.of(1)),
      (name: string) => target.files.delete(name),
    ]) {
      spoil(target.names(/t-2.*gz$/)[0]!);
      await expect(restored(target)).rejects.toMatchObject({
        code: 'BACKUP_DAMAGED',
        next: [expect.stringContaining('verify'), expect.stringContaining(`--lanes '*,!t-2'`)],
      });
    }
    expect(await restored(target, { lanes: '*,!t-2' })).toEqual({ '': '1-30', 't-1': '1-30', 't-3': '1-30' });
  });

  test('restore: the target fails half way → no store, and the repeat reads only the rest', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { target } = await saved(lanes, 50);
    const files = target.names(WITH_BLOCKS);
    const failing = memoryTarget(target.files, (_, name) => {
      if (name === files[45]) throw targetFailed('memory', 'read', 'cut');
    });
    await expect(restored(failing)).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
    expect(existsSync(join(dir, 'lanes.mdb'))).toBe(false);
    target.requests.length = 0;
    expect(await restored(target)).toEqual({ 't-1': '1-500' });
    expect(target.requests.filter((request) => request === 'read').length).toBeLessThan(35);
    const store = await openStore({ dir, cluster: 'c1', lane: 't-1' });
    expect(store.receipt('k496')).toMatchObject({ height: 496 });
    await store.close();
  });

  test('clusters: two find the target empty at the same moment → one goes on, and the other is foreign', async () => {
    const clusters = ['c1', 'c2'].map((id) => new Lanes([''], level, id).grow(3));
    const target = memoryTarget();
    const writers = clusters.map(() => newWriter());
    const round = () =>
      Promise.allSettled(clusters.map((lanes, at) => writers[at]!.save(target, lanes.source(), watcher)));
    await round();
    expect(await round()).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'BACKUP_FOREIGN' } }]);
    expect(await restoreBackup({ target, dir, ...watcher })).toMatchObject([{ chain: { note: { cluster: 'c1' } } }]);
  });

  test('clusters: two have blocks in one target → no reader and no prune chooses', async () => {
    const { target } = await saved(new Lanes([''], level));
    const other = await saved(new Lanes([''], level, 'c2'));
    for (const [name, bytes] of other.target.files) target.files.set(name, bytes);
    for (const work of [restored(target), backupChain(target, ''), prune(target)])
      await expect(work).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
  });

  test('list of lanes: a lane that no writer has had → a warning, and no damage', async () => {
    const target = memoryTarget();
    await newWriter().save(target, new Lanes(named(2), level).grow(1).source({}, ['t-1']), watcher);
    expect(presentVerified('memory', await requireCatalog(target), await damagesIn(target))).toMatchObject({
      verdict: { verdict: 'OK' },
      warnings: [expect.stringContaining('t-2')],
    });
  });

  test('target: folders and files of others → they do not count', async () => {
    const lanes = new Lanes(['t-1'], level);
    const { target, writer } = await saved(lanes);
    for (const name of [
      'seq-backup-2026/x',
      'seq-backup-3.tar',
      'seq-backup-1-old/x',
      'seq-backup-9x/y',
      'seq-backup-1/x',
    ])
      target.files.set(name, Buffer.of(1));
    await writer.save(target, lanes.grow(1).source(), watcher);
    await prune(target);
    expect([await rangesIn(target, lanes), target.names(/\/[xy]$|tar$/).length]).toEqual([['1-31'], 5]);
  });
});

test('upgrade: a backup of layout 1 is continued in layout 2 → one chain, and a copy without the rounds is refused', async () => {
  const lanes = new Lanes(named(2), 2);
  const { target, writer } = await saved(lanes);
  lanes.level = 3;
  await writer.save(target, lanes.grow(5).source(), watcher);
  expect([await rangesIn(target, lanes), await damagesIn(target)]).toEqual([['1-35', '1-35'], []]);
  for (const name of target.names(ROUND)) target.files.delete(name);
  expect(await damagesIn(target)).toMatchObject([
    { why: expect.stringContaining('seq-backup-2, which holds the newest blocks, is missing') },
  ]);
  await expect(restored(target)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
});

test('rounds: writers of different lanes write the same number → both count, and the loss of one is mended', async () => {
  const lanes = new Lanes(named(2));
  const { target } = await saved(lanes, 1);
  const writers = lanes.names.map((lane) => ({ lane, writer: newWriter() }));
  const round = () =>
    Promise.all(writers.map(({ lane, writer }) => writer.save(target, lanes.source({}, [lane]), watcher)));
  for (const _ of [1, 2]) await Promise.resolve(lanes.grow(10)).then(round);
  const numbers = target.names(ROUND).map((name) => Number(/(\d+)-\d+-\w+\.gz$/.exec(name)![1]));
  expect([numbers, await rangesIn(target, lanes)]).toEqual([
    [1, 2, 3, 3, 4, 4],
    ['1-30', '1-30'],
  ]);
  target.files.delete(target.names(ROUND)[2]!);
  expect(await damagesIn(target)).toMatchObject([{ range: { from: 11, to: 20 } }]);
  await round();
  expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['1-30', '1-30']]);
});

test('rounds: a store has forked from them, ahead or behind → BACKUP_FOREIGN', async () => {
  const { target } = await saved(new Lanes(['t-1']));
  for (const head of [25, 40]) {
    const other = new Lanes(['t-1']).grow(head);
    for (const block of other.blocks.get('t-1')!.slice(22)) block.hash = 'f'.repeat(64);
    await expect(newWriter().save(target, other.source(), watcher)).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
  }
});

test.each([
  ['another chain that is longer', 40, true, 'BACKUP_FOREIGN'],
  ['another chain that is shorter', 5, true, 'BACKUP_FOREIGN'],
  ['the same chain', 40, false, undefined],
])(
  'rounds: all blocks of a lane are lost, and a recovered store has %s → only the same chain is written again',
  async (_, head, differs, code) => {
    const target = memoryTarget();
    const writer = newWriter();
    const lanes = new Lanes(['t-1']);
    for (const _ of [1, 2]) await writer.save(target, lanes.grow(10).source(), watcher);
    const blank = new Lanes(['t-1', 't-2']).grow(1).source();
    await writer.save(target, { ...blank, chains: blank.chains.slice(1) }, watcher);
    for (const name of target.names(ROUND).slice(0, -1)) target.files.delete(name);
    const other = new Lanes(['t-1']).grow(head);
    if (differs) for (const block of other.blocks.get('t-1')!) block.hash = 'f'.repeat(64);
    const source = other.source();
    const chains = source.chains.map((one) => ({ ...one, note: { ...one.note, generation: 9 } }));
    const outcome = await newWriter()
      .save(target, { ...source, chains }, watcher)
      .catch((error) => error);
    expect(outcome.code).toBe(code);
  },
);

test('rounds: a trimmed store goes on above a gap → a store that has the gap fills it before it says saved', async () => {
  const lanes = new Lanes(['t-1']);
  const { target, writer } = await saved(lanes, 1);
  await newWriter().save(target, lanes.grow(20).source({ first: 21 }), watcher);
  expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['21-30']]);
  expect((await writer.save(target, lanes.source(), watcher)).lanes).toMatchObject([{ height: 30, addedBlocks: 10 }]);
  expect(await rangesIn(target, lanes)).toEqual(['1-30']);
});

const historyOf = (lanes: Lanes, mark: { agreed: number; revision: number }, digest: string): Partial<SourceChain> => ({
  hasChild: true,
  history: {
    mark: () => ({ ...mark, disputed: false }),
    get: (height) => ({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, digest }),
  },
});

test('history: agreed later than its blocks, replaced, and pruned → the newest records are read and restored', async () => {
  const lanes = new Lanes(['t-1']);
  const target = memoryTarget();
  const writer = newWriter();
  const save = (agreed: number, revision: number, digest: string, more = {}) =>
    writer.save(target, lanes.grow(10).source({ ...historyOf(lanes, { agreed, revision }, digest), ...more }), watcher);
  const digests = async () => {
    const { history } = await backupChain(target, 't-1');
    const found = [];
    for (const height of [1, 8, 15, 28, 29]) found.push((await history(lanes.blocks.get('t-1')![height - 1]!))?.digest);
    return found;
  };
  await save(7, 0, 'old');
  await save(18, 0, 'old');
  await save(28, 1, 'new', { first: 8 });
  expect(await digests()).toEqual(['old', 'new', 'new', 'new', undefined]);
  await prune(target);
  expect([await digests(), target.names(/history/).length]).toEqual([['old', 'new', 'new', 'new', undefined], 1]);
  await restored(target);
  const store = await openStore({ dir, cluster: 'c1', lane: 't-1' });
  expect([store.history.get(1), store.history.get(8), store.history.mark()]).toMatchObject([
    { digest: 'old' },
    { digest: 'new' },
    { agreed: 28, revision: 1 },
  ]);
  await store.close();
});

const MARKER = ['removed', 'cut', 'changed'].map((how) => `${how} _registry/continued-in-seq-backup-2`);
test.each([
  [
    'layout 1',
    2,
    [
      'removed _registry/note',
      'removed t-1/note',
      'removed t-1/the newest blocks',
      'removed t-1/snapshot 15',
      'removed t-1/snapshot 25',
    ],
  ],
  ['layout 2', 3, [...MARKER, 'removed _registry/record', 'removed t-1/snapshot 15', 'removed the newest round']],
])(
  'files: each one of %s is removed, cut or changed in turn → named, but for those to which nothing refers',
  async (_name, level, unnoticed) => {
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    const writer = newWriter();
    const snapshots = snapshotFolder(dir, { cluster: 'c1', lane: 't-1' });
    for (const agreed of [10, 20, 30, 40]) {
      lanes.grow(10);
      if (agreed === 20 || agreed === 30) {
        const draft = await snapshots.draft();
        writeFileSync(join(draft.path, 'state'), String(agreed));
        await draft.publish({ height: agreed - 5, hash: lanes.blocks.get('t-1')![agreed - 6]!.hash, by: 'a' });
      }
      await writer.save(
        target,
        lanes.source({ ...historyOf(lanes, { agreed, revision: 0 }, 'd'), snapshots }),
        watcher,
      );
      if (agreed === 20) await prune(target);
    }
    const spoils = {
      removed: () => undefined,
      cut: (bytes: Buffer) => bytes.subarray(0, -1),
      changed: (bytes: Buffer) => Buffer.from(bytes).fill(bytes[5]! ^ 1, 5, 6),
    };
    const kindOf = (name: string): string =>
      name === target.names(ROUND).at(-1)
        ? 'the newest round'
        : name
            .replace(/^seq-backup-1\/([^./]+)[^/]*/, '$1')
            .replace(/(note|record)-.*/, '$1')
            .replace(/0+\/0+31-.*/, 'the newest blocks')
            .replace(/snapshots\/0+(\d+)-\w+\/index.*/, 'snapshot $1');
    const silent = new Set<string>();
    for (const [name, bytes] of target.files)
      for (const [how, spoil] of Object.entries(spoils)) {
        const copy = memoryTarget(new Map(target.files));
        const spoilt = spoil(bytes);
        if (spoilt) copy.files.set(name, spoilt);
        else copy.files.delete(name);
        const { exit, warnings } = presentVerified('memory', await requireCatalog(copy), await damagesIn(copy));
        if (exit === 0 && warnings!.length === 0) silent.add(`${how} ${kindOf(name)}`);
      }
    expect(silent).toEqual(new Set(unnoticed));
  },
);

test('snapshots: three writers, each with its own → one for each interval, also after that writer has stopped', async () => {
  const lanes = new Lanes(['t-1']);
  const target = memoryTarget();
  let replicas = ['a', 'b', 'c'].map((by) => ({
    by,
    writer: newWriter({ repeats: true, takesTurns: true }),
    snapshots: snapshotFolder(join(dir, by), { cluster: 'c1', lane: 't-1' }),
  }));
  const interval = async (): Promise<string[]> => {
    const added: string[] = [];
    for (const taker of replicas) {
      const [chain] = lanes.grow(5).source().chains;
      const [{ height, hash }] = chain!.read(chain!.head, chain!.head) as [CommittedBlock];
      await (await taker.snapshots.draft()).publish({ height, hash, by: taker.by });
      for (const { by, writer, snapshots } of replicas)
        added.push(...(await writer.save(target, lanes.source({ snapshots }), watcher)).snapshots.map(() => by));
    }
    return added;
  };
  expect([await interval(), await interval(), await interval()]).toEqual([['a'], ['a'], ['a']]);
  replicas = replicas.slice(1);
  expect([await interval(), await interval()]).toEqual([['b'], ['b']]);
});
