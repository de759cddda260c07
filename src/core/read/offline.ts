// Reads the blocks of stores and backups while no node is asked.
import { SeqError } from '../base/errors.js';
import type { CommittedBlock } from '../base/public-types.js';
import { advice } from '../base/steps.js';
import type { Cursor } from '../format/cursor.js';
import type { Height } from '../protocol/types.js';
import { together, type Archive } from './tail-archive.js';

export type LocalArchive = Archive & { first(): Height; head(): Height };

export interface OfflineRange {
  from: Height | 'floor' | 'head';
  to: Height | undefined;
  cursor?: Cursor | undefined;
  signal?: AbortSignal;
}

/** Hashes are checked, but no node confirms them. `unlinked`: the error for two archives of different chains. */
export async function* readLocal(
  local: readonly LocalArchive[],
  options: OfflineRange,
  unlinked: (why: string) => SeqError,
): AsyncGenerator<CommittedBlock> {
  const { from, to = Infinity, cursor } = options;
  const archives = [...local].sort((a, b) => b.head() - a.head());
  const newest = archives[0]!;
  const other = archives[1];
  const head = newest.head();
  const floor = other && other.head() >= newest.first() - 1 ? Math.min(other.first(), newest.first()) : newest.first();
  const first = Math.max(1, from === 'floor' ? floor : from === 'head' ? head : from);
  if (cursor && cursor.height > head) throw notInArchive(newest, cursor);
  let parent: string | undefined;
  const archive = first < newest.first() ? together(archives) : newest;
  for await (const block of archive.read(first, Math.min(to, head), options.signal)) {
    if (block.height === cursor?.height && block.hash !== cursor.hash) throw notInArchive(archive, cursor);
    options.signal?.throwIfAborted();
    if (block.parent !== (parent ?? block.parent))
      throw unlinked(`block ${block.height} does not follow the block below it`);
    parent = block.hash;
    yield block;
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
