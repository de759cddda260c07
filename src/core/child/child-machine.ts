// The life of one lane in a child process (docs/EXEC.md): it starts, catches up, is up, fails, and is opened again
// (child-host.ts says in which child). A failure is a crash, a missed deadline or a malformed answer. It ends the term
// with the reason, never the chain. The blocks, results, queries, deadlines and pauses have a file each.
import type { ClusterIdentity, CommittedBlock, Producer, ProduceRequest } from '../ports/ports.js';
import type { ItemResult, QueryOutcome, StateMachine } from '../ports/state-machine.js';
import type { ChildFailure, ReplayPlan } from '../ports/child-report.js';
import type { Progress } from '../text/progress.js';
import type { Applied } from '../ports/state-history.js';
import { describeUnavailable } from '../format/heartbeat/child-report.js';
import type { Height } from '../protocol/types.js';
import { BlockWaiters } from './block-waiters.js';
import { ChildFeed, type FeedChain } from './child-feed.js';
import type { Cause, ChildHost, FailureKind, Session } from './child-host.js';
import { APPLY_LAG_BLOCKS, ChildLag } from './child-lag.js';
import { appliedOf, type Ack, type Feature, type LaneMessage, type SeqMessage } from './child-messages.js';
import { BUSY, isLoading, whyNotUp, type Phase } from './child-phase.js';
import { ChildReads } from './child-reads.js';
import { ChildReplica } from './child-replica.js';
import { ChildRestarts, type RestartTimes } from './child-restarts.js';
import { ChildResults } from './child-results.js';
import { attributeFailure, childActivityOf, type ChildActivity } from './child-work.js';
import { LanePace } from './lane-pace.js';
import type { DigestLane } from './late-digests.js';
import { ReplayProgress } from './load-progress.js';
import { Queries } from './queries.js';
import { DEFAULT_TIMEOUTS, type Timeouts } from './timeouts.js';

/** The first timeout of a small block comes first, so that a hang is reported as a failure and not as a delay. */
const DELAY_MARGIN_MS = 250;

export interface MachineOptions extends Partial<Timeouts>, RestartTimes {
  host: ChildHost;
  identity: ClusterIdentity;
  chain: FeedChain;
  /** The child was started again and has caught up. */
  onRestarted?: () => void;
  /** Called at intervals while a child that has started catches up. */
  onReplaying?: (progress: Progress) => void;
  /** A mistake of the child that does not end it. */
  warn?: (text: string) => void;
  /** The lane makes no empty blocks by itself. */
  rests?: boolean;
  /** For the `seq replay` line of a failure. */
  replay?: Omit<ReplayPlan, 'fromSnapshot'>;
}

/** The part of a child that makes blocks. A child of `--apply` has none. */
export interface BlockMaker {
  made(message: Extract<LaneMessage, { type: 'block' | 'no block' }>, workMs: number | undefined): void;
  /** The child has applied a block. */
  applied(): void;
  /** Called before the session ends. */
  failed(why: string, kind?: FailureKind): void;
  /** The block that the child was asked for, and has not made yet. */
  asked(): ProduceRequest | undefined;
  warning(): string | undefined;
}

export class ChildMachine implements StateMachine {
  readonly session: Session;
  readonly replica: ChildReplica;
  readonly pace: LanePace;
  private readonly feed: ChildFeed;
  private state: Phase = { phase: 'starting' };
  /** The last block that the present child has applied. Skipped blocks count as applied. */
  private acked: Height = 0;
  /** From when the child has opened the lane until it has caught up. */
  private replaying: ReplayProgress | undefined;
  private readonly waiters: BlockWaiters;
  private readonly reads: ChildReads;
  private cancelDelayCheck = (): void => {};
  private readonly restarts: ChildRestarts;
  private readonly queries: Queries;
  private readonly lag: ChildLag;
  private readonly digestLane: DigestLane = {
    isIdle: () => this.feed.oldestUnacked === undefined,
    ask: () => this.send({ type: 'digest' }),
  };
  /** The last block that the child has acknowledged, if its digest may follow. */
  private undigested: { height: Height; applied: Applied } | undefined;
  private failure: ChildFailure | undefined;
  /** What the child is busy with, from when a request is overdue until the child's next message about this lane. */
  private delay: string | undefined;
  private readonly failureListeners: ((why: string) => void)[] = [];

