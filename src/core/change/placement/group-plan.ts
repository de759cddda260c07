// Decides which lanes change their group in `seq lane move` and `seq lane balance` with `--across-groups`. Pure.
import { withFlags, withoutFlags } from '../../errors/given-step.js';
import { advice, seq, type GivenStep } from '../../errors/steps.js';
import { namesText } from '../../text/names-text.js';
import type { LaneEntry } from '../../fleet/entries.js';
import { GroupLoads, type FormerGroups } from '../../fleet/group-choice.js';
import { beginMove, sidesOfMove } from '../../fleet/group-move.js';
import { summarizeGroups, type GroupMember } from '../../fleet/groups.js';
import { missingServices, type MissingService, type MoveContext } from '../../fleet/move-needs.js';
import { refused } from '../operator-change.js';

export interface LaneToAssign {
  entry: LaneEntry;
  leader: GroupMember | undefined;
  /** Why its leader will not hand it over; '' if it will. */
  whyFixed: string;
}

export interface PlanContext extends MoveContext {
  /** The command as it was given. */
  command: GivenStep;
  left?: FormerGroups;
}

interface Obstacle {
  why: string;
  missing?: MissingService[];
}

export interface Emptying {
  /** The groups to empty now. If there are any, the other groups keep their lanes. */
  groups: readonly string[];
  /** These get no lanes either. */
  emptiedBefore: readonly string[];
}

/** Throws CANDIDATE_NOT_READY. */
export function moveToGroup(lane: LaneToAssign, group: string, context: PlanContext): LaneEntry {
  const obstacle = lane.entry.group === group ? undefined : findObstacle(lane, group, context);
  if (obstacle !== undefined)
    throw noTarget(`group ${group} cannot take over ${lane.entry.name}: ${obstacle.why}`, obstacle, context);
  return beginMove(lane.entry, group, { ...context, leader: lane.leader });
}

/** Moves as few lanes as possible. Returns the entries in the order of `lanes`. Throws if a group cannot be emptied. */
export function balanceGroups(
  lanes: readonly LaneToAssign[],
  context: PlanContext,
  emptying: Emptying,
): { entries: LaneEntry[]; warnings: string[] } {
  const { processes, left = new Map() } = context;
  // A move that is under way gets the same checks and overrides as a new one.
  const repeated = (lane: LaneToAssign): LaneEntry =>
    lane.entry.group === undefined ? lane.entry : moveToGroup(lane, lane.entry.group, context);
  const entries = new Map(lanes.map((lane) => [lane.entry.name, repeated(lane)]));
  const groups = summarizeGroups(entries.values(), processes).map(({ name }) => name);
  requireEmptiable(emptying.groups, groups, [...entries.values()]);
  const closed = emptying.groups.length === 0 ? [] : [...emptying.groups, ...emptying.emptiedBefore];
  const loads = new GroupLoads(entries.values(), processes);
  const obstacles = new Set<string>();
  let lastObstacle: Obstacle | undefined;
  /** Returns whether the lane has moved to a group whose load stays below `maxLoad`. */
  const tryMove = (lane: LaneToAssign, maxLoad: number): boolean => {
    const { name, group: from } = lane.entry;
    const stray = loads.strayGroups(name, left);
    for (const excluded = [...closed]; ;) {
      // Correcting the flag of a stray group's process would stop its lanes.
      const to = loads.leastLoaded(name, [...excluded, ...stray]) ?? loads.leastLoaded(name, excluded);
      const best = loads.leastLoaded(name, excluded);
      if (best !== to && loads.loadOf(best!, 1) < maxLoad)
        obstacles.add(`group ${best} was avoided, because it has no standby, and its --group may be mistyped`);
      if (to === undefined || loads.loadOf(to, 1) >= maxLoad) return false;
      lastObstacle = findObstacle(lane, to, context);
      if (lastObstacle === undefined) {
        entries.set(name, beginMove(lane.entry, to, { ...context, leader: lane.leader }));
        loads.add(from, -1);
        loads.add(to, 1);
        return true;
      }
      obstacles.add(`group ${to} cannot take some lanes, because ${lastObstacle.why}`);
      excluded.push(to);
    }
  };
  for (const lane of lanes) {
    const { name, group } = lane.entry;
    if (group !== undefined && !emptying.groups.includes(group)) continue;
    if (tryMove(lane, Infinity) || group === undefined) continue;
    const message = [`no other running group can take over ${name} from group ${group}`, ...obstacles].join('; ');
    throw noTarget(message, lastObstacle, context);
  }
  const queues = (emptying.groups.length > 0 ? [] : groups).map((group) => ({
    group,
    movable: lanes.filter(({ entry }) => entry.group === group && !entry.place?.pinned),
  }));
  while (queues.length > 0) {
    const { group, movable } = queues.sort((a, b) => loads.loadOf(b.group) - loads.loadOf(a.group))[0]!;
    const lane = movable.pop();
    if (lane === undefined) queues.shift();
    else tryMove(lane, loads.loadOf(group));
  }
  return { entries: [...entries.values()], warnings: [...obstacles] };
}

