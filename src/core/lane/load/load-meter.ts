// Measures the load and latency of one lane (docs/MONITORING.md). It works once per block, never per item, and has no
// timer: unfinished work is examined whenever a summary is made.
import type { Timing } from '../../timings/config.js';
import type { ErrorCode } from '../../errors/error-codes.js';
import { IDLE_LOAD, type Bottleneck, type EventLoopDelays, type LoadApi, type LoadSummary } from '../../ports/load.js';
import type { Clock } from '../../ports/ports.js';
import type { PublishedLoad } from '../../format/heartbeat/load-summary.js';
import type { Hash, Height } from '../../protocol/types.js';
import type { Inbox, ProposedItems } from '../lead/inbox.js';
import { FailureStreak, isServiceFailure } from '../../base/failure-streak.js';
import { COUNTER, LATENCY, LoadWindow } from './load-window.js';
import { findFloodingCaller, OpenSubmissions } from './open-submissions.js';
import { slowThresholdsMs, Symptoms, type Delay } from './symptoms.js';

const MIN_PERIOD_MS = 5000;
/** A refused caller waits about this long before it retries. */
const FAILURE_AFFECTS_MS = 1000;
/** Without new blocks, a lane of a fleet that has a problem renews its heartbeat this often. */
const REFRESH_MS = 1000;
const WORKING_STAGES = ['child', 'nodes', 'disk'] as const;

export interface LoadMeterOptions {
  clock: Clock;
  timing: Timing;
  eager: boolean;
  hasChild: boolean;
  /** A lane of a fleet measures nothing while it gets no items. */
  isInFleet: boolean;
  inbox: Pick<Inbox, 'waiting'>;
  eventLoop?: EventLoopDelays | undefined;
  isLeader(): boolean;
  /** By the clocks that give blocks their timestamps. Undefined while it is unknown. */
  chainTime(now: number): number | undefined;
  /** The total time that the child has spent on this lane's blocks. */
  childWorkMs(): number;
  /** How long the sync in progress has taken; 0 without one. */
  pendingSyncMs(): number;
  /** There is news for the heartbeat that no block will bring. */
  changed(): void;
}

/** A block of this sequencer, between its proposal and its receipts. */
interface BlockInFlight {
  proposal: ProposedItems;
  proposedAt: number;
  committedAt: number;
  syncedAt: number;
}

interface Measurements {
  window: LoadWindow;
  symptoms: Symptoms;
  /** By node id. */
  slowNodes: Symptoms<string>;
  thresholdsMs: Record<Delay, number>;
  blocks: Map<Height, BlockInFlight>;
  /** The child's total when it was last added to the window. */
  childWorkMs: number;
}

export class LoadMeter implements LoadApi {
  private measurements: Measurements | undefined;
  private readonly periodMs: number;
  private readonly startedAt: number;
  private activeAt = -Infinity;
  private failedAt = -Infinity;
  private examinedAt = -Infinity;
  /** When the last proposed block chose its items. An older item that is still queued did not fit. */
  private offeredAt = -Infinity;
  private applyingSince = Infinity;
  private refusedWith: ErrorCode | null = null;
  /** The submissions that wait for another sequencer. */
  private readonly forwarding = new OpenSubmissions();
  /** Those that arrived while this sequencer led. The inbox knows how long they have waited. */
  private readonly local = new OpenSubmissions();
  /** The items of any caller end it, whichever sequencer has taken them. */
  private readonly streak = new FailureStreak();

  constructor(private readonly options: LoadMeterOptions) {
    this.periodMs = Math.max(MIN_PERIOD_MS, options.eager ? 0 : 2 * options.timing.blockTimeMs);
    this.startedAt = options.clock.now();
  }

  proposed(proposal: ProposedItems): void {
    const now = this.options.clock.now();
    this.offeredAt = proposal.offeredAt;
    const measured = this.measure(now, proposal.items > 0);
    if (measured === undefined) return;
    measured.blocks.set(proposal.height, { proposal, proposedAt: now, committedAt: now, syncedAt: now });
    measured.window.add(COUNTER.blocks, 1);
    if (proposal.isFull) measured.window.add(COUNTER.fullBlocks, 1);
    if (this.options.hasChild) this.recordWork(measured, 'child', now, now - proposal.offeredAt);
  }

