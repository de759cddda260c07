// The key table of releases up to 0.7.0, which maps each key to its receipt. After an upgrade it answers lookups until
// the key log is complete. `seq store downgrade` writes it again.
import { parseObject } from '../../../core/net/http-answer.js';
import { META, lastHeight, written, type ChainFile } from '../chain-file.js';
import { ProvenBlocks } from '../integrity/proven.js';
import { decodeReceipt, encodeReceipt } from '../records/records.js';
import { KeysOfBlock } from './block-keys.js';
import { epochCheckOf, type Candidate } from './key-log.js';

/** The lowest possible key. Every release deletes the table in ascending order, so this record is the first to go. */
const INTACT_MARK = Buffer.of(0);
/** Idempotency keys have no control characters. The mark and the pages of a key log begin with one. */
const MIN_KEY_BYTE = 0x20;
const SET = Buffer.from('1');
/** One transaction rewrites most pages of the table, so a rebuild uses few large ones. */
const MAX_TRANSACTION = { keys: 100_000, blocks: 100_000, bytes: 256 * 1024 * 1024 };

/** Whether the table has all keys up to the newest block. A flipped bit can hide the flag, but not also the log. */
export function isLegacyTableCurrent({ meta, keys }: ChainFile): boolean {
  return meta.get(META.rebuild) === undefined && (keys.firstKey()?.[0] ?? MIN_KEY_BYTE) >= MIN_KEY_BYTE;
}

/** Whether the table has all keys up to the block at which this release stopped maintaining it. */
export const isLegacyTableIntact = (file: ChainFile): boolean =>
  isLegacyTableCurrent(file) || file.keys.get(INTACT_MARK) !== undefined;

/** Makes earlier releases rebuild the table. Call it inside the transaction that first leaves the table stale. */
export function markLegacyTableStale(file: ChainFile, { isIntact }: { isIntact: boolean }): void {
  void file.meta.put(META.rebuild, SET);
  void (isIntact ? file.keys.put(INTACT_MARK, SET) : file.keys.remove(INTACT_MARK));
}

export function findInLegacyTable({ keys }: ChainFile, key: string): Candidate | 'damaged' | undefined {
  const bytes = keys.get(key);
  if (bytes === undefined) return undefined;
  const receipt = decodeReceipt(bytes);
  return receipt === undefined ? 'damaged' : { height: receipt.height, epochCheck: epochCheckOf(receipt.epoch) };
}

/** A lane with a damaged window has none, because the release that repairs the window also rebuilds the table. */
export function countBlocksToRebuild(file: ChainFile): number {
  const from = parseObject(file.meta.get(META.window) ?? Buffer.alloc(0))?.['from'];
  return isLegacyTableCurrent(file) || typeof from !== 'number' ? 0 : Math.max(0, lastHeight(file) - from + 1);
}

/**
 * Replaces the key log with the legacy table, which an earlier release would do with one sync for each block. It yields
 * the number of blocks of each transaction. After an interruption, `META.rebuild` stays set. Throws STORE_WRITE_FAILED.
 */
export async function* rebuildLegacyTable(file: ChainFile, dir: string): AsyncGenerator<number> {
  const head = lastHeight(file);
  const from = head + 1 - countBlocksToRebuild(file);
  if (from > head) return;
  await written(
    dir,
    file.root.batch(() => markLegacyTableStale(file, { isIntact: false })),
  );
  await written(dir, file.keys.clearAsync());
  const blocks = new ProvenBlocks(file);
  // Downwards, so that a key's first receipt overwrites any later one.
  for (let height = head; height >= from;) {
    const highest = height;
    const receipts = new Map<string, Buffer>();
    const lowest = Math.max(from, height - MAX_TRANSACTION.blocks);
    for (let bytes = 0; height >= lowest && receipts.size < MAX_TRANSACTION.keys && bytes < MAX_TRANSACTION.bytes;) {
      const block = blocks.read(height--);
      if (block === undefined) continue;
      const keys = new KeysOfBlock(block);
      for (const key of keys.names) receipts.set(key, encodeReceipt(keys.receipt(key)!));
      bytes += block.data.length;
    }
    const sorted = [...receipts.keys()].sort();
    await written(
      dir,
      file.root.batch(() => sorted.forEach((key) => void file.keys.put(key, receipts.get(key)!))),
    );
    yield highest - height;
  }
  // A table without the keys of a damaged block must not pass for a complete one.
  if (blocks.damaged.size === 0) await written(dir, file.meta.remove(META.rebuild));
}
