// When a lane's next snapshot is due (docs/EXEC.md, "Snapshots"). A child may block while it writes one, so each
// replica has a slot of its own in the interval, and the lanes of a fleet are spread over it too. Pure.
import { sha256 } from '../../format/chain/sha256.js';
import type { Height } from '../../protocol/types.js';

/** When all replicas are overdue at once, as after a quiet time, they start up to this far apart. */
const OVERDUE_GAP_MS = 10_000;

/** A replica's place among the running replicas of its lane, sorted by id. */
export interface ReplicaRank {
  index: number;
  count: number;
}

export function dueHeight(last: Height, everyBlocks: number, { index, count }: ReplicaRank): Height {
  if (count === 1 || everyBlocks === Infinity) return last + everyBlocks;
  return Math.ceil(nextSlot(last, everyBlocks, Math.floor((everyBlocks * index) / count)));
}

/** By the wall clock. */
export function dueTimeMs(
  { lastMs, nowMs, everyMs }: { lastMs: number; nowMs: number; everyMs: number },
  lane: string,
  { index, count }: ReplicaRank,
): number {
  const laneShare = parseInt(sha256(lane, 'hex').slice(0, 8), 16) / 2 ** 32;
  const dueMs = nextSlot(Math.min(lastMs, nowMs), everyMs, Math.floor(everyMs * (laneShare + index / count)));
  return dueMs >= nowMs ? dueMs : nowMs + index * Math.min(OVERDUE_GAP_MS, everyMs / count);
}

/** Between a half and a whole interval after `last`. A replica that is off its slot is back on it after two steps. */
function nextSlot(last: number, interval: number, offset: number): number {
  const slot = offset + (Math.floor((last - offset) / interval) + 1) * interval;
  return Math.max(slot, last + interval / 2);
}
