// Reads the tables of an LMDB file without LMDB, for every process but the store's writer. LMDB's open sets the shared
// id of the last transaction to the one that it has just read. Beside a commit that sets the id back, and the writer's
// next transaction then drops the one that was synced and acknowledged. This reader writes nothing, and takes no lock.
//
// So the writer does not know of it, and may use a page again while it is read. A snapshot's pages stay until two more
// transactions are committed, which is checked after each read. A read that fails the check is repeated in the newest
// snapshot. Hence a reader may get to a newer snapshot between two reads, and never to an older one.
import { closeSync, openSync, readSync } from 'node:fs';
import { syncIfPossible } from '../chain-file.js';

// The layout is that of meta-pages.ts and tree-pages.ts.
const META = { bytes: 160, pageSize: 48, mainRoot: 136, lastPage: 144, txnid: 152 };
const PAGE = { header: 24, flags: 18, lower: 20 };
const NODE = { header: 8, flags: 4, keySize: 6 };
const TREE_ROOT = 40;
const BIG_REFERENCE_BYTES = 24;
const BRANCH = 0x01;
const LEAF = 0x02;
const BIG_DATA = 0x01;
const NO_ROOT = 0xffff_ffff_ffff_ffffn;
const DEEPEST = 32;
const CACHED_PAGES = 256;
/** A read takes far less time than two commits, so a second attempt is rare. */
const ATTEMPTS = 1000;

/** As LMDB takes it: `start` is included, and `end` is not, also in reverse. */
export interface KeyRange {
  start?: Buffer;
  end?: Buffer;
  exclusiveStart?: boolean;
  reverse?: boolean;
  limit?: number;
}

/** A record of a leaf, as a view of its page. */
interface Leaf {
  key: Buffer;
  /** The value, or where `isBig` the place of its pages and the transaction that wrote them. */
  data: Buffer;
  size: number;
  isBig: boolean;
}

interface Cursor {
  step: 1 | -1;
  /** Returns false to end the walk. */
  visit(leaf: Leaf): boolean;
}

const numberAt = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at));

/** The state after one transaction. What it gives counts only if `PageReader` finds it unchanged afterwards. */
class Snapshot {
  private readonly pages = new Map<number, Buffer>();
  private readonly roots = new Map<string, bigint>();
  private readonly pageSize: number;
  /** Counts the reads from the file. */
  reads = 0;

  constructor(
    private readonly fd: number,
    /** Which of the two first pages it begins at, and that page's head. */
    readonly slot: number,
    readonly meta: Buffer,
  ) {
    this.pageSize = meta.readUInt32LE(META.pageSize);
  }

  leaves(table: string, range: KeyRange): Leaf[] {
    return this.leavesUnder(this.rootOf(table), range);
  }

  valueOf({ data, size, isBig }: Leaf): Buffer {
    if (!isBig) return Buffer.from(data);
    const from = numberAt(data, 0) * this.pageSize + PAGE.header;
    if (from + size > (numberAt(this.meta, META.lastPage) + 1) * this.pageSize)
      throw new Error(`a value of ${size} bytes extends past the last page`);
    return this.bytesAt(from, size);
  }

  private rootOf(table: string): bigint {
    let root = this.roots.get(table);
    if (root !== undefined) return root;
    const main = this.meta.readBigUInt64LE(META.mainRoot);
    // The name is stored with the zero that ends a string in C.
    const name = Buffer.from(`${table}\0`);
    const [head] = this.leavesUnder(main, { start: name, limit: 1 });
    if (head?.key.equals(name) !== true) throw new Error(`the database has no table '${table}'`);
    root = head.data.readBigUInt64LE(TREE_ROOT);
    this.roots.set(table, root);
    return root;
  }

