// For how long a lane has committed nothing, although it should. An idle lane of a fleet makes no blocks, so the
// renewal of a healthy leader's lease counts as progress too. Pure.
import type { LaneRow } from '../../core/inspect/survey/overview.js';
import { age } from '../text.js';

export interface Progress {
  height: number | null;
  /** The time of the last commit or renewal, on the monotonic clock. */
  at: number;
  isStopped: boolean;
  /** The time without commits. The reading that finds them resumed has the whole gap, and later ones have 0. */
  stoppedMs: number;
}

/** A time without commits that the watch has seen end. */
export interface Outage {
  /** The leader that ended it. */
  leader: string;
  /** The wall time of the reading that found the commits resumed. */
  endWall: number;
  stoppedMs: number;
}

/** A busy host delays a block by this much without any fault. */
const MIN_OVERDUE_MS = 1000;

/** Undefined while the watch cannot tell whether the lane commits. */
export function nextProgress(
  before: Progress | undefined,
  { verdict, height, renewal }: Pick<LaneRow, 'verdict' | 'height' | 'renewal'>,
  now: number,
): Progress | undefined {
  const hasGrown = height !== null && height > (before?.height ?? Infinity);
  if (verdict === 'UNKNOWN' && !hasGrown) return undefined;
  const renewedAt = now - (renewal?.ageMs ?? 0);
  const isBlocked = verdict === 'CRIT' && !hasGrown;
  const at = isBlocked ? (before?.at ?? renewedAt) : renewedAt;
  const isStopped = renewal ? now - at > renewal.intervalMs + MIN_OVERDUE_MS : isBlocked;
  const stoppedMs = before?.isStopped ? now - before.at : isStopped ? now - at : 0;
  // Without a quorum, the nodes show less than was committed.
  return { height: isBlocked ? (before?.height ?? height) : height, at, isStopped, stoppedMs };
}

/** The end of a sentence about a new leader. '' if no commit was overdue. */
export function outageText(stoppedMs: number): string {
  return stoppedMs === 0 ? '' : `, after about ${age(stoppedMs)} without commits`;
}
