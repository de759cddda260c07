// @module-tag slow
// Backups of real stores in a directory. backup-s3.test.ts has the bucket, and backup-run.test.ts the sequencers.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { readOffline } from '../../../../src/cli/compose/archives.js';
import { restoreBackup } from '../../../../src/cli/compose/backup-restore.js';
import { openTarget, storeSource } from '../../../../src/cli/compose/backups.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { BackupMark } from '../../../../src/cli/run/backup-mark.js';
import { RunningBackup } from '../../../../src/cli/run/running-backup.js';
import { toSeqError } from '../../../../src/cli/support/terminal/failure.js';
import { DeadlinePassed } from '../../../../src/cli/support/process/interrupt.js';
import { PruneSchedule } from '../../../../src/core/backup/prune/prune-schedule.js';
import type { HostFacts } from '../../../../src/core/format/heartbeat/presence.js';
import { BackupReader } from '../../../../src/core/backup/read/backed-blocks.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { registryAt } from '../../../../src/core/backup/restore/restore-plan.js';
import { LIST_WAS_LOST } from '../../../../src/core/format/heartbeat/process-lane.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { BackupSource } from '../../../../src/core/backup/source.js';
import type { BackupTarget } from '../../../../src/core/backup/target.js';
import { verifyBackup } from '../../../../src/core/backup/verify/verify.js';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { heightKey } from '../../../../src/adapters/store/records/records.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { compileProgram } from '../../../support/compile.js';
import { CONTAINER, mayContain } from '../../../support/network/namespaces.js';
import { openStore } from '../../../support/store/open-store.js';
import { eventually } from '../../../support/patience.js';
import { schemaProblems } from '../../../support/schemas.js';
import { bin, environment, newHome, runSeq } from '../../../support/spawn-seq.js';

let base: string;
const at = (...names: string[]): string => join(base, ...names);
beforeEach(() => void (base = mkdtempSync(join(tmpdir(), 'seq-backup-'))));
// A running backup writes its mark without waiting for the disk.
afterEach(() => rm(base, { recursive: true, force: true, maxRetries: 5 }));

const watcher = { signal: new AbortController().signal, progress: () => {} };

/** Brings lanes of a store up to these heights. Block H has the key `kH`, or `otherH` from `forksAt` on. */
async function grow(store: string, heights: Record<string, number>, { cluster = 'c1', forksAt = Infinity } = {}) {
  const stores = await LaneStores.open(at(store));
  for (const [lane, height] of Object.entries(heights)) {
    const chain = await stores.lane({ cluster, lane, generation: 2 });
    const maker = new ChainMaker(cluster, lane);
    const blocks = Array.from({ length: height }, (_, index) =>
      maker.block(keyed(`${index + 1 >= forksAt ? 'other' : 'k'}${index + 1}`), { epoch: 4 }),
    );
    await Promise.all(blocks.slice(chain.head().height).map((block) => chain.append(block)));
  }
  await stores.close();
}

const newWriter = (): BackupWriter => new BackupWriter({ wall: Date.now });

async function round(
  store: string,
  {
    writer = newWriter(),
    into = 'backup',
    target = folderTarget(at(into)),
    bend = (one: BackupSource) => one,
  }: Saving = {},
) {
  const closers: (() => unknown)[] = [];
  try {
    return await writer.save(target, bend(await storeSource(at(store), (close) => closers.push(close))), watcher);
  } finally {
    for (const close of closers) await close();
  }
}

interface Saving {
  writer?: BackupWriter;
  into?: string;
  target?: BackupTarget;
  bend?: (source: BackupSource) => BackupSource;
}

const save = async (store: string, how?: Saving) =>
  (await round(store, how)).lanes.map(({ addedBlocks }) => addedBlocks);

const restore = (more = {}) =>
  restoreBackup({
    target: folderTarget(at('backup')),
    dir: at('restored'),
    lane: undefined,
    toHeight: undefined,
    ...watcher,
    ...more,
  });

async function damages() {
  const target = folderTarget(at('backup'));
  return verifyBackup(await requireCatalog(target, { readsAllNotes: true }), watcher);
}

