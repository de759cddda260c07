// Rewrites a closed store into the oldest stored forms, for tests that need them in any size. The recordings in
// test/released have small stores that the releases wrote themselves.
import { mkdirSync, rmSync } from 'node:fs';
import { META, lastHeight, readBlock, readRetained, type ChainFile } from '../../../src/adapters/store/chain-file.js';
import { KeysOfBlock } from '../../../src/adapters/store/keys/block-keys.js';
import { laneFile, lanesPath, openEnvironment, wholeFile } from '../../../src/adapters/store/lmdb/environment.js';
import { chainPath } from '../../../src/adapters/store/migration/first-layout.js';
import type { StoredReceipt } from '../../../src/adapters/store/records/records.js';
import { keyNamesOf } from '../../../src/core/format/chain/items.js';

/** A value of a key table. */
export function encodeReceipt({ height, epoch, index, digest }: StoredReceipt): Buffer {
  const out = Buffer.alloc(52);
  out.writeBigUInt64BE(BigInt(height), 0);
  out.writeBigUInt64BE(BigInt(epoch), 8);
  out.writeUInt32BE(index, 16);
  out.write(digest, 20, 32, 'hex');
  return out;
}

export async function withLaneFile<T>(dir: string, lane: string, use: (file: ChainFile) => Promise<T> | T): Promise<T> {
  const environment = openEnvironment(dir, lanesPath(dir), {});
  try {
    return await use(laneFile(environment, lane));
  } finally {
    await environment.root.close();
  }
}

/** Replaces the lane's key log with a key table. The window's record still names the log. */
export function writeKeyTable(dir: string, lane = ''): Promise<void> {
  return withLaneFile(dir, lane, async (file) => {
    const receipts = new Map<string, Buffer>();
    const { from } = readRetained(file);
    // Downwards, so that a key's first receipt overwrites any later one.
    for (let height = lastHeight(file); height >= from; height--) {
      const block = readBlock(file, height)!;
      const keys = new KeysOfBlock(block);
      for (const key of keyNamesOf(block.data)) receipts.set(key, encodeReceipt(keys.receipt(key)!));
    }
    await file.keys.clearAsync();
    await file.root.batch(() => {
      for (const key of [...receipts.keys()].sort()) void file.keys.put(key, receipts.get(key)!);
      void file.meta.remove(META.rebuild);
    });
  });
}

/** Copies the default lane of the store in `source` into a new `chain.mdb` in `dir`. */
export async function writeChainFile(source: string, dir: string): Promise<void> {
  await writeKeyTable(source);
  mkdirSync(dir, { recursive: true });
  for (const end of ['', '-lock']) rmSync(`${chainPath(dir)}${end}`, { force: true });
  const environment = openEnvironment(dir, chainPath(dir), {});
  const target = wholeFile(environment);
  await withLaneFile(source, '', (file) =>
    target.root.batch(() => {
      for (const table of ['headers', 'blocks', 'keys'] as const)
        for (const { key, value } of file[table].entries(undefined, Infinity)) void target[table].put(key, value);
      for (const key of [META.about, META.head, META.window]) {
        const value = file.meta.get(key);
        if (value !== undefined) void target.meta.put(key, value);
      }
    }),
  );
  await environment.root.close();
}
