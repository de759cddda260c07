// What a writer notices and repairs without reading the whole backup.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { presentSaved } from '../../../../src/cli/present/backup.js';
import { DamagedFileFilter } from '../../../../src/core/backup/save/damaged-files.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { BackupSource } from '../../../../src/core/backup/source.js';
import type { BackupTarget } from '../../../../src/core/backup/target.js';
import { verifyBackupCopies } from '../../../../src/core/verify/backup-copies.js';
import { Lanes, damagesIn, memoryTarget, rangesIn, watcher } from '../../../support/states/backups.js';

const WITH_BLOCKS = /t-1\.\w+\/0.*gz$|^seq-backup-2\/.*\d-[1-9]\d*-\w+\.gz$/;
const newWriter = () => new BackupWriter({ wall: Date.now }, { repeats: true });
const newFilter = (readsUnproven: boolean) => new DamagedFileFilter({ wall: Date.now }, { readsUnproven });

describe.each([2, 3])('level %i', (level) => {
  test.each([
    { at: 1, size: 40, isNamed: true },
    { at: 2, size: 40, isNamed: true },
    { at: 1, size: 0, isNamed: false },
  ])('a truncated block file %j → its blocks are saved again', async ({ at, size, isNamed }) => {
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    for (const _ of [1, 2, 3]) await newWriter().save(target, lanes.grow(10).source(), watcher);
    const file = target.names(WITH_BLOCKS)[at]!;
    target.files.set(file, target.files.get(file)!.subarray(0, size));
    const filtered = await newFilter(false).open(target, isNamed ? [file, '../elsewhere'] : []);
    const round = await newWriter().save(filtered.target, lanes.source(), watcher);
    expect([round.lanes[0]!.addedBlocks, await rangesIn(target, lanes)]).toEqual([10, ['1-30']]);
    const files = [...filtered.damaged];
    expect(presentSaved('memory', round, { files }).verdict!.verdict).toBe(files.length > 0 ? 'WARN' : 'OK');
    for (const name of files) target.files.delete(name);
    expect(await damagesIn(target)).toEqual([]);
  });

  async function create(target: BackupTarget, source: BackupSource, filter: DamagedFileFilter) {
    const filtered = await filter.open(target, []);
    const round = await newWriter().save(filtered.target, source, watcher);
    expect(await filtered.saveSizes({ isLast: true })).toEqual([]);
    const known = { files: [...filtered.damaged], unchecked: filtered.countUnchecked() };
    return { ...presentSaved('memory', round, known).verdict!, ...known, added: round.lanes[0]!.addedBlocks };
  }

  test.each([
    { sizes: 'written', isBucket: true, at: 1, first: 1 },
    { sizes: 'written', isBucket: true, at: 2, first: 1 },
    { sizes: 'written', isBucket: true, at: 1, first: 25 },
    { sizes: 'listed', isBucket: true, at: 1, first: 1 },
    { sizes: 'absent', isBucket: false, at: 1, first: 1 },
    { sizes: 'truncated', isBucket: false, at: 0, first: 25 },
  ])('a truncated file that no check has named %j → noticed', async ({ sizes, isBucket, at, first }) => {
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    const run = (source = lanes.source()) => create(target, source, newFilter(!isBucket));
    for (const _ of [1, 2, 3]) await run(lanes.grow(10).source());
    const tables = target.names(/sizes-/);
    expect(tables).toHaveLength(1);
    if (sizes === 'truncated') target.files.set(tables[0]!, Buffer.alloc(7));
    else if (sizes !== 'written') target.files.delete(tables[0]!);
    if (sizes === 'listed') expect((await run()).reason).toMatch(/older files could be checked only by name/);
    const file = target.names(WITH_BLOCKS)[at]!;
    target.files.set(file, target.files.get(file)!.subarray(0, 40));
    const { added, verdict, files } = await run(lanes.source({ first }));
    if (first > 1) return expect([added, verdict, (await run()).added]).toEqual([0, 'WARN', 10]);
    expect([added, verdict]).toEqual([10, files.length > 0 ? 'WARN' : 'OK']);
    for (const name of files) target.files.delete(name);
    expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], ['1-30']]);
  });

  test('an intact backup with recorded sizes → its older files are not read, and nothing is written', async () => {
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    for (const _ of [1, 2, 3, 4]) await create(target, lanes.grow(10).source(), newFilter(true));
    const before = [...target.files.keys()];
    const read: string[] = [];
    const watched = { ...target, read: (name: string) => (read.push(name), target.read(name)) };
    expect(await create(watched, lanes.source(), newFilter(true))).toMatchObject({ verdict: 'OK', unchecked: 0 });
    expect(read).not.toContain(target.names(WITH_BLOCKS)[0]);
    expect([...target.files.keys()]).toEqual(before);
  });

  async function withSnapshots() {
    const dir = mkdtempSync(join(tmpdir(), 'seq-backup-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    const lanes = new Lanes(['t-1'], level);
    const target = memoryTarget();
    const writer = newWriter();
    const snapshots = snapshotFolder(dir, { cluster: 'c1', lane: 't-1' });
    for (const height of [25, 45]) {
      lanes.grow(30);
      const draft = await snapshots.draft();
      writeFileSync(join(draft.path, 'state'), String(height));
      await draft.publish({ height, hash: lanes.blocks.get('t-1')![height - 1]!.hash, by: 'a' });
      await writer.save(target, lanes.source({ snapshots, hasChild: true }), watcher);
    }
    await writer.save(target, lanes.source({ snapshots, hasChild: true }), watcher);
    return { lanes, target, writer, snapshots };
  }

  test.each([
    { height: 25, fate: 'deleted', isRestarted: false },
    { height: 25, fate: 'deleted', isRestarted: true },
    { height: 25, fate: 'truncated', isRestarted: false },
    { height: 45, fate: 'deleted', isRestarted: false },
  ])('a part of a snapshot %j → reported, until a source has it', async ({ height, fate, isRestarted }) => {
    const { lanes, target, snapshots, ...first } = await withSnapshots();
    const writer = isRestarted ? newWriter() : first.writer;
    const [part] = target.names(new RegExp(`snapshots/0+${height}-.*gz$`));
    if (fate === 'deleted') target.files.delete(part!);
    else target.files.set(part!, target.files.get(part!)!.subarray(0, 20));
    for (const _ of [1, 2])
      expect((await writer.save(target, lanes.source(), watcher)).missing).toMatchObject([{ snapshot: height }]);
    const { missing } = await writer.save(target, lanes.source({ snapshots }), watcher);
    expect([missing, await damagesIn(target)]).toEqual([[], []]);
    expect((await writer.save(target, lanes.source(), watcher)).missing).toEqual([]);
  });
});

test('a backup of which only the first round is left → seq verify has compared nothing', async () => {
  const target = memoryTarget();
  await newWriter().save(target, new Lanes(['t-1'], 3).grow(8).source(), watcher);
  for (const name of target.names(/^seq-backup-2/).slice(1)) target.files.delete(name);
  const lane = { lane: 't-1', cluster: '', heights: [], committed: 8, savedTo: 0, silentWriters: [] };
  const copies = await verifyBackupCopies(target, { lanes: [lane], coversAll: true, watcher });
  expect(copies.flatMap(({ problems }) => problems)).toMatchObject([{ result: 'unchecked', code: 'NOT_COMPARED' }]);
});