const files = (ending: string): string[] =>
  readdirSync(at('backup'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(ending))
    .sort()
    .map((name) => at('backup', name));

async function expectRestored(lane: string, height: number): Promise<void> {
  const store = await openStore({ dir: at('restored'), cluster: 'c1', lane });
  const receipts = [1, height].map((block) => store.receipt(`k${block}`));
  expect([store.head().height, receipts]).toMatchObject([height, [{ height: 1, epoch: 4 }, { height }]]);
  await store.close();
}

/** Three segments: 1–10, 11–20, 21–30. */
async function threeSegments(): Promise<void> {
  for (const height of [10, 20, 30]) {
    await grow('a', { '': height });
    await save('a');
  }
}

test('backup: many lanes, saved again and again → only what is new is added, and every lane is restored', async () => {
  await grow('a', { '': 5, 't-1': 8, 't-2': 0 });
  expect(await save('a')).toEqual([5, 8, 0]);
  expect(await save('a')).toEqual([0, 0, 0]);
  await grow('a', { 't-1': 12 });
  expect(await save('a')).toEqual([0, 4, 0]);
  expect([files('.gz').length, files('.json').length, await damages()]).toEqual([3, 6, []]);
  expect((await restore()).map(({ chain, height }) => [chain.lane, height])).toEqual([
    ['', 5],
    ['t-1', 12],
    ['t-2', 0],
  ]);
  await expectRestored('', 5);
  await expectRestored('t-1', 12);
  await expect(restore()).rejects.toMatchObject({ code: 'STORE_NOT_EMPTY', exit: 76 });
  await expect(restore({ toHeight: 3 })).rejects.toMatchObject({ exit: 64 });
});

test('backup: two writers in turns, one of them behind → each adds only what the other has not', async () => {
  const a = new BackupWriter({ wall: Date.now });
  const b = new BackupWriter({ wall: Date.now });
  const added: number[] = [];
  for (const [store, writer, height] of [
    ['a', a, 10],
    ['b', b, 7],
    ['b', b, 15],
    ['a', a, 12],
    ['a', a, 20],
  ] as const) {
    await grow(store, { '': height });
    added.push(...(await save(store, { writer })));
  }
  expect([added, await damages()]).toEqual([[10, 0, 5, 0, 5], []]);
});

test('backup: two writers at once left overlapping segments, and one is damaged → the other serves', async () => {
  await threeSegments();
  await grow('b', { '': 25 });
  await save('b', { into: 'second' });
  cpSync(at('second'), at('backup'), { recursive: true });
  expect(await damages()).toEqual([]);
  writeFileSync(files('.gz')[0]!, 'damaged');
  await restore();
  await expectRestored('', 30);
});

const flip = (path: string, where: (size: number) => number): void => {
  const bytes = readFileSync(path);
  bytes[where(bytes.length)]! ^= 1;
  writeFileSync(path, bytes);
};
const cut = (path: string): void => writeFileSync(path, readFileSync(path).subarray(0, -1));
const MIDDLE = { from: 11, to: 20 };

test.each([
  ['a bit of a segment', '.gz', (path: string) => flip(path, (size) => size >> 1), MIDDLE],
  ['a bit of its gzip header that no checksum covers', '.gz', (path: string) => flip(path, () => 5), MIDDLE],
  ['a segment cut short', '.gz', cut, MIDDLE],
  ['a segment removed', '.gz', (path: string) => rmSync(path), MIDDLE],
  ['a bit of a note and of its twin', '.json', (path: string) => flip(path, (size) => size - 4), null],
  ['both notes cut short', '.json', cut, null],
  ['both notes removed', '.json', (path: string) => rmSync(path), null],
])('backup: %s → named, no store is made, and a new run mends it', async (_name, kind, spoil, range) => {
  await threeSegments();
  const paths = kind === '.gz' ? [files(kind)[1]!] : files(kind);
  for (const path of paths) spoil(path);
  expect((await damages())[0]).toMatchObject({ lane: '', range });
  await expect(restore()).rejects.toMatchObject({ code: 'BACKUP_DAMAGED', changed: 'nothing' });
  expect(existsSync(at('restored')) ? readdirSync(at('restored')) : []).toEqual([]);
  for (const path of paths) rmSync(path, { force: true });
  await save('a');
  expect(await damages()).toEqual([]);
  await restore();
  await expectRestored('', 30);
});

test.each([
  ['another cluster', 30, { cluster: 'c2' }],
  ['a chain that forked below the head of the backup, and is longer', 40, { forksAt: 25 }],
  ['one that is shorter', 27, { forksAt: 25 }],
])('backup: %s → BACKUP_FOREIGN, and nothing is written', async (_name, height, how) => {
  await threeSegments();
  await grow('b', { '': height }, how);
  const before = files('');
  await expect(save('b')).rejects.toMatchObject({ code: 'BACKUP_FOREIGN', exit: 76 });
  expect(files('')).toEqual(before);
});

test.each([0, 1])(
  'backup: a bit of note %d → it is named, its twin serves, and a new run replaces it',
  async (index) => {
    await threeSegments();
    const path = files('.json')[index]!;
    flip(path, (size) => size - 4);
    expect((await damages()).map(({ file }) => at('backup', file!))).toEqual([path]);
    await restore();
    await expectRestored('', 30);
    rmSync(path);
    await save('a');
    expect([files('.json').length, await damages()]).toEqual([2, []]);
  },
);

/** As a flipped bit in its key does. */
async function loseRecord(store: string, lane: string, table: 'headers' | 'blocks', height: number): Promise<void> {
  const environment = openEnvironment(at(store), lanesPath(at(store)), {});
  await laneFile(environment, lane)[table].remove(heightKey(height));
  await environment.root.close();
}

test.each(['headers', 'blocks'] as const)(
  'backup and tail: the store lacks one of its %s → STORE_DAMAGED',
  async (table) => {
    await grow('a', { '': 10 });
    await loseRecord('a', '', table, 4);
    const damaged = { code: 'STORE_DAMAGED', message: expect.stringContaining('block 4 in the store') };
    await expect(save('a')).rejects.toMatchObject(damaged);
    const tail = readOffline({ lane: '', store: at('a'), onClose: onTestFinished, from: 3, to: undefined });
    expect((await tail.next()).value).toMatchObject({ height: 3 });
    await expect(tail.next()).rejects.toMatchObject(damaged);
  },
);

test('backup: the source ends below its head → that is an error, and the next round writes the rest', async () => {
  await grow('a', { '': 10 });
  const writer = newWriter();
  const bend = ({ chains: [chain] }: BackupSource): BackupSource => ({
    registry: undefined,
    chains: [{ ...chain!, read: (from) => chain!.read(from, 6) }],
  });
  await expect(save('a', { writer, bend })).rejects.toMatchObject({ message: expect.stringContaining('block 7') });
  expect([await save('a', { writer }), await damages()]).toEqual([[4], []]);
});

test('backup: a sequencer commits while the first pages of its store are read → the store is not taken for cut', async () => {
  const store = await openStore({ dir: at('a'), cluster: 'c1', lane: '' });
  const early = readFileSync(lanesPath(at('a')));
  await store.append(new ChainMaker().block([{ key: 'big', data: new Uint8Array(2 * 1024 ** 2) }]));
  await store.close();
  const late = readFileSync(lanesPath(at('a')));
  writeFileSync(lanesPath(at('a')), early);
  const { readSync } = fs;
  const reading = vi.spyOn(fs, 'readSync').mockImplementationOnce((...args) => {
    writeFileSync(lanesPath(at('a')), late);
    return readSync(...args);
  });
  syncBuiltinESMExports();
  try {
    await openEnvironment(at('a'), lanesPath(at('a')), { readOnly: true }).root.close();
    expect(reading).toHaveBeenCalled();
  } finally {
    reading.mockRestore();
    syncBuiltinESMExports();
  }
  expect(await save('a')).toEqual([1]);
});

test.each([
  ['has grown', { '': 20 }],
  ['rests', {}],
  ['has a new lane', { new: 3 }],
])('backup: the target vanishes, and the store %s → nothing is written until it is begun anew', async (_name, more) => {
  const writer = newWriter();
  await grow('a', { '': 10 });
  await save('a', { writer });
  rmSync(at('backup'), { recursive: true });
  await grow('a', more);
  for (const _ of [1, 2]) await expect(save('a', { writer })).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
  expect(existsSync(at('backup'))).toBe(false);
  await save('a');
  expect((await round('a', { writer })).warnings).toEqual([expect.stringContaining('disappeared')]);
  expect((await round('a', { writer })).warnings).toEqual([]);
});

test('backup: the target vanishes between two files of a round → it is not made again', async () => {
  const target = folderTarget(at('backup'));
  await target.write('top/one', Buffer.of(1));
  rmSync(at('backup'), { recursive: true });
  await expect(target.write('top/two', Buffer.of(2))).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
  expect(existsSync(at('backup'))).toBe(false);
});

test('backup: a running writer gains lanes that the backup has → it adds only what is new, and to no other chain', async () => {
  const writer = newWriter();
  await grow('a', { '': 5 });
  await save('a', { writer });
  await grow('b', { same: 8, forked: 8 });
  await save('b');
  await grow('a', { same: 10 });
  await grow('a', { forked: 10 }, { forksAt: 7 });
  expect(await round('a', { writer })).toMatchObject({
    lanes: [{ lane: '' }, { lane: 'same', addedBlocks: 2 }],
    failures: [{ lane: 'forked', error: { code: 'BACKUP_FOREIGN' } }],
  });
});

/** Lane `forked` of the backup is not that of store `a`. It is so many generations ahead of it. */
async function saveFork(generations: number): Promise<void> {
  await grow('b', { forked: 8 }, { forksAt: 7 });
  const bend = (source: BackupSource): BackupSource => {
    for (const { note } of source.chains) note.generation += generations;
    return source;
  };
  await save('b', { bend });
}

test.each([
  ['is foreign', 0],
  ['has missed a recovery', 1],
])('run --backup-keep: one lane %s → the round leads to no prune', async (_name, generations) => {
  await saveFork(generations);
  await grow('a', { forked: 10, sound: 10 });
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const scheduled = vi.spyOn(PruneSchedule.prototype, 'after');
  onTestFinished(() => scheduled.mockRestore());
  const facts = {} as HostFacts;
  const backup = await new Promise<RunningBackup>((logged) => {
    const running: RunningBackup = new RunningBackup(
      { target: at('backup'), everyMs: 60_000, keepMs: 86_400_000 },
      { dir: at('a'), facts, log: { line: () => logged(running) }, openTarget },
    );
    onTestFinished(() => running.stop());
    vi.advanceTimersByTime(2000);
  });
  vi.advanceTimersByTime(1000);
  expect(scheduled).not.toHaveBeenCalled();
  expect([backup.blocksOf({ cluster: 'c1.2', lane: 'sound' }).savedTo(), facts.backupBehind]).toEqual([
    10,
    expect.stringContaining('use a new backup target'),
  ]);
  expect(facts.backupBehind).toMatch(/Z: (.{1,199}|.{200}…)$/);
});

test('run --backup: an older snapshot loses a part → the heartbeat says so, until the printed cure', async () => {
  await grow('a', { '': 10 });
  const snapshots = snapshotFolder(at('snapshots'), { cluster: 'c1', lane: '' });
  const bend = (source: BackupSource) => ({ ...source, chains: source.chains.map((one) => ({ ...one, snapshots })) });
  const maker = new ChainMaker('c1', '');
  for (const height of [1, 2]) {
    const draft = await snapshots.draft();
    writeFileSync(join(draft.path, 'state'), String(height));
    await draft.publish({ height, hash: maker.block(keyed(`k${height}`), { epoch: 4 }).hash, by: 'a' });
    await save('a', { bend });
  }
  const names = readdirSync(at('backup'), { recursive: true, encoding: 'utf8' });
  const part = names.find((name) => /snapshots\/0+1-.*gz$/.test(name))!;
  rmSync(at('backup', part));
  const facts = {} as HostFacts;
  const host = { dir: at('a'), facts, log: { line: () => {} }, openTarget };
  const running = new RunningBackup({ target: at('backup'), everyMs: 1000 }, host);
  onTestFinished(() => running.stop());
  await eventually(async () => expect(facts.backupBehind).toContain('the snapshot at height 1 of the default lane'));
  const verified = async () => verifyBackup(await requireCatalog(folderTarget(at('backup'))), watcher);
  for (const { file } of await verified()) rmSync(at('backup', file!));
  await eventually(async () => expect(facts.backupBehind).toBeUndefined());
  expect(await verified()).toEqual([]);
});

test.each([
  ['backup verify', false],
  ['node admit', true],
])('%s reaches its --timeout → seq status is named only where there is a cluster', (command, isNamed) => {
  const { next } = toSeqError(new DeadlinePassed(1), { command, step: '', changed: 'nothing', changedNodes: [] });
  expect(next.includes('seq status')).toBe(isNamed);
});

test('backup: one lane is foreign and one is damaged → the others are saved, and the command names both', async () => {
  await saveFork(0);
  await grow('a', { damaged: 10, forked: 10, sound: 10 });
  await loseRecord('a', 'damaged', 'blocks', 4);
  const { code, stdout } = await runSeq(newHome(), [
    'backup',
    'create',
    at('backup'),
    '--store',
    at('a'),
    '-o',
    'json',
  ]);
  expect([code, schemaProblems(JSON.parse(stdout))]).toEqual([1, []]);
  expect(JSON.parse(stdout).data).toMatchObject({
    verdict: 'CRIT',
    lanes: [{ lane: 'sound', height: '10' }],
    failures: [
      { lane: 'forked', code: 'BACKUP_FOREIGN' },
      { lane: 'damaged', code: 'STORE_DAMAGED' },
    ],
  });
});

test('run --backup: one lane is damaged → only the others may be trimmed, and the backup is behind', async () => {
  await grow('a', { damaged: 10, sound: 10 });
  await loseRecord('a', 'damaged', 'blocks', 4);
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const facts = {} as HostFacts;
  const { backup } = await new Promise<{ backup: RunningBackup }>((logged) => {
    const log = { line: () => logged({ backup: running }) };
    const running = new RunningBackup(
      { target: at('backup'), everyMs: 60_000 },
      { dir: at('a'), facts, log, openTarget },
    );
    onTestFinished(() => running.stop());
    vi.advanceTimersByTime(2000);
  });
  expect(['damaged', 'sound'].map((lane) => backup.blocksOf({ cluster: 'c1.2', lane }).savedTo())).toEqual([0, 10]);
  vi.advanceTimersByTime(180_000);
  expect(facts.backupBehind).toContain('lane damaged was not backed up');
});

test.each([
  ['has no lane yet', true, undefined],
  ['is missing', false, expect.stringContaining('there is no store')],
])('run --backup: the store %s → only a missing store is a failure', async (_, exists, failure) => {
  if (exists) await grow('a', {});
  else mkdirSync(at('a'));
  await new BackupMark(at('a'), at('backup')).write({ asOfMs: Date.now(), failure: 'earlier' });
  const facts = {} as HostFacts;
  const host = { dir: at('a'), facts, log: { line: vi.fn() }, openTarget };
  const running = new RunningBackup({ target: at('backup'), everyMs: 60_000 }, host);
  onTestFinished(() => running.stop());
  await expect.poll(() => facts.backupFailure).not.toBe('earlier');
  expect(facts.backupFailure).toEqual(failure);
});

test('run --backup: an early round, and then an emptied target → the loss outlasts restarts until it is accepted', async () => {
  const start = (settings = {}) => {
    const host = { dir: at('a'), facts: {}, log: { line: vi.fn() }, openTarget };
    const running = new RunningBackup({ target: at('backup'), everyMs: 3_600_000, ...settings }, host);
    onTestFinished(() => running.stop());
    return { ...running.blocksOf({ cluster: 'c1.2', lane: 't' }), stop: () => running.stop() };
  };
  const marked = () => new BackupMark(at('a'), at('backup')).read()?.lanes?.get('t');
  await grow('a', { t: 10 });
  const first = start();
  await expect.poll(first.savedTo).toBe(10);
  await grow('a', { t: 20 });
  await expect.poll(() => (first.saveSoon!(), marked()?.held)).toEqual([{ from: 1, to: 20 }]);
  first.stop();

  const stores = await LaneStores.open(at('a'));
  const chain = await stores.lane({ cluster: 'c1', lane: 't', generation: 2 });
  const maker = new ChainMaker('c1', 't');
  const blocks = Array.from({ length: 30 }, (_, index) => maker.block(keyed(`k${index + 1}`), { epoch: 4 }));
  await chain.begin(blocks.at(-1)!, 0);
  await stores.close();
  await rm(at('backup'), { recursive: true, maxRetries: 5 });
  await runSeq(newHome(), ['backup', 'create', at('backup'), '--store', at('a')]);
  const second = start();
  await expect.poll(() => marked()?.lost).toEqual([{ from: 1, to: 20 }]);
  second.stop();

  const restarts = [{}, { acceptsLoss: true }, { target: at('other') }].map(start);
  expect(restarts.map((one) => one.report!().lost)).toEqual([{ from: 1, to: 20 }, undefined, undefined]);
  for (const one of restarts) one.stop();
});

test('backup: one lane is asked for → no file of another is listed, and a list that is in use is kept', async () => {
  await grow('a', { t: 5, 't-1': 5 });
  await save('a');
  const plain = folderTarget(at('backup'));
  const listed = [] as string[];
  const target: BackupTarget = {
    ...plain,
    async *list(prefix, after) {
      for await (const file of plain.list(prefix, after)) {
        listed.push(file.name);
        yield file;
      }
    },
  };
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const lane = new BackupReader(async () => target).lane({ cluster: 'c1.2', lane: 't' });
  const listedAfter = async (ms: number): Promise<number> => {
    vi.advanceTimersByTime(ms);
    expect(await lane.firstBelow(5)).toBe(1);
    return listed.length;
  };
  for (const [ms, count] of [
    [0, 4],
    [20_000, 4],
    [20_000, 4],
    [40_000, 8],
  ] as const)
    expect(await listedAfter(ms)).toBe(count);
  expect((await requireCatalog(target, { lane: 't' })).chains).toMatchObject([{ lane: 't' }]);
  expect(listed.filter((name) => !name.includes('/t.'))).toEqual([]);
  await expect(requireCatalog(target, { lane: 'u' })).rejects.toMatchObject({
    message: expect.stringContaining('lacks lane u'),
  });
});

const entry = (name: string, change: string, hour = 1) => ({ name, text: `${change} ab at=${hour * 3_600_000} by=me` });
const OPEN = entry('x', '1 open');
const REMOVED = entry('x', '2 removed');
const ANEW = entry('x', '1 open', 2);
const OTHER = entry('y', '1 open');
const MINUTES_LATER = 1.125;
const BACK = entry('x', '0 open', MINUTES_LATER);
const SOON = entry('x', '1 open', MINUTES_LATER);
const LOST = entry(LIST_WAS_LOST, '1 removed', MINUTES_LATER);
const LOST_BEFORE = entry(LIST_WAS_LOST, '1 removed', 0.5);
const REMOVED_AGAIN = entry('x', '2 removed', 1.25);

test.each([
  ['3 removed', 0.5, false],
  ['2 closed', 0.5, false],
  ['1 open', 0.5, true],
  ['3 removed', 2, true],
  ['2 closed', 2, true],
])('restore: the entry "%s" is of hour 1, the time is hour %d → the store has it: %s', (change, hour, isKept) => {
  const entries = [entry('x', change)];
  expect(registryAt({ cluster: 'c1.1', entries }, hour * 3_600_000)?.entries).toEqual(isKept ? entries : []);
});

test.each([
  ['a removal', [REMOVED], [OPEN, OTHER], [REMOVED, OTHER]],
  ['a new lane', [OTHER, OPEN], [REMOVED], [OTHER, REMOVED]],
  ['a lane that was made anew after the list was lost', [ANEW], [REMOVED], [ANEW]],
  ['a lane that came back minutes after its removal', [BACK], [REMOVED], [BACK]],
  ['a lane that came back minutes after it was closed', [BACK], [entry('x', '2 closed')], [BACK]],
  ['a lane that was made anew minutes after its removal', [SOON, LOST], [REMOVED], [SOON, LOST]],
  ['the removal of a lane that came back', [BACK, LOST], [REMOVED_AGAIN, LOST], [REMOVED_AGAIN, LOST]],
  ['a removal by a slow clock', [SOON, LOST_BEFORE], [REMOVED, LOST_BEFORE], [REMOVED, LOST_BEFORE]],
])('backup: one store has missed %s → the newest entries count, in any order', async (_name, one, other, newest) => {
  await grow('a', { '': 1 });
  for (const [into, lists] of Object.entries({ forth: [one, other], back: [other, one] })) {
    for (const entries of lists)
      await save('a', { into, bend: (source) => ({ ...source, registry: { cluster: 'c1.2', entries } }) });
    const { registry } = await requireCatalog(folderTarget(at(into)), { lane: '' });
    expect(new Set(registry?.entries)).toEqual(new Set(newest));
  }
});

test.each([
  ['c1', 0],
  ['c1_anew_00000000', 9],
])('backup: the abandoned chain %s is saved after the new one → the new one is restored', async (old, height) => {
  // The timestamp of a block grows with its height.
  await grow('new', { x: height }, { cluster: 'c1_anew_11111111' });
  await grow('old', { x: 5 }, { cluster: old });
  for (const store of ['new', 'old']) await save(store);
  expect(await restore()).toMatchObject([{ chain: { note: { cluster: 'c1_anew_11111111' } }, height }]);
});

test('backup: of a later format → refused by name for writing and for reading', async () => {
  await threeSegments();
  mkdirSync(at('backup', 'seq-backup-3'));
  writeFileSync(at('backup', 'seq-backup-3', 'anything'), '');
  await expect(save('a')).rejects.toMatchObject({ code: 'FORMAT_NEWER' });
  for (const lane of [undefined, '']) await expect(restore({ lane })).rejects.toMatchObject({ code: 'FORMAT_NEWER' });
});

test('backup: the commands, with no cluster → answers that fit their schemas', async () => {
  const ask = async (...args: string[]) => {
    const { code, stdout } = await runSeq(newHome(), [...args, '-o', 'json']);
    expect(schemaProblems(JSON.parse(stdout))).toEqual([]);
    return { code, ...JSON.parse(stdout) };
  };
  const target = at('backup');
  await grow('a', { '': 9 });
  expect(await ask('backup', 'ls', target)).toMatchObject({ code: 66, error: { code: 'BACKUP_NOT_FOUND' } });
  expect(await ask('backup', 'create', target, '--store', at('a'))).toMatchObject({
    code: 0,
    data: { lanes: [{ height: '9' }] },
  });
  expect(await ask('backup', 'ls', target)).toMatchObject({ data: { lanes: [{ cluster: 'c1.2', height: '9' }] } });
  expect((await ask('backup', 'ls', target, '--lane', 'other')).error.next).toEqual(['seq explain BACKUP_NOT_FOUND']);
  expect(await ask('backup', 'restore', target, '--store', at('restored'), '--to-height', '6')).toMatchObject({
    code: 0,
  });
  await expectRestored('', 6);
  flip(files('.gz')[0]!, () => 20);
  expect(await ask('backup', 'verify', target)).toMatchObject({
    code: 1,
    data: { damages: [{ heightFrom: '1', heightTo: '9' }] },
  });
});

// Needs root, for the pid namespaces.
test.skipIf(!mayContain)('backup: of a store that is written, both as process 1 of a container → whole', async () => {
  const [unshare, ...flags] = CONTAINER;
  const program = compileProgram('test/support/store/store-writer.ts');
  const writer = spawn(unshare, [...flags, process.execPath, program, at('a'), 'c1']);
  try {
    for await (const text of writer.stdout.iterator({ destroyOnReturn: false }))
      if (String(text).includes('synced')) break;
    writer.stdout.resume();
    const args = [...flags, process.execPath, bin, 'backup', 'create', at('backup'), '--store', at('a')];
    expect(await once(spawn(unshare, args, { env: environment(newHome()), stdio: 'ignore' }), 'exit')).toEqual([
      0,
      null,
    ]);
  } finally {
    writer.kill('SIGKILL');
    await once(writer, 'close');
  }
  expect(await damages()).toEqual([]);
  expect((await restore())[0]!.height).toBeGreaterThan(0);
});
