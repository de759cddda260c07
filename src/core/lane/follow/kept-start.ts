// The lowest block that `--keep` wants of a lane that is moving in (docs/DISK.md). The result may be too low, because
// the store trims what it does not want, and never too high, because a store is never backfilled.
import { findTimeStart, TimeTrimmed } from '../../base/time-search.js';
import type { Bound } from '../../base/trimmed.js';
import { BlockUnavailable, type BlockSource } from '../../nodes/block-source.js';
import type { Height } from '../../protocol/types.js';

/**
 * `to` is at or below the lane's head. Undefined for a size, which applies to all lanes together. Throws
 * BlockUnavailable if no source has block `to`.
 */
export async function findKeptStart(
  { unit, amount }: Bound,
  source: BlockSource,
  to: Height,
): Promise<Height | undefined> {
  if (unit === 'bytes') return undefined;
  if (unit === 'blocks') return Math.max(1, to - amount + 1);
  const { timestamp } = await source.readUnanchored(to);
  const timestampAt = async (height: Height): Promise<number> => {
    try {
      return (await source.readUnanchored(height)).timestamp;
    } catch (error) {
      if (!(error instanceof BlockUnavailable)) throw error;
      const { trimmed } = error;
      if (trimmed !== undefined && trimmed.firstHeight > height && trimmed.firstHeight <= to) throw trimmed;
      // An unreadable block counts as wanted.
      return Infinity;
    }
  };
  try {
    return (await findTimeStart({ head: to, preferredFrom: 1, timestampAt }, timestamp - amount)).height;
  } catch (error) {
    // A source that has failed may have older blocks. The copy waits for it before it skips them.
    if (error instanceof TimeTrimmed) return 1;
    throw error;
  }
}
