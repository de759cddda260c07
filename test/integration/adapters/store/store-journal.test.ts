// @module-tag slow
// The journal in front of LMDB, on a real disk. A crash is a copy of the store's files, taken while its writer has not
// given the newest blocks to LMDB. Every 61st byte is cut and changed, or every byte with SEQ_TEST_STRIDE=1.
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { META, readAbout } from '../../../../src/adapters/store/chain-file.js';
import {
  laneFile,
  lanesPath,
  openEnvironment,
  type Environment,
} from '../../../../src/adapters/store/lmdb/environment.js';
import { journalPath } from '../../../../src/adapters/store/journal/checkpoint.js';
import { JOURNAL_BYTES, PAIR_BYTES, RING_PAGES } from '../../../../src/adapters/store/journal/pages.js';
import { JournalReader } from '../../../../src/adapters/store/journal/reader.js';
import { JournalWriter } from '../../../../src/adapters/store/journal/writer.js';
import { LaneStores, type StoreOpening } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreFolder, openStoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import type { SeqError } from '../../../../src/core/errors/errors.js';
import type { CommittedBlock } from '../../../../src/core/ports/ports.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { compileProgram } from '../../../support/compile.js';

const STRIDE = Number(process.env['SEQ_TEST_STRIDE'] ?? 61);
const PAGE = PAIR_BYTES / 2;
const DAMAGED = { code: 'STORE_UNREADABLE', message: expect.stringMatching(/^the journal .* is damaged$/) as unknown };

let base: string;
let dir: string;
const opened: { close(): Promise<void> }[] = [];

