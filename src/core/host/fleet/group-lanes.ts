// The lanes of a process with `--group`: which ones it runs, which ones it serves from its own copy, and when a move
// into its group is finished (docs/PROTOCOL.md section 2, "Groups").
import { SeqError } from '../../errors/errors.js';
import { readLeads, type ProcessAccess } from '../../change/placement/fleet-state.js';
import type { LaneEntry, Lanes } from '../../fleet/entries.js';
import { finishMove, whyMoveWaits } from '../../fleet/group-move.js';
import { lacks, neededServices, runsLane } from '../../fleet/groups.js';
import type { FleetMember } from '../../fleet/processes.js';
import { changeLanes, readRegistry } from '../../fleet/registry.js';
import { pause } from '../../base/pause.js';
import type { GroupDirectory } from '../directory.js';
import type { HostedLane } from '../hosted-lane.js';
import type { HostParts } from '../lane-source.js';
import { ArrivalQueue } from './arrival-queue.js';
import { FormerSequencers } from './former-sequencers.js';
import type { KnownProcesses } from './known-processes.js';

/** A lane that has moved away runs this much longer, so that its open calls can finish. */
const LINGER_MS = 3000;
const MOVE_POLL = { minMs: 250, perLaneMs: 5 };

interface GroupParts extends Pick<HostParts, 'settings' | 'ports' | 'lanes' | 'turns'> {
  known: KnownProcesses;
  home(): ProcessAccess;
}

export class GroupLanes implements GroupDirectory {
  private listed: Lanes = new Map();
  private hasWarned = false;
  private readonly lingerUntil = new Map<string, number>();
  private readonly caughtUp = new WeakSet<HostedLane>();
  private readonly arrivals = new ArrivalQueue();
  private readonly former: FormerSequencers;

  constructor(
    readonly name: string,
    readonly matches: (lane: string) => boolean,
    private readonly parts: GroupParts,
  ) {
    this.former = new FormerSequencers(parts.ports.clock);
  }

  entries(): Lanes {
    return this.listed;
  }

  processes(): readonly FleetMember[] {
    return this.parts.known.all;
  }

  runners(lane: string): FleetMember[] {
    const { known, settings } = this.parts;
    const entry = this.listed.get(lane);
    if (entry === undefined) return [];
    const order = known.order(lane);
    const rank = ({ id }: FleetMember): number => (order.includes(id) ? order.indexOf(id) : order.length);
    return known.all.filter((one) => one.id !== settings.id && runsLane(one, entry)).sort((a, b) => rank(a) - rank(b));
  }

  servesLocally(lane: string): boolean {
    const entry = this.listed.get(lane);
    if (entry === undefined) return true;
    if (entry.movingFrom === undefined || !this.runs(entry)) return this.runs(entry);
    return this.hasCaughtUp(lane) && !this.leavesToChild(entry);
  }

  isWanted(lane: string): boolean {
    if (this.arrivals.isWaiting(lane) && this.parts.lanes.get(lane) === undefined) return false;
    return this.lingerUntil.has(lane) || this.runs(this.listed.get(lane)!);
  }

  /** Takes each reading of the registry, before lanes are started and stopped for it. */
  update(listed: Lanes): void {
    const { lanes, ports } = this.parts;
    const now = ports.clock.now();
    for (const [name, until] of this.lingerUntil) if (until <= now) this.lingerUntil.delete(name);
    for (const { name, lane } of lanes.running()) {
      const before = this.listed.get(name);
      const after = listed.get(name);
      if (before === undefined || after === undefined || !this.runs(before)) continue;
      if (before.movingFrom === undefined) this.caughtUp.add(lane);
      if (after.group !== this.name || after.state !== 'open') this.former.unwatch(name);
      if (!this.runs(after)) this.lingerUntil.set(name, now + LINGER_MS);
    }
    this.listed = listed;
    this.admitArrivals();
    if (!this.hasWarned) this.warnOfUnassigned();
  }

