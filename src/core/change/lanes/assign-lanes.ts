// Assigns new lanes to groups, for every way of creating a lane (docs/PROTOCOL.md section 2, "Groups").
import { quorumOf } from '../../timings/config.js';
import { emptiedGroups, GroupLoads } from '../../fleet/group-choice.js';
import { NewLaneNeeds } from '../../fleet/new-lane-needs.js';
import { liveProcesses } from '../../fleet/processes.js';
import { readRegistry } from '../../fleet/registry.js';
import { absentMembers, formerGroups } from '../../fleet/remembered.js';
import { readFleetSummaries } from '../../nodes/records/summaries.js';
import { requireProcessViews, type ProcessAccess } from '../placement/fleet-state.js';

/** Counts a new lane, and returns its group with the drawbacks of that choice. Undefined if no live group matches. */
export type AssignLane = (lane: string) => { group: string; warnings: string[] } | undefined;

/** `pending` has the groups of the lanes that this process is adding, which the registry may not show yet. */
export async function prepareAssignment(
  at: ProcessAccess,
  pending: Map<string, string> = new Map(),
): Promise<AssignLane> {
  const views = await requireProcessViews(at);
  const processes = liveProcesses(views);
  if (processes.every(({ group }) => group === undefined)) return () => undefined;
  const emptied = emptiedGroups(views, quorumOf(at.nodes.length));
  const [{ lanes }, summaries] = await Promise.all([readRegistry(at), readFleetSummaries(at)]);
  const left = formerGroups(summaries, processes);
  const loads = new GroupLoads(lanes.values(), processes);
  const absent = absentMembers(summaries, processes);
  const needs = new NewLaneNeeds({ entries: [...lanes.values()], processes, absent, emptied });
  const counted = new Set(lanes.keys());
  return (lane) => {
    for (const [name, group] of pending) {
      if (!counted.has(name)) loads.add(group, 1);
      counted.add(name);
    }
    const missingIn = (group: string): string[] => needs.missingIn(group, lane);
    const isLacking = (group: string): boolean => missingIn(group).length > 0;
    const group = pending.get(lane) ?? loads.forNewLane(lane, emptied, left, isLacking);
    if (group === undefined) return undefined;
    pending.set(lane, group);
    return { group, warnings: [...missingIn(group), ...loads.whyAvoided(lane, group, emptied, left, missingIn)] };
  };
}
