// Finds out whether this sequencer's child has the state that the others have, and acts on the verdict (docs/EXEC.md,
// "Divergence"). It decides when the presence records are read: a leader and a resting follower would not read them by
// themselves. A child that gives no digests costs next to nothing here.
import { backoffMs } from '../../protocol/backoff.js';
import type { Cancel } from '../../ports/schedule.js';
import type { OpenedState } from '../../ports/snapshots.js';
import { TIMES } from '../../timings/times.js';
import type { ChildReport } from '../../ports/child-report.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { describeVotes, type StateRecord } from '../../format/heartbeat/state-record.js';
import { pause } from '../../base/pause.js';
import { admittedViews, askMembers, leaderOf, type Members, type ProbeResult } from '../../nodes/probe.js';
import { isOpen, mayLead, type Dispute } from '../../protocol/divergence.js';
import type { Height, Presence } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { DigestComparison } from './digest-comparison.js';
import { DigestTrail } from './digest-trail.js';
import { HistoryWatch } from './history-watch.js';
import { contradiction, newcomers, rivals, vouchedUpTo, type Builds } from './peer-history.js';
import type { ReplicaRank } from './snapshot-schedule.js';

/** A print stays in the record for this many polls: one until it is written, one until it is read, and one to spare. */
const SHOWN_POLLS = 3;
/** A snapshot waits this many polls for the others' digests of its block. */
const AWAITED_POLLS = 6;
/** Old digests are kept for this many times as many blocks as are traced. */
const KEPT_PER_TRACED = 4;

export interface StateWatchParts {
  membership: Members['membership'];
  presences: { announceSoon(): void; announceWithinPoll(): void };
  role: { readonly current: string; readonly stopping: AbortSignal };
}

export class StateWatch {
  /** Undefined where the store keeps no history. */
  readonly history: HistoryWatch | undefined;
  /** As of the last reading of the presence records. */
  rank: ReplicaRank = { index: 0, count: 1 };
  private current: Dispute | null = null;
  private comparison: DigestComparison;
  private ledLast: boolean;
  private started = false;
  /** Another replica can lead, and does not contradict the history. Assumed until the first reading. */
  private hasValidPeer = true;
  /** A sequencer of another version runs. */
  private isMixed = false;
  /** A leader of another version leaves its last records after its locks. Until this time they are not replaced. */
  private sparesUntil = 0;
  /** The head of the store when its child last applied a block under another leader, or was opened. */
  private ledAbove: Height = 0;
  /** The blocks on which the other replicas want a vote. */
  private disputedElsewhere: Height[] = [];
  private lastNews: string;
  /** Readings in a row that showed nothing new. */
  private calmReadings = Infinity;
  private next: { at: number; cancel: Cancel } | null = null;
  private kept: Promise<void> = Promise.resolve();

