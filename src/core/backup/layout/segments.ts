// Blocks that follow each other, as a segment and a round hold them: the parent's hash, and then each block's
// timestamp (8 bytes), epoch (8), size (4) and payload. A block's hash follows from these.
import type { CommittedBlock } from '../../ports/ports.js';
import { blockHash } from '../../format/chain/block.js';
import { readU64, writeU64 } from '../../format/chain/u64.js';
import type { Hash, Height } from '../../protocol/types.js';
import { SEGMENT_BYTES, digestOf, digits, fileOf, pack, segmentsFrom, shortHash, unpack } from './files.js';
import type { NewFile, SegmentFile } from './files.js';
import type { Range } from '../ranges.js';
import type { BackupTarget } from '../target.js';

const RECORD_BYTES = 20;
const PARENT_BYTES = 32;
/** Shared by all empty blocks. A view would keep their whole file in memory. */
const NO_DATA = Buffer.alloc(0);
/** What a block weighs besides its payload. Empty blocks count for what they take in memory. */
export const BLOCK_WEIGHT: number = 16 * RECORD_BYTES;
/** Segments are merged up to this weight. Two full ones are above it, and a full one and a small one below. */
export const MERGED_BYTES: number = 1.75 * SEGMENT_BYTES;
const MOST_BLOCKS = Math.ceil(MERGED_BYTES / BLOCK_WEIGHT);
/** A byte of the gzip header's time, which no reader uses. It is 1 in a segment that a prune has cut (merge.ts). */
const CUT_AT = 4;

export const isCut = (bytes: Buffer): boolean => bytes[CUT_AT] === 1;

/** Collects blocks in their stored form, which takes far less memory than the blocks themselves. */
export class BlockRun {
  readonly from: Height;
  to: Height;
  /** Of block `to`. */
  hash: Hash;
  timestamp = 0;
  weight = 0;
  private buffer = Buffer.allocUnsafeSlow(256);
  private length: number;

  constructor(
    readonly folder: string,
    { height, parent }: CommittedBlock,
  ) {
    this.from = height;
    this.to = height - 1;
    this.hash = parent;
    this.length = this.buffer.write(parent, 'hex');
  }

  get plain(): Buffer {
    return this.buffer.subarray(0, this.length);
  }

  /** The block follows the last one. */
  add({ height, hash, timestamp, epoch, data }: CommittedBlock): void {
    const length = this.length + RECORD_BYTES + data.length;
    if (length > this.buffer.length) {
      const larger = Buffer.allocUnsafeSlow(length + Math.min(length, SEGMENT_BYTES / 2));
      larger.set(this.plain);
      this.buffer = larger;
    }
    let at = writeU64(this.buffer, timestamp, this.length);
    at = writeU64(this.buffer, epoch, at);
    at = this.buffer.writeUInt32BE(data.length, at);
    this.buffer.set(data, at);
    this.length = length;
    this.weight += data.length + BLOCK_WEIGHT;
    this.to = height;
    this.hash = hash;
    this.timestamp = timestamp;
  }

  async segment({ cut = false } = {}): Promise<NewFile> {
    const bytes = await pack(this.plain);
    bytes[CUT_AT] = Number(cut);
    const range = `${segmentsFrom(this.folder, this.from)}-${digits(this.to, 16)}`;
    return { name: `${range}-${shortHash(this.hash)}-${await digestOf(bytes)}.gz`, bytes };
  }
}

/** The blocks, each with its computed hash, or what is wrong with them. */
export function decodeBlocks({ from, to, ends }: Range & { ends?: string }, plain: Buffer): CommittedBlock[] | string {
  const blocks: CommittedBlock[] = [];
  let parent = plain.toString('hex', 0, PARENT_BYTES);
  for (let at = PARENT_BYTES; at + RECORD_BYTES <= plain.length;) {
    const height = from + blocks.length;
    const timestamp = readU64(plain, at);
    const epoch = readU64(plain, at + 8);
    const end = at + RECORD_BYTES + plain.readUInt32BE(at + 16);
    const data = end === at + RECORD_BYTES ? NO_DATA : plain.subarray(at + RECORD_BYTES, end);
    const hash = blockHash({ height, parent, timestamp, data });
    blocks.push({ height, parent, timestamp, data, hash, epoch });
    parent = hash;
    at = end;
  }
  const isWhole = blocks.at(-1)?.height === to && shortHash(parent) === ends;
  return isWhole ? blocks : "the hash of the file's last block does not match the file name";
}

export async function decodeSegment(file: SegmentFile, bytes: Buffer): Promise<CommittedBlock[] | string> {
  const plain = await unpack(file.name, bytes);
  return typeof plain === 'string' ? plain : decodeBlocks(file, plain);
}

/** The hash that these blocks give to a height, which may be the one below them. */
export function hashIn(blocks: readonly CommittedBlock[], height: Height): Hash | undefined {
  const first = blocks[0]!;
  return height === first.height - 1 ? first.parent : blocks[height - first.height]?.hash;
}

/** The segments of a chain that begin at `from` or above, in the order of their first heights. */
export async function* listSegments(target: BackupTarget, folder: string, from: Height): AsyncGenerator<SegmentFile> {
  for await (const listed of target.list(`${folder}/0`, segmentsFrom(folder, from))) {
    const file = fileOf(listed);
    if (file?.kind === 'segment') yield file;
  }
}

/** No segment that holds this block begins lower. */
export const lowestStartFor = (height: Height): Height => Math.max(0, height - MOST_BLOCKS);
