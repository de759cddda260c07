// Finds where a read from a time begins, for `stream tail`, the HTTP feeds and the client. A binary search is exact,
// because a block's timestamp is never below its parent's (I5). Many blocks may have the same timestamp.
import type { Height } from '../protocol/types.js';
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from '../ports/ports.js';
import { advice, seq } from '../errors/steps.js';
import { BlockPending } from '../ports/store-backfill.js';
import { BlockTrimmed } from '../ports/trimmed.js';

export interface TimestampSource {
  head: Height;
  /** Lower blocks come from a slower source or are gone, so they are requested only if the answer depends on them. */
  preferredFrom: Height;
  /** Throws BlockTrimmed or BlockPending below the available history. Any other error ends the search. */
  timestampAt(height: Height): Promise<number>;
}

export interface TimeStart {
  sinceMs: number;
  /** The last block before the time if `isBefore`, and otherwise the first block of the retained history. */
  height: Height;
  isBefore: boolean;
}

/** The requested time is before the first block that can be read. */
export class TimeTrimmed extends BlockTrimmed {
  constructor(
    { firstHeight, why }: BlockTrimmed,
    readonly firstTimestamp: number,
  ) {
    super(firstHeight - 1, firstHeight, 'the available history', {
      message:
        'the requested time is before the available history, which begins at ' +
        `${new Date(firstTimestamp).toISOString()} with block ${firstHeight}`,
      why,
      next: [advice('read from that time or later, or from a sequencer, store or backup that has the older blocks')],
    });
  }

  override get facts(): Record<string, number> {
    return { ...super.facts, firstTimestamp: this.firstTimestamp };
  }
}

/** Reads about log2(blocks) timestamps on each side of `preferredFrom`. Throws TimeTrimmed or BlockPending. */
export async function findTimeStart(source: TimestampSource, sinceMs: number): Promise<TimeStart> {
  const { head, preferredFrom } = source;
  const aboveHead = { height: head + 1, timestamp: Infinity };
  let low = 1;
  let high = aboveHead;
  /** Set while the block below `low` cannot be read, and is not known to be older than the time. */
  let missing: BlockTrimmed | BlockPending | undefined;
  while (low < high.height) {
    const from = preferredFrom < high.height ? Math.max(low, preferredFrom) : low;
    const height = Math.floor((from + high.height) / 2);
    try {
      const timestamp = await source.timestampAt(height);
      if (timestamp >= sinceMs) high = { height, timestamp };
      else {
        low = height + 1;
        missing = undefined;
      }
    } catch (error) {
      if (!(error instanceof BlockTrimmed || error instanceof BlockPending)) throw error;
      low = error instanceof BlockTrimmed ? error.firstHeight : height + 1;
      if (low <= height || low > head) throw error;
      missing = error;
      // Trimming has overtaken the search.
      if (low > high.height) high = aboveHead;
    }
  }
  if (missing && !(missing instanceof BlockTrimmed)) throw missing;
  if (missing && high.timestamp > sinceMs) throw new TimeTrimmed(missing, high.timestamp);
  const isBefore = low > 1 && !missing;
  return { sinceMs, height: isBefore ? low - 1 : low, isBefore };
}

/**
 * Whether to deliver a block of a read that began at `start.height`. That first block verifies the search, whose source
 * may have held another chain. Later blocks are too old if the time was above the source's head.
 */
export function isSince(start: TimeStart, { height, timestamp }: CommittedBlock): boolean {
  if (timestamp < start.sinceMs) return false;
  if (!start.isBefore || height !== start.height) return true;
  throw new SeqError({
    code: 'CHAIN_MISMATCH',
    message: `block ${height} has a later timestamp than the search for the start time found`,
    why: 'two sources hold different chains, so starting here could skip blocks',
    changed: 'nothing',
    next: [seq('stream verify'), advice('leave out any store, backup or peer from before a recovery')],
  });
}