  /** `standingChanged`: whether it may lead or answer has changed. */
  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: StateWatchParts,
    private readonly standingChanged: () => void,
  ) {
    const { history } = options.store;
    this.history = history && new HistoryWatch(options, history, () => this.rewriteChanged());
    this.current = this.remembered();
    this.history?.started(this.current);
    this.ledLast = this.current?.standing === 'leading';
    this.comparison = this.newComparison(0);
    this.lastNews = this.comparison.news(null);
  }

  get dispute(): Dispute | null {
    return this.current;
  }

  /** Why this state gives no results or snapshots; '' when it may. */
  get obstacle(): string {
    return this.history?.obstacle ?? (mayLead(this.current) ? '' : describeDispute(this.current!));
  }

  /** Why this sequencer must not take over; '' when it may. */
  get leadObstacle(): string {
    return this.isFallbackLeader ? '' : this.obstacle;
  }

  /**
   * With `--apply`, blocks do not depend on the state. So a child that contradicts the history does not stop the lane
   * while no valid replica can lead, unless it has asked for that by declaring a version.
   */
  private get isFallbackLeader(): boolean {
    const rewrite = this.history?.rewrite;
    if (rewrite === undefined || rewrite.replayed.version !== undefined) return false;
    return (
      this.options.producer.machine?.replica?.buildsBlocks === false && !this.hasValidPeer && mayLead(this.current)
    );
  }

  /** Its state is known to be wrong, and not only in doubt. */
  get isWrong(): boolean {
    return this.history?.obstacle !== undefined || this.current?.standing === 'outvoted';
  }

  /** The child has yet to apply a missed block of which the nodes carry a record. */
  get isUnchecked(): boolean {
    return this.comparison.trail.height < (this.history?.uncheckedBelow ?? 0);
  }

  /** Changes when the presence record must be written again. */
  get news(): string {
    const { life, newest } = this.comparison.trail;
    // A replica that contradicts a record of its own may be waiting for this one to stand for the block.
    const agreed = this.history?.isRewrittenElsewhere === true ? this.history.agreed : 0;
    return newest === undefined ? '' : `${life} ${newest.height} ${agreed}`;
  }

  start(): void {
    this.started = true;
    if (this.history?.rewrite !== undefined) this.standingChanged();
    if (this.current === null) return;
    this.emitDispute(this.current);
    this.standingChanged();
    this.readWithin(this.options.timing.pollMs);
  }

  stop(): void {
    this.next?.cancel();
  }

  /** Resolves when the verdict is on disk. */
  stored(): Promise<void> {
    return this.kept;
  }

  opened(state: OpenedState): void {
    this.comparison = this.newComparison(state.height);
    this.ledAbove = this.options.store.head().height;
    this.history?.opened(state);
  }

  applied(height: Height, digest: string | undefined): void {
    const { clock, timing } = this.options;
    // Every term begins with a block, so no leadership is missed.
    this.ledLast ||= this.parts.role.current === 'leader';
    if (this.parts.role.current === 'follower') this.ledAbove = this.options.store.head().height;
    this.history?.reached(height);
    this.comparison.trail.add(height, digest, clock.now());
    if (this.parts.role.current === 'leader' && this.history?.takeUrgency(clock.now()))
      this.parts.presences.announceSoon();
    if (digest === undefined) return this.watchUnproven();
    this.parts.presences.announceWithinPoll();
    this.calmReadings = Math.min(this.calmReadings, this.readingsUntil(timing.pollMs));
    this.readWithin(timing.pollMs);
  }

  needsDigest(height: Height): boolean {
    const isDisputed = height === this.current?.height || this.disputedElsewhere.includes(height);
    return isDisputed || this.history?.needsDigest(height) === true;
  }

  /** For the presence record. Undefined while the child has given no digest, and while it must not vote. */
  record(): StateRecord | undefined {
    if (!this.isActive || this.history?.obstacle !== undefined) return undefined;
    const proven = this.history?.isUnproven === false && this.history.rewrite === undefined;
    const record = this.comparison.record(this.current, SHOWN_POLLS * this.options.timing.pollMs);
    return { ...record, agreed: this.history?.agreed, proven, trusted: this.options.trustsState || undefined };
  }

  /** What goes to the nodes with the presence record, and stays there. Only the leader says it, also as it stops. */
  carried(): string | undefined {
    const { current } = this.parts.role;
    const leads = current === 'leader' || (current === 'stopping' && this.ledLast);
    const { version, ledAbove, isMixed } = this;
    if (current === 'leader' && this.options.clock.now() < this.sparesUntil) return undefined;
    return leads && !this.isUnchecked ? this.history?.carried({ version, ledAbove, isMixed }) : undefined;
  }

  /** Resolves when the others have been compared up to this block, or after a few polls. */
  async compared(height: Height): Promise<void> {
    const { clock, timing } = this.options;
    const { stopping } = this.parts.role;
    const until = clock.now() + AWAITED_POLLS * timing.pollMs;
    const last = (): Height => Math.min(height, this.comparison.trail.newest?.height ?? 0);
    while (!this.comparison.covers(last()) && clock.now() < until && !stopping.aborted)
      await pause(clock, TIMES.takeoverMs, stopping);
  }

  /** Takes the records of any probe. */
  read(seen: ProbeResult): void {
    const { id } = this.options;
    const { membership, role } = this.parts;
    const leader = leaderOf(seen, membership.quorum);
    if (role.current === 'leader') this.ledLast = true;
    else if (leader !== null && leader.id !== id) this.ledLast = false;
    // Fewer nodes may lack the record of a voter.
    const views = admittedViews(seen);
    if (views.length < membership.quorum) return;
    const { comparison, history } = this;
    const others = othersOf(seen, id);
    const replicas = [...others.children.keys()];
    this.rank = { index: replicas.filter((other) => other < id).length, count: replicas.length + 1 };
    this.disputedElsewhere = [...others.records.values()].flatMap(({ dispute }) => dispute?.height ?? []);
    const rewrites = [...others.children.values()].flatMap(({ rewrite }) => rewrite ?? []);
    const head = Math.max(...views.map((view) => view.head));
    const carried = views.flatMap((view) => view.history ?? []);
    this.isMixed = [...others.children.values()].some(({ version }) => version !== this.version);
    if (role.current !== 'leader' && this.isMixed)
      this.sparesUntil = this.options.clock.now() + SHOWN_POLLS * this.options.timing.pollMs;
    history?.seen({ head, hasLeader: leader !== null, rewrites, carried }, this.version);
    this.noteValidPeer(others.hasValidPeer);
    if (!this.isActive) return;
    comparison.take(others.records);
    this.evaluateReplicas(others, this.ledLast ? this.version : others.children.get(leader?.id ?? '')?.version);
    const news = comparison.news(this.current);
    if (news !== this.lastNews) {
      this.calmReadings = 0;
      this.parts.presences.announceSoon();
    }
    this.lastNews = news;
    this.planReading(others.isAnyMissing);
  }

  /** `leading`: the version of the leader's child. */
  private evaluateReplicas({ records, children }: Others, leading: string | undefined): void {
    const { comparison, history } = this;
    const builds: Builds = {
      comparison,
      agreed: history?.agreed ?? 0,
      version: this.version,
      versions: new Map([...children].map(([id, { version }]) => [id, version])),
    };
    history?.vouchedFor(vouchedUpTo(comparison));
    if (history?.obstacle !== undefined) return;
    const voteless = newcomers(builds);
    const dispute = comparison.evaluateDispute(this.current, this.ledLast, [...voteless, ...rivals(builds, leading)]);
    const rewrite = dispute?.standing === 'outvoted' ? undefined : contradiction(builds);
    if (rewrite !== undefined) history?.contradicts(rewrite);
    if (history?.obstacle !== undefined) return;
    this.adopt(dispute);
    // A child that runs and shows no digest may be about to show its first one.
    const isAwaited = ([id, { rewrite, failure }]: [string, ChildReport]): boolean =>
      !records.has(id) && rewrite === undefined && failure?.isOver !== false;
    if (isOpen(dispute) || [...children].some(isAwaited)) return;
    const rewriters = [...children].flatMap(([id, child]) => (child.rewrite === undefined ? [] : id));
    history?.agree(comparison.agreedUpTo([...voteless, ...rewriters]));
  }

  private noteValidPeer(hasValidPeer: boolean): void {
    const wasFallbackLeader = this.isFallbackLeader;
    this.hasValidPeer = hasValidPeer;
    if (this.isFallbackLeader !== wasFallbackLeader) this.rewriteChanged();
  }

  /**
   * Another sequencer may start with records that contradict this one's, or with a valid state. A leader would not look
   * by itself.
   */
  private watchUnproven(): void {
    if (this.history?.isUnproven === true || this.isFallbackLeader)
      this.readWithin(Math.max(TIMES.newsCheckMs, this.options.schedule.times.settledProbeMs));
  }

  private rewriteChanged(): void {
    if (!this.started) return;
    this.standingChanged();
    this.parts.presences.announceSoon();
    this.watchUnproven();
  }

  private get version(): string | undefined {
    return this.options.producer.machine?.replica?.version;
  }

  private get isActive(): boolean {
    return this.comparison.trail.newest !== undefined || this.current !== null;
  }

  private newComparison(openedAt: Height): DigestComparison {
    const { id, schedule, random } = this.options;
    return new DigestComparison(id, new DigestTrail(random.hex(4), openedAt, KEPT_PER_TRACED * schedule.tracedBlocks));
  }

  /** Readings follow each other quickly while a difference is narrowed down, and ever more slowly afterwards. */
  private planReading(isAnyMissing: boolean): void {
    const { timing, schedule } = this.options;
    const { comparison, current } = this;
    const idleMs = Math.max(timing.pollMs, schedule.times.settledProbeMs);
    const mostMs = current === null ? idleMs : Math.min(idleMs, TIMES.newsCheckMs);
    // A replica that shows no digest yet may be about to show its first one.
    const isDone = current === null && !isAnyMissing && comparison.covers(comparison.trail.newest?.height ?? 0);
    const pauseMs = backoffMs({ firstMs: TIMES.takeoverMs, mostMs }, ++this.calmReadings);
    this.next?.cancel();
    this.next = null;
    this.readWithin(isDone && pauseMs >= timing.pollMs ? idleMs : pauseMs);
  }

  private readingsUntil(pauseMs: number): number {
    return Math.floor(Math.log2(pauseMs / TIMES.takeoverMs));
  }

  private readWithin(ms: number): void {
    const { clock, schedule } = this.options;
    const at = clock.now() + ms;
    if (!this.started || this.parts.role.stopping.aborted || (this.next !== null && this.next.at <= at)) return;
    this.next?.cancel();
    const cancel = clock.after(ms, () => {
      const next = (this.next = { at, cancel: (): void => {} });
      next.cancel = schedule.probe(() => this.ask(), 'routine');
    });
    this.next = { at, cancel };
  }

  private async ask(): Promise<void> {
    const { nodes, clock, timing, schedule } = this.options;
    const { membership, role } = this.parts;
    const members = { nodes, clock, membership, nodeTimeoutMs: timing.nodeTimeoutMs };
    const seen = await askMembers({ script: 'inspect', brief: true }, members, schedule.times.graceMs);
    if (role.stopping.aborted) return;
    this.next?.cancel();
    this.next = null;
    this.read(seen);
    if (this.next === null && this.isActive) this.readWithin(timing.pollMs);
    if (this.next === null) this.watchUnproven();
  }

  private adopt(dispute: Dispute | null): void {
    const before = this.current;
    if (JSON.stringify(dispute) === JSON.stringify(before)) return;
    this.current = dispute;
    this.keep(dispute);
    this.history?.disputed(dispute);
    this.emitDispute(dispute);
    if (dispute?.standing !== before?.standing || dispute?.height !== before?.height) this.standingChanged();
  }

  private emitDispute(dispute: Dispute | null): void {
    const { emit } = this.options;
    if (dispute === null || dispute.standing === 'trusted')
      return emit({
        type: 'producer',
        state: 'ready',
        why: 'its application state is no longer suspected of having diverged',
      });
    emit({ type: 'alarm', code: 'STATE_DIVERGED', reason: describeDispute(dispute), height: dispute.height });
  }

  private keep(dispute: Dispute | null): void {
    const { snapshots, emit } = this.options;
    this.kept = this.kept
      .then(() => (dispute === this.current ? snapshots?.folder.keepDispute(dispute) : undefined))
      .catch(({ message }: Error) =>
        emit({
          type: 'alarm',
          code: 'SNAPSHOT_FAILED',
          reason: `the result of the state comparison could not be saved, and is lost at the next restart: ${message}`,
        }),
      );
  }

  private remembered(): Dispute | null {
    const { id, snapshots, store, trustsState, emit } = this.options;
    let dispute: Dispute | null = null;
    try {
      dispute = snapshots?.folder.readDispute() ?? null;
    } catch (error) {
      if ((error as { code?: string }).code === 'FORMAT_NEWER') throw error;
      const reason =
        'the result of any earlier state comparison cannot be read, so the states are compared again: ' +
        `${(error as Error).message}`;
      emit({ type: 'alarm', code: 'SNAPSHOT_FAILED', reason });
      this.keep(null);
    }
    // A store that was restored to an earlier block no longer has the one in question.
    if (dispute !== null && dispute.height > store.head().height) this.keep((dispute = null));
    if (dispute === null) return null;
    if (trustsState !== true) return dispute;
    // Voters that have gone cannot outvote the operator. Those that live vote again.
    const own = dispute.votes.filter((vote) => vote.id === id);
    const other = dispute.votes.filter(({ print }) => print !== own[0]?.print).slice(0, 1);
    this.current = { height: dispute.height, standing: 'trusted', votes: [...own, ...other] };
    this.keep(this.current);
    return this.current;
  }
}

