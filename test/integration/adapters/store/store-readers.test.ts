// @module-tag slow
// A process that reads a store beside its writer: it gets what LMDB has, and it takes nothing from the writer.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from 'lmdb';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openStoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import { PageReader, type KeyRange } from '../../../../src/adapters/store/lmdb/page-reader.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { openStore } from '../../../support/store/open-store.js';

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'seq-readers-'))));
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const BINARY = { encoding: 'binary', keyEncoding: 'binary' } as const;
const keyOf = (number: number): Buffer => Buffer.from(`${number % 7}\0${String(number).padStart(number % 90, '0')}`);

function openTable(pageSize = 4096) {
  const path = join(dir, 'file.mdb');
  const root = open<Buffer, Buffer>({ path, noSubdir: true, overlappingSync: false, maxDbs: 8, pageSize, ...BINARY });
  return { path, root, table: root.openDB<Buffer, Buffer>('blocks', BINARY) };
}

test.each([
  [0, 4096],
  [1, 4096],
  [6000, 4096],
  [3000, 16_384],
  [3000, 65_536],
])('reader: a table of %d records in pages of %d bytes → the same answers as LMDB', async (count, pageSize) => {
  const { path, root, table } = openTable(pageSize);
  const sizeOf = (number: number): number => (number % 50 === 0 ? 3 * number : number % 300);
  for (let at = 0; at < count; at++) void table.put(keyOf(2 * at), Buffer.alloc(sizeOf(2 * at), at));
  for (let at = 1; at < count; at += 5) void table.remove(keyOf(2 * at));
  await root.flushed;
  expect(root.getStats()).toMatchObject({ pageSize });
  const reader = new PageReader(path);
  const ours = reader.table('blocks');
  const ranges: KeyRange[] = [{}, { reverse: true }, { start: Buffer.of(255), reverse: true, limit: 1 }];
  for (let number = 0; number < 2 * count + 9; number += 7.01) {
    const start = keyOf(Math.floor(number));
    const end = keyOf(Math.floor(number) + 3);
    expect(ours.get(start)?.toString('hex')).toBe(table.get(start)?.toString('hex'));
    ranges.push({ start, end, limit: 2 }, { start, end, reverse: true, limit: 2 });
    ranges.push({ start, exclusiveStart: true, limit: 2 });
  }
  const texts = (keys: Iterable<Buffer>): string => [...keys].map((key) => key.toString('hex')).join();
  for (const range of ranges) expect(texts(ours.getKeys(range))).toBe(texts(table.getKeys({ ...range })));
  expect(() => reader.table('none').get(keyOf(1))).toThrow("no table 'none'");
  await Promise.all([reader.close(), root.close()]);
});

test('reader: the pages of its snapshot are used again → it goes on in the newest one', async () => {
  const { path, root, table } = openTable();
  const write = (turn: number) =>
    root.batch(() => {
      for (let at = 0; at < 200; at++) void table.put(keyOf(at), Buffer.alloc(500, turn));
    });
  await write(0);
  const reader = new PageReader(path);
  const turnAt = (at: number) => reader.table('blocks').get(keyOf(at))![0];
  const seen = [turnAt(0)];
  await write(1);
  seen.push(turnAt(100));
  for (const turn of [2, 3, 4, 5]) await write(turn);
  seen.push(turnAt(199));
  expect(seen).toEqual([0, 0, 5]);
  await Promise.all([reader.close(), root.close()]);
});

const REWRITE = `
  const options = { encoding: 'binary', keyEncoding: 'binary' };
  const root = require('lmdb').open({ path: process.argv[1], noSubdir: true, overlappingSync: false, noSync: true });
  const table = root.openDB('blocks', options);
  table.putSync(Buffer.from('large'), Buffer.alloc(8 * 1024 ** 2, 7));
  (async () => {
    for (let turn = 0; ; turn++) {
      await Promise.all([10, 3000, 30000].map((size) => table.put(Buffer.from('k' + size), Buffer.alloc(size, turn))));
      if (turn === 0) console.log('writing');
    }
  })();`;

test('reader: a writer replaces values as fast as it can → each one is read whole, and a large one too', async () => {
  const path = join(dir, 'file.mdb');
  const writer = spawn(process.execPath, ['-e', REWRITE, path], { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(writer, 'close');
  try {
    await once(writer.stdout, 'data');
    const reader = new PageReader(path);
    const table = reader.table('blocks');
    for (let changes = 0, last = -1; changes < 200;) {
      reader.resetReadTxn();
      const values = [10, 3000, 30_000].map((size) => ({ size, value: table.get(Buffer.from(`k${size}`))! }));
      if (!values.every(({ size, value }) => value.equals(Buffer.alloc(size, value[0])))) expect.unreachable('torn');
      if (values[0]!.value[0] !== last) changes++;
      last = values[0]!.value[0]!;
    }
    expect(table.get(Buffer.from('large'))!.equals(Buffer.alloc(8 * 1024 ** 2, 7))).toBe(true);
    await reader.close();
  } finally {
    writer.kill('SIGKILL');
    await closed;
  }
});

test("reader: it opens a store → the id of the last transaction, which is the writer's, is not touched", async () => {
  const store = await openStore({ dir, cluster: 'c1', lane: '' });
  await store.append(new ChainMaker().block(keyed('a')));
  await store.close();
  const lock = join(dir, 'lanes.mdb-lock');
  const before = readFileSync(lock).fill(0x7f, 8, 16);
  writeFileSync(lock, before);
  const reader = openStoreReader(dir);
  expect(reader.head().height).toBe(1);
  await reader.close();
  expect(readFileSync(lock).equals(before)).toBe(true);
});

test('reader: the writer goes on before any one of its reads of a head → a head of that chain, once it is synced', async () => {
  const path = join(dir, 'lanes.mdb');
  const maker = new ChainMaker();
  const early = await grown();
  const late = await grown();
  async function grown(): Promise<Buffer> {
    const store = await openStore({ dir, cluster: 'c1', lane: '', journal: false });
    for (let count = 0; count < 3; count++) await store.append(maker.block(keyed(`k${maker.hash}`)));
    await store.close();
    return readFileSync(path);
  }
  const { readSync } = fs;
  let untilWrite = Infinity;
  vi.spyOn(fs, 'readSync').mockImplementation((...args) => {
    if (untilWrite-- === 0) writeFileSync(path, late);
    return readSync(...args);
  });
  const sync = vi.spyOn(fs, 'fdatasyncSync');
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const heights = new Set<number>();
  for (let reads = 0; reads < 20; reads++) {
    writeFileSync(path, early);
    untilWrite = Infinity;
    const reader = openStoreReader(dir);
    untilWrite = reads;
    heights.add(reader.head().height);
    expect(sync).toHaveBeenCalledTimes(reads + 1);
    await reader.close();
  }
  expect([...heights]).toEqual([6, 3]);
});