  async watchMoves(over: AbortSignal): Promise<void> {
    const { lanes, ports, turns } = this.parts;
    while (!over.aborted) {
      const arriving = [...this.listed.values()].filter(
        ({ name, state, group, movingFrom }) =>
          movingFrom !== undefined && state === 'open' && group === this.name && lanes.get(name)?.sequencer.holds,
      );
      const busyLanes = arriving.length + this.former.lanes;
      if (busyLanes > 0) await this.finishMoves(arriving, over);
      if (this.admitArrivals() || [...this.lingerUntil.values()].some((until) => until <= ports.clock.now()))
        turns.soon();
      await pause(ports.clock, MOVE_POLL.minMs + busyLanes * MOVE_POLL.perLaneMs, over);
    }
  }

  private hasCaughtUp(lane: string): boolean {
    const hosted = this.parts.lanes.get(lane);
    if (hosted === undefined) return false;
    // Readiness comes and goes under load, and callers must not be sent back and forth.
    if (hosted.sequencer.holds || hosted.sequencer.status().ready) this.caughtUp.add(hosted);
    return this.caughtUp.has(hosted);
  }

  /** Without the child of a moving lane, this process would reject queries that another one can answer. */
  private leavesToChild(entry: LaneEntry): boolean {
    const { known, lanes, settings } = this.parts;
    if (!lacks(known.member(settings.id) ?? {}, 'child') || lanes.get(entry.name)?.sequencer.holds) return false;
    const hasChild = (one: FleetMember): boolean => !lacks(one, 'child') && runsLane(one, entry);
    return neededServices(entry, known.all).includes('child') && known.all.some(hasChild);
  }

  /** Returns whether a lane may start now. One that no other group runs is unavailable, so it never waits. */
  private admitArrivals(): boolean {
    const behind = [...this.listed.values()].filter(
      (entry) =>
        entry.movingFrom !== undefined &&
        entry.state === 'open' &&
        entry.group === this.name &&
        this.matches(entry.name) &&
        !this.hasCaughtUp(entry.name) &&
        this.processes().some((one) => one.group !== this.name && !one.draining && runsLane(one, entry)),
    );
    return this.arrivals.advance(
      behind.map(({ name }) => name),
      this.parts.ports.clock.now(),
    );
  }

  private runs(entry: LaneEntry): boolean {
    return runsLane({ group: this.name, runs: this.matches }, entry);
  }

  private async finishMoves(arriving: readonly LaneEntry[], over: AbortSignal): Promise<void> {
    const { settings, ports, turns } = this.parts;
    const home = this.parts.home();
    try {
      await this.former.forgetStopped(home);
      const names = arriving.map(({ name }) => name);
      const leads = await readLeads(home, names);
      const complete = arriving.filter((entry, at) => {
        const { leader, committed, heartbeats } = leads[at]!;
        return leader === settings.id && committed && whyMoveWaits(entry, this.processes(), heartbeats) === '';
      });
      if (complete.length === 0 || over.aborted) return;
      const finished = complete.map(finishMove);
      for (const entry of finished)
        this.former.watch(
          entry.name,
          this.processes().flatMap((one) => (runsLane(one, entry) ? one.id : [])),
        );
      await changeLanes(home, await readRegistry(home, { part: 'named', names }), finished, []);
      turns.soon();
    } catch (error) {
      if (over.aborted) return;
      if (!(error instanceof SeqError)) throw error;
      const text = `cannot finish moving lanes into group ${this.name} yet: ${error.message}`;
      ports.log.line('warn', text, { event: 'lanes', code: error.code }, 'finish moves');
    }
  }

  private warnOfUnassigned(): void {
    const { length } = [...this.listed.values()].filter(
      ({ name, state, group }) => state === 'open' && group === undefined && this.matches(name),
    );
    if (length === 0) return;
    this.hasWarned = true;
    const text =
      `every group runs the lanes that have no group (${length}), so assign them with ` +
      'seq lane balance --across-groups before you add a group';
    this.parts.ports.log.line('warn', text, { event: 'lanes' });
  }
}