  committed(
    { height, hash, timestamp }: { height: Height; hash: Hash; timestamp: number },
    items: number,
    by: 'leader' | 'follower',
  ): void {
    const now = this.options.clock.now();
    if (items > 0) this.streak.recordSuccess(now);
    const measured = this.measure(now, items > 0);
    if (measured === undefined) return;
    const ageMs = by === 'leader' ? 0 : (this.options.chainTime(now) ?? timestamp) - timestamp;
    // A sequencer that catches up copies blocks from before the window, which are not the present load.
    if (ageMs <= Math.min(measured.window.lengthMs(now), now - this.startedAt))
      measured.window.add(COUNTER.items, items);
    const block = measured.blocks.get(height);
    if (block?.proposal.hash !== hash) return void measured.blocks.delete(height);
    block.committedAt = block.syncedAt = now;
    if (by === 'leader') this.recordWork(measured, 'nodes', now, now - block.proposedAt);
  }

  /** One node has accepted a block. A slow minority delays no commit, so only this shows it. */
  written(node: string, tookMs: number): void {
    const { clock, eventLoop } = this.options;
    const measured = this.measurements;
    if (measured === undefined || tookMs <= measured.thresholdsMs.nodes) return;
    if (tookMs - (eventLoop?.blockedMs(tookMs) ?? 0) > measured.thresholdsMs.nodes)
      measured.slowNodes.observe(node, clock.now(), tookMs);
  }

  /** `tookMs` excludes the wait for earlier syncs, so it is about 0 for a block that shared the previous block's. */
  synced(height: Height, tookMs: number): void {
    const now = this.options.clock.now();
    const measured = this.measure(now);
    if (measured === undefined) return;
    const block = measured.blocks.get(height);
    if (block !== undefined) block.syncedAt = now;
    // Weighted by time, so that the blocks that share a sync do not count as many fast syncs.
    measured.window.observe(LATENCY.sync, tookMs, tookMs);
    this.recordWork(measured, 'disk', now, tookMs);
  }

  /** The items of this block have got their receipts. */
  acknowledged(height: Height): void {
    const block = this.measurements?.blocks.get(height);
    if (block === undefined) return;
    const { proposal, proposedAt, committedAt, syncedAt } = block;
    const { items, arrivals, offeredAt } = proposal;
    const now = this.options.clock.now();
    this.measurements!.blocks.delete(height);
    if (items === 0) return;
    const { window } = this.measure(now, true)!;
    for (const arrivedAt of arrivals) {
      window.observe(LATENCY.receipt, now - arrivedAt, items / arrivals.length);
      window.observe(LATENCY.queue, offeredAt - arrivedAt, items / arrivals.length);
    }
    // After its sync, a block waits only for the child to apply earlier blocks.
    if (this.options.hasChild) window.observe(LATENCY.child, proposedAt - offeredAt + now - syncedAt, items);
    window.observe(LATENCY.nodes, committedAt - proposedAt, items);
    window.observe(LATENCY.disk, syncedAt - committedAt, items);
  }

  /** The next block or its receipts wait until `applied` resolves. */
  applying(applied: Promise<void>): void {
    const { clock, hasChild } = this.options;
    if (!hasChild || this.measurements === undefined) return;
    const since = (this.applyingSince = clock.now());
    const finish = (): void => {
      const now = clock.now();
      this.applyingSince = Infinity;
      const measured = this.measure(now);
      if (measured === undefined) return;
      measured.window.add(COUNTER.child, now - since);
      this.checkChildWait(measured, now, since);
    };
    applied.then(finish, finish);
  }

