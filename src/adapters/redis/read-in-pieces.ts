// A server's client-output-buffer-limit, or a proxy, ends the connection instead of passing a long answer. Such a read
// is done again in smaller pieces (docs/PROTOCOL.md section 7). The stream may change between two pieces, and a seam
// must never look like damage: pieces count only when they come from one incarnation and link to each other.
import type { Accepted, EntriesRead, NodeReply } from '../../core/protocol/types.js';
import { isCut, unknown } from './connection.js';

/** Reads at most `count` entries of the range, in ascending order. `afterId` '': from its start. */
type ReadPiece = (afterId: string, count: number) => Promise<NodeReply<EntriesRead>>;

/** At most `limit` entries, in one piece if that passes. Unknown when a single entry does not pass. */
export async function readInPieces(limit: number, read: ReadPiece): Promise<NodeReply<EntriesRead>> {
  let whole: Accepted<EntriesRead> | null = null;
  for (let count = limit, left = limit; ; count = Math.min(count, left)) {
    const piece = await read(whole?.value.lastId ?? '', count);
    if (piece.outcome !== 'accepted') {
      if (!isCut(piece) || count === 1) return piece;
      count = Math.floor(count / 2);
      continue;
    }
    whole = whole === null ? piece : joined(whole, piece);
    if (whole === null)
      return unknown(
        'call',
        'a long read was cut off, and the smaller reads that replaced it returned blocks that do not ' +
          'link to each other',
      );
    left -= count;
    if (left === 0 || piece.value.entries.length + piece.value.damaged.length < count) return whole;
  }
}

function joined(before: Accepted<EntriesRead>, piece: Accepted<EntriesRead>): Accepted<EntriesRead> | null {
  if (piece.incarnation !== before.incarnation) return null;
  const a = before.value;
  const b = piece.value;
  if (b.lastId === '') return before;
  if (b.entries[0] === undefined || b.entries[0].parent !== a.entries.at(-1)?.hash) return null;
  return { ...piece, value: { ...b, entries: [...a.entries, ...b.entries], damaged: [...a.damaged, ...b.damaged] } };
}
