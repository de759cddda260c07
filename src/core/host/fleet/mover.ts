// Hands lanes of this process to others: those that placement wants elsewhere, or all of them in a drain. Only a lane's
// leader moves it. A few go at a time, and the next one goes when the successor of one has committed.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { HandOver } from '../../ports/schedule.js';
import { pause } from '../../base/pause.js';
import type { Clock } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { COMES_FIRST, isDue } from '../../fleet/placement.js';
import { factOf, runsManyLanes } from '../../format/heartbeat/presence.js';
import type { HandOverOrder } from '../../lane/hand-over.js';
import type { Presence } from '../../protocol/types.js';
import type { KnownProcesses } from './known-processes.js';

/** The sequencer of one lane. */
export interface MovableLane {
  /** It leads, or is being promoted. */
  readonly holds: boolean;
  /** When its last promotion began, on the monotonic clock. A lane may go and come back between two polls. */
  readonly heldSince: number;
  /** Another process is seen to lead. */
  readonly ledElsewhere: boolean;
  /** That leader is still backfilling blocks which this store has. */
  readonly suppliesLeader?: boolean;
  /**
   * Hands the lane to the first candidate that could lead. `patient`: not while a node is being admitted or the members
   * change.
   */
  handOver(
    candidates: HandOverOrder['candidates'],
    reason: string,
    patient: boolean,
    acceptsBackfill?: boolean,
  ): Promise<HandOver>;
}

export interface MoverOptions {
  id: string;
  clock: Clock;
  timing: { ttlMs: number };
  /** Otherwise the default lane is at most held, and is neither counted nor moved. */
  servesDefaultLane?: boolean;
  /** The lanes that run here. */
  lanes(): Iterable<{ name: string; sequencer: MovableLane }>;
  /** Told of every attempt. */
  handed(lane: string, result: HandOver): void;
}

interface Seat {
  /** The version of the lane's entry that needs no hand-over any more. */
  served: number;
  notBefore: number;
  /** The instance that it was last handed to, how often in a row, and when. */
  last: { instance: string; count: number; at: number } | null;
}

const BALANCE_AT_ONCE = 2;
const DRAIN_FIRST = 3;
const DRAIN_AT_ONCE = 9;
/** If a lane comes back after more than this number of leases, its return is not blamed on its successor. */
const STAYED_LEASES = 20;

export class Mover {
  private readonly seats = new WeakMap<MovableLane, Seat>();
  private balancing = false;

  constructor(
    private readonly options: MoverOptions,
    private readonly known: KnownProcesses,
  ) {}

  held(): { name: string; sequencer: MovableLane }[] {
    return [...this.options.lanes()].filter(({ name, sequencer }) => this.serves(name) && sequencer.holds);
  }

  /** The lanes that still depend on this process. A lane that it has lost is not handed over yet. */
  unplaced(awaitsBackfill = false): string[] {
    return [...this.options.lanes()].flatMap(({ name, sequencer }) =>
      !this.serves(name) || (sequencer.ledElsewhere && !(awaitsBackfill && sequencer.suppliesLeader)) ? [] : name,
    );
  }

  /** Called once a poll. Hands over what is due, unless the last call is still doing so. */
  async balance(over: AbortSignal): Promise<void> {
    const due = [...this.options.lanes()].filter(({ name, sequencer }) => this.dueTo(name, sequencer) !== null);
    if (this.balancing) return;
    this.balancing = true;
    await mapConcurrently(due, BALANCE_AT_ONCE, async ({ name, sequencer }) => {
      if (!over.aborted) await this.move(name, sequencer);
    });
    this.balancing = false;
  }

