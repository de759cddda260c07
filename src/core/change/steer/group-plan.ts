// Decides which lanes change their group in `seq lane move` and `seq lane balance` with `--across-groups`. Pure.
import { seq } from '../../base/steps.js';
import { namesText } from '../../base/names-text.js';
import type { LaneEntry } from '../../fleet/entries.js';
import { GroupLoads } from '../../fleet/group-choice.js';
import { beginMove, sidesOfMove } from '../../fleet/group-move.js';
import { summarizeGroups, type GroupMember } from '../../fleet/groups.js';
import { refused } from '../operate/operator-change.js';

export interface LaneToAssign {
  entry: LaneEntry;
  leader: GroupMember | undefined;
  /** Why its leader will not hand it over; '' if it will. */
  whyFixed: string;
}

export interface Emptying {
  /** The groups to empty now. If there are any, the other groups keep their lanes. */
  groups: readonly string[];
  /** These get no lanes either. */
  emptiedBefore: readonly string[];
}

/** Throws CANDIDATE_NOT_READY. */
export function moveToGroup(lane: LaneToAssign, group: string, processes: readonly GroupMember[]): LaneEntry {
  const why = lane.entry.group === group ? '' : whyUnfit(lane, group, processes);
  if (why !== '') throw noTarget(`group ${group} cannot take over ${lane.entry.name}: ${why}`);
  return beginMove(lane.entry, group, { leader: lane.leader, processes });
}

/** Moves as few lanes as possible. Returns the entries in the order of `lanes`. Throws if a group cannot be emptied. */
export function balanceGroups(
  lanes: readonly LaneToAssign[],
  processes: readonly GroupMember[],
  emptying: Emptying,
): { entries: LaneEntry[]; warnings: string[] } {
  const entries = new Map(lanes.map(({ entry }) => [entry.name, entry]));
  const groups = summarizeGroups(entries.values(), processes).map(({ name }) => name);
  requireEmptiable(emptying.groups, groups, [...entries.values()]);
  const closed = emptying.groups.length === 0 ? [] : [...emptying.groups, ...emptying.emptiedBefore];
  const loads = new GroupLoads(entries.values(), processes);
  const obstacles = new Set<string>();
  /** Returns whether the lane has moved to a group whose load stays below `maxLoad`. */
  const tryMove = (lane: LaneToAssign, maxLoad: number): boolean => {
    const { name, group: from } = lane.entry;
    for (const excluded = [...closed]; ;) {
      const to = loads.leastLoaded(name, excluded);
      if (to === undefined || loads.loadOf(to, 1) >= maxLoad) return false;
      const why = whyUnfit(lane, to, processes);
      if (why === '') {
        entries.set(name, beginMove(lane.entry, to, { leader: lane.leader, processes }));
        loads.add(from, -1);
        loads.add(to, 1);
        return true;
      }
      obstacles.add(`group ${to} cannot take some lanes, because ${why}`);
      excluded.push(to);
    }
  };
  for (const lane of lanes) {
    const { name, group } = lane.entry;
    if (group !== undefined && !emptying.groups.includes(group)) continue;
    if (!tryMove(lane, Infinity) && group !== undefined)
      throw noTarget([`no other running group can take over ${name} from group ${group}`, ...obstacles].join('; '));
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

/** '' if the lane can move to the group. */
function whyUnfit({ entry, leader, whyFixed }: LaneToAssign, group: string, processes: readonly GroupMember[]): string {
  const { targets, neededCopies } = sidesOfMove(beginMove(entry, group, { leader, processes }), processes);
  const { place, movingFrom } = entry;
  if (targets.length === 0) return 'none of its running processes matches the lane';
  if (place?.pinned && !targets.some(({ id }) => id === place.on)) return `the lane is pinned to ${place.on}`;
  // A reversal is always accepted. Both groups keep running the lane until the standby is back.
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

function noTarget(message: string): Error {
  const why = 'a lane moves only to a group that can lead it, and never gives up its standby';
  return refused('CANDIDATE_NOT_READY', message, why, [seq('status', { lanes: '*' })]);
}
