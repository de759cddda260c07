// What a sequencer remembers of one lane in its backup. A target that was emptied looks like a new backup of a trimmed
// store, so only this memory shows that blocks were lost (docs/LIMITS.md). Pure.
import type { Height } from '../../protocol/types.js';
import { union, within, without, type Range } from '../ranges.js';

/** The three lists have no height in common. */
export interface SavedRanges {
  /** What the backup held after the last round. */
  held: Range[];
  /** What it held earlier, and neither holds now nor has pruned. */
  lost: Range[];
  /** The losses that an operator has acknowledged. */
  accepted: Range[];
}

export const NOTHING_SAVED: SavedRanges = { held: [], lost: [], accepted: [] };

/** One lane after a round. */
export interface RoundRanges {
  held: Range[];
  /** The losses that the backup's own records show. */
  missing: Range[];
  prunedBelow: Height;
}

export function afterRound(before: SavedRanges, { held, missing, prunedBelow }: RoundRanges): SavedRanges {
  // The blocks above the backup's head are still in the store, and a later round saves them.
  const absent = (ranges: Range[]): Range[] => without(within(ranges, prunedBelow, held.at(-1)?.to ?? Infinity), held);
  const accepted = absent(before.accepted);
  return { held, accepted, lost: without(absent(union(before.held, before.lost, missing)), accepted) };
}

export function acceptLoss({ held, lost, accepted }: SavedRanges): SavedRanges {
  return { held, lost: [], accepted: union(accepted, lost) };
}
