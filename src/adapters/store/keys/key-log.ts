// The stored form of the key index: an append-only list of fingerprints with their blocks, in numbered pages with
// checksums (docs/decisions/0021). Only the last page is ever rewritten, and pages expire from the front.
import { crc32 } from 'node:zlib';
import type { Epoch, Height } from '../../../core/protocol/types.js';
import type { Table, Writes } from '../chain-file.js';
import { heightKey } from '../records/records.js';
import { FINGERPRINT_BYTES, newSalt, writeFingerprint } from './fingerprint.js';
import { PageDirectory } from './page-directory.js';

const HEIGHT_AT = FINGERPRINT_BYTES;
const HEIGHT_BYTES = 6;
const EPOCH_CHECK_AT = HEIGHT_AT + HEIGHT_BYTES;
const ENTRY_BYTES = EPOCH_CHECK_AT + 2;
/** With its checksum, a full page fits into one page of LMDB. */
const PAGE_ENTRIES = 200;
const CHECKSUM_BYTES = 4;
/** No idempotency key has a control character, so the pages can lie beside the records of a key table. */
const PAGE_PREFIX = '\x01';
/** Limits the pages that are read without yielding, and those that a transaction removes beyond those that it adds. */
const MAX_BATCH_PAGES = 256;
/** Keys that are sent again come from few pages, in any order. This many take 4 MB. */
const MAX_CACHED_PAGES = 1024;

/** Identifies the pages that make up a complete log. */
export interface LogExtent {
  salt: string;
  firstPage: number;
  /** Includes the entries of expired pages. */
  entries: number;
}

/** A block that may contain a key. */
export interface Candidate {
  height: Height;
  /** No hash covers a block's epoch, so the index has a checksum of it. */
  epochCheck: number;
}

/** The modulus is odd, so every flipped bit changes the result. */
export const epochCheckOf = (epoch: Epoch): number => epoch % 65_521;

const NO_CANDIDATES: readonly Candidate[] = [];
const wanted = Buffer.alloc(FINGERPRINT_BYTES);
/** The `cachedPages` of the log that read a page last. All others are empty, so the limit holds for the process. */
let activeCache: Map<number, Buffer> | undefined;

export class KeyLog {
  /** Set when a page is found to be missing or damaged. The log must then be replaced. */
  isDamaged = false;
  entries: number;
  private readonly salt: string;
  private readonly prefix: Buffer;
  private firstPage: number;
  /** The entries that have been handed to a transaction. Never above `entries`. */
  private savedEntries: number;
  /** Every page that is not yet both full and synced. */
  private readonly openPages = new Map<number, Buffer>();
  /** Verified copies of pages that no longer change. */
  private readonly cachedPages = new Map<number, Buffer>();
  /** Has every entry from `firstPage` on. A stored log has none before `load`. */
  private directory: PageDirectory | undefined;
  /** The highest block in `firstPage`, once that page is full and has been read. */
  private firstPageHeight: Height | undefined;

  /** Without `stored`, it is a new, empty log. */
  constructor(
    private readonly table: Table,
    stored?: LogExtent,
  ) {
    this.salt = stored?.salt ?? newSalt();
    this.prefix = Buffer.from(PAGE_PREFIX + this.salt);
    this.firstPage = stored?.firstPage ?? 0;
    this.entries = stored?.entries ?? 0;
    this.savedEntries = this.entries;
    if (stored === undefined) this.directory = this.newDirectory();
    if (this.entries % PAGE_ENTRIES > 0) this.read(this.endPage - 1)?.copy(this.openPage(this.endPage - 1));
  }

  /** Verifies all pages, and builds the directory. It must precede `find`. Nothing may be added meanwhile. */
  async load(isCancelled: () => boolean): Promise<void> {
    if (this.directory !== undefined) return;
    const directory = this.newDirectory();
    const addPage = (bytes: Buffer, page: number): void => {
      for (let at = 0; at < bytes.length; at += ENTRY_BYTES) directory.add(bytes, at, page);
    };
    let next: number | undefined = this.firstPage;
    while (next !== undefined) next = await this.verify(next, isCancelled, addPage);
    this.directory = directory;
  }

  /** Verifies a batch of pages. Returns the page at which to continue, or undefined at the end. */
  async verify(
    fromPage: number,
    isCancelled: () => boolean,
    visit?: (bytes: Buffer, page: number) => void,
  ): Promise<number | undefined> {
    const from = Math.max(fromPage, this.firstPage);
    const pages = range(from, Math.min(this.endPage, from + MAX_BATCH_PAGES));
    if (pages.length === 0 || isCancelled()) return undefined;
    await this.table.prefetch(pages.map((page) => this.keyOf(page)));
    if (isCancelled()) return undefined;
    for (const page of pages) {
      if (page < this.firstPage) continue;
      const bytes = this.read(page);
      if (bytes === undefined) return undefined;
      visit?.(bytes, page);
    }
    return pages.length < MAX_BATCH_PAGES ? undefined : from + pages.length;
  }

  add(keys: readonly string[], { height, epoch }: { height: Height; epoch: Epoch }): void {
    const epochCheck = epochCheckOf(epoch);
    for (const key of keys) {
      const page = pageOf(this.entries);
      const bytes = this.openPages.get(page) ?? this.openPage(page);
      const at = (this.entries++ % PAGE_ENTRIES) * ENTRY_BYTES;
      writeFingerprint(bytes, at, this.salt, key);
      bytes.writeUIntBE(height, at + HEIGHT_AT, HEIGHT_BYTES);
      bytes.writeUInt16BE(epochCheck, at + EPOCH_CHECK_AT);
      this.directory?.add(bytes, at, page);
    }
  }

