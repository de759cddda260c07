// The digest by which an operator confirms a recovery. It covers what the plan writes and what it says may be lost, so
// a confirmation never accepts a greater risk than the one that was shown. Pure.
import { createHash } from 'node:crypto';
import { riskOf } from './doubts.js';
import type { RecoveryPlan } from './plan.js';

/** `unreadIds` are the stores on the roster that were not read. */
export function digestOfPlan(plan: Omit<RecoveryPlan, 'digest'>, unreadIds: readonly string[]): string {
  const { cluster, epoch, top, nodes, doubts, unproven, riskFloor } = plan;
  const actions = nodes.map(({ id, action, expect, facts }) => [id, action, expect, facts]);
  const heights = [...doubts, ...unproven].flatMap(({ holder }) => (holder ? (holder.aboveHeight ?? riskFloor) : []));
  // The other holders are left out, because their names change when a heartbeat expires.
  const unread = [...unreadIds, ...unproven.flatMap(({ holder }) => holder?.name ?? [])].sort();
  return digestOf([cluster, epoch, top, actions, riskOf(plan), Math.min(top.height, ...heights), unread]);
}

export function digestOfLanes(lanes: readonly { lane: string; digest?: string }[]): string {
  return lanes.length === 1 ? lanes[0]!.digest! : digestOf(lanes.map(({ lane, digest }) => [lane, digest]));
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}