  /** `maker` null: the child only applies items. Call `start` next. */
  constructor(
    private readonly options: MachineOptions,
    private readonly maker: BlockMaker | null,
  ) {
    const { host, clock, answerMs = DEFAULT_TIMEOUTS.answerMs } = options;
    this.feed = new ChildFeed({
      chain: options.chain,
      clock,
      produces: maker !== null,
      timeouts: options,
      isOpen: () => this.isOpen,
      isAdmitted: () => !this.pace.hasFilledChild && host.admitBlock(this.session),
      wantsEmptyBlocks: () => this.has('empty-blocks'),
      needsDigest: (height) => this.has('digest') && this.replica.needsDigest(height),
      send: (message) => this.send(message),
      fail: (why) => this.fail(why),
      beginsToOwe: () => this.watchDelay(),
      fed: () => this.advance(),
    });
    this.pace = new LanePace({
      clock,
      turns: host.turns,
      produces: maker !== null,
      isShared: () => host.isShared,
      unackedItems: () => this.feed.unackedItems,
    });
    this.waiters = new BlockWaiters(clock);
    this.restarts = new ChildRestarts(options);
    this.queries = new Queries({
      clock,
      answerMs,
      pipe: host.queryPipe,
      // A `produce` that waits behind queries uses up the lease.
      ...(maker && { mostSent: 1 }),
      told: () => this.feed.told,
      applied: () => this.acked,
      send: (id, json) => this.send({ type: 'query', id, json }),
      isBehindOthers: (id) => host.isBehindOthers(this.session, id),
    });
    this.reads = new ChildReads(this, new ChildResults(host.resultMemory, options.warn), this.queries, this.waiters);
    const head = (): Height => options.chain.head().height;
    this.lag = new ChildLag({
      clock,
      head,
      applied: () => this.acked,
      changed: () => this.replica.changed('readiness'),
    });
    this.replica = new ChildReplica({
      host,
      lane: options.identity.lane,
      scheduleSnapshot: (send) => host.scheduleSnapshot(this.session, send),
      rests: options.rests === true,
      isAtHead: () => this.acked >= head(),
      behind: () => (this.lag.isBehind ? `the child process has applied block ${this.acked} of ${head()}` : undefined),
      isBusy: () => this.lag.isBusy,
      isLoading: () => isLoading(this.state) && !this.delay && this.failure?.isOver !== false && !this.reads.distrusted,
      failure: () => this.failure,
      warning: () => maker?.warning(),
      unavailable: () => (this.isEnded ? undefined : host.whyUnavailable(this.session)),
      told: () => (this.isOpen ? this.feed.told : null),
      send: (message) => this.send(message),
      fail: (why) => this.fail(why),
      reopen: (why) => this.reopen(why),
      distrust: (why) => this.reads.distrust(why),
      buildsBlocks: maker !== null,
    });
    options.chain.borrowFrom?.((from) => this.replica.lend(from));
    this.session = {
      ...options.identity,
      timeouts: options,
      snapshot: () => this.prepare(),
      queued: () => (this.state = { phase: 'starting', step: 'queued' }),
      opening: () => (this.state = { phase: 'starting', step: 'loading' }),
      hear: (message, workMs) => this.hear(message, workMs),
      availabilityChanged: () => this.replica.changed('readiness'),
      broken: (why, kind) => this.fail(why, kind),
      resume: () => this.feed.sendCommitted(),
      ended: () => this.restartLater(),
    };
  }

  /** The last block that the state of the present child includes. */
  get applied(): Height {
    return this.acked;
  }

  /** The child has opened the lane, and has not failed since. */
  get isOpen(): boolean {
    return this.state.phase === 'up' || this.state.phase === 'catching-up';
  }

  /** A request is overdue, but has not timed out. */
  get isDelayed(): boolean {
    return this.delay !== undefined;
  }

  /** The child is working on a block of this lane, which has not timed out. */
  get isApplying(): boolean {
    return this.isOpen && this.options.host.isWorkingOn(this.session, 'committed');
  }

  get doubted(): string {
    return this.replica.doubted;
  }

  has(feature: Feature): boolean {
    return this.isOpen && this.options.host.has(feature);
  }

  ready(): ReturnType<Producer['ready']> {
    if (this.reads.distrusted !== '' && !this.replica.mayLead) return { ready: false, why: this.reads.distrusted };
    const { unavailable } = this.replica;
    if (unavailable !== undefined) return { ready: false, why: describeUnavailable(unavailable) };
    if (this.state.phase === 'up') return { ready: true };
    const why = whyNotUp(this.state, {
      snapshot: this.replica.offered?.height,
      applied: this.acked,
      target: this.feed.target,
      pace: this.replaying?.pace ?? '',
      delay: this.delay,
      failure: this.failure,
    });
    return { ready: false, why };
  }

