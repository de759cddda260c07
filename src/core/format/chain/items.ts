// The formats of a block's data (docs/PROTOCOL.md section 2). `seq/items/1` holds submitted items. `seq/exec/1` holds
// the keys that a child took, then the child's data. The layout lets the de-duplication window be rebuilt from blocks
// alone. Reading never throws: bytes that match neither format exactly are `malformed`.
import { SeqError } from '../../errors/errors.js';
import type { Item } from '../../ports/ports.js';
import { advice } from '../../errors/steps.js';
import { sha256 } from './sha256.js';

/** Longest key of an item, in bytes of UTF-8. Empty keys do not exist: key length 0 means an item without a key. */
export const MAX_KEY_BYTES = 256;

const ITEMS_TAG = Buffer.from('seq/items/1\0');
const EXEC_TAG = Buffer.from('seq/exec/1\0');
const DIGEST_BYTES = 32;
const EMPTY = new Uint8Array(0);

/**
 * An item that an exec child took into its block. The block keeps nothing else of it. `digest` is the SHA-256 of its
 * bytes, hex.
 */
export interface TakenItem {
  key?: string;
  digest: string;
}

type BlockContent =
  /** Also the empty block: no bytes, no items. */
  | { format: 'items'; items: Item[] }
  /** `data` is what the child gave; the items' bytes are not in the block. */
  | { format: 'exec'; taken: TakenItem[]; data: Uint8Array }
  | { format: 'malformed'; why: string };

/**
 * A keyed item of a block. `index` counts from 0 over all items, with and without keys. `digest` is the SHA-256 of its
 * bytes, hex.
 */
export interface KeyedItem {
  key: string;
  digest: string;
  index: number;
}

/** SHA-256 as hex: what a receipt remembers of an item's bytes. */
export const itemDigest = (data: Uint8Array): string => sha256(data, 'hex');

/** Says why this text cannot be an item's key. Null when it can: 1…256 bytes of printable text. */
export function keyProblem(key: string): string | null {
  if (key.length === 0) return 'a key must not be empty';
  if (key.length > MAX_KEY_BYTES || Buffer.byteLength(key) > MAX_KEY_BYTES)
    return `a key must be at most ${MAX_KEY_BYTES} bytes long`;
  // Control characters, line and paragraph separators and lone surrogates do not print. Lone surrogates do not survive
  // UTF-8 either.
  if (/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(key)) return 'a key must be printable text';
  return null;
}

/** Bytes that one item takes inside `seq/items/1`. */
export function encodedItemSize(item: Item): number {
  const key = item.key === undefined ? 0 : Buffer.byteLength(item.key);
  return varintSize(key) + key + varintSize(item.data.length) + item.data.length;
}

/** Bytes that `seq/items/1` takes in addition to `count` items. */
export function itemsOverhead(count: number): number {
  return ITEMS_TAG.length + varintSize(count);
}

/**
 * No items give no bytes. Throws RangeError for a key that `keyProblem` refuses: the code that accepts items checks
 * keys first.
 */
export function encodeItems(items: readonly Item[]): Uint8Array {
  if (items.length === 0) return EMPTY;
  let size = itemsOverhead(items.length);
  for (const item of items) size += encodedItemSize(item);
  const out = Buffer.allocUnsafe(size);
  let at = writeVarint(out, ITEMS_TAG.copy(out), items.length);
  for (const item of items) {
    at = writeKey(out, at, item.key);
    at = writeVarint(out, at, item.data.length);
    out.set(item.data, at);
    at += item.data.length;
  }
  return out;
}

/**
 * The envelope around an exec child's data. No taken items and no data give no bytes. Throws RangeError like
 * `encodeItems`.
 */
export function encodeExec(taken: readonly TakenItem[], data: Uint8Array): Uint8Array {
  if (taken.length === 0 && data.length === 0) return EMPTY;
  const size = execOverhead(taken) + data.length;
  const out = Buffer.allocUnsafe(size);
  let at = writeVarint(out, EXEC_TAG.copy(out), taken.length);
  for (const item of taken) {
    at = writeKey(out, at, item.key);
    at += out.write(item.digest, at, DIGEST_BYTES, 'hex');
  }
  out.set(data, at);
  return out;
}

/** Bytes that the envelope takes in addition to the child's data. */
export function execOverhead(taken: readonly { key?: string }[]): number {
  let size = EXEC_TAG.length + varintSize(taken.length);
  for (const item of taken) {
    const key = item.key === undefined ? 0 : Buffer.byteLength(item.key);
    size += varintSize(key) + key + DIGEST_BYTES;
  }
  return size;
}

