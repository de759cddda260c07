// The lanes that one host runs: starts those that are wanted, and stops those that are not any more. A lane that fails
// ends alone and is started again after a pause that grows, unless its error ends the host.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { backoffMs } from '../protocol/backoff.js';
import type { SeqError } from '../errors/errors.js';
import type { StopCode } from '../ports/events.js';
import type { Clock } from '../ports/ports.js';
import { HOST_TIMES } from '../timings/times.js';

export interface RunningLane {
  /** Resolves when the lane cannot go on. */
  readonly failure: Promise<SeqError>;
  stop(code: StopCode, reason: string): Promise<void>;
  /**
   * Called after a single lane has stopped. The lane is not restarted until this resolves, so its chain is never open
   * twice.
   */
  close(): Promise<void>;
}

export interface LaneSetOptions<L extends RunningLane> {
  clock: Clock;
  /** Rejects when the lane cannot be started now. */
  start(lane: string): Promise<L>;
  endsHost(error: SeqError): boolean;
  reopensAfter?(error: SeqError): boolean;
  failHost(error: SeqError): void;
  /** The lane failed, and is started again after `retryMs`. */
  failed(lane: string, error: Error, retryMs: number): void;
  /** The lane has stopped, and is no longer wanted. */
  dropped?(lane: string): void;
}

interface Slot<L> {
  running: L | null;
  /** Ends with the start, or with the stop, that is under way. */
  busy: Promise<void> | null;
  startedAt: number;
  retryAt: number;
  /** Failures in a row. */
  failures: number;
  /** Its last start failed. */
  isUnopened?: boolean;
}

/** Lanes that are started at once: each one asks every node, and writes its store. */
const AT_ONCE = 32;

export class LaneSet<L extends RunningLane> {
  private readonly slots = new Map<string, Slot<L>>();
  private wanted = new Set<string>();
  /** The wanted lanes that were not considered for a start since the last `want`. */
  private unstarted = new Set<string>();
  private runningNow: { name: string; lane: L }[] | null = null;
  private stopping = false;
  private readonly starting = new Set<Promise<void>>();

  constructor(private readonly options: LaneSetOptions<L>) {}

  get(lane: string): L | undefined {
    return this.slots.get(lane)?.running ?? undefined;
  }

  /** Whether the lane is being started, or waits for its turn to start. */
  isStarting(lane: string): boolean {
    const slot = this.slots.get(lane);
    return !this.stopping && !slot?.running && (this.unstarted.has(lane) || Boolean(slot?.busy));
  }

  /** After `stop` they are still here, so that their callers learn that the process stops. */
  running(): readonly { name: string; lane: L }[] {
    return (this.runningNow ??= [...this.slots].flatMap(([name, { running }]) =>
      running ? [{ name, lane: running }] : [],
    ));
  }

  /** How many named lanes are wanted. */
  get size(): number {
    return this.wanted.size - (this.wanted.has(DEFAULT_LANE) ? 1 : 0);
  }

  /** How many of those fit. */
  count(fits: (lane: string) => boolean): number {
    return [...this.wanted].filter((name) => name !== DEFAULT_LANE && fits(name)).length;
  }

  /** How many of those have failed, and wait for their next attempt. */
  get failed(): number {
    return this.failedLanes.length;
  }

  get failedLanes(): string[] {
    const waiting = [...this.slots].filter(([, { running, failures }]) => running === null && failures > 0);
    return waiting.map(([name]) => name).filter((name) => name !== DEFAULT_LANE && this.wanted.has(name));
  }

  /**
   * These lanes should run, and no others. Also starts again what failed, when its pause is over. Resolves when the
   * starts that are now under way have ended, well or not.
   */
  async want(names: readonly string[], whyNot: (lane: string) => string = () => 'not wanted'): Promise<void> {
    if (this.stopping) return;
    this.wanted = new Set(names);
    this.unstarted = new Set(names);
    for (const [name, slot] of this.slots) {
      if (this.wanted.has(name) || slot.busy !== null) continue;
      if (slot.running !== null) void this.end(slot, 'STOPPED', whyNot(name));
      else if (this.slots.delete(name)) this.options.dropped?.(name);
    }
    this.startMore();
    await Promise.all(this.starting);
  }