/** What the other sequencers that run say about their children, by id. */
interface Others {
  records: Map<string, StateRecord>;
  children: Map<string, ChildReport>;
  isAnyMissing: boolean;
  hasValidPeer: boolean;
}

/** From the newest record of each. */
function othersOf(seen: ProbeResult, own: string): Others {
  const newest = new Map<string, Presence>();
  const writtenAt = (record: Presence | undefined): number => factOf(record, 'seenAtMs') ?? -1;
  for (const record of admittedViews(seen).flatMap((view) => view.sequencers))
    if (record.id !== own && writtenAt(record) > writtenAt(newest.get(record.id))) newest.set(record.id, record);
  const records = new Map<string, StateRecord>();
  const children = new Map<string, ChildReport>();
  const living = [...newest].filter(([, { role }]) => role !== 'stopping');
  for (const [id, record] of living) {
    const states = factOf(record, 'states');
    if (states !== undefined) records.set(id, states);
    const child = factOf(record, 'child');
    if (child !== undefined) children.set(id, child);
  }
  const hasValidPeer = living.some(([id, record]) => {
    // The `why` of a ready sequencer says what keeps it from taking over.
    const canLead = factOf(record, 'ready') === true && !factOf(record, 'why');
    return canLead && children.has(id) && children.get(id)!.rewrite === undefined;
  });
  return { records, children, isAnyMissing: records.size < living.length, hasValidPeer };
}

function describeDispute({ height, standing, votes }: Dispute): string {
  const outcome = standing === 'outvoted' ? 'it is outvoted' : 'there is no majority';
  return (
    `its application state differs from another sequencer's after block ${height}, and ${outcome} (` +
    `${describeVotes(votes)})`
  );
}
