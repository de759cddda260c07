// The two registry changes that move a lane between groups (docs/PROTOCOL.md section 2, "Groups"). The first adds the
// new group to those that run the lane. The second removes the others, once the new group can do without them. Pure.
import { factOf } from '../format/heartbeat/presence.js';
import type { Presence } from '../protocol/types.js';
import type { LaneEntry } from './entries.js';
import { ALL_GROUPS, FULL_COPIES, sourcesOf, targetsOf, type Assignment, type GroupMember } from './groups.js';
import { missingServices, withNeeds, type MoveContext } from './move-needs.js';

/** Keeps the entry within its size limit. */
const MAX_SOURCE_GROUPS = 2;
const WITHOUT_OLD_GROUP =
  'the old group is not running, so the --backup must have all those blocks (if seq backup ls shows fewer, run ' +
  "seq backup create TARGET --store DIR on that group's store)";

/** Also repeats, reverses or redirects a move. The group of `leader` always keeps running the lane. */
export function beginMove(
  entry: LaneEntry,
  group: string,
  { leader, ...context }: { leader: GroupMember | undefined } & MoveContext,
): LaneEntry {
  if (entry.group === group) return entry.movingFrom === undefined ? entry : withNeeds(entry, context);
  const sources = [...(entry.movingFrom ?? []), entry.group ?? ALL_GROUPS]
    .filter((source) => source !== group)
    .sort((a, b) => Number(b === leader?.group) - Number(a === leader?.group));
  const movingFrom = sources.slice(0, MAX_SOURCE_GROUPS);
  const moving = withNeeds({ ...withoutMove(entry), group, movingFrom, needs: entry.needs ?? [] }, context);
  return targetsOf(moving, context.processes).length < FULL_COPIES ? moving : { ...moving, needsStandby: true };
}

/** With the next version and the lowest writer, it loses against every other change since `entry`. */
export function finishMove(entry: LaneEntry): LaneEntry {
  return { ...withoutMove(entry), version: entry.version + 1, writer: '0' };
}

function withoutMove(moving: LaneEntry): LaneEntry {
  const { movingFrom: _sources, needsStandby: _standby, needs: _needs, accepts: _accepts, ...entry } = moving;
  return entry;
}

/** The new group's processes, those that will stop running the lane, and how many of the former must be ready. */
export function sidesOfMove<P extends GroupMember>(
  lane: Assignment,
  processes: readonly P[],
): { targets: P[]; sources: P[]; neededCopies: number } {
  const targets = targetsOf(lane, processes);
  const sources = sourcesOf(lane, processes);
  const sizes = sources.map(({ group }) => sources.filter((one) => one.group === group).length);
  const needsStandby = lane.needsStandby ?? Math.max(targets.length, ...sizes) >= FULL_COPIES;
  return { targets, sources, neededCopies: needsStandby ? FULL_COPIES : 1 };
}

/** Why the old group must keep running the lane; '' if it may stop. `heartbeats` are the lane's newest. */
export function whyMoveWaits(
  lane: Assignment,
  processes: readonly GroupMember[],
  heartbeats: readonly Presence[],
): string {
  const { targets, sources, neededCopies } = sidesOfMove(lane, processes);
  if (targets.length > 0 && targets.every(({ cordoned }) => cordoned))
    return `every process of group ${lane.group} is cordoned`;
  if (targets.length < neededCopies)
    return `group ${lane.group} has no ${targets.length === 0 ? 'running process' : 'standby'} for the lane`;
  const [missing] = missingServices(lane, processes);
  if (missing !== undefined) return missing.reason;
  const heartbeatOf = ({ id }: GroupMember): Presence | undefined =>
    heartbeats.find((one) => one.id === id && one.role !== 'stopping');
  const oldestHeight = Math.min(
    ...sources
      .map(heartbeatOf)
      .flatMap((one) => (one !== undefined && one.height > 0 ? (factOf(one, 'firstHeight') ?? 1) : [])),
  );
  const obstacles = targets.flatMap((one) => whyIncomplete(one.id, heartbeatOf(one), oldestHeight) || []);
  if (targets.length - obstacles.length >= neededCopies) return '';
  const lacksSource =
    sources.length === 0 && heartbeats.length > 0 && heartbeats.every((one) => factOf(one, 'margin') === 'outside');
  return lacksSource ? `${obstacles[0]}; ${WITHOUT_OLD_GROUP}` : obstacles[0]!;
}

/** A ready sequencer has the de-duplication window, and its child has loaded a snapshot and caught up. */
function whyIncomplete(id: string, heartbeat: Presence | undefined, oldestHeight: number): string {
  if (heartbeat === undefined) return `${id} has not started the lane`;
  if (!factOf(heartbeat, 'ready')) return `${id} is not ready, because ${factOf(heartbeat, 'why')}`;
  if (heartbeat.height === 0) return `${id} has not stored a block yet`;
  if (factOf(heartbeat, 'backfillTo') !== undefined) return `${id} is still backfilling its store`;
  const firstHeight = factOf(heartbeat, 'firstHeight') ?? 1;
  if (firstHeight <= oldestHeight || factOf(heartbeat, 'keep') !== undefined) return '';
  return (
    `${id} lacks blocks ${oldestHeight} to ${firstHeight - 1}, and is not copying them ` +
    `(restart ${id} with an empty --store or with --keep, or move the lane back)`
  );
}
