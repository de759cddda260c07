// Chooses a group for a lane: the live, matching group with the fewest lanes for its capacity. A new lane prefers a
// group that is likely to stay, and then one that lacks nothing. Pure.
import type { NodeView } from '../protocol/types.js';
import type { LaneEntry } from './entries.js';
import { FULL_COPIES, summarizeGroups, targetsOf, type GroupMember, type GroupSummary } from './groups.js';
import { placementOrder } from './placement.js';
import { liveProcesses, orderIn } from './processes.js';

/** The order that keeps lanes away from an emptied group. Its token lists instances, so it ends with them. */
export const emptyGroupOrder = (group: string): string => `!empty:${group}`;

/** The groups that `seq lane balance --empty` has named since their processes started. */
export function emptiedGroups(views: readonly Pick<NodeView, 'sequencers'>[], quorum: number): string[] {
  const groups = liveProcesses(views).flatMap(({ group, instance }) =>
    group !== undefined && orderIn(views, emptyGroupOrder(group), quorum)?.token.includes(instance) ? group : [],
  );
  return [...new Set(groups)];
}

/** By process, the groups that it has left. */
export type FormerGroups = ReadonlyMap<string, readonly string[]>;

/** Counts the lanes of each group while a caller assigns some. */
export class GroupLoads {
  private readonly groups: Map<string, GroupSummary>;

  constructor(
    entries: Iterable<LaneEntry>,
    private readonly processes: readonly GroupMember[],
  ) {
    this.groups = new Map(summarizeGroups(entries, processes).map((group) => [group.name, group]));
  }

  /** Lanes per unit of capacity, with `extra` more lanes. Infinite for a group without a process. */
  loadOf(group: string, extra: number = 0): number {
    const { lanes = 0, capacity = 0 } = this.groups.get(group) ?? {};
    return capacity === 0 ? Infinity : (lanes + extra) / capacity;
  }

  /** The lane's name breaks ties, so that concurrent callers spread their lanes. */
  leastLoaded(lane: string, excluded: readonly string[] = []): string | undefined {
    return placementOrder(lane, this.processes)
      .flatMap(({ group }) => (group === undefined || excluded.includes(group) ? [] : group))
      .sort((a, b) => this.loadOf(a, 1) - this.loadOf(b, 1))[0];
  }

  /** The groups whose only process has just left one with lanes, so that its `--group` may be mistyped. */
  strayGroups(lane: string, left: FormerGroups): string[] {
    const hasLanes = (group: string): boolean => (this.groups.get(group)?.lanes ?? 0) > 0;
    return this.singleGroups(lane).filter((group) =>
      targetsOf({ name: lane, group }, this.processes).some(({ id }) => left.get(id)?.some(hasLanes)),
    );
  }

  private singleGroups(lane: string): string[] {
    const isSingle = (group: string): boolean => targetsOf({ name: lane, group }, this.processes).length < FULL_COPIES;
    return [...this.groups.keys()].filter(isSingle);
  }

  /**
   * Prefers a group with a standby that is not being emptied. A stray group is the last choice. Among equal choices, a
   * group that `isLacking` comes last.
   */
  forNewLane(
    lane: string,
    emptied: readonly string[],
    left: FormerGroups,
    isLacking: (group: string) => boolean,
  ): string | undefined {
    const stray = this.strayGroups(lane, left);
    const single = this.singleGroups(lane);
    const lacking = [...this.groups.keys()].filter(isLacking);
    const without = (excluded: readonly string[]): string | undefined =>
      this.leastLoaded(lane, [...excluded, ...lacking]) ?? this.leastLoaded(lane, excluded);
    return without([...emptied, ...single]) ?? without([...emptied, ...stray]) ?? without(stray) ?? without([]);
  }

  /** Why `forNewLane` has passed over a group with less load than the `chosen` one. Empty if there is no such group. */
  whyAvoided(
    lane: string,
    chosen: string,
    emptied: readonly string[],
    left: FormerGroups,
    missingIn: (group: string) => string[],
  ): string[] {
    // The operator has emptied those groups, and needs no reminder.
    const group = this.leastLoaded(lane, emptied);
    if (group === undefined || this.loadOf(group, 1) >= this.loadOf(chosen, 1)) return [];
    const reasons = [
      ...(this.singleGroups(lane).includes(group) ? ['it has no standby'] : []),
      ...(this.strayGroups(lane, left).includes(group) ? ['its --group may be mistyped'] : []),
      ...missingIn(group),
    ];
    return reasons.length === 0
      ? []
      : [`group ${group} has less load, but was avoided because ${reasons.join(', and ')}`];
  }

  add(group: string | undefined, lanes: number): void {
    const summary = this.groups.get(group ?? '');
    if (summary !== undefined) summary.lanes += lanes;
  }
}
