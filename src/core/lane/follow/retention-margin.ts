// Warns when a follower is about to fall out of the range that the nodes retain (docs/PROTOCOL.md section 7). Below
// that range only a peer has the blocks that it needs. The warning comes while there is still time, once an episode. It
// ends only with room to spare, so that a follower at the edge does not warn again and again.
import { factOf } from '../../format/heartbeat/presence.js';
import type { Height, NodeView } from '../../protocol/types.js';

export type RetentionMargin = 'inside' | 'falling' | 'outside';

/** Every follower is sometimes this many blocks behind. */
const LEAST_LAG = 10;
const WARN_SHARE = 1 / 4;
const CALM_SHARE = 1 / 2;

/** How many more blocks the nodes will take before their floor moves past this follower's store (I20). */
export function spareBlocksFor(id: string, mine: Height, views: readonly NodeView[]): number {
  const others = views.flatMap(({ sequencers }) => sequencers).filter((one) => one.id !== id);
  const leader = others.find(({ role }) => role === 'leader');
  // Only a leader trims.
  if (leader === undefined) return views.every(({ lock }) => lock === null) ? Infinity : 0;
  // The leader waits only for the standby that is furthest ahead.
  if (others.some((one) => one.role === 'follower' && one.id !== leader.id && one.height > mine)) return 0;
  return Math.max(0, factOf(leader, 'spareBlocks') ?? 0);
}

/** `mine` is the store's head. `floor` and `head` are those of the nodes that hold more, 0 when no node does. */
export function retentionMargin(
  before: RetentionMargin,
  mine: Height,
  nodes: { floor: Height; head: Height },
  spareBlocks = 0,
): RetentionMargin {
  if (nodes.head <= mine) return 'inside';
  if (mine < nodes.floor) return 'outside';
  if (nodes.head - mine < LEAST_LAG) return 'inside';
  const share = 1 - (nodes.head - mine) / (nodes.head - nodes.floor + spareBlocks);
  // At floor 0 nothing was trimmed yet, so the range has not begun to move away.
  if (nodes.floor === 0) return 'inside';
  return share < WARN_SHARE || (before !== 'inside' && share < CALM_SHARE) ? 'falling' : 'inside';
}