  /**
   * Resolves once the child has acknowledged the block, or with `--apply` is close to it. Resolves at once while no
   * child is up: that child will get this block from the store, in order. A child that is too slow fails, and then this
   * resolves too.
   */
  committed(block: CommittedBlock): Promise<void> {
    this.feed.target = Math.max(this.feed.target, block.height);
    this.feed.sendCommitted();
    const height = block.height - (this.maker ? 0 : APPLY_LAG_BLOCKS);
    if (this.state.phase !== 'up' || this.acked >= height) return Promise.resolve();
    return this.waiters.forThisChild(height);
  }

  results(
    places: readonly { height: Height; index: number }[],
    timeoutMs: number,
    maxMs: number = timeoutMs,
  ): Promise<ItemResult[]> {
    return this.reads.results(places, timeoutMs, maxMs);
  }

  includes(height: Height, timeoutMs: number): Promise<string> {
    return this.reads.includes(height, timeoutMs);
  }

  query(json: string, atLeast: Height, timeoutMs: number): Promise<QueryOutcome> {
    return this.reads.query(json, atLeast, timeoutMs);
  }

  onFailure(listener: (why: string) => void): void {
    this.failureListeners.push(listener);
  }

  async close(): Promise<void> {
    const lastDigest = this.options.host.digests.beforeStop(this.digestLane);
    if (lastDigest !== undefined) await lastDigest;
    this.state = { phase: 'closed' };
    this.restarts.cancel();
    this.endSession('the child process has been shut down');
    this.reads.close();
    await this.options.host.close(this.session);
  }

  start(): void {
    this.state = { phase: 'starting' };
    this.restarts.started();
    this.reportRestartDelay(undefined);
    this.feed.reset();
    this.acked = 0;
    this.delay = undefined;
    this.options.host.open(this.session);
  }

  send(message: SeqMessage): void {
    this.options.host.send(this.session, message);
  }

  /** The child has done what it is there for: its next failure is the first in a row. */
  worked(): void {
    this.restarts.forgive();
  }

  /**
   * A request is late, but has not timed out: it is a large block, or waits behind other work. So the session goes on.
   * The sequencer only gives up the lead, so that another one can serve the lane meanwhile.
   */
  delayed(why: string): void {
    if (this.state.phase !== 'up') return;
    const slow = this.isApplying ? this.feed.oldestUnacked : undefined;
    const delay = (this.delay = slow ? `the child process is still applying block ${slow.height}` : BUSY);
    this.state = { phase: 'catching-up' };
    this.lag.stop();
    this.waiters.childIsAway();
    for (const listener of this.failureListeners) listener(`${delay}: ${why}`);
  }

  /** Ends the session. The next one begins when the host says that this one has ended. */
  fail(why: string, kind: FailureKind = 'failed'): void {
    if (this.isEnded) return;
    const { cause, stderrTail } = this.options.host.diagnose(this.session);
    // The failure of the previous session is the cause, and says more than a timeout of this `open`.
    if (cause !== 'previous session' || this.failure === undefined) this.failure = this.blame(why, cause, stderrTail);
    // Snapshots have a pace of their own, and the child works between them. A cool-down would only stall the lane.
    // Nor does a lane cool down for the failures of another one.
    if (this.work().at === 'snapshot' || typeof cause === 'object') this.restarts.forgive();
    const told = `the producer failed: ${this.failure.why}`;
    this.state = { phase: 'down', why: told };
    // The next child does not meet that query again. A few mistyped queries must not cost a cool-down.
    if (this.queries.failed(why, kind !== 'killed')) this.restarts.forgive();
    if (kind === 'timeout' && (cause === 'own' || cause === 'unknown')) this.feed.extendTimeouts();
    const refused = kind === 'reported' ? this.maker?.asked() : undefined;
    this.replica.hasRefusedToBuild = refused !== undefined;
    this.restarts.failed(refused && refused.deadlineMs / 3);
    this.maker?.failed(why, kind);
    if (typeof cause !== 'object') this.replica.failSnapshot(why, kind === 'reported' ? 'lane' : 'child');
    this.endSession(told);
    void this.options.host.close(this.session);
    for (const listener of this.failureListeners) listener(this.failure.why);
  }

