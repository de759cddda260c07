// Where a chain begins in its store (docs/DISK.md). The first height moves in one transaction, together with the format
// that earlier releases refuse. Records below it are garbage that no reader sees, and are removed in bounded
// transactions. So `kill -9` at any moment leaves a whole chain from the first height to the head.
import type { Height } from '../../protocol/types.js';
import { META, readAbout, readFirst, readHeader, written, type ChainFile } from './chain-file.js';
import { TRIMMED_FORMAT, heightKey, heightOfKey } from './records.js';
import { recordKeys } from './stored-history.js';

/** A commit may have to wait for one such transaction. */
const AT_ONCE = { blocks: 2000, bytes: 32 * 1024 * 1024 };

export class FirstBlock {
  height: Height;
  /** Resolves when the moves that were asked for so far have ended. */
  moving: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly file: ChainFile,
    private readonly dir: string,
    private readonly isClosed: () => boolean,
  ) {
    this.height = readFirst(file);
  }

  /** Readers of this process see the new height at once. Throws SeqError STORE_WRITE_FAILED. */
  raise(height: Height): Promise<void> {
    this.height = Math.max(this.height, height);
    const moved = this.moving.then(() => this.removeBelow());
    this.moving = moved.catch(() => undefined);
    return moved;
  }

  /** Call it inside a transaction. */
  record(height: Height): void {
    const { file, dir } = this;
    const about = readAbout(file, dir)!;
    if (about.format < TRIMMED_FORMAT)
      void file.meta.put(META.about, Buffer.from(JSON.stringify({ ...about, format: TRIMMED_FORMAT })));
    void file.meta.put(META.first, Buffer.from(String(height)));
  }

  private async removeBelow(): Promise<void> {
    const { file } = this;
    while (!this.isClosed()) {
      const garbage = this.garbage();
      // Not by the heights of the garbage: an earlier release trims blocks, and leaves their history records.
      const records = recordKeys(file, { above: 0, below: this.height, limit: AT_ONCE.blocks });
      if (garbage.length === 0 && records.length === 0) return;
      const transaction = file.root.batch(() => {
        this.record(this.height);
        for (const key of records) void file.meta.remove(key);
        for (const key of garbage) {
          void file.blocks.remove(key);
          void file.headers.remove(key);
        }
      });
      await written(this.dir, transaction);
    }
  }

  /** The keys of the lowest records below the first height. */
  private garbage(): Buffer[] {
    const lowest = this.file.headers.firstKey();
    const keys: Buffer[] = [];
    let bytes = 0;
    for (let at = lowest ? heightOfKey(lowest) : this.height; at < this.height; at++) {
      if (keys.length >= AT_ONCE.blocks || bytes >= AT_ONCE.bytes) break;
      keys.push(heightKey(at));
      const header = readHeader(this.file, at);
      // A store that has begun anew has no records between its old head and its first block.
      if (header === undefined) break;
      bytes += header.size;
    }
    return keys;
  }
}