  recordFailure(code: ErrorCode, items: number): void {
    const now = (this.failedAt = this.options.clock.now());
    const { window, symptoms } = this.measure(now, true)!;
    const symptom = code === 'OUTCOME_UNKNOWN' ? 'unknown' : code === 'BUSY' ? 'busy' : undefined;
    if (symptom !== 'unknown') {
      window.add(COUNTER.refused, items);
      this.refusedWith = code;
    }
    if (symptom !== undefined) {
      window.add(COUNTER[symptom], items);
      symptoms.observe(symptom, now, 0, FAILURE_AFFECTS_MS);
    }
    if (isServiceFailure(code)) this.streak.recordFailure(now);
    this.options.changed();
  }

  recordAbandoned(code: ErrorCode, waitedMs: number): void {
    if (!isServiceFailure(code, waitedMs)) return;
    this.streak.recordFailure(this.options.clock.now());
    this.options.changed();
  }

  beginSubmission(items: number, caller: string): () => void {
    return (this.options.isLeader() ? this.local : this.forwarding).add(items, caller, this.options.clock.now());
  }

  recordWait(name: 'forward' | 'result', tookMs: number): void {
    const now = this.options.clock.now();
    const measured = this.measure(now, true)!;
    measured.window.observe(LATENCY[name], tookMs);
    this.checkDelay(measured, name === 'result' ? 'child' : name, now, tookMs);
  }

  summary(): LoadSummary {
    const { clock, inbox, eventLoop } = this.options;
    const now = clock.now();
    const waiting = inbox.waiting();
    const { forwarding, local } = this;
    const measured = this.measure(now, waiting.items + forwarding.items > 0);
    if (measured === undefined) return IDLE_LOAD;
    this.examineUnfinished(measured, now, waiting.oldestQueuedAt);
    const { window, symptoms } = measured;
    const windowMs = Math.max(1, Math.round(Math.min(window.lengthMs(now), now - this.startedAt)));
    const sustained = symptoms.sustained(now);
    const isOverloaded = (sustained.queue ?? sustained.busy) !== undefined;
    const childWorkMs = this.options.childWorkMs();
    window.add(COUNTER.childWork, childWorkMs - measured.childWorkMs);
    measured.childWorkMs = childWorkMs;
    return {
      windowMs,
      itemsPerSecond: Math.round((100_000 * window.total(COUNTER.items)) / windowMs) / 100,
      latency: window.latencies(),
      waitingItems: waiting.items,
      oldestWaitingMs: Math.max(0, Math.round(now - waiting.oldestAt)),
      forwardingItems: forwarding.items,
      oldestForwardingMs: Math.round(now - (forwarding.oldestAt ?? now)),
      childPercent: Math.min(100, Math.round((100 * window.total(COUNTER.childWork)) / windowMs)),
      refused: window.total(COUNTER.refused),
      refusedWith: window.total(COUNTER.refused) > 0 ? this.refusedWith : null,
      busy: window.total(COUNTER.busy),
      unknown: window.total(COUNTER.unknown),
      eventLoopDelayMs: eventLoop === undefined ? null : Math.round(eventLoop.maxDelayMs(windowMs)),
      sustained,
      slowNodes: Object.keys(measured.slowNodes.sustained(now)).sort(),
      bottleneck: isOverloaded ? this.findBottleneck(window, windowMs) : null,
      floodingCaller: isOverloaded ? findFloodingCaller([...local, ...forwarding], waiting.items) : undefined,
      failingForMs: this.streak.durationMs(now),
    };
  }

  published(): PublishedLoad {
    const { clock, isInFleet } = this.options;
    const summary = this.summary();
    const expires = isInFleet && summary.waitingItems === 0 && summary.failingForMs === undefined;
    return { summary, idleAtMs: expires ? Math.round(clock.wall() + 2 * this.periodMs) : undefined };
  }

  /** Changes whenever the heartbeat must be written again although no block was stored. */
  get news(): number {
    return this.hasProblem ? Math.ceil(this.options.clock.now() / REFRESH_MS) : 0;
  }

