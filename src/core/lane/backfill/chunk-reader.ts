// Reads a chain downwards, one chunk at a time. A source sends a chunk in ascending order, so the chunk stays in memory
// until its last block has matched the parent hash of the block above it.
import { MIB } from '../../timings/config.js';
import type { CommittedBlock } from '../../ports/ports.js';
import { BlockUnavailable, type BlockSource } from '../../block-source/block-source.js';
import type { Height } from '../../protocol/types.js';

/** Several files of a backup, because the file at each end of a chunk is read twice. */
const TARGET_CHUNK_BYTES = 12 * MIB;
const MAX_CHUNK_BYTES = 2 * TARGET_CHUNK_BYTES;
const BLOCK_OVERHEAD_BYTES = 512;
/** The sizes of older blocks are unknown, so the chunks grow gradually. */
const GROWTH_FACTOR = 8;

class ChunkTooLarge extends Error {}

type Successor = Pick<CommittedBlock, 'height' | 'parent'>;

export class ChunkReader {
  /** The number of blocks in the next request. At least 1. */
  private maxBlocks = GROWTH_FACTOR;

  /**
   * Returns verified blocks that end just below `successor`, and begin no lower than `lowest`. Throws BlockUnavailable
   * only if no source supplies the parent of `successor` itself.
   */
  async readBelow(source: BlockSource, successor: Successor, lowest: Height): Promise<CommittedBlock[]> {
    for (;;) {
      const from = Math.max(lowest, successor.height - this.maxBlocks);
      try {
        return await this.read(source, from, successor);
      } catch (error) {
        if (error instanceof ChunkTooLarge) continue;
        if (!(error instanceof BlockUnavailable) || from === successor.height - 1) throw error;
        const firstHeight = error.trimmed?.firstHeight ?? 0;
        this.maxBlocks = firstHeight > from ? Math.max(1, successor.height - firstHeight) : 1;
      }
    }
  }

  private async read(source: BlockSource, from: Height, { height, parent }: Successor): Promise<CommittedBlock[]> {
    let bytes = 0;
    const onRead = (block: CommittedBlock): undefined => {
      const count = block.height - from + 1;
      bytes = (count === 1 ? 0 : bytes) + block.data.length + BLOCK_OVERHEAD_BYTES;
      if (bytes <= MAX_CHUNK_BYTES || count === 1) return;
      this.maxBlocks = Math.floor(count / 2);
      throw new ChunkTooLarge();
    };
    const blocks: CommittedBlock[] = [];
    for await (const block of source.readAnchored({
      from,
      to: height - 1,
      anchor: parent,
      chunkBytes: Infinity,
      onRead,
    }))
      blocks.push(block);
    this.maxBlocks = Math.ceil(blocks.length * Math.min(GROWTH_FACTOR, TARGET_CHUNK_BYTES / bytes));
    return blocks;
  }
}
