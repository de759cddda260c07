// The actual length of a lane's de-duplication window, from the heartbeat of its leader. Pure.
import { factOf } from '../../format/heartbeat/presence.js';
import { medianTime } from '../../protocol/fence.js';
import type { NodeView } from '../../protocol/types.js';

export interface ReportedWindow {
  /** Null while no key has been evicted. */
  lengthMs: number | null;
  limitedByCount: boolean;
}

/** Undefined without a leader, and with a leader whose release does not report it. */
export function reportWindow(views: readonly NodeView[], leader: { id: string } | null): ReportedWindow | undefined {
  const [newest] = views
    .flatMap(({ sequencers }) => sequencers.filter(({ id }) => id === leader?.id))
    .sort((a, b) => b.height - a.height);
  const evictedMs = factOf(newest, 'evictedBlockMs');
  if (evictedMs === undefined) return undefined;
  const nowMs = medianTime(views.map(({ timeMs }) => timeMs));
  return {
    lengthMs: evictedMs === 0 ? null : Math.max(0, Math.round(nowMs - evictedMs)),
    limitedByCount: factOf(newest, 'evictedByCount') === true,
  };
}
