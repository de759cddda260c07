// What the registry entry of a removed lane proves about a consumer's position in it. Pure.
import { removalTimeOf, type LaneEntry } from '../../../core/fleet/entries.js';
import type { FollowedLane } from './followed-lane.js';

/** A removal is stamped by the clock of whoever made it. */
const MAX_CLOCK_SKEW_MS = 3_600_000;

/** Whether the consumer wants none of the lane's blocks. */
export function hasEveryBlock({ position }: FollowedLane, entry: LaneEntry): boolean {
  const { finalBlock } = entry;
  if (position.kind === 'time' && removalTimeOf(entry) + MAX_CLOCK_SKEW_MS < position.sinceMs) return true;
  if (finalBlock === undefined || position.kind === 'item') return false;
  if (position.kind === 'height') return position.height > finalBlock.height;
  if (position.kind === 'time') return finalBlock.height === 0;
  return position.height === finalBlock.height && position.hash.startsWith(finalBlock.hashPrefix);
}

/** Whether only blocks without items are left. */
export function hasEveryItem({ position, hasAdvanced }: FollowedLane, { finalBlock }: LaneEntry): boolean {
  const last = finalBlock?.lastItem;
  if (last === undefined) return false;
  if (position.kind === 'time') return last === null || last.timestamp < position.sinceMs;
  const isAbove = position.height > (last?.height ?? 0);
  if (position.kind === 'height') return isAbove;
  // A posted cursor above the last item may belong to blocks that a restore has discarded.
  if (last === null || isAbove) return hasAdvanced;
  return position.hash.startsWith(last.hashPrefix) && (position.kind === 'block' || position.index >= last.index);
}

/** Whether the consumer's last item is provably not in the lane's final chain. */
export function hasLostItem({ position }: FollowedLane, { finalBlock }: LaneEntry): boolean {
  if (position.kind !== 'item' || finalBlock === undefined) return false;
  const { lastItem: last = finalBlock } = finalBlock;
  if (last === null || position.height > last.height) return true;
  return position.height === last.height && !position.hash.startsWith(last.hashPrefix);
}
