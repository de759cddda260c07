// Proves a range of blocks by the hash of its last one (docs/PROTOCOL.md section 7). No block is handed out before the
// chain has been followed to that anchor. A long range is read twice: the first reading keeps one hash for each piece,
// and the second hands a piece out once it ends in that hash. So memory does not grow with the range.
import { BelowBackup, BlockTrimmed } from '../base/trimmed.js';
import type { CommittedBlock } from '../base/ports.js';
import type { Hash, Height } from '../protocol/types.js';

/** Blocks from…to in order, each with a checked hash. It may end early. */
export type ReadBlocks = (from: Height, to: Height) => AsyncIterable<CommittedBlock>;

export interface RangeToProve {
  /** The block before the first wanted one. `null`: the first block is taken with the parent that it names. */
  after: { height: Height; hash: Hash | null };
  to: Height;
  anchor: Hash;
  /** The payload bytes of one piece. */
  pieceBytes?: number | undefined;
  /** When the source has trimmed a block since the first reading, go on at its new first block if this allows it. */
  maySkipTo?(first: Height): boolean;
  /** Makes the error for a source whose chain is another one. */
  mismatch(what: string, why: string): Error;
}

const PIECE_BYTES = 32 * 1024 * 1024;
/** What a block takes in memory besides its payload. */
const BLOCK_BYTES = 512;

export async function* provenRange(read: ReadBlocks, range: RangeToProve): AsyncGenerator<CommittedBlock> {
  const { to, anchor, pieceBytes = PIECE_BYTES, mismatch } = range;
  const ends = new Map<Height, Hash>();
  let piece: CommittedBlock[] = [];
  let bytes: number = 0;
  for await (const block of linked(read, range.after, range)) {
    if (ends.size === 0) piece.push(block);
    bytes += block.data.length + BLOCK_BYTES;
    if (block.height === to && block.hash !== anchor)
      throw mismatch(
        `its block ${to} has hash ${block.hash.slice(0, 12)}…, expected ${anchor.slice(0, 12)}…`,
        'the nodes have committed a different block at that height',
      );
    if (bytes < pieceBytes || block.height === to) continue;
    ends.set(block.height, block.hash);
    piece = [];
    bytes = 0;
  }
  if (ends.size === 0) return yield* piece;
  ends.set(to, anchor);
  for (let { after } = range; after.height < to;) {
    piece = [];
    try {
      for await (const block of linked(read, after, range)) {
        piece.push(block);
        const end = ends.get(block.height);
        if (end === undefined) continue;
        if (end !== block.hash)
          throw mismatch(`its block ${block.height} changed between two reads`, 'a committed block must never change');
        yield* piece.splice(0);
        after = block;
      }
    } catch (error) {
      const first = error instanceof BlockTrimmed ? error.firstHeight : 0;
      if (first <= after.height + 1 || first > to || !range.maySkipTo?.(first)) throw error;
      after = { height: first - 1, hash: null };
    }
  }
}

async function* linked(
  read: ReadBlocks,
  after: RangeToProve['after'],
  { to, mismatch }: RangeToProve,
): AsyncGenerator<CommittedBlock> {
  let { height, hash } = after;
  if (height >= to) return;
  for await (const block of read(height + 1, to)) {
    if (block.height !== height + 1 || block.parent !== (hash ?? block.parent))
      throw mismatch(
        `block ${block.height} does not link to block ${height}`,
        'the block belongs to a different chain',
      );
    ({ height, hash } = block);
    yield block;
    if (height === to) return;
  }
  throw new Error(`the source ended at block ${height}, before block ${to}`);
}

/**
 * One source made of several: each goes on where another has ended, as a store goes on behind its backup. When none has
 * the next block, it throws what they threw: of BLOCK_TRIMMED errors, the one with the lowest first block.
 */
export function joined(sources: readonly ReadBlocks[]): ReadBlocks {
  return async function* (from, to) {
    const errors: unknown[] = [];
    for (let at = 0, next = from, fruitless = 0; fruitless < sources.length; at++, fruitless++) {
      try {
        for await (const block of sources[at % sources.length]!(next, to)) {
          yield block;
          if (++next > to) return;
          errors.length = 0;
          fruitless = 0;
        }
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw lowestTrimmed(errors) ?? errors[0];
  };
}

/** If a backup lacked the block too, the error says so, and still names the lowest first block of all sources. */
export function lowestTrimmed(errors: readonly unknown[]): BlockTrimmed | undefined {
  const [lowest] = errors
    .filter((error) => error instanceof BlockTrimmed)
    .sort((a, b) => a.firstHeight - b.firstHeight);
  const backup = errors.find((error) => error instanceof BelowBackup);
  return lowest && backup?.height === lowest.height
    ? new BelowBackup(lowest.height, lowest.firstHeight, backup.target)
    : lowest;
}
