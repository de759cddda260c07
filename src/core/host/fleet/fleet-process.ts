// One process of a fleet (docs/decisions/0015): what its lanes share, and what it does for all of them. Once a poll it
// reads who else lives, renews its own presence record, and hands over the lanes that belong elsewhere.
import { FORMAT_LEVEL } from '../../format/versions/level.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { Timing } from '../../timings/config.js';
import { presenceRecord, type ProcessFacts } from '../../format/heartbeat/presence.js';
import { BY_PROCESS, laneAddress } from '../../format/heartbeat/process-lane.js';
import { RECORD_TTL_MS } from '../../nodes/records/announced.js';
import { pause } from '../../base/pause.js';
import type { NodeView, Presence } from '../../protocol/types.js';
import type { MemoryUse, Schedule } from '../../ports/schedule.js';
import { HOST_TIMES, sharedLaneTimes } from '../../timings/times.js';
import type { Lanes } from '../../fleet/entries.js';
import { DuplicateIdWatch } from '../../nodes/records/duplicate-id.js';
import {
  drainOrder,
  liveProcesses,
  memberOf,
  orderIn,
  REREAD,
  undoToken,
  type Remaining,
} from '../../fleet/processes.js';
import { Beats, watchTickMs } from './beats.js';
import { Mover, type MoverOptions } from './mover.js';
import { Pace } from './pace.js';
import { ProcessNodes, type ProcessNodesOptions } from './process-nodes.js';
import { BlockItemThrottle } from './block-item-throttle.js';
import { KnownProcesses } from './known-processes.js';
import { Start, type StartOptions } from './start.js';

export interface FleetProcessOptions extends MoverOptions, ProcessNodesOptions, StartOptions {
  timing: Timing;
  /** Identifies this process. The sequencers of its lanes share it. */
  instance: string;
  /** Of `--lanes`. */
  pattern: string;
  group?: string | undefined;
  capacity: number;
  priority: number;
  pid: number;
  /** Its release. */
  version?: string;
  host: string;
  /** The directory of its store. */
  store?: string | undefined;
  /**
   * The number of leader changes in a second that makes the host busy (pace.ts). A simulation has too few lanes for the
   * default.
   */
  busyLanes?: number;
  /** Where others reach it; '' when they cannot. */
  url(): string;
  cordoned?(): ProcessFacts['cordoned'];
  services?(): Pick<ProcessFacts, 'provides' | 'backupFailing'>;
  /** Who waits for this process over HTTP. */
  callers(): Omit<Remaining, 'lanes'>;
  /** An operator has changed the registry: it is worth reading now. */
  reread(): void;
  /** An operator asks for a drain. Called until it has begun. */
  drainAsked(by: string): void;
  /** An operator takes the drain back. Called for as long as it goes on. */
  drainUndone(by: string): void;
  /** Another process has this id, and this one must end. */
  duplicate(other: Presence): void;
}

const TURNS_A_LEASE = 12;
/**
 * The wait for a turn grows by this multiple of the measured lag, up to a lease: the first in rank is as busy as this
 * process.
 */
const LAGS_A_TURN = 8;

export class FleetProcess {
  readonly known: KnownProcesses;
  private readonly mover: Mover;
  private readonly nodes: ProcessNodes;
  private readonly beats: Beats;
  private readonly restBeats: Beats;
  private readonly pace: Pace;
  private readonly shared: Omit<Schedule, 'beat' | 'restBeat' | 'turnMs' | 'isStandby'>;
  private leaving = new AbortController();
  private readonly ended = new AbortController();
  private readonly startedAtMs: number;
  private turnedAt: number;
  private readonly start: Start;
  private awaitsBackfill = (): boolean => false;
  private joined = false;
  private heardQuorum = false;
  private rereadToken = '';
  private memory: readonly MemoryUse[] = [];
  private readonly duplicates: DuplicateIdWatch;

