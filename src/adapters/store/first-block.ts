// Where a chain begins in its store (docs/DISK.md). The first height moves in one transaction, together with the format
// of a trimmed chain. Records below it are garbage that no reader sees, and are removed in bounded transactions.
// So `kill -9` at any moment leaves a whole chain from the first height to the head.
import { invariant } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import type { BackfillState, StoreBackfill } from '../../core/ports/store-backfill.js';
import { keyNamesOf } from '../../core/format/chain/items.js';
import type { Height } from '../../core/protocol/types.js';
import { putBackfill, readBackfill } from './records/backfill-record.js';
import {
  META,
  putBlock,
  readAbout,
  readFirst,
  readHeader,
  written,
  type ChainFile,
  type Writes,
} from './chain-file.js';
import { FORMAT_VERSION, TRIMMED_FORMAT, headerOf, heightKey, heightOfKey } from './records/records.js';
import { recordKeys } from './records/stored-history.js';

/** A commit may have to wait for one such transaction. */
const AT_ONCE = { blocks: 2000, bytes: 32 * 1024 * 1024 };
/**
 * LMDB leaves pages half empty when keys arrive in front of the existing ones. So the blocks are inserted in two
 * passes, and the second one fills the pages of the first. It has slightly fewer blocks, so that no page splits again.
 */
const isInFirstPass = ({ height }: CommittedBlock): boolean => (height % 11) % 2 === 0;

interface ChainHooks {
  isClosed(): boolean;
  /** Makes sure that the file can grow. Returns the function that ends the reservation. */
  reserve(bytes: number): () => void;
  onPrepended(): void;
}

export class FirstBlock implements StoreBackfill {
  height: Height;
  state: BackfillState | undefined;
  /** Resolves when the moves that were asked for so far have ended. */
  moving: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly file: ChainFile,
    private readonly dir: string,
    private readonly chain: ChainHooks,
  ) {
    this.height = readFirst(file);
    this.state = readBackfill(file);
  }

  /** Readers of this process see the new height at once. Throws SeqError STORE_WRITE_FAILED. */
  raise(height: Height): Promise<void> {
    if (height > this.height) this.state = undefined;
    this.height = Math.max(this.height, height);
    return this.inTurn(() => this.removeBelow());
  }

  /** For a chain that gives up all its blocks. Its backfill must have ended. */
  beginAt(height: Height, target: Height = height): Writes {
    return this.writesOf(height, { target, isSuspended: false });
  }

  prepend(blocks: readonly CommittedBlock[]): Promise<void> {
    const isLinked = blocks.every(({ parent }, at) => at === 0 || parent === blocks[at - 1]!.hash);
    invariant(isLinked, 'I5: the blocks of a backfill do not link to each other');
    return this.changeBackfill(async ({ target }) => {
      if (blocks.at(-1)?.hash !== readHeader(this.file, this.height)?.parent) return;
      await this.commit(this.writesOf(blocks[0]!.height, { target, isSuspended: false }), blocks);
      if (!this.chain.isClosed()) this.chain.onPrepended();
    });
  }

  suspend(options?: { awaitsSource: boolean }): Promise<void> {
    const suspension = { isSuspended: true, ...(options?.awaitsSource && { awaitsSource: true as const }) };
    return this.changeBackfill(({ target }) => this.commit(this.writesOf(this.height, { target, ...suspension })));
  }

  end(): Promise<void> {
    return this.changeBackfill(() => this.commit(this.writesOf(this.height, undefined)));
  }

  private changeBackfill(change: (state: BackfillState) => Promise<void>): Promise<void> {
    return this.inTurn(async () => {
      if (this.state !== undefined && !this.chain.isClosed()) await change(this.state);
    });
  }

  private inTurn(move: () => Promise<void>): Promise<void> {
    const moved = this.moving.then(move);
    this.moving = moved.catch(() => undefined);
    return moved;
  }

  private async commit({ put, done }: Writes, blocks: readonly CommittedBlock[] = []): Promise<void> {
    const { file } = this;
    const release = this.chain.reserve(blocks.reduce((sum, { data }) => sum + data.length, 0));
    const transaction = file.root.batch(() => {
      for (const block of [...blocks.filter(isInFirstPass), ...blocks.filter((one) => !isInFirstPass(one))])
        putBlock(file, headerOf(block, keyNamesOf(block.data).length), block.data);
      put();
    });
    await written(this.dir, transaction).finally(release);
    // After a trim in the meantime, the next move removes these blocks again.
    if (this.state !== undefined) done();
  }

  private writesOf(height: Height, backfill: BackfillState | undefined): Writes {
    const { file, dir } = this;
    const state = backfill !== undefined && backfill.target < height ? backfill : undefined;
    return {
      put: () => {
        const about = readAbout(file, dir)!;
        const format = height === 1 ? FORMAT_VERSION : TRIMMED_FORMAT;
        if (about.format <= TRIMMED_FORMAT && about.format !== format)
          void file.meta.put(META.about, Buffer.from(JSON.stringify({ ...about, format })));
        if (height === 1) for (const key of [META.first, META.keysWholeAt]) void file.meta.remove(key);
        else void file.meta.put(META.first, Buffer.from(String(height)));
        putBackfill(file, height, state);
      },
      done: () => {
        this.height = height;
        this.state = state;
      },
    };
  }

  private async removeBelow(): Promise<void> {
    const { file } = this;
    while (!this.chain.isClosed()) {
      const garbage = this.garbage();
      // Not by the heights of the garbage: a store may hold history records of blocks that are gone.
      const records = recordKeys(file, { above: 0, below: this.height, limit: AT_ONCE.blocks });
      if (garbage.length === 0 && records.length === 0) return;
      const transaction = file.root.batch(() => {
        this.writesOf(this.height, this.state).put();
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
