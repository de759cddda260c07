// Backups of real stores in a directory. backup-s3.test.ts has the bucket, and backup-run.test.ts the sequencers.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { restoreBackup, storeSource } from '../../src/cli/compose/backups.js';
import { requireCatalog } from '../../src/core/adapters/backup/catalog.js';
import { folderTarget } from '../../src/core/adapters/backup/folder-target.js';
import { BackupWriter } from '../../src/core/adapters/backup/save.js';
import { verifyBackup } from '../../src/core/adapters/backup/verify.js';
import { LaneStores } from '../../src/core/adapters/store/lane-stores.js';
import { ChainMaker, keyed } from '../support/blocks.js';
import { compileProgram } from '../support/compile.js';
import { CONTAINER, mayContain } from '../support/namespaces.js';
import { openStore } from '../support/open-store.js';
import { PROGRAM, runSeq, seqEnvironment } from '../support/run-seq.js';
import { schemaProblems } from '../support/schemas.js';

let base: string;
const at = (...names: string[]): string => join(base, ...names);
beforeEach(() => void (base = mkdtempSync(join(tmpdir(), 'seq-backup-'))));
afterEach(() => rmSync(base, { recursive: true, force: true }));

const watcher = { signal: new AbortController().signal, progress: () => {} };

/** Brings lanes of a store up to these heights. Block H has the key `kH`, or `otherH` from `forksAt` on. */
async function grow(store: string, heights: Record<string, number>, { cluster = 'c1', forksAt = Infinity } = {}) {
  const stores = await LaneStores.open(at(store));
  for (const [lane, height] of Object.entries(heights)) {
    const [chain, maker] = [await stores.lane({ cluster, lane, generation: 2 }), new ChainMaker(cluster, lane)];
    const blocks = Array.from({ length: height }, (_, index) =>
      maker.block(keyed(`${index + 1 >= forksAt ? 'other' : 'k'}${index + 1}`), { epoch: 4 }),
    );
    await Promise.all(blocks.slice(chain.head().height).map((block) => chain.append(block)));
  }
  await stores.close();
}

async function save(store: string, { writer = new BackupWriter({ wall: Date.now }), into = 'backup' } = {}) {
  const closers: (() => unknown)[] = [];
  try {
    const source = await storeSource(at(store), (close) => closers.push(close));
    return (await writer.save(folderTarget(at(into)), source, watcher)).map(({ addedBlocks }) => addedBlocks);
  } finally {
    for (const close of closers) await close();
  }
}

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
  return verifyBackup(target, await requireCatalog(target), watcher);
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
  expect([files('.gz').length, files('.json').length, await damages()]).toEqual([3, 3, []]);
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
  const [a, b] = [new BackupWriter({ wall: Date.now }), new BackupWriter({ wall: Date.now })];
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
  ['a bit of a note', '.json', (path: string) => flip(path, (size) => size - 4), null],
  ['a note cut short', '.json', cut, null],
  ['a note removed', '.json', (path: string) => rmSync(path), null],
])('backup: %s → named, no store is made, and a new run mends it', async (_name, kind, spoil, range) => {
  await threeSegments();
  const path = files(kind)[kind === '.gz' ? 1 : 0]!;
  spoil(path);
  expect((await damages())[0]).toMatchObject({ lane: '', range });
  await expect(restore()).rejects.toMatchObject({ code: 'BACKUP_DAMAGED', changed: 'nothing' });
  expect(existsSync(at('restored')) ? readdirSync(at('restored')) : []).toEqual([]);
  rmSync(path, { force: true });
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

test('backup: of a later format → refused by name for writing and for reading', async () => {
  await threeSegments();
  mkdirSync(at('backup', 'seq-backup-2'));
  writeFileSync(at('backup', 'seq-backup-2', 'anything'), '');
  await expect(save('a')).rejects.toMatchObject({ code: 'FORMAT_NEWER' });
  await expect(restore()).rejects.toMatchObject({ code: 'FORMAT_NEWER' });
});

test('backup: the commands, with no cluster → answers that fit their schemas', async () => {
  const ask = async (...args: string[]) => {
    const { code, stdout } = await runSeq([...args, '-o', 'json']);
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
  const program = compileProgram('test/support/store-writer.ts');
  const writer = spawn(unshare, [...flags, process.execPath, program, at('a'), 'c1']);
  try {
    for await (const text of writer.stdout.iterator({ destroyOnReturn: false }))
      if (String(text).includes('synced')) break;
    writer.stdout.resume();
    const args = [...flags, process.execPath, PROGRAM, 'backup', 'create', at('backup'), '--store', at('a')];
    expect(await once(spawn(unshare, args, { env: seqEnvironment(), stdio: 'ignore' }), 'exit')).toEqual([0, null]);
  } finally {
    writer.kill('SIGKILL');
    await once(writer, 'close');
  }
  expect(await damages()).toEqual([]);
  expect((await restore())[0]!.height).toBeGreaterThan(0);
});