  private leavesUnder(root: bigint, { start, end, exclusiveStart, reverse, limit = Infinity }: KeyRange): Leaf[] {
    const found: Leaf[] = [];
    const step = reverse ? -1 : 1;
    const visit = (leaf: Leaf): boolean => {
      if (end !== undefined && step * compareKeys(leaf.key, end) >= 0) return false;
      if (exclusiveStart && found.length === 0 && start?.equals(leaf.key)) return true;
      return found.push(leaf) < limit;
    };
    if (root !== NO_ROOT) this.walk(Number(root), start, { step, visit }, DEEPEST);
    return found;
  }

  /** Returns false once the cursor has ended the walk. */
  private walk(number: number, start: Buffer | undefined, cursor: Cursor, levels: number): boolean {
    const { step, visit } = cursor;
    const page = this.page(number);
    const kind = page.readUInt16LE(PAGE.flags) & (BRANCH | LEAF);
    if (levels === 0 || (kind !== BRANCH && kind !== LEAF)) throw new Error(`page ${number} is not a B-tree page`);
    const count = page.readUInt16LE(PAGE.lower) >> 1;
    let at = step === 1 ? 0 : count - 1;
    if (start !== undefined) {
      // The first node of a branch has no key.
      at = lastUpTo(page, start, kind === BRANCH ? 1 : 0, count);
      if (kind === LEAF && step === 1 && (at < 0 || !keyOf(page, nodeAt(page, at)).equals(start))) at++;
    }
    for (let from = start; at >= 0 && at < count; at += step) {
      const node = nodeAt(page, at);
      const wantsMore =
        kind === LEAF ? visit(leafOf(page, node)) : this.walk(page.readUIntLE(node, 6), from, cursor, levels - 1);
      if (!wantsMore) return false;
      from = undefined;
    }
    return true;
  }

  private page(number: number): Buffer {
    let page = this.pages.get(number);
    if (page !== undefined) return page;
    page = this.bytesAt(number * this.pageSize, this.pageSize);
    if (numberAt(page, 0) !== number) throw new Error(`page ${number} has the wrong page number in its header`);
    if (this.pages.size >= CACHED_PAGES) this.pages.clear();
    this.pages.set(number, page);
    return page;
  }

  private bytesAt(position: number, size: number): Buffer {
    this.reads++;
    return bytesAt(this.fd, position, size);
  }
}

function bytesAt(fd: number, position: number, size: number): Buffer {
  const bytes = Buffer.allocUnsafe(size);
  for (let done = 0; done < size;) {
    const read = readSync(fd, bytes, done, size - done, position + done);
    if (read === 0) throw new Error(`the file ends before byte ${position + size}`);
    done += read;
  }
  return bytes;
}

const nodeAt = (page: Buffer, index: number): number => PAGE.header + page.readUInt16LE(PAGE.header + 2 * index);

function keyOf(page: Buffer, node: number): Buffer {
  return page.subarray(node + NODE.header, node + NODE.header + page.readUInt16LE(node + NODE.keySize));
}

function leafOf(page: Buffer, node: number): Leaf {
  const key = keyOf(page, node);
  const size = page.readUInt32LE(node);
  const isBig = (page.readUInt16LE(node + NODE.flags) & BIG_DATA) !== 0;
  const from = node + NODE.header + key.length;
  return { key, size, isBig, data: page.subarray(from, from + (isBig ? BIG_REFERENCE_BYTES : size)) };
}

/** Keys are short, so this loop is faster than the native call of `Buffer.compare`. */
function compareKeys(a: Buffer, b: Buffer): number {
  for (let at = 0; at < a.length && at < b.length; at++) if (a[at] !== b[at]) return a[at]! - b[at]!;
  return a.length - b.length;
}

