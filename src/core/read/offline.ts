// Reads the blocks of stores and backups while no node is asked.
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from '../ports/public-types.js';
import { advice } from '../errors/steps.js';
import { findTimeStart, isSince } from '../base/time-search.js';
import { BlockTrimmed } from '../ports/trimmed.js';
import type { Cursor } from '../format/chain/cursor.js';
import type { Height } from '../protocol/types.js';
import { BlockSource, BlockUnavailable, type BlockSourceOptions } from '../block-source/block-source.js';
import type { Archive } from './tail-archive.js';

export type LocalArchive = Archive & { first(): Height; head(): Height; backfillTo?(): Height | undefined };

export interface OfflineRange extends Pick<BlockSourceOptions, 'onFailover'> {
  from: Height | 'floor' | 'head';
  to: Height | undefined;
  cursor?: Cursor | undefined;
  /** Replaces `from` by the first block with at least this timestamp. */
  sinceMs?: number | undefined;
  signal?: AbortSignal;
}

/** Hashes are checked, but no node confirms them. `unlinked`: the error for two archives of different chains. */
export async function* readLocal(
  local: readonly LocalArchive[],
  options: OfflineRange,
  unlinked: (why: string) => SeqError,
): AsyncGenerator<CommittedBlock> {
  const { from, to = Infinity, cursor, sinceMs } = options;
  const archives = [...local].sort((a, b) => b.head() - a.head());
  const newest = archives[0]!;
  const other = archives[1];
  const head = newest.head();
  const floor = other && other.head() >= newest.first() - 1 ? Math.min(other.first(), newest.first()) : newest.first();
  if (sinceMs !== undefined) {
    const read: ReadRange = (range) => readLocal(local, { ...options, ...range, sinceMs: undefined }, unlinked);
    const lowest = Math.min(floor, newest.backfillTo?.() ?? floor);
    return yield* readSince(read, { floor: lowest, head, preferredFrom: newest.first() }, sinceMs);
  }
  const first = Math.max(1, from === 'floor' ? floor : from === 'head' ? head : from);
  if (cursor && cursor.height > head) throw notInArchive(newest, cursor);
  let parent: string | undefined;
  const last = Math.min(to, head);
  const blocks = other
    ? readBoth(newest, other, { ...options, first, last }, unlinked)
    : newest.read(first, last, options.signal);
  for await (const block of blocks) {
    if (block.height === cursor?.height && block.hash !== cursor.hash)
      throw notInArchive(block.height < newest.first() ? (other ?? newest) : newest, cursor);
    options.signal?.throwIfAborted();
    if (block.parent !== (parent ?? block.parent))
      throw unlinked(`block ${block.height} does not follow the block below it`);
    parent = block.hash;
    yield block;
  }
}

type ReadRange = (range: { from: Height; to?: Height }) => AsyncIterable<CommittedBlock>;

async function* readSince(
  read: ReadRange,
  { floor, head, preferredFrom }: { floor: Height; head: Height; preferredFrom: Height },
  sinceMs: number,
): AsyncGenerator<CommittedBlock> {
  const timestampAt = async (height: Height): Promise<number> => {
    if (height >= floor) for await (const block of read({ from: height, to: height })) return block.timestamp;
    throw new BlockTrimmed(height, floor, 'the store or backup', {
      why: 'the older blocks were never copied into the given store or backup, or were deleted from it later',
    });
  };
  const start = await findTimeStart({ head, preferredFrom, timestampAt }, sinceMs);
  for await (const block of read({ from: start.height })) if (isSince(start, block)) yield block;
}

/** Without nodes, the archive with the highest head defines the chain. The other one supplies what that one lacks. */
async function* readBoth(
  newest: LocalArchive,
  other: LocalArchive,
  options: BlockSourceOptions & { first: Height; last: Height },
  unlinked: (why: string) => SeqError,
): AsyncGenerator<CommittedBlock> {
  const { first, last, signal } = options;
  let next = first;
  // Older history is not anchored first, because that would read a whole backup in order to print one block.
  if (next < newest.first() && next >= other.first() && next <= other.head())
    for await (const block of other.read(next, Math.min(last, other.head(), newest.first() - 1), signal)) {
      yield block;
      next += 1;
    }
  try {
    if (next > last) return;
    for await (const block of newest.read(next, last, signal)) {
      yield block;
      next += 1;
    }
  } catch (cause) {
    // The other archive may hold an abandoned chain, so a replacement must link up to the head.
    const source = new BlockSource([newest, other], options);
    const top = await source.find(newest.head(), () => true);
    if (top === undefined) throw cause;
    try {
      yield* source.readAnchored({ from: next, to: top.block.height, anchor: top.block.hash, last });
    } catch (error) {
      if (!(error instanceof BlockUnavailable)) throw error;
      if (error.faults.some(({ kind }) => kind === 'conflict')) throw unlinked(error.message);
      throw error.faults.find(({ kind }) => kind === 'failed')?.error ?? error.trimmed ?? cause;
    }
  }
}

/** No proof that the cursor is lost: the store or backup may be old, or of another chain. */
function notInArchive({ name }: Archive, { height }: Cursor): SeqError {
  return new SeqError({
    code: 'HEIGHT_NOT_FOUND',
    message: `${name} does not have the block that the cursor refers to at height ${height}`,
    why:
      'the source ends below that height or holds a different block there, and with --offline no node ' +
      'can confirm the chain',
    changed: 'nothing',
    next: [advice('specify the cluster, and leave out --offline')],
  });
}