  /** Ends the session of a child that has done nothing wrong. So it is no finding, and the next one begins at once. */
  private reopen(why: string): void {
    if (this.isEnded) return;
    const told = `the child process is being restarted: ${why}`;
    this.state = { phase: 'down', why: told };
    this.restarts.forgive();
    this.queries.close(told);
    this.maker?.failed(why);
    this.endSession(told);
    void this.options.host.close(this.session);
    this.replica.changed('readiness');
  }

  private get isEnded(): boolean {
    return this.state.phase === 'down' || this.state.phase === 'closed';
  }

  /** Describes the failure that is happening now. It may count against the offered snapshot. */
  private blame(why: string, cause: Cause, stderrTail: string | undefined): ChildFailure {
    const { replica } = this;
    const { failure, isStartUnusable } = attributeFailure(why, {
      cause,
      stderrTail,
      ownWork: this.work(),
      replay: this.options.replay,
      fromSnapshot: replica.offered !== undefined,
      hasAppliedNothing: this.isOpen && this.acked === 0,
      wasApplied: (height) => replica.wasApplied(height),
    });
    if (isStartUnusable) replica.unusable('died');
    return failure;
  }

  private work(): ChildActivity {
    const isOpening = this.state.phase === 'starting' && this.state.step === 'loading';
    return childActivityOf({
      open: isOpening ? { snapshot: this.replica.offered?.height } : undefined,
      query: this.queries.isInWork,
      block: this.feed.oldestUnacked?.height,
      applied: this.acked,
      produce: this.maker?.asked()?.height,
      snapshot: this.replica.writes,
      digest: this.options.host.isWorkingOn(this.session, 'digest'),
    });
  }

  private prepare(): ReturnType<Session['snapshot']> {
    this.state = { phase: 'starting', step: 'preparing' };
    return this.replica.offer();
  }

  private hear(message: LaneMessage, workMs: number | undefined): void {
    if (this.isEnded) return;
    if (this.delay) {
      this.delay = undefined;
      this.advance();
    }
    switch (message.type) {
      case 'garbage':
        return this.fail(`it wrote ${message.why}`);
      case 'failed':
        return this.fail(`the child process reported a failure in this lane: ${message.reason}`, 'reported');
      case 'opened':
        return message.declined ? this.declined() : this.opened(message);
      case 'ack':
        return this.ack(message, workMs);
      case 'block':
      case 'no block':
        return this.maker
          ? this.maker.made(message, workMs)
          : this.fail(`the child process sent block ${message.height} without a request`);
      case 'answer':
        return this.answered(message.id, message.json);
      case 'digested':
        return this.digested(message.state);
      case 'snapshotted':
      case 'snapshot-failed':
        return this.replica.finishSnapshot(message);
    }
  }

  private answered(id: number, json: string | null): void {
    // Readers must not be able to end a term, so a block's wait counts from the last answer that was ahead of it.
    if (this.queries.isAheadOf(id, this.feed.oldestUnacked?.height ?? 0)) this.watchDelay();
    if (!this.queries.answered(id, json)) this.fail(`the child process answered query ${id}, which it was not sent`);
  }

  private declined(): void {
    if (this.state.phase !== 'starting' || this.replica.offered === undefined)
      return this.fail('the child process declined a snapshot, but was offered none');
    this.replica.unusable('declined');
    this.options.host.open(this.session);
  }

  private opened({ height, state, wakeAt }: Extract<LaneMessage, { type: 'opened' }>): void {
    if (this.state.phase !== 'starting') return this.fail('the child process opened the lane twice');
    if (height > this.feed.target)
      return this.fail(
        `the child process reports that it has applied block ${height}, but this sequencer's chain ends ` +
          `at ${this.feed.target}: its state belongs to another chain, or this store was lost`,
      );
    this.feed.told = height;
    this.reads.onOpened(height);
    this.replaying = new ReplayProgress(this.options.clock, this.options.onReplaying);
    this.state = { phase: 'catching-up' };
    this.replica.recordWakeAt(wakeAt, false);
    this.replica.opened(height, state);
    this.feed.sendCommitted();
  }