/** The last node whose key is not above `key`. One below `first` if there is none. */
function lastUpTo(page: Buffer, key: Buffer, first: number, count: number): number {
  let low = first;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareKeys(keyOf(page, nodeAt(page, middle)), key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** The caller has checked the file (meta-pages.ts). Its methods have LMDB's names, and throw plain errors. */
export class PageReader {
  private fd: number | undefined;
  private readonly pageSize: number;
  private snapshot: Snapshot | undefined;
  private synced: Snapshot | undefined;
  private isStale = true;

  constructor(path: string) {
    this.fd = openSync(path, 'r');
    this.pageSize = bytesAt(this.fd, META.pageSize, 4).readUInt32LE(0);
  }

  /** The next read sees the newest transaction. */
  resetReadTxn(): void {
    this.isStale = true;
  }

  /** A transaction can be read as soon as its first page is written, which is before the writer's sync of it ends. */
  sync(): void {
    if (this.fd === undefined || this.synced === this.snapshot) return;
    syncIfPossible(this.fd);
    this.synced = this.snapshot;
  }

  async close(): Promise<void> {
    if (this.fd !== undefined) closeSync(this.fd);
    this.fd = undefined;
    this.isStale = true;
  }

  /** The results of a range are views of cached pages, and must not be changed. */
  table(name: string): {
    get(key: Buffer): Buffer | undefined;
    getKeys(range: KeyRange): Buffer[];
    getRange(range: KeyRange): { key: Buffer; value: Buffer }[];
  } {
    const get = (key: Buffer): Buffer | undefined => this.get(name, key);
    const getLeaves = (range: KeyRange): Leaf[] => this.read((snapshot) => snapshot.leaves(name, range));
    return {
      get,
      getKeys: (range) => getLeaves(range).map(({ key }) => key),
      getRange: (range) =>
        getLeaves(range)
          .map(({ key, data, isBig }) => ({ key, value: isBig ? get(key) : data }))
          .filter((entry): entry is { key: Buffer; value: Buffer } => entry.value !== undefined),
    };
  }

  /**
   * A large value may take longer to read than two commits. It is sound all the same if the newer snapshot still has
   * it in the same pages, written by the same transaction.
   */
  private get(table: string, key: Buffer): Buffer | undefined {
    let earlier: { place: Buffer; value: Buffer } | undefined;
    return this.read((snapshot) => {
      const [leaf] = snapshot.leaves(table, { start: key, limit: 1 });
      if (leaf?.key.equals(key) !== true) return undefined;
      if (!leaf.isBig) return snapshot.valueOf(leaf);
      if (earlier?.place.equals(leaf.data) === true) return earlier.value;
      if (!this.isUnchanged(snapshot)) return undefined;
      earlier = { place: leaf.data, value: snapshot.valueOf(leaf) };
      return earlier.value;
    });
  }

  private read<Result>(work: (snapshot: Snapshot) => Result): Result {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const snapshot = this.current();
      const { reads } = snapshot;
      try {
        const result = work(snapshot);
        // The pages in its cache have passed the check.
        if (!this.isStale && (snapshot.reads === reads || this.isUnchanged(snapshot))) return result;
      } catch (error) {
        if (this.isUnchanged(snapshot)) throw error;
      }
    }
    throw new Error('the store is being written faster than it can be read');
  }

  private current(): Snapshot {
    if (!this.isStale) return this.snapshot!;
    const metas = [this.metaAt(0), this.metaAt(1)];
    const slot = numberAt(metas[1]!, META.txnid) > numberAt(metas[0]!, META.txnid) ? 1 : 0;
    if (this.snapshot?.meta.equals(metas[slot]!) !== true) this.snapshot = new Snapshot(this.fd!, slot, metas[slot]!);
    this.isStale = false;
    return this.snapshot;
  }

  /** Its own first page stays until the second commit after it. Comparing all of it also finds a read that was torn. */
  private isUnchanged({ meta, slot }: Snapshot): boolean {
    if (this.metaAt(slot).equals(meta)) return true;
    this.snapshot = undefined;
    this.isStale = true;
    return false;
  }

  private metaAt(page: number): Buffer {
    if (this.fd === undefined) throw new Error('the store is closed');
    return bytesAt(this.fd, page * this.pageSize, META.bytes);
  }
}
