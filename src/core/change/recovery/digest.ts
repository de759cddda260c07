// The digest by which an operator confirms a recovery. It covers what the plan writes and what it says may be lost, so
// a confirmation never accepts a greater risk than the one that was shown. Pure.
import { createHash } from 'node:crypto';
import type { Epoch, Hash, HeadFacts, Height } from '../../protocol/types.js';
import { riskOf, type Doubt } from './doubts.js';

/** The fields of `RecoveryPlan` that an operator confirms. */
interface ConfirmedPlan {
  cluster: string;
  epoch: Epoch;
  top: { height: Height; hash: Hash };
  nodes: readonly { id: string; action: string; expect: string; facts: HeadFacts }[];
  doubts: readonly Doubt[];
  unproven: readonly Doubt[];
  hasRoster: boolean;
  riskFloor: Height;
}

/** `unreadIds` are the stores on the roster that were not read. */
export function digestOfPlan(plan: ConfirmedPlan, unreadIds: readonly string[]): string {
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