  /** Ends these lanes where they run, and starts those that are wanted at once. */
  restart(names: readonly string[], reason: string): void {
    for (const name of names) {
      const slot = this.slots.get(name);
      if (this.stopping || slot === undefined || slot.busy !== null) continue;
      const again = (): void => {
        slot.retryAt = 0;
        if (this.wanted.has(name)) this.unstarted.add(name);
        this.startMore();
      };
      if (slot.running === null) again();
      else void this.end(slot, 'STOPPED', reason).then(again);
    }
  }

  /** An operator has changed something on the nodes, so the next `want` tries the lanes that could not be opened. */
  endPauses(): void {
    for (const slot of this.slots.values()) if (slot.isUnopened) slot.retryAt = 0;
  }

  /** Stops all at once: each releases its lock first. It closes none. */
  async stop(code: StopCode, reason: string): Promise<void> {
    this.stopping = true;
    await Promise.all(
      [...this.slots.values()].map(async (slot) => {
        if (slot.busy !== null) await slot.busy;
        await slot.running?.stop(code, reason);
      }),
    );
  }

  private startMore(): void {
    const now = this.options.clock.now();
    for (const name of this.unstarted) {
      if (this.stopping || this.starting.size >= AT_ONCE) return;
      this.unstarted.delete(name);
      const slot = this.slots.get(name) ?? { running: null, busy: null, startedAt: 0, retryAt: 0, failures: 0 };
      if (slot.running !== null || slot.busy !== null || slot.retryAt > now) continue;
      this.slots.set(name, slot);
      const start = this.begin(name, slot).finally(() => {
        this.starting.delete(start);
        slot.busy = null;
        const { running } = slot;
        // The failure is awaited only now: a lane that failed during its start would find its slot busy.
        if (running !== null) void running.failure.then((error) => this.fellOut(name, slot, running, error));
        this.startMore();
      });
      this.starting.add((slot.busy = start));
    }
  }

  private async begin(name: string, slot: Slot<L>): Promise<void> {
    const { start, clock, endsHost, failHost } = this.options;
    try {
      slot.isUnopened = true;
      slot.running = await start(name);
      slot.isUnopened = false;
      this.runningNow = null;
      slot.startedAt = clock.now();
    } catch (error) {
      if (endsHost(error as SeqError)) failHost(error as SeqError);
      else this.pause(name, slot, error as Error);
    }
  }

  private async fellOut(name: string, slot: Slot<L>, lane: L, error: SeqError): Promise<void> {
    const { clock, endsHost, failHost } = this.options;
    if (slot.running !== lane || slot.busy !== null) return;
    if (this.options.reopensAfter?.(error)) return this.restart([name], error.message);
    if (endsHost(error)) return failHost(error);
    if (this.stopping) return;
    if (clock.now() - slot.startedAt > HOST_TIMES.laneRestart.mostMs) slot.failures = 0;
    await this.end(slot, error.code, error.message);
    this.pause(name, slot, error);
  }

  private pause(name: string, slot: Slot<L>, error: Error): void {
    const { clock, failed } = this.options;
    const pauseMs = backoffMs(HOST_TIMES.laneRestart, (slot.failures += 1));
    slot.retryAt = clock.now() + pauseMs;
    failed(name, error, pauseMs);
  }

  private end(slot: Slot<L>, code: StopCode, reason: string): Promise<void> {
    const lane = slot.running!;
    slot.busy = lane
      .stop(code, reason)
      .then(() => lane.close())
      // A lane that cannot be stopped may still use what all lanes share.
      .catch((error: SeqError) => this.options.failHost(error))
      .finally(() => {
        slot.running = null;
        this.runningNow = null;
        slot.busy = null;
      });
    return slot.busy;
  }
}