  /** The blocks that have a key with this key's fingerprint. The list is complete unless `isDamaged` is set. */
  find(key: string): readonly Candidate[] {
    writeFingerprint(wanted, 0, this.salt, key);
    const pages = this.directory!.find(wanted);
    if (pages === undefined) return NO_CANDIDATES;
    const found: Candidate[] = [];
    for (const page of pages) {
      const bytes = page < this.firstPage ? undefined : (this.cachedPages.get(page) ?? this.readAndCache(page));
      if (bytes === undefined) continue;
      for (let at = 0; at < bytes.length; at += ENTRY_BYTES)
        if (bytes[at] === wanted[0] && wanted.compare(bytes, at, at + FINGERPRINT_BYTES) === 0)
          found.push({ height: heightAt(bytes, at), epochCheck: bytes.readUInt16BE(at + EPOCH_CHECK_AT) });
    }
    return found;
  }

  /** Stores the first `entries` entries, and removes pages whose blocks are all below `windowFrom`. */
  save(entries: number, windowFrom: Height): Writes & { extent: LogExtent } {
    const changed = entries > this.savedEntries ? range(pageOf(this.savedEntries), pageOf(entries - 1) + 1) : [];
    this.savedEntries = entries;
    const expired = this.expire(windowFrom, changed.length + MAX_BATCH_PAGES);
    return {
      extent: { salt: this.salt, firstPage: this.firstPage, entries },
      put: () => {
        for (const page of changed) {
          const key = this.keyOf(page);
          const bytes = this.openPages.get(page)!.subarray(0, lengthOf(page, entries));
          const record = Buffer.allocUnsafe(bytes.length + CHECKSUM_BYTES);
          record.writeUInt32BE(checksumOf(key, bytes), bytes.copy(record));
          void this.table.put(key, record);
        }
        for (const page of expired) void this.table.remove(this.keyOf(page));
      },
      done: () => {
        for (const page of changed) if (page < pageOf(entries)) this.openPages.delete(page);
      },
    };
  }

  /** Up to `limit` keys of the table above `after` that are not pages of this log, in ascending order. */
  listForeignKeys(after: Buffer | undefined, limit: number): Buffer[] {
    const isOwn = (key: Buffer): boolean => this.prefix.equals(key.subarray(0, this.prefix.length));
    const [next] = this.table.firstKeys(1, after);
    const keys = this.table.firstKeys(limit, next && isOwn(next) ? this.keyOf(Number.MAX_SAFE_INTEGER) : after);
    return keys.filter((key) => !isOwn(key));
  }

  private expire(windowFrom: Height, maxPages: number): number[] {
    const expired: number[] = [];
    while (this.firstPage < pageOf(this.savedEntries) && expired.length < maxPages) {
      this.firstPageHeight ??= this.readMaxHeight(this.firstPage);
      if (this.firstPageHeight >= windowFrom) break;
      this.firstPageHeight = undefined;
      expired.push(this.firstPage++);
    }
    this.directory?.dropBelow(this.firstPage);
    return expired;
  }

  private readMaxHeight(page: number): Height {
    const bytes = this.read(page);
    if (bytes === undefined) return Infinity;
    let height = 0;
    for (let at = 0; at < bytes.length; at += ENTRY_BYTES) height = Math.max(height, heightAt(bytes, at));
    return height;
  }

  private readAndCache(page: number): Buffer | undefined {
    const bytes = this.read(page);
    if (bytes === undefined || this.openPages.has(page)) return bytes;
    if (activeCache !== this.cachedPages || activeCache.size >= MAX_CACHED_PAGES) activeCache?.clear();
    activeCache = this.cachedPages.set(page, bytes);
    return bytes;
  }

  /** The entries of a page. Undefined if it is missing or damaged. */
  private read(page: number): Buffer | undefined {
    const length = lengthOf(page, this.entries);
    const bytes = this.openPages.get(page)?.subarray(0, length) ?? this.readStored(this.keyOf(page), length);
    if (bytes === undefined) this.isDamaged = true;
    return bytes;
  }

  private readStored(key: Buffer, length: number): Buffer | undefined {
    try {
      const record = this.table.get(key);
      if (record?.length !== length + CHECKSUM_BYTES) return undefined;
      const bytes = record.subarray(0, length);
      return record.readUInt32BE(length) === checksumOf(key, bytes) ? bytes : undefined;
    } catch {
      return undefined; // LMDB has found the damage itself.
    }
  }

  private openPage(page: number): Buffer {
    const bytes = Buffer.alloc(PAGE_ENTRIES * ENTRY_BYTES);
    this.openPages.set(page, bytes);
    return bytes;
  }

  private newDirectory(): PageDirectory {
    return new PageDirectory(PAGE_ENTRIES, () => this.endPage - this.firstPage);
  }

  private get endPage(): number {
    return Math.ceil(this.entries / PAGE_ENTRIES);
  }

  private keyOf(page: number): Buffer {
    return Buffer.concat([this.prefix, heightKey(page)]);
  }
}

const pageOf = (entry: number): number => Math.floor(entry / PAGE_ENTRIES);

const lengthOf = (page: number, entries: number): number =>
  Math.min(PAGE_ENTRIES, entries - page * PAGE_ENTRIES) * ENTRY_BYTES;

const heightAt = (bytes: Buffer, entryAt: number): Height => bytes.readUIntBE(entryAt + HEIGHT_AT, HEIGHT_BYTES);

/** It covers the page's key, so that a page cannot pass for another. */
const checksumOf = (key: Buffer, bytes: Buffer): number => crc32(bytes, crc32(key));

const range = (from: number, end: number): number[] =>
  Array.from({ length: Math.max(0, end - from) }, (_, at) => from + at);