  constructor(private readonly options: FleetProcessOptions) {
    const { id, clock, timing } = options;
    this.startedAtMs = clock.wall();
    this.turnedAt = clock.now();
    this.duplicates = new DuplicateIdWatch({ id, instance: options.instance, startedAtMs: this.startedAtMs });
    this.known = new KnownProcesses(id);
    this.start = new Start(options);
    const handed: MoverOptions['handed'] = (lane, result) => {
      if (result.outcome === 'moved') this.pace.laneChanges();
      options.handed(lane, result);
    };
    this.mover = new Mover({ ...options, handed }, this.known);
    this.nodes = new ProcessNodes(options);
    this.beats = new Beats(clock, timing.blockTimeMs, watchTickMs(timing));
    const times = sharedLaneTimes(timing);
    this.restBeats = new Beats(clock, times.restMs, HOST_TIMES.restTickMs);
    this.pace = new Pace(clock, options.busyLanes);
    const blocks = new BlockItemThrottle(clock, () => this.restBeats.overdueMs());
    this.shared = {
      ...this.pace.gates,
      largeBlock: (items, run) => blocks.take(items, run),
      isGone: (other) => this.heardQuorum && this.known.isGone(other),
      tick: this.beats.tick,
      times,
      tracedBlocks: 128,
      routineHandOvers: true,
      recordId: (own, nodes) => {
        this.nodes.use(nodes);
        return own + BY_PROCESS;
      },
      nodeMemory: () => this.memory,
      loopAgeMs: () => clock.now() - this.turnedAt,
    };
  }

  /** Aborted when a drain begins. After a drain that was taken back, this is a new signal. */
  get draining(): AbortSignal {
    return this.leaving.signal;
  }

  /** For the sequencer of this lane. */
  share(lane: string): Schedule {
    const laneAt = (url: string): string => laneAddress(url, lane);
    return {
      beat: this.beats.next(),
      restBeat: this.restBeats.next(),
      isStandby: (views) => this.known.isStandby(lane, views),
      turnMs: (views) => this.waitMs(this.known.turns(lane, views)),
      urlOf: (id) => {
        const url = lane !== DEFAULT_LANE && this.known.runs(id, lane) ? this.urlOf(id) : undefined;
        return url && laneAt(url);
      },
      fleetUrls: () => (lane === DEFAULT_LANE ? [] : this.known.urlsOfCopies(lane).map(laneAt)),
      isMovingIn: () => this.known.isMovingInto(lane, this.options.group),
      isInTransit: () => this.known.isInTransit(lane, this.options.group),
      ...this.shared,
    };
  }

  placementOrder(lane: string): readonly string[] {
    return this.known.order(lane);
  }

  urlOf(id: string): string | undefined {
    return this.known.member(id)?.record.url || undefined;
  }

  /** What the registry says now. */
  takeLanes(lanes: Lanes): void {
    this.known.takeLanes(lanes);
  }

  /**
   * Resolves when lanes may be started: no other process has this id. The record of one that was killed a moment ago
   * is waited out. False: it was stopped before. `seekNodes` is called between two tries: a recovery may change the
   * members meanwhile.
   */
  async join(over?: AbortSignal, seekNodes?: () => Promise<unknown>): Promise<boolean> {
    const { clock, timing } = this.options;
    const stopped = (): boolean => this.ended.signal.aborted || over?.aborted === true;
    while (!stopped() && !(await this.read()))
      await Promise.all([pause(clock, timing.pollMs / 2, over), seekNodes?.()]);
    if (stopped()) return false;
    this.joined = true;
    await this.announce();
    void this.keepTurning();
    return true;
  }

  remaining(): Remaining {
    return {
      lanes: this.draining.aborted ? this.unplaced().length : this.mover.held().length,
      ...this.options.callers(),
    };
  }

  /**
   * Hands every lane over and waits for its callers, until nothing remains or `over` is aborted. Lanes that no other
   * process runs, lanes without a leader, and the backfills of successors keep it only while `waits()` holds.
   */
  async drain(over: AbortSignal, waits: () => boolean): Promise<void> {
    const { clock, timing } = this.options;
    this.awaitsBackfill = waits;
    this.leaving.abort();
    if (!this.joined) return;
    await this.announce();
    await this.read();
    let busyAt = clock.now();
    let handed = false;
    while (!over.aborted) {
      const movable = await this.mover.drain(over, waits());
      const { lanes, submissions, readers } = this.remaining();
      handed ||= movable;
      if (lanes + submissions + readers === 0) return;
      if (movable || (lanes > 0 && waits())) busyAt = clock.now();
      // What is left gets a lease to find its new leader. The ordinary stop answers callers that still wait then.
      else if ((lanes > 0 && !handed) || this.mover.held().length > 0 || clock.now() - busyAt > timing.ttlMs) return;
      await pause(clock, HOST_TIMES.drainPollMs, over);
    }
  }