  private ack(message: Ack, workMs: number | undefined): void {
    const { results, wakeAt } = message;
    const block = this.feed.acknowledged();
    if (block === undefined) return this.fail('the child process acknowledged a block that it was not sent');
    const { height, items } = block;
    this.pace.applied(height, items, workMs);
    const applied = appliedOf(message, items);
    const lacksDigest = applied.digest === undefined && this.has('digest');
    this.undigested = lacksDigest ? { height, applied } : undefined;
    this.options.host.digests.acknowledged(this.digestLane, lacksDigest);
    const rewritten = this.replica.judge(height, applied, lacksDigest ? 'awaited' : undefined);
    // The verdict may be that the child begins again from another snapshot.
    if (this.isEnded) return;
    this.reads.keepResults(height, items, results, rewritten);
    this.replica.recordWakeAt(wakeAt, items > 0);
    this.watchDelay();
    this.advance(applied.digest === undefined ? undefined : { height, state: applied.digest });
    this.feed.sendCommitted();
    this.maker?.applied();
  }

  /** A child keeps the order of its answers, so this is the state after its last acknowledgement. */
  private digested(state: string | undefined): void {
    if (!this.options.host.digests.answered(this.digestLane))
      return this.fail('the child process sent a "digested" message without a request');
    if (this.undigested === undefined) return;
    const { height, applied } = this.undigested;
    this.undigested = undefined;
    this.replica.judge(height, { ...applied, digest: state }, 'late');
    if (state !== undefined) this.advance({ height, state });
  }

  private advance(digest?: { height: Height; state: string }): void {
    if (!this.isOpen) return;
    this.pace.advanced(this.feed.applied);
    const before = this.acked;
    this.acked = this.feed.applied;
    this.replaying?.update(this.acked, this.feed.target);
    if (this.state.phase === 'catching-up' && this.acked >= this.feed.target && !this.delay) {
      // From now on the child can lead while it keeps acknowledging. Whether it should is for `lag` to say.
      this.state = { phase: 'up' };
      this.replaying = undefined;
      this.options.host.caughtUp(this.session);
      this.failure &&= { ...this.failure, isOver: true };
      if (this.restarts.hasRestarted) this.options.onRestarted?.();
      this.replica.changed('readiness');
    }
    if (this.state.phase === 'up') this.lag.update();
    if (digest) this.replica.applied(digest.height, digest.state);
    this.replica.applied(this.acked, undefined);
    if (this.acked === before) return;
    this.waiters.applied(this.acked);
    this.queries.applied(before);
  }

  private watchDelay(): void {
    const { clock, ackMs = DEFAULT_TIMEOUTS.ackMs } = this.options;
    const owed = this.feed.oldestUnacked;
    this.cancelDelayCheck();
    if (owed === undefined || this.state.phase !== 'up') return;
    const why = `block ${owed.height} has waited for more than ${ackMs} ms to be acknowledged by the child process`;
    this.cancelDelayCheck = clock.after(ackMs + DELAY_MARGIN_MS, () => {
      // Clients and followers abandon their requests to a leader that steps down, and would lose their receipts.
      const awaitedMs = this.isApplying ? this.waiters.resultsAwaitedMs : 0;
      if (awaitedMs === 0) return this.delayed(why);
      this.cancelDelayCheck = clock.after(awaitedMs + DELAY_MARGIN_MS, () => this.delayed(why));
    });
  }

  private endSession(why: string): void {
    this.cancelDelayCheck();
    this.feed.stop();
    this.pace.cancelTurns();
    this.options.host.digests.forget(this.digestLane);
    this.lag.stop();
    this.waiters.childIsAway();
    this.replica.ended(why);
  }

  private restartLater(): void {
    if (this.state.phase !== 'down') return;
    const { coolDown } = this.restarts;
    if (coolDown !== undefined) {
      this.state = { phase: 'down', why: `${this.state.why} (${coolDown})` };
      this.reportRestartDelay(this.restarts.coolDownMs);
    }
    this.restarts.later(() => this.startUnlessQuarantined());
  }

  private startUnlessQuarantined(): void {
    const leftMs = this.options.host.quarantine.remainingMs(this.session.lane, this.replica.rank);
    if (leftMs === 0) return this.start();
    const seconds = Math.ceil(leftMs / 1000);
    const pause =
      'this lane crashed or hung the shared child process, so the lane is suspended on this sequencer ' +
      `for ${seconds} s`;
    this.state = { phase: 'down', why: `the producer failed: ${this.failure?.why} (${pause})` };
    this.reportRestartDelay(leftMs);
    this.restarts.later(() => this.start(), leftMs);
  }

  /** Without it, an operator who has corrected the build would see the same failure, and no reason to wait. */
  private reportRestartDelay(restartDelayMs: number | undefined): void {
    if (this.failure?.restartDelayMs !== restartDelayMs) this.failure &&= { ...this.failure, restartDelayMs };
  }
}
