// What one process knows of the fleet: which processes are alive, where operators have placed lanes, and the order that
// follows for each lane. Pure: the caller gives the time.
import { createHash } from 'node:crypto';
import { factOf } from '../../format/heartbeat/presence.js';
import { sequencerOf, type NodeView } from '../../protocol/types.js';
import type { Lanes } from '../../fleet/entries.js';
import { rankProcesses, runsLane, type Assignment } from '../../fleet/groups.js';
import type { FleetMember } from '../../fleet/processes.js';

/**
 * The number of turns that a lane without a first leader waits for a process that has not yet seen it in the registry.
 */
const NEW_LANE_TURNS = 8;
/** Each start may bring a new id. Only those that have just gone still hold leases. */
const MOST_GONE = 64;

export class KnownProcesses {
  private members: readonly FleetMember[] = [];
  /** Ids that were members, and are none now. */
  private readonly gone = new Set<string>();
  private lanes: Lanes = new Map();
  private readonly digests = { members: '', places: '' };
  private readonly orders = new Map<string, string[]>();
  /** Cached by the views of a lane's last probe, because a resting lane asks at every beat. */
  private standby = new WeakMap<readonly NodeView[], boolean>();
  /** When a process last came, went, began to drain, or changed its cordon. */
  changedAt = 0;

  constructor(private readonly id: string) {}

  /** Two processes with the same text give every lane the same order. */
  get ranksBy(): string {
    return `${this.digests.members}.${this.digests.places}`;
  }

  member(id: string): FleetMember | undefined {
    return this.members.find((one) => one.id === id);
  }

  get all(): readonly FleetMember[] {
    return this.members;
  }

  runs(id: string, lane: string): boolean {
    const member = this.member(id);
    return member !== undefined && runsLane(member, this.assignmentOf(lane));
  }

  /** Leaves out a group that is copying the lane. Its processes would wait for blocks on each other's live feeds. */
  urlsOfCopies(lane: string): string[] {
    const { group, movingFrom } = this.assignmentOf(lane);
    return this.members.filter((one) => !movingFrom || one.group !== group).flatMap(({ record }) => record.url || []);
  }

  isMovingInto(lane: string, group: string | undefined): boolean {
    const assignment = this.assignmentOf(lane);
    return assignment.movingFrom !== undefined && assignment.group === group;
  }

  isInTransit(lane: string, group: string | undefined): boolean {
    const assignment = this.assignmentOf(lane);
    if (group === undefined || assignment.group === undefined) return false;
    return assignment.movingFrom !== undefined || assignment.group !== group;
  }

  isGone(id: string): boolean {
    return this.gone.has(id);
  }

  /** Grows when an operator changes the lane's entry. */
  versionOf(lane: string): number {
    return this.lanes.get(lane)?.version ?? 0;
  }

  /** `members` includes this process. Capacity, priority and pattern of an instance never change. */
  takeMembers(members: readonly FleetMember[], now: number): void {
    if (members.length !== this.members.length || members.some(({ id }) => !this.member(id)))
      this.standby = new WeakMap();
    for (const { id } of this.members) this.gone.add(id);
    for (const { id } of members) this.gone.delete(id);
    for (const id of this.gone) if (this.gone.size > MOST_GONE) this.gone.delete(id);
    const before = stayingOf(this.members);
    const staying = stayingOf(members);
    this.members = members;
    if (!this.note('members', staying)) return;
    this.changedAt = now;
    if (staying.some((one) => !before.includes(one))) return this.orders.clear();
    // The others keep their order. To rank a thousand lanes anew would hold up the takeovers that come now.
    const stays = (id: string): boolean => this.member(id)?.draining === false;
    for (const [lane, order] of this.orders) {
      // What a moving lane needs depends on the processes of its old group.
      if (this.assignmentOf(lane).movingFrom) this.orders.delete(lane);
      else this.orders.set(lane, order.filter(stays));
    }
  }

  takeLanes(lanes: Lanes): void {
    if (lanes === this.lanes) return;
    // Assignments are not part of `ranksBy`, because processes would never agree while applications add lanes.
    for (const lane of this.orders.keys()) {
      const isReassigned = groupsOf(lanes.get(lane)) !== groupsOf(this.lanes.get(lane));
      if (isReassigned || !lanes.has(lane)) this.orders.delete(lane);
      if (isReassigned) this.standby = new WeakMap();
    }
    this.lanes = lanes;
    const places = [...lanes.values()].flatMap(({ name, place }) => (place ? `${name} ${place.on}` : []));
    if (this.note('places', places)) this.orders.clear();
  }

  /** Ids, the first one first. */
  order(lane: string): readonly string[] {
    let order = this.orders.get(lane);
    if (order === undefined) {
      order = rankProcesses(this.assignmentOf(lane), this.members).map(({ id }) => id);
      this.orders.set(lane, order);
    }
    return order;
  }

  /**
   * How many turns this process waits when the lane is free. `views`: what the lane's own nodes show.
   * The holder of the lock is passed over, and so is one that still says it leads a lane without a lock.
   */
  turns(lane: string, views: readonly NodeView[]): number {
    const records = views.flatMap((view) => view.sequencers);
    const locked = views.some(({ lock }) => lock !== null);
    let turns = 0;
    for (const id of this.order(lane)) {
      if (id === this.id) break;
      if (views.some(({ lock }) => lock !== null && sequencerOf(lock.owner) === id)) continue;
      const own = records.filter((one) => one.id === id);
      if (own.length === 0) turns += views.every((view) => view.epoch === 0) ? NEW_LANE_TURNS : 1;
      else if (own.some((one) => (locked || one.role !== 'leader') && one.role !== 'stopping' && factOf(one, 'ready')))
        turns += 1;
    }
    return turns;
  }

  /** See Schedule. */
  isStandby(lane: string, views: readonly NodeView[]): boolean {
    const known = this.standby.get(views);
    if (known !== undefined) return known;
    const ledInFleet = views.every(({ lock }) => lock === null || this.member(sequencerOf(lock.owner)) !== undefined);
    const stands = ledInFleet && this.turns(lane, views) > 0;
    this.standby.set(views, stands);
    return stands;
  }

  private assignmentOf(lane: string): Assignment {
    return this.lanes.get(lane) ?? { name: lane };
  }

  /** True when it has changed. */
  private note(part: keyof KnownProcesses['digests'], lines: string[]): boolean {
    const digest = createHash('sha256').update(lines.sort().join('\n')).digest('hex').slice(0, 12);
    if (digest === this.digests[part]) return false;
    this.digests[part] = digest;
    this.standby = new WeakMap();
    return true;
  }
}

function groupsOf(lane: Assignment | undefined): string {
  return [lane?.group, lane?.movingFrom, lane?.needs, lane?.accepts].join(' ');
}

function stayingOf(members: readonly FleetMember[]): string[] {
  return members.flatMap(({ id, instance, draining, cordoned }) =>
    draining ? [] : `${id} ${instance}${cordoned ? ' cordoned' : ''}`,
  );
}