  /** Tries every lane once. False: no other process runs any of them. */
  async drain(over: AbortSignal, awaitsBackfill = false): Promise<boolean> {
    const { known } = this;
    const { clock } = this.options;
    const lanes = this.held().filter(({ name }) => name === DEFAULT_LANE || known.order(name).length > 0);
    const starting = (id: string): number => Number(known.member(id)?.starting);
    const hand = async ({ name, sequencer }: (typeof lanes)[number]): Promise<void> => {
      const seat = this.seatOf(name, sequencer);
      if (over.aborted || clock.now() < seat.notBefore) return;
      await pause(clock, HOST_TIMES.handOverStepMs - (clock.now() % HOST_TIMES.handOverStepMs));
      if (over.aborted) return;
      const candidates =
        name === DEFAULT_LANE
          ? (heartbeats: readonly Presence[]) => this.otherServers(heartbeats)
          : [...known.order(name)].sort((a, b) => starting(a) - starting(b));
      this.note(
        name,
        seat,
        await sequencer.handOver(candidates, 'this process is being drained', false, !awaitsBackfill),
      );
    };
    // The first hand-overs run cold code, here and in the successors. A small first batch keeps that delay to a few
    // lanes.
    await mapConcurrently(lanes.slice(0, DRAIN_FIRST), DRAIN_FIRST, hand);
    await mapConcurrently(lanes.slice(DRAIN_FIRST), DRAIN_AT_ONCE, hand);
    // The default lane may have no other sequencer, and a signal must not wait for one.
    return lanes.some(({ name, sequencer }) => name !== DEFAULT_LANE || !sequencer.holds);
  }

  private serves(lane: string): boolean {
    return lane !== DEFAULT_LANE || this.options.servesDefaultLane === true;
  }

  /** The sequencers that could serve the default lane, by priority. They need not belong to the fleet. */
  private otherServers(heartbeats: readonly Presence[]): string[] {
    const priorityOf = (one: Presence): number => factOf(one, 'priority') ?? 0;
    const servers = heartbeats
      .filter((one) => one.id !== this.options.id && !runsManyLanes(one) && !this.known.member(one.id)?.draining)
      .sort((a, b) => priorityOf(a) - priorityOf(b) || (a.id < b.id ? -1 : 1));
    return [...new Set(servers.map(({ id }) => id))];
  }

  private async move(name: string, sequencer: MovableLane): Promise<void> {
    const { clock } = this.options;
    // It has waited for its turn, and the fleet may have changed.
    const to = this.dueTo(name, sequencer);
    if (to === null) return;
    const seat = this.seatOf(name, sequencer);
    const version = this.known.versionOf(name);
    const result = await sequencer.handOver([to.id], `${to.id} ${COMES_FIRST}`, true);
    this.note(name, seat, result);
    if (result.outcome !== 'kept') {
      seat.last = { instance: to.instance, count: returnsOf(seat, to) + 1, at: clock.now() };
      seat.served = version;
    }
    await pause(clock, HOST_TIMES.handOverStepMs);
  }

  /**
   * A hand-over that no successor took has cost the lane downtime, so it is retried later than one that never began.
   */
  private note(name: string, seat: Seat, result: HandOver): void {
    const { clock, timing, handed } = this.options;
    seat.notBefore = clock.now() + { moved: 0, kept: timing.ttlMs / 6, unconfirmed: timing.ttlMs }[result.outcome];
    handed(name, result);
  }

  /** Brings the lane's seat up to date, and returns the process that is to get the lane now. */
  private dueTo(name: string, sequencer: MovableLane): { id: string; instance: string } | null {
    const { id, clock, timing } = this.options;
    const { known } = this;
    const seat = this.seatOf(name, sequencer);
    const now = clock.now();
    const holds = name !== DEFAULT_LANE && sequencer.holds;
    if (!holds && seat.last && now - seat.last.at > STAYED_LEASES * timing.ttlMs) seat.last = null;
    const first = holds ? known.member(known.order(name)[0] ?? id) : undefined;
    // A cordoned process gets no lane, and hands its own over without waiting (cordon/evacuator.ts).
    if (first === undefined || first.id === id || first.cordoned || known.member(id)?.cordoned) {
      seat.served = known.versionOf(name);
      return null;
    }
    const misplaced = {
      agreed: first.ranksBy === known.ranksBy,
      ordered: seat.served !== known.versionOf(name),
      starting: first.starting,
      steadyMs: now - known.changedAt,
      ledMs: now - sequencer.heldSince,
      returns: returnsOf(seat, first),
    };
    return now >= seat.notBefore && isDue(misplaced, timing.ttlMs) ? first : null;
  }

  private seatOf(name: string, sequencer: MovableLane): Seat {
    let seat = this.seats.get(sequencer);
    if (seat === undefined) {
      seat = { served: this.known.versionOf(name), notBefore: -Infinity, last: null };
      this.seats.set(sequencer, seat);
    }
    return seat;
  }
}

function returnsOf({ last }: Seat, { instance }: { instance: string }): number {
  return last?.instance === instance ? last.count : 0;
}
