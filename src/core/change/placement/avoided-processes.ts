// Explains why `seq lane balance` gives a process no lane. Pure.
import { rankProcesses, type Assignment, type GroupMember } from '../../fleet/groups.js';

/** Says nothing of a process that only the hash passes over, which is normal with few lanes. */
export function describeAvoided(lanes: readonly Assignment[], processes: readonly GroupMember[]): string[] {
  const leaders = new Map(lanes.map((lane) => [lane, rankProcesses(lane, processes)[0]]));
  const chosen = new Set(leaders.values());
  return processes.flatMap((one) => {
    const why = lanes.length === 0 || chosen.has(one) ? undefined : whyAvoided(one, leaders);
    return why === undefined ? [] : `no lane is placed on ${one.id}, because ${why}`;
  });
}

function whyAvoided(one: GroupMember, leaders: ReadonlyMap<Assignment, GroupMember | undefined>): string | undefined {
  if (one.draining) return 'it is draining';
  if (one.cordoned) return 'it is cordoned';
  const matching = [...leaders.keys()].filter(({ name }) => one.runs(name));
  if (matching.length === 0) return 'its --lanes matches no open lane';
  const own = matching.filter(({ group }) => group === undefined || group === one.group);
  if (own.length === 0)
    return one.group === undefined ? 'it has no --group' : `its lanes belong to other groups than ${one.group}`;
  const free = own.filter((lane) => lane.place?.on !== leaders.get(lane)?.id);
  if (free.length === 0) return 'its lanes are pinned to other processes';
  const isOutranked = free.every((lane) => leaders.get(lane)!.priority < one.priority);
  return isOutranked ? `it has --priority ${one.priority}, and a lower number is preferred` : undefined;
}