/** Reads a block's data. Items' bytes are views into `data`, not copies. */
export function decodeBlockData(data: Uint8Array): BlockContent {
  if (data.length === 0) return { format: 'items', items: [] };
  const bytes = asBuffer(data);
  try {
    if (startsWith(bytes, ITEMS_TAG)) {
      const items: Item[] = [];
      readItems(bytes, (key, from, to) => {
        const data = bytes.subarray(from, to);
        items.push(key === undefined ? { data } : { key, data });
      });
      return { format: 'items', items };
    }
    if (startsWith(bytes, EXEC_TAG)) return readExec(bytes);
    return { format: 'malformed', why: 'the data is not in a format that this version knows' };
  } catch (error) {
    if (error instanceof Malformed) return { format: 'malformed', why: error.message };
    throw error;
  }
}

/**
 * The items of a block one at a time, or why its data is malformed. A block of 1 MiB may hold half a million items,
 * which as objects take far more memory than the block.
 */
export function eachItemOf(data: Uint8Array): Iterable<Item | TakenItem> | string {
  const bytes = asBuffer(data);
  if (startsWith(bytes, ITEMS_TAG) && itemCountOf(bytes) > 0) return checkedItems(bytes);
  const content = decodeBlockData(bytes);
  if (content.format === 'malformed') return content.why;
  return content.format === 'items' ? content.items : content.taken;
}

function* checkedItems(bytes: Buffer): Iterable<Item> {
  const cursor = { at: ITEMS_TAG.length };
  for (let left = readVarint(bytes, cursor); left > 0; left--) {
    const keyAt = pass(bytes, cursor, readVarint(bytes, cursor));
    const key = keyAt === cursor.at ? undefined : bytes.toString('utf8', keyAt, cursor.at);
    const dataAt = pass(bytes, cursor, readVarint(bytes, cursor));
    yield { key, data: bytes.subarray(dataAt, cursor.at) };
  }
}

export function blockUnreadable(height: number, why: string): SeqError {
  return new SeqError({
    code: 'BLOCK_UNREADABLE',
    message: `the data of block ${height} cannot be decoded into items`,
    why,
    changed: 'nothing',
    next: [advice('read the blocks and decode their data yourself, or use the version of seq that wrote them')],
  });
}

/** The keys of a block's items, by index. A digest is computed only when it is asked for. */
export interface BlockKeys {
  keys: (string | undefined)[];
  digestAt(index: number): string;
}

/** It makes no object for an item, because it runs for every block that a store takes. Malformed data has no items. */
export function readBlockKeys(data: Uint8Array): BlockKeys {
  const bytes = asBuffer(data);
  const keys: BlockKeys['keys'] = [];
  const bounds: number[] = [];
  try {
    if (startsWith(bytes, EXEC_TAG)) {
      const { taken } = readExec(bytes);
      return { keys: taken.map(({ key }) => key), digestAt: (index) => taken[index]!.digest };
    }
    if (startsWith(bytes, ITEMS_TAG))
      readItems(bytes, (key, from, to) => {
        keys.push(key);
        bounds.push(from, to);
      });
  } catch (error) {
    if (!(error instanceof Malformed)) throw error;
    keys.length = 0;
  }
  return { keys, digestAt: (index) => itemDigest(bytes.subarray(bounds[2 * index], bounds[2 * index + 1])) };
}

/** Keyed items of a block with their digests; none when the data is malformed. */
export function keysOf(data: Uint8Array): KeyedItem[] {
  const { keys, digestAt } = readBlockKeys(data);
  return keys.flatMap((key, index) => (key === undefined ? [] : { key, digest: digestAt(index), index }));
}

/** Only the keys: cheaper than `keysOf` where no digest is needed. */
export function keyNamesOf(data: Uint8Array): string[] {
  return data.length === 0 ? [] : readBlockKeys(data).keys.filter((key) => key !== undefined);
}

/** How many items a block holds (an exec child: how many it took). 0 when the data is malformed. */
export function itemCountOf(data: Uint8Array): number {
  const bytes = asBuffer(data);
  try {
    if (startsWith(bytes, ITEMS_TAG)) return readItems(bytes);
    return startsWith(bytes, EXEC_TAG) ? readExec(bytes).taken.length : 0;
  } catch (error) {
    if (error instanceof Malformed) return 0;
    throw error;
  }
}

class Malformed extends Error {}

interface Cursor {
  at: number;
}

/** Checks the items and returns their number. `visit` gets each item's key and the range of its bytes. */
function readItems(bytes: Buffer, visit?: (key: string | undefined, from: number, to: number) => void): number {
  const cursor = { at: ITEMS_TAG.length };
  const count = readCount(bytes, cursor, 2);
  if (count === 0) throw new Malformed('a block without items must have empty data');
  for (let index = 0; index < count; index++) {
    const keyAt = passKey(bytes, cursor);
    const keyEnd = cursor.at;
    const dataAt = pass(bytes, cursor, readVarint(bytes, cursor));
    visit?.(keyAt === keyEnd ? undefined : bytes.toString('utf8', keyAt, keyEnd), dataAt, cursor.at);
  }
  if (cursor.at !== bytes.length)
    throw new Malformed(`${bytes.length - cursor.at} unexpected bytes follow the last item of the block`);
  return count;
}