  /** The lanes that have no other leader. */
  unplaced(): string[] {
    return this.mover.unplaced(this.awaitsBackfill());
  }

  /** After a drain that was taken back: the next record says so, and the others hand it its share. */
  stay(): void {
    if (!this.ended.signal.aborted) this.leaving = new AbortController();
  }

  /** Writes its last record. The lanes are stopped before. */
  async stop(): Promise<void> {
    this.leaving.abort();
    this.ended.abort();
    await this.announce();
    await this.nodes.close();
  }

  private async keepTurning(): Promise<void> {
    const { clock, timing } = this.options;
    const { signal } = this.ended;
    for (;;) {
      await pause(clock, timing.pollMs, signal);
      if (signal.aborted) return;
      this.turnedAt = clock.now();
      this.start.poll();
      // It reads first, because its own record replaces that of another process with this id.
      const current = await this.read();
      if (signal.aborted) return;
      void this.announce();
      if (current) void this.mover.balance(this.draining);
    }
  }

  /** True when a quorum has answered, and shows no other process with this id. */
  private async read(): Promise<boolean> {
    const { id, instance, clock } = this.options;
    const views = await this.pace.timed(this.nodes.ask({ script: 'inspect', brief: true }));
    this.heardQuorum = views.length >= this.nodes.quorum;
    const live = liveProcesses(views);
    const own = memberOf({ ...this.record(), pttlMs: 0 })!;
    this.known.takeMembers([own, ...live.filter((one) => one.id !== id)], clock.now());
    this.handleOrders(views);
    const other = live.find((one) => one.id === id && one.instance !== instance);
    if (other !== undefined) this.handleDuplicate(other.record);
    return other === undefined && this.heardQuorum;
  }

  private handleOrders(views: readonly NodeView[]): void {
    const { id, instance, reread, drainAsked } = this.options;
    const { token = this.rereadToken } = orderIn(views, REREAD, this.nodes.quorum) ?? {};
    if (token !== this.rereadToken) reread();
    this.rereadToken = token;
    const drain = orderIn(views, drainOrder(id), this.nodes.quorum);
    if (drain?.token === instance && !this.draining.aborted) drainAsked(drain.by);
    if (drain?.token === undoToken(instance) && this.draining.aborted) this.options.drainUndone(drain.by);
  }

  /** If two processes with one id have both joined, the older one stays. */
  private handleDuplicate(other: Presence): void {
    if (!this.duplicates.lives(other) || (this.joined && !this.duplicates.stays(other))) return;
    this.joined = false;
    this.ended.abort();
    this.options.duplicate(other);
  }

  private async announce(): Promise<void> {
    if (!this.joined) return;
    this.memory = await this.nodes.ask({ script: 'announce', presence: this.record(), ttlMs: this.recordTtlMs });
  }

  private get recordTtlMs(): number {
    return this.ended.signal.aborted ? HOST_TIMES.lastRecordMs : RECORD_TTL_MS;
  }

  private record(): Omit<Presence, 'pttlMs'> {
    const { id, instance, pattern, capacity, priority, pid, version = '', host, store, clock } = this.options;
    const { lanes: led, ...callers } = this.remaining();
    const facts: ProcessFacts = {
      instance,
      pattern,
      group: this.options.group,
      ...(this.options.group !== undefined && this.options.services?.()),
      capacity,
      priority,
      host,
      led,
      ...callers,
      startedAtMs: this.startedAtMs,
      seenAtMs: clock.wall(),
      recordTtlMs: this.recordTtlMs,
      store,
      format: FORMAT_LEVEL,
      draining: this.draining.aborted,
      cordoned: this.options.cordoned?.(),
      starting: !this.start.isOver,
      ranksBy: this.known.ranksBy,
    };
    const role = this.ended.signal.aborted ? 'stopping' : 'follower';
    return presenceRecord({ id, role, pid, facts, height: 0, version, url: this.options.url(), configDigest: '' });
  }

  private waitMs(turns: number): number {
    const { ttlMs } = this.options.timing;
    return turns === 0 ? 0 : (turns * ttlMs) / TURNS_A_LEASE + Math.min(ttlMs, LAGS_A_TURN * this.pace.lagMs);
  }
}
