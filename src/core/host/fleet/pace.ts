// Limits the rate at which the lanes of a process call the nodes. Every kind of call has a bounded number in flight,
// and the slower the answers come, the fewer are sent. At a fixed rate, servers that fall behind would lose leases,
// lanes without a leader would be probed more, and the fleet would never recover. Renewals and blocks are not paced.
import type { Clock } from '../../ports/ports.js';
import type { Schedule, Urgency } from '../../ports/schedule.js';
import { HOST_TIMES } from '../../timings/times.js';
import { Slots } from './slots.js';

/** Background work keeps its slot for this multiple of its duration. */
const ROUTINE_SLOT_FACTOR = 4;
/** This many changes of leader or re-admissions within a short time make the host busy. */
const BUSY_LANES = 16;
/** A re-admission takes about this many round trips. */
const REGAIN_ROUND_TRIPS = 6;

export class Pace {
  private readonly prompt: Slots;
  private readonly polls = new Slots(16);
  private readonly records = new Slots(16);
  private readonly neededRecords = new Slots(16);
  private readonly termLogs = new Slots(16);
  private readonly regains = new Slots(8);
  private readonly promotions: Slots;
  /** When the last lanes were taken over, were handed over, or began a re-admission here. */
  private changedAt: number[] = [];
  /** How long a prompt call has lately taken, its wait for a slot included; ms. */
  lagMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly busyLanes = BUSY_LANES,
  ) {
    this.prompt = new Slots(16, { most: 8, ms: HOST_TIMES.burstMs, clock });
    this.promotions = new Slots(16, { most: 4, ms: HOST_TIMES.burstMs, clock });
  }

  readonly gates: Pick<Schedule, 'probe' | 'announce' | 'termLog' | 'regain' | 'promotion' | 'readmits' | 'isBusy'> = {
    probe: (ask, urgency) => (urgency === 'routine' ? this.routine(this.polls, ask) : this.promptly(ask, urgency)),
    announce: (tell, needed) => this.routine(needed ? this.neededRecords : this.records, tell),
    termLog: (exchange) => this.routine(this.termLogs, exchange),
    promotion: (run, urgent) =>
      this.promotions.take((done) => {
        this.laneChanges();
        run(done);
      }, urgent),
    readmits: () => this.laneChanges(),
    isBusy: () => this.clock.now() - (this.changedAt[this.busyLanes - 1] ?? -Infinity) < HOST_TIMES.busyWithinMs,
    regain: (run, urgent) =>
      this.regains.take((done) => {
        this.holdForRegain(this.clock.now(), done);
        run();
      }, urgent),
  };

  /** A lane comes to this process, leaves it, or re-admits a node. */
  laneChanges(): void {
    this.changedAt = [this.clock.now(), ...this.changedAt].slice(0, this.busyLanes);
  }

  /** Counts the time since `since` towards the lag, when `work` is done. */
  timed<T>(work: Promise<T>, since = this.clock.now()): Promise<T> {
    return work.finally(() => (this.lagMs += (this.clock.now() - since - this.lagMs) / 3));
  }

  /** Uses the present lag. The lag during a start is seconds, and would keep lanes from their nodes long after it. */
  private holdForRegain(since: number, done: () => void): void {
    const leftMs = since + Math.max(HOST_TIMES.regainSlotMs, REGAIN_ROUND_TRIPS * this.lagMs) - this.clock.now();
    if (leftMs <= HOST_TIMES.regainCheckMs) this.clock.after(Math.max(0, leftMs), done);
    else this.clock.after(HOST_TIMES.regainCheckMs, () => this.holdForRegain(since, done));
  }

  private promptly(ask: () => Promise<void>, urgency: Urgency): () => void {
    const since = this.clock.now();
    return this.prompt.take((done) => void this.timed(ask(), since).finally(done), urgency === 'urgent');
  }

  private routine(slots: Slots, ask: () => Promise<void>): () => void {
    const { clock } = this;
    return slots.take((done) => {
      const since = clock.now();
      void ask().finally(() => {
        const leastMs = slots !== this.neededRecords && this.gates.isBusy() ? HOST_TIMES.busySlotMs : HOST_TIMES.slotMs;
        clock.after(Math.max(leastMs, (ROUTINE_SLOT_FACTOR - 1) * (clock.now() - since)), done);
      });
    }, false);
  }
}
