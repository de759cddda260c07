// Checks an LMDB file before LMDB opens it: its first pages, then the trees (tree-pages.ts). LMDB trusts them. A file
// that is no database, or that was cut short, ends the process (segmentation fault, bus error). An operator needs an
// error message instead.
import {
  accessSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { closingDescriptor } from '../../../core/base/descriptor.js';
import { exists } from '../../../core/base/missing-file.js';
import { LEAST_MAP_BYTES } from './map-size.js';
import { readFailed, unreadable } from '../store-errors.js';
import { walkPages, NO_ROOT, type Snapshot } from './tree-pages.js';

// MDB_meta behind a page header of 24 bytes: magic, version, address, map size, two trees of 48 bytes (free pages,
// main), last page.
const META_BYTES = 160;
const AT = { flags: 18, magic: 24, version: 28, pageSize: 48, free: 48, main: 96, lastPage: 144, txnid: 152 };
const TREE_AT = { depth: 6, root: 40 };
const IS_META = 0x08;
const MAGIC = 0xbeefc0de;
const VERSION = 2;
/** The most free pages that LMDB may leave off at the end. A reader accepts no more than that. */
const FREE_TAIL_BYTES = 1024 * 1024;
/** While another process writes, pages are given away and used again. So often the newest snapshot is tried. */
const ATTEMPTS = 5;
/** Room for the table of readers and the first pages. */
const FIRST_BYTES = 64 * 1024;

export interface PageCheck {
  readOnly: boolean;
  /** Pages of trees that are looked at. A writer whose predecessor crashed looks at all: a page may be the cause. */
  mostPages: number;
}

/** Throws STORE_UNREADABLE for a file that is not a database of `seq`. A writer accepts a missing or empty file. */
export function checkPages(dir: string, path: string, { readOnly, mostPages }: PageCheck): void {
  if (!readOnly) mustTakeWriter(dir, path);
  if (!exists(path)) return;
  using file = closingDescriptor(openFor(path, readOnly ? 'r' : 'r+', dir));
  if (!readOnly && fstatSync(file.fd).size === 0) return;
  const metas = readMetas(file.fd, dir, path);
  // A running writer adds pages before it names them. An earlier size would make its file look cut short.
  const size = fstatSync(file.fd).size;
  const needed = Math.max(...metas.map(({ lastPage, pageSize }) => Number(lastPage + 1n) * pageSize));
  // A read beyond the end of a mapped file is a bus error. Zeros are harmless where the pages are free (LMDB itself
  // may leave free pages off). Where the pages are in use, LMDB reports an error.
  if (needed > size && !readOnly) ftruncateSync(file.fd, needed);
  if (needed > size + FREE_TAIL_BYTES && readOnly)
    throw unreadable(dir, `${path} is truncated (${size} of ${needed} bytes)`);
  checkTrees(file.fd, dir, path, mostPages);
}

function damagedPage(fd: number, snapshot: Snapshot, maxPages: number): string | undefined {
  const { pageSize } = snapshot;
  const read = (page: bigint): Buffer => {
    const bytes = Buffer.allocUnsafe(pageSize);
    return bytes.subarray(0, readSync(fd, bytes, 0, pageSize, Number(page) * pageSize));
  };
  const walk = walkPages(snapshot, maxPages);
  for (let step = walk.next(); ; step = walk.next(step.value.map(read))) if (step.done) return step.value;
}

/** The newest state, limited to the pages that the file has. Throws STORE_UNREADABLE if the first pages are damaged. */
export function newestSnapshot(fd: number, dir: string, path: string): Snapshot {
  const newest = newestOf(readMetas(fd, dir, path));
  const lastInFile = BigInt(Math.floor(fstatSync(fd).size / newest.pageSize) - 1);
  return { ...newest, lastPage: lastInFile < newest.lastPage ? lastInFile : newest.lastPage };
}

/** The two first pages, each the start of a snapshot. */
function readMetas(fd: number, dir: string, path: string): Snapshot[] {
  const size = fstatSync(fd).size;
  const meta = Buffer.alloc(META_BYTES);
  let pageSize = 4096;
  return [0, 1].map((page): Snapshot => {
    if (readSync(fd, meta, 0, META_BYTES, page * pageSize) < META_BYTES)
      throw unreadable(dir, `${path} is only ${size} bytes long`);
    if (meta.readUInt32LE(AT.magic) !== MAGIC || (meta.readUInt16LE(AT.flags) & IS_META) === 0)
      throw unreadable(dir, `${path} is not a database`);
    if ((meta.readUInt32LE(AT.version) & 0xffff) !== VERSION) throw unreadable(dir, `${path} has another LMDB version`);
    if (page === 0) pageSize = meta.readUInt32LE(AT.pageSize);
    const lastPage = meta.readBigUInt64LE(AT.lastPage);
    const trees = [AT.free, AT.main].map((at) => ({
      root: meta.readBigUInt64LE(at + TREE_AT.root),
      depth: meta.readUInt16LE(at + TREE_AT.depth),
    }));
    // A file is as long as its last page says, but for what was cut off. A length beyond reason is a changed bit.
    if (
      pageSize < 512 ||
      pageSize > 65536 ||
      (lastPage + 1n) * BigInt(pageSize) > BigInt(Math.max(LEAST_MAP_BYTES, 2 * size)) ||
      trees.some(({ root }) => root !== NO_ROOT && root > lastPage)
    ) {
      throw unreadable(dir, `the first pages of ${path} are damaged`);
    }
    return { pageSize, lastPage, txnid: meta.readBigUInt64LE(AT.txnid), trees };
  });
}

function checkTrees(fd: number, dir: string, path: string, mostPages: number): void {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const newest = newestOf(readMetas(fd, dir, path));
    const wrong = damagedPage(fd, newest, mostPages);
    if (wrong === undefined) return;
    if (newestOf(readMetas(fd, dir, path)).txnid === newest.txnid)
      throw unreadable(dir, `${path} is damaged: ${wrong}`);
  }
}

const newestOf = (metas: readonly Snapshot[]): Snapshot => metas.reduce((a, b) => (b.txnid > a.txnid ? b : a));

function mustTakeWriter(dir: string, path: string): void {
  if (takesNoRoom(`${path}-lock`) || takesNoRoom(path)) mustHaveRoom(dir, path);
  // Never open the table of readers here: closing it would drop the locks that this process may hold on it.
  if (exists(path) && exists(`${path}-lock`)) mustBeWritable(`${path}-lock`, dir);
}

/** LMDB gives its table of readers a length, and no blocks. The first of them is taken by a write through the map. */
const takesNoRoom = (path: string): boolean => !statSync(path, { throwIfNoEntry: false })?.blocks;

/**
 * LMDB ends the process with a bus error when it cannot make its files. A write finds that out; free space does not
 * show a quota.
 */
function mustHaveRoom(dir: string, path: string): void {
  const trial = `${path}-room`;
  try {
    writeFileSync(trial, Buffer.alloc(FIRST_BYTES));
  } catch (error) {
    throw readFailed(dir, error);
  } finally {
    if (exists(trial)) rmSync(trial, { force: true });
  }
}

function mustBeWritable(path: string, dir: string): void {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
  } catch (error) {
    throw unreadable(dir, (error as Error).message, error);
  }
}

function openFor(path: string, flags: 'r' | 'r+', dir: string): number {
  try {
    return openSync(path, flags);
  } catch (error) {
    throw unreadable(dir, (error as Error).message, error);
  }
}
