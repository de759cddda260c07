// Gives out blocks of the file only when their bytes match their hash (docs/PROTOCOL.md section 7). A disk may flip a
// bit without reporting an error. Every reader of the store reads here: nodes, feeds, peers and children get a right
// block or none. The height of a damaged block is remembered until the block is repaired.
import { blockHash } from '../../../core/format/chain/block.js';
import { keyNamesOf } from '../../../core/format/chain/items.js';
import type { FetchBlock } from '../../../core/ports/peer-port.js';
import type { CommittedBlock, DamagedBlock } from '../../../core/ports/ports.js';
import type { Block, Hash, Height } from '../../../core/protocol/types.js';
import { commitReason, lastHeight, putBlock, readBlock, readHeader, written, type ChainFile } from '../chain-file.js';
import { headerOf, type StoredHeader } from '../records/records.js';
import { hasOutsideCause, lmdbSays } from '../store-errors.js';

/** Replaces a damaged head block with a copy that has the hash in the stored header. Throws STORE_WRITE_FAILED. */
export async function repairHead(file: ChainFile, dir: string, fetch: FetchBlock): Promise<void> {
  const blocks = new ProvenBlocks(file);
  const header = blocks.header(lastHeight(file));
  if (header === undefined || blocks.read(header.height) !== undefined) return;
  const copy = await fetch(header.height, header.hash);
  if (copy !== undefined && blocks.proves(copy, undefined)) await written(dir, blocks.repair(copy));
}

export class ProvenBlocks {
  private readonly known = new Map<Height, DamagedBlock>();

  constructor(
    private readonly file: ChainFile,
    private readonly found: (damaged: DamagedBlock) => void = () => {},
  ) {}

  /** The damaged blocks that were found and not repaired, by height. */
  get damaged(): ReadonlyMap<Height, DamagedBlock> {
    return this.known;
  }

  /** A block that the store must hold. undefined when it is damaged. */
  read(height: Height): CommittedBlock | undefined {
    let why: string;
    try {
      const block = readBlock(this.file, height);
      if (block !== undefined && blockHash(block) === block.hash) return block;
      why =
        block === undefined
          ? "the block's record is missing or cannot be read"
          : "the block's bytes do not match its hash";
    } catch (error) {
      why = lmdbSays(error);
      // LMDB fails every later read of a transaction that has met a damaged page.
      this.file.root.resetReadTxn();
    }
    const damaged = { ...this.known.get(height), height, why };
    const first = !this.known.has(height);
    this.known.set(height, damaged);
    if (first) this.found(damaged);
    return undefined;
  }

  /**
   * Is this the block that was stored at its height? Two records name its hash: its own header, and the next block,
   * whose parent it is. Damage never turns a hash into that of another block, so one of the two is enough.
   */
  proves(block: Block, above: Hash | undefined): boolean {
    return blockHash(block) === block.hash && (block.hash === this.header(block.height)?.hash || block.hash === above);
  }

  /** The header as it is on disk, right or wrong. */
  header(height: Height): StoredHeader | undefined {
    try {
      return readHeader(this.file, height);
    } catch {
      return undefined; // A header that LMDB cannot read names no hash.
    }
  }

  /** Blocks below this height have left the store, and need no repair. */
  forgetBelow(first: Height): void {
    for (const height of this.known.keys()) if (height < first) this.known.delete(height);
  }

  /** Stores a block that `proves` has accepted. Rejects as LMDB does. */
  async repair(block: CommittedBlock): Promise<void> {
    const header = headerOf(block, keyNamesOf(block.data).length);
    // No hash covers the epoch. The stored epoch is kept where the rest of its header is right.
    const former = this.header(block.height);
    if (former?.hash === block.hash && former.parent === block.parent && former.timestamp === block.timestamp)
      header.epoch = former.epoch;
    const { height } = block;
    try {
      await this.file.root.batch(() => putBlock(this.file, header, block.data));
    } catch (error) {
      const reason = await commitReason(error);
      const damaged = this.known.get(height);
      // LMDB copies a page before it changes it, so it cannot write past one that is damaged.
      if (damaged && !hasOutsideCause(reason)) this.known.set(height, { ...damaged, isUnrepairable: true });
      throw reason;
    }
    this.known.delete(height);
  }
}