function readExec(bytes: Buffer): Extract<BlockContent, { format: 'exec' }> {
  const cursor = { at: EXEC_TAG.length };
  const count = readCount(bytes, cursor, 1 + DIGEST_BYTES);
  const taken: TakenItem[] = new Array<TakenItem>(count);
  for (let index = 0; index < count; index++) {
    const keyAt = passKey(bytes, cursor);
    const keyEnd = pass(bytes, cursor, DIGEST_BYTES);
    const digest = bytes.toString('hex', keyEnd, cursor.at);
    taken[index] = keyAt === keyEnd ? { digest } : { key: bytes.toString('utf8', keyAt, keyEnd), digest };
  }
  const data = bytes.subarray(cursor.at);
  if (count === 0 && data.length === 0) throw new Malformed('a block without content must have empty data');
  return { format: 'exec', taken, data };
}

/** Refuses a count that the remaining bytes cannot hold. So a hostile block cannot cause a large allocation. */
function readCount(bytes: Buffer, cursor: Cursor, leastEach: number): number {
  const count = readVarint(bytes, cursor);
  if (count * leastEach > bytes.length - cursor.at)
    throw new Malformed(`${count} items do not fit into ${bytes.length} bytes`);
  return count;
}

/** Checks a key and returns where its bytes begin. They end at the cursor: an item without a key has none. */
function passKey(bytes: Buffer, cursor: Cursor): number {
  const length = readVarint(bytes, cursor);
  if (length > MAX_KEY_BYTES) throw new Malformed(`a key of ${length} bytes is longer than ${MAX_KEY_BYTES}`);
  const from = pass(bytes, cursor, length);
  let plain = true;
  for (let at = from; at < cursor.at && plain; at++) plain = bytes[at]! >= 0x20 && bytes[at]! < 0x7f;
  if (plain) return from;
  const raw = bytes.subarray(from, cursor.at);
  const key = raw.toString('utf8');
  // Invalid UTF-8 is decoded with replacement characters, which would make two different keys equal.
  if (!Buffer.from(key).equals(raw)) throw new Malformed('a key is not UTF-8');
  const problem = keyProblem(key);
  if (problem !== null) throw new Malformed(problem);
  return from;
}

/** Moves the cursor over `length` bytes, and returns where they begin. */
function pass(bytes: Buffer, cursor: Cursor, length: number): number {
  const from = cursor.at;
  if (from + length > bytes.length) throw new Malformed("the block's data is truncated inside an item");
  cursor.at = from + length;
  return from;
}

/** Unsigned LEB128 below 2^32, in its shortest form only, so that each content has one encoding. */
function readVarint(bytes: Buffer, cursor: Cursor): number {
  let value = 0;
  for (let shift = 0, weight = 1; shift < 5; shift++, weight *= 0x80) {
    const byte = bytes[cursor.at++];
    if (byte === undefined) throw new Malformed("the block's data is truncated inside a number");
    value += (byte & 0x7f) * weight;
    if (byte < 0x80) {
      if (byte === 0 && shift > 0)
        throw new Malformed("a number in the block's data is not encoded in its shortest form");
      if (value > 0xffffffff) break;
      return value;
    }
  }
  throw new Malformed("a number in the block's data is too large");
}

function writeVarint(out: Buffer, at: number, value: number): number {
  while (value >= 0x80) {
    out[at++] = (value % 0x80) | 0x80;
    value = Math.floor(value / 0x80);
  }
  out[at++] = value;
  return at;
}

function varintSize(value: number): number {
  let size = 1;
  for (; value >= 0x80; value = Math.floor(value / 0x80)) size++;
  return size;
}

function writeKey(out: Buffer, at: number, key: string | undefined): number {
  if (key === undefined) return writeVarint(out, at, 0);
  const problem = keyProblem(key);
  if (problem !== null) throw new RangeError(problem);
  at = writeVarint(out, at, Buffer.byteLength(key));
  return at + out.write(key, at);
}

function startsWith(bytes: Buffer, tag: Buffer): boolean {
  return bytes.length >= tag.length && bytes.compare(tag, 0, tag.length, 0, tag.length) === 0;
}

/** The same bytes, without a copy. */
export function asBuffer(data: Uint8Array): Buffer {
  return Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}

/** The largest item, as encoded, that fits into a block alone. The inbox accepts items up to this size. */
export function largestItem(maxBlockBytes: number): number {
  return maxBlockBytes - itemsOverhead(1);
}