  get hasProblem(): boolean {
    const { clock, inbox } = this.options;
    const now = clock.now();
    const { items, oldestAt } = inbox.waiting();
    const forwardedAt = this.forwarding.oldestAt;
    const measured = this.measure(now, items > 0 || forwardedAt !== undefined);
    if (measured === undefined) return false;
    return (
      now - Math.min(oldestAt, forwardedAt ?? now) > measured.thresholdsMs.queue ||
      now - this.failedAt < this.periodMs ||
      this.streak.durationMs(now) !== undefined ||
      Object.keys(measured.symptoms.sustained(now)).length > 0
    );
  }

  /** Undefined while a lane of a fleet is idle. `hasWork` ends that. */
  private measure(now: number, hasWork = false): Measurements | undefined {
    if (hasWork || this.streak.durationMs(now) !== undefined) this.activeAt = now;
    else if (now - this.activeAt > REFRESH_MS && this.options.isInFleet) {
      if (this.measurements !== undefined && this.options.pendingSyncMs() > REFRESH_MS) this.activeAt = now;
      if (now - this.activeAt > 2 * this.periodMs) return (this.measurements = undefined);
    }
    this.measurements ??= {
      window: new LoadWindow(this.periodMs, now),
      symptoms: new Symptoms(),
      slowNodes: new Symptoms(),
      thresholdsMs: slowThresholdsMs(this.options.timing, this.options.eager),
      blocks: new Map(),
      childWorkMs: this.options.childWorkMs(),
    };
    this.measurements.window.advance(now);
    return this.measurements;
  }

  private recordWork(measured: Measurements, stage: (typeof WORKING_STAGES)[number], now: number, ms: number): void {
    measured.window.add(COUNTER[stage], ms);
    this.checkDelay(measured, stage, now, ms);
  }

  /** Every stage looks slow to a process that does not run, so that time is charged to the CPU instead. */
  private checkDelay({ symptoms, thresholdsMs }: Measurements, delay: Delay, now: number, tookMs: number): void {
    if (tookMs <= thresholdsMs[delay]) return;
    const blockedMs = this.options.eventLoop?.blockedMs(tookMs) ?? 0;
    if (tookMs - blockedMs > thresholdsMs[delay]) symptoms.observe(delay, now, tookMs);
    if (blockedMs > Math.max(thresholdsMs.cpu, tookMs / 2)) symptoms.observe('cpu', now, blockedMs);
  }

  /** A child that applies a block after its receipts does harm only for as long as other items wait for it. */
  private checkChildWait(measured: Measurements, now: number, since: number): void {
    if (now - since <= measured.thresholdsMs.child) return;
    this.checkDelay(measured, 'child', now, now - Math.max(since, this.options.inbox.waiting().oldestAt));
  }

  private examineUnfinished(measured: Measurements, now: number, oldestQueuedAt: number): void {
    const { symptoms, thresholdsMs } = measured;
    this.checkDelay(measured, 'disk', now, this.options.pendingSyncMs());
    this.checkChildWait(measured, now, this.applyingSince);
    const queuedMs = now - oldestQueuedAt;
    if (oldestQueuedAt < this.offeredAt && queuedMs > thresholdsMs.queue) symptoms.observe('queue', now, queuedMs);
    const loopDelayMs = this.options.eventLoop?.maxDelayMs(Math.min(now - this.examinedAt, this.periodMs)) ?? 0;
    if (loopDelayMs > thresholdsMs.cpu) symptoms.observe('cpu', now, loopDelayMs);
    this.examinedAt = now;
    for (const open of [this.local, this.forwarding]) {
      // An older submission may have been committed, and only wait for its result.
      const overdueAt = (open.firstStartAfter(this.streak.succeededAt) ?? Infinity) + thresholdsMs.queue;
      if (overdueAt < now) this.streak.recordFailure(now, overdueAt);
    }
  }

  private findBottleneck(window: LoadWindow, windowMs: number): Bottleneck | null {
    const busiest = WORKING_STAGES.reduce((max, stage) =>
      window.total(COUNTER[stage]) > window.total(COUNTER[max]) ? stage : max,
    );
    if (window.total(COUNTER[busiest]) > windowMs / 2) return busiest;
    return window.total(COUNTER.fullBlocks) > window.total(COUNTER.blocks) / 2 ? 'block-size' : null;
  }
}