beforeEach(() => {
  base = fs.mkdtempSync(join(tmpdir(), 'seq-journal-'));
  dir = join(base, 'store');
  // LMDB takes blocks only when a test lets the time pass, or the journal is nearly full.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});
afterEach(async () => {
  vi.useRealTimers();
  await closeAll();
  fs.rmSync(base, { recursive: true, force: true });
});

async function closeAll(): Promise<void> {
  for (const one of opened.splice(0).reverse()) await one.close();
}
function kept<T extends { close(): Promise<void> }>(one: T): T {
  opened.push(one);
  return one;
}
const open = async (at = dir, options: StoreOpening = {}) => kept(await LaneStores.open(at, options));
const laneOf = (stores: LaneStores, lane = '') => stores.lane({ cluster: 'c1', lane });
const filled = (bytes: number) => [{ data: Buffer.alloc(bytes, 'journal') }];
const hashes = (blocks: Iterable<CommittedBlock>) => [...blocks].map(({ hash }) => hash);

function crashed(name = 'crashed'): string {
  const copy = join(base, name);
  fs.mkdirSync(copy);
  for (const file of ['chain.mdb', 'lanes.mdb', 'journal']) fs.copyFileSync(join(dir, file), join(copy, file));
  return copy;
}

async function inLmdb<T>(at: string, use: (environment: Environment) => T | Promise<T>): Promise<T> {
  const environment = openEnvironment(at, lanesPath(at), {});
  try {
    return await use(environment);
  } finally {
    await environment.root.close();
  }
}

/** Frame 0 is empty. Blocks 1 and 2 take pages 1 and 2, and block 3 takes pages 3 and 4. */
async function threeFrames(): Promise<{ at: string; blocks: CommittedBlock[] }> {
  const stores = await open();
  await stores.writeRoster('a roster');
  const store = await laneOf(stores);
  const maker = new ChainMaker();
  const blocks = [maker.block(keyed('a')), maker.block(keyed('b')), maker.block(filled(5000))];
  for (const block of blocks) await store.append(block);
  return { at: crashed(), blocks };
}

function overwrite(at: string, offset: number, bytes: Buffer): void {
  const fd = fs.openSync(journalPath(at), 'r+');
  fs.writeSync(fd, bytes, 0, bytes.length, offset);
  fs.closeSync(fd);
}

test('journal: blocks of three lanes, one at a time → no transaction for a second, then one for all', async () => {
  const stores = await open();
  const lanes = await Promise.all(['', 'a', 'b'].map((lane) => laneOf(stores, lane)));
  const before = stores.transactions;
  for (const store of lanes) {
    const maker = new ChainMaker('c1', store.lane);
    for (let count = 0; count < 20; count++) await store.append(maker.block(keyed(`k${count}`)));
  }
  await vi.advanceTimersByTimeAsync(999);
  expect(lanes.map((store) => store.storedHeight())).toEqual([0, 0, 0]);
  expect(lanes[1]!.receipt('k7')).toMatchObject({ height: 8 });
  expect(stores.folder().chainOf('b')!.head()).toMatchObject({ height: 20 });
  await vi.advanceTimersByTimeAsync(1);
  vi.useRealTimers();
  await vi.waitUntil(() => lanes.every((store) => store.storedHeight() === 20), { timeout: 60_000 });
  expect(stores.transactions - before).toBe(1);
});

test('journal: a crash while the window of keys moves → a reader and a start have every block and receipt', async () => {
  const store = await laneOf(await open());
  const maker = new ChainMaker();
  const names = Array.from({ length: 9 }, (_, at) => `k${at}`);
  const blocks: CommittedBlock[] = [];
  for (let count = 0; count < 60; count++) {
    store.keepKeys({ dedupItems: count < 40 ? 5 : 12, dedupMs: 1e6 });
    blocks.push(maker.block(keyed(names[count % 9]!, names[(count * count) % 9]!), { epoch: 1 + (count >> 4) }));
    await store.append(blocks.at(-1)!);
    if (count === 20) await store.flush();
  }
  expect(store.storedHeight()).toBe(21);
  const at = crashed();
  const reader = kept(openStoreReader(at));
  expect(reader.head()).toEqual({ height: 60, hash: maker.hash });
  expect([...reader.range(1)]).toEqual(blocks.map((block) => ({ ...block, data: Buffer.from(block.data) })));
  await opened.pop()!.close();

  const again = await laneOf(await open(at));
  await store.flush();
  expect(again.head()).toEqual(store.head());
  expect(again.keysFrom()).toBe(store.keysFrom());
  expect(names.map((name) => again.receipt(name))).toEqual(names.map((name) => store.receipt(name)));
});

test('journal: three laps of its ring, and blocks too large for it → a reader beside it sees each block', async () => {
  const store = await laneOf(await open());
  const reader = kept(openStoreReader(dir));
  const late = kept(openStoreReader(dir));
  const maker = new ChainMaker();
  const blocks: CommittedBlock[] = [];
  for (let count = 1; count <= (3 * RING_PAGES) / 25; count++) {
    blocks.push(maker.block(filled(count % 50 === 0 ? 1_000_000 : 100_000)));
    await store.append(blocks.at(-1)!);
    expect(reader.head()).toEqual({ height: count, hash: maker.hash });
    expect(reader.get(count)?.hash).toBe(maker.hash);
  }
  expect(hashes(late.range(1))).toEqual(hashes(blocks));
  expect(fs.statSync(journalPath(dir)).size).toBe(JOURNAL_BYTES);
});

test('journal: a chain begins anew above blocks that only the journal had → a crash keeps the new chain', async () => {
  const store = await laneOf(await open());
  const maker = new ChainMaker();
  const blocks = Array.from({ length: 9 }, (_, at) => maker.block(keyed(`k${at}`)));
  for (const block of blocks.slice(0, 3)) await store.append(block);
  await store.begin(blocks[6]!);
  for (const block of blocks.slice(7)) await store.append(block);
  const at = crashed();
  const again = await laneOf(await open(at));
  expect([again.first(), again.head().height]).toEqual([7, 9]);
  expect([again.receipt('k1'), again.receipt('k8')]).toMatchObject([undefined, { height: 9 }]);
  await closeAll();
  expect(await inLmdb(at, (environment) => readAbout(laneFile(environment, ''), at)?.format)).toBe(3);
});

// A catch-up that finds the head below its last block takes that for a gap, and begins the chain anew.
test('journal: a write of another lane has failed → a chain cannot begin anew, and keeps its blocks', async () => {
  const stores = await open();
  const store = await laneOf(stores);
  const other = await laneOf(stores, 'other');
  const maker = new ChainMaker();
  const blocks = Array.from({ length: 5 }, (_, at) => maker.block(keyed(`k${at}`)));
  for (const block of blocks.slice(0, 3)) await store.append(block);
  await store.flush();
  const append = vi.spyOn(JournalWriter.prototype, 'append').mockRejectedValueOnce(new Error('disk full'));
  onTestFinished(() => append.mockRestore());
  const failed = { code: 'STORE_WRITE_FAILED' };
  await expect(other.append(new ChainMaker('c1', 'other').block(keyed('k')))).rejects.toMatchObject(failed);
  await expect(store.append(blocks[3]!)).rejects.toMatchObject(failed);
  await expect(store.begin(blocks[4]!)).rejects.toMatchObject(failed);
  expect([store.first(), store.head().height]).toEqual([1, 3]);
});

test('journal: a history record reaches LMDB before its block → both the writer and a reader give it', async () => {
  const store = await laneOf(await open());
  const block = new ChainMaker().block(keyed('a'));
  await store.append(block);
  store.history.keep({ height: 1, hash: block.hash, digest: 'state' });
  await store.history.flush();
  expect(store.storedHeight()).toBe(0);
  for (const { history } of [store, kept(openStoreReader(dir))])
    expect(history.get(1)).toMatchObject({ digest: 'state' });
});

test.each([
  ['a stop in order', async () => dir],
  ['a start and a stop', (at: string) => open(at).then(() => at)],
])('journal: %s → no journal, and format 1', async (_, step) => {
  const { at, blocks } = await threeFrames();
  const formatOf = (of: string) => inLmdb(of, (environment) => readAbout(laneFile(environment, ''), of)?.format);
  expect(await formatOf(at)).toBe(4);
  const after = await step(at);
  await closeAll();
  expect([fs.existsSync(journalPath(after)), await formatOf(after)]).toEqual([false, 1]);
  expect(hashes(kept(openStoreReader(after)).range(1))).toEqual(hashes(blocks));
});

test('journal: the store closes while a lane is being opened → no chain says that it has a journal', async () => {
  const stores = await LaneStores.open(dir);
  await Promise.all([laneOf(stores, 'late'), stores.close()]);
  expect(fs.existsSync(journalPath(dir))).toBe(false);
  expect(kept(openStoreFolder(dir)).lanes).toEqual(['late']);
});

test('journal: it has outlived its lanes.mdb → it is set aside, and the store begins empty', async () => {
  const { at } = await threeFrames();
  fs.rmSync(lanesPath(at));
  const journal = fs.readFileSync(journalPath(at));
  const alone = { code: 'STORE_NOT_FOUND', why: expect.stringContaining('but lanes.mdb is missing') as unknown };
  await expect(async () => openStoreFolder(at)).rejects.toMatchObject(alone);
  const setAside = vi.fn((path: string) => fs.readFileSync(path).equals(journal));
  const store = await laneOf(await open(at, { setAside }));
  expect(setAside).toHaveReturnedWith(true);
  await store.append(new ChainMaker().block(keyed('anew')));
  expect(kept(openStoreReader(at)).head()).toEqual({ height: 1, hash: store.head().hash });
});

test.each([
  ['with blocks', 1, true],
  ['that never had a block', 0, false],
])('journal: one %s lies beside a lanes.mdb that names none → kept only with blocks', async (_, blocks, isKept) => {
  const store = await laneOf(await open());
  if (blocks > 0) await store.append(new ChainMaker().block(keyed('a')));
  const journal = fs.readFileSync(journalPath(dir));
  await closeAll();
  fs.writeFileSync(journalPath(dir), journal);
  const setAside = vi.fn();
  expect((await laneOf(await open(dir, { setAside }))).head().height).toBe(blocks);
  expect([setAside.mock.calls.length > 0, fs.existsSync(join(dir, 'journal.damaged'))]).toEqual([isKept, isKept]);
});

test('journal: a store is moved while it runs, and another takes its place → a stop harms neither', async () => {
  const first = await LaneStores.open(dir);
  await (await laneOf(first)).append(new ChainMaker().block(keyed('a')));
  const moved = join(base, 'moved');
  fs.renameSync(dir, moved);
  await (await laneOf(await open())).append(new ChainMaker().block(keyed('b')));
  await first.close();
  expect((await laneOf(await open(crashed()))).receipt('b')).toMatchObject({ height: 1 });
  const setAside = vi.fn();
  expect((await laneOf(await open(moved, { setAside }))).receipt('a')).toMatchObject({ height: 1 });
  expect(setAside).not.toHaveBeenCalled();
});

test.each([
  ['stream tail', (at: string) => ['stream', 'tail', '--offline', '--store', at], 'may be missing'],
  ['backup create', (at: string) => ['backup', 'create', join(base, 'backup'), '--store', at], 'may be missing'],
])('journal: damaged, and the loss is accepted → seq %s warns', async (_, argsOf, warning) => {
  const { at } = await threeFrames();
  overwrite(at, 2 * PAIR_BYTES, Buffer.alloc(PAIR_BYTES));
  fs.writeFileSync(join(at, 'accept-journal-loss'), '');
  const env = { PATH: process.env['PATH'], HOME: base };
  const { status, stderr } = spawnSync(process.execPath, ['bin/run.js', ...argsOf(at)], { env, encoding: 'utf8' });
  expect([status, stderr]).toEqual([0, expect.stringContaining(warning)]);
});

describe('journal, torn or changed', () => {
  /** The number of blocks that the one reader finds. */
  function found(environment: Environment, at: string, blocks: CommittedBlock[]): number | 'damaged' {
    try {
      const reader = new JournalReader(environment, at);
      const read = reader.entriesOf('').map(({ block }) => block);
      reader.close();
      expect(read.every((block, index) => Buffer.from(blocks[index]!.data).equals(block.data))).toBe(true);
      expect(hashes(read)).toEqual(hashes(blocks.slice(0, read.length)));
      return read.length;
    } catch (error) {
      expect(error).toMatchObject(DAMAGED);
      return 'damaged';
    }
  }
  async function trying(trial: (parts: { at: string; good: Buffer; count: () => number | 'damaged' }) => void) {
    const { at, blocks } = await threeFrames();
    const good = fs.readFileSync(journalPath(at));
    await inLmdb(at, (environment) => trial({ at, good, count: () => found(environment, at, blocks) }));
  }

  test('any of the pages of the last sync reach the disk → its block if each page has a copy, else those before', () =>
    trying(({ at, good, count }) => {
      for (let arrived = 0; arrived < 16; arrived++) {
        const pages = Buffer.from(good.subarray(3 * PAIR_BYTES, 5 * PAIR_BYTES));
        for (let page = 0; page < 4; page++)
          if (!(arrived & (1 << page))) pages.fill(0, page * PAGE, (page + 1) * PAGE);
        overwrite(at, 3 * PAIR_BYTES, pages);
        expect(count(), arrived.toString(2)).toBe(arrived & 0b0011 && arrived & 0b1100 ? 3 : 2);
      }
    }));

  test('the writes end at a byte of the last two frames → every block of the frames before', { timeout: 900_000 }, () =>
    trying(({ at, count }) => {
      for (let end = 5 * PAIR_BYTES - 1; end >= 2 * PAIR_BYTES; end -= STRIDE) {
        overwrite(at, end, Buffer.alloc(STRIDE));
        const synced = end >= 3 * PAIR_BYTES ? 2 : 1;
        expect([synced, synced + 1], `byte ${end}`).toContain(count());
      }
    }),
  );

  test('the file is cut at a byte of the last two frames → damage named', { timeout: 900_000 }, () =>
    trying(({ at, count }) => {
      for (let end = 5 * PAIR_BYTES; end >= 2 * PAIR_BYTES; end -= STRIDE) {
        fs.truncateSync(journalPath(at), end);
        expect(count(), `byte ${end}`).toBe('damaged');
      }
    }),
  );

  test('one bit of a byte is flipped, in any frame or behind the last → every block', { timeout: 900_000 }, () =>
    trying(({ at, good, count }) => {
      for (let byte = 0; byte < 6 * PAIR_BYTES; byte += STRIDE) {
        overwrite(at, byte, Buffer.of(good[byte]! ^ (1 << (byte % 8))));
        expect(count(), `byte ${byte}`).toBe(3);
        overwrite(at, byte, good.subarray(byte, byte + 1));
      }
    }),
  );
});

const changeRecord = (change: (record: string) => string | undefined) => (at: string) =>
  inLmdb(at, async (environment) => {
    const { meta } = laneFile(environment, '');
    const changed = change(meta.get(META.journal)!.toString());
    await (changed === undefined ? meta.remove(META.journal) : meta.put(META.journal, Buffer.from(changed)));
  });

test.each<[string, (at: string) => unknown, RegExp, number]>([
  [
    'both copies of a frame before the last',
    (at) => overwrite(at, 2 * PAIR_BYTES, Buffer.alloc(PAIR_BYTES)),
    /record 2 cannot be read/,
    1,
  ],
  [
    'a byte in every copy of the last two frames',
    (at) => [4, 5, 6, 7, 8, 9].forEach((copy) => overwrite(at, copy * PAGE + 60, Buffer.from('?'))),
    /record 2 cannot be read, although the later record 3/,
    1,
  ],
  ['no file', (at) => fs.rmSync(journalPath(at)), /is missing/, 0],
  ['half a file', (at) => fs.truncateSync(journalPath(at), JOURNAL_BYTES / 2), /has 4194304 bytes/, 3],
  ['a file of zeros', (at) => overwrite(at, 0, Buffer.alloc(JOURNAL_BYTES)), /does not belong to this lanes/, 0],
  [
    'a checkpoint that names a later frame',
    changeRecord((text) => text.replace(' 1 ', ' 3 ')),
    /record .* is damaged/,
    0,
  ],
  ['no checkpoint', changeRecord(() => undefined), /has no checkpoint record/, 0],
])('journal: %s → refused by name; with the loss accepted, a new store to the roster', async (_, damage, why, left) => {
  const { at } = await threeFrames();
  await damage(at);
  const before = fs.readFileSync(lanesPath(at));
  const refusal = { ...DAMAGED, why: expect.stringMatching(why) as unknown };
  await expect(async () => openStoreFolder(at)).rejects.toMatchObject(refusal);
  const error = (await open(at).catch((cause: unknown) => cause)) as SeqError;
  expect(error).toMatchObject(refusal);
  expect(fs.readFileSync(lanesPath(at)).equals(before)).toBe(true);

  const accept = join(at, 'accept-journal-loss');
  expect(JSON.stringify(error.next.at(-1))).toContain(accept);
  fs.writeFileSync(accept, '');
  const folder = openStoreFolder(at);
  expect(folder.chainOf('')?.isLossAccepted).toBe(true);
  await folder.close();
  const lossAccepted = vi.fn();
  const stores = await open(at, { lossAccepted });
  expect((await laneOf(stores)).head().height).toBe(left);
  expect(stores.readRoster()).toEqual({ text: 'a roster', isCopy: true });
  expect([lossAccepted.mock.calls.length, fs.existsSync(accept)]).toEqual([1, false]);
});

const onDisk = (script: string, ...args: string[]) =>
  spawnSync('unshare', ['-m', 'sh', '-c', `mount -t tmpfs -o size=$0 t /mnt && { ${script}; }`, ...args], {
    encoding: 'utf8',
    maxBuffer: 64 * 1024 ** 2,
  });

test.skipIf(onDisk('true', '1m').status !== 0).each([
  ['24m', true],
  ['12m', false],
])('journal: a disk of %s fills up, and a start fails on it → every acknowledged block is kept', async (size, has) => {
  vi.useRealTimers();
  const program = compileProgram('test/support/store/store-writer.ts');
  onTestFinished(() => fs.rmSync(program, { force: true }));
  const write = `"$1" "$2" /mnt/store c1`;
  const { stdout, stderr } = onDisk(`${write}; ${write}; cp -r /mnt/store "$3"`, size, process.execPath, program, dir);
  expect(stderr).toContain('STORE_WRITE_FAILED');
  expect(fs.existsSync(journalPath(dir))).toBe(has);
  const [, height, hash] = [...stdout.matchAll(/^synced (\d+) (\w+)$/gm)].at(-1)!;
  expect((await laneOf(await open())).get(Number(height))?.hash).toBe(hash);
});