/** Undefined if the lane can move to the group. */
function findObstacle(lane: LaneToAssign, group: string, context: MoveContext): Obstacle | undefined {
  const moving = beginMove(lane.entry, group, { ...context, leader: lane.leader });
  const why = whyUnfit(lane, moving, context.processes);
  if (why !== '') return { why };
  const missing = lane.entry.movingFrom?.includes(group) ? [] : missingServices(moving, context.processes);
  return missing.length === 0 ? undefined : { why: missing.map(({ reason }) => reason).join('; '), missing };
}

function whyUnfit(
  { entry, leader, whyFixed }: LaneToAssign,
  moving: LaneEntry,
  processes: readonly GroupMember[],
): string {
  const { targets, neededCopies } = sidesOfMove(moving, processes);
  const group = moving.group!;
  const { place, movingFrom } = entry;
  if (targets.length === 0) return 'none of its running processes matches the lane';
  if (place?.pinned && !targets.some(({ id }) => id === place.on)) return `the lane is pinned to ${place.on}`;
  // A reversal is always accepted. Both groups keep running the lane until nothing is missing.
  if (targets.length < neededCopies && !movingFrom?.includes(group))
    return 'it has no standby (start a second process in that group)';
  return leader?.group === group ? '' : whyFixed;
}

function requireEmptiable(named: readonly string[], groups: readonly string[], entries: readonly LaneEntry[]): void {
  const isKnown = (group: string): boolean =>
    groups.includes(group) || entries.some(({ movingFrom }) => movingFrom?.includes(group));
  const unknown = named.find((group) => !isKnown(group));
  if (groups.length === 0 || unknown !== undefined)
    throw refused(
      'CANDIDATE_NOT_FOUND',
      groups.length === 0
        ? 'no process is running with --group'
        : `group '${unknown!.slice(0, 80)}' has no lanes and no running process (groups: ${groups.join(', ')})`,
      'a group consists of the processes that run with the same seq run --group NAME',
      [seq('status', { lanes: '*' })],
    );
  const pinned = entries.flatMap(({ name, group = '', place }) => (place?.pinned && named.includes(group) ? name : []));
  if (pinned.length > 0)
    throw refused(
      'LANE_PINNED',
      `${namesText(pinned)}: pinned to a process of a group that is to be emptied`,
      'a pinned lane stays with its process until the pin is changed or removed',
      [seq('lane unpin', ...pinned)],
    );
}

function noTarget(
  message: string,
  obstacle: Obstacle | undefined,
  { command, acceptMissing = [] }: PlanContext,
): Error {
  const why = 'a lane moves only to a group that can lead it, and keeps its standby, its child process and its backup';
  const missing = obstacle?.missing?.map(({ service }) => service);
  const remedies = missing && [
    advice("restart the new group's processes with the settings of the old group, and repeat this command"),
    advice(
      'or let the lanes go without them',
      withFlags(withoutFlags(command, ['accept-missing']), { 'accept-missing': [...acceptMissing, ...missing].join() }),
    ),
  ];
  return refused('CANDIDATE_NOT_READY', message, why, [...(remedies ?? []), seq('status', { lanes: '*' })]);
}
