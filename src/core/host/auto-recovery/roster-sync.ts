// Keeps a host's store on the roster (docs/PROTOCOL.md section 8): once a turn it posts what the store has synced, and
// syncs what the others have posted. It says whether a lane may be led. It sends nothing in a cluster that has no
// automatic recovery.
import { amended, SeqError } from '../../errors/errors.js';
import { advice, seq } from '../../errors/steps.js';
import type { ChainStore } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import { findLane, memberViews, type NodeAt } from '../../nodes/discovery/find-lane.js';
import { headsOf } from '../../change/recovery/automatic-recovery.js';
import { clusterIdOf, generationOf } from '../../format/chain/generation.js';
import { RECORD_TTL_MS } from '../../nodes/records/announced.js';
import { lineageOf } from '../../nodes/records/lineage.js';
import { pause } from '../../base/pause.js';
import {
  absentStores,
  forkText,
  STORE_LIVENESS_MS,
  RosterHeartbeats,
  describeRosterStore,
  type RosterReading,
} from '../../nodes/records/roster-heartbeats.js';
import type { AgreedSettings } from '../../protocol/configuration.js';
import {
  isGivenUp,
  isMember,
  isOn,
  leaving,
  mayLead,
  merged,
  reportingFork,
  EMPTY_ROSTER,
  type Membership,
  type Post,
  type Roster,
} from '../../protocol/roster.js';
import type { LaneSeat } from '../hosted-lane.js';
import type { HostParts } from '../lane-source.js';
import type { RosterStore } from '../ports.js';
import { storeFromElsewhere } from '../start/store-origin.js';
import { provenFork } from './fork-report.js';
import { RosterDefaultLane } from './roster-default-lane.js';
import { IncompleteLanes } from './incomplete-lanes.js';
import { RosterResolver } from './roster-resolver.js';
import { OwnMembership } from './own-membership.js';
import { NO_MEMBER, NO_ROSTER, RecoveryRounds } from './recovery-rounds.js';

const KEEP_STORE = advice('keep this store unchanged, because it may hold the only copy of acknowledged items');

const FORGOTTEN_WARNING =
  "this sequencer's store was forgotten, so it joins as a new store and never recovers alone; " +
  'after a power cut, start the store that has replaced it';

export class RosterSync {
  /** Its store was on no roster when the process started. */
  readonly isNewcomer: boolean;
  private readonly own: OwnMembership;
  private readonly home: RosterDefaultLane;
  private readonly posts: RosterHeartbeats;
  private readonly rounds: RecoveryRounds;
  private readonly lacking: IncompleteLanes;
  private readonly review: RosterResolver;
  /** The forks that this store has found. The next turn syncs and posts them. */
  private reported = EMPTY_ROSTER;
  private readonly loggedForeign = new Set<string>();
  private loggedJoinWait = '';
  private readonly over = new AbortController();
  private turning: Promise<void> | null = null;
  private seen: RosterReading | null = null;
  private postedAt = 0;
  /** When the last exchange that a quorum took was sent, and when it last found that it had stood still. */
  private readAt = 0;
  private awayAt = 0;
  /** Why it has not read the roster since it was last away. An operator may have forgotten this store meanwhile. */
  private unread = 'the nodes have not been queried yet';
  /** Why it cannot read the roster now, if that has lasted long enough for others to take it for absent. */
  private cutOff = '';
  /** The highest generation that the store has a chain of. */
  private generation = 0;
  /** The start of its process can no longer be refused. */
  private isAccepted = false;
  /** Another process had this id a moment ago. If it lives, this one ends within that time. */
  private idDoubtMs = 0;
  private waker = new AbortController();
  private settle = (): void => undefined;
  /** Resolves after the first turns, in which a member learns that it still is one. */
  private readonly begun = new Promise<void>((resolve) => (this.settle = resolve));

  constructor(
    private readonly host: HostParts,
    private readonly store: RosterStore,
  ) {
    const { ports, settings } = host;
    const cluster = clusterIdOf(ports.cluster.identity.cluster);
    this.own = new OwnMembership(cluster, store, { name: settings.id, host: settings.hostname, random: ports.random });
    this.isNewcomer = this.own.isOutside;
    if (this.own.wasForgotten) ports.log.line('warn', FORGOTTEN_WARNING, { event: 'roster' });
    this.home = new RosterDefaultLane(cluster, ports, host.stored, settings.seeksNodes);
    this.posts = new RosterHeartbeats(cluster, { limitMs: ports.cluster.limitMs, clock: ports.clock });
    this.lacking = new IncompleteLanes(store, ports.clock);
    this.review = new RosterResolver(cluster, ports.clock);
    const renewing = <T>(asking: Promise<T>): Promise<T> => this.withHeartbeatRenewal(asking);
    this.rounds = new RecoveryRounds(host, { cluster, store, own: this.own, home: this.home, renewing });
  }

  get isActive(): boolean {
    return this.turning !== null;
  }

  /** The roster keeps no name for a forgotten store, so its sequencer is recognised by having no store on it. */
  isRetired(id: string): boolean {
    const { roster } = this.own.now;
    return isOn(roster) && roster.gone.size > 0 && ![...roster.stores.values()].some(({ name }) => name === id);
  }

  /** Resolves when lanes may be started. */
  async start(): Promise<void> {
    if (isOn(this.own.now.roster) || this.host.ports.cluster.agreed.autoRecover) this.activate();
    if (!this.isActive) return;
    await this.begun;
    const { settings, ports } = this.host;
    const { roster, id: storeId } = this.own.now;
    const keepsId = !this.own.isOutside && roster.stores.get(storeId)?.name === settings.id;
    // A process of a fleet settles its id before it is accepted.
    if (keepsId || settings.lanes !== '') return;
    const found = await findLane(this.home.access, ports.cluster.identity.lane);
    const records = memberViews(found).flatMap(({ sequencers }) => sequencers);
    if (records.some(({ id, role }) => id === settings.id && role !== 'stopping')) this.idDoubtMs = 2 * RECORD_TTL_MS;
  }

  /** The process has its port, its id and its chains. A start that is refused must leave the roster as it was. */
  accept(): void {
    void pause(this.host.ports.clock, this.idDoubtMs, this.over.signal).then(() => {
      this.isAccepted = !this.over.signal.aborted;
      this.waker.abort();
    });
  }

  isGivenUp(lane: string, generation: number): boolean {
    return isGivenUp(this.own.now.roster, lane, generation);
  }

  /** The store has a chain of this generation now. */
  opened(generation: number): void {
    this.generation = Math.max(this.generation, generation);
  }

  /**
   * Why this store must neither lead nor follow a lane with these settings; '' when it may. A follower gives out
   * receipts and blocks, too, perhaps before the leader's disk has them.
   */
  whyBarred(lane: string, generation: number, { autoRecover }: AgreedSettings, members: readonly NodeAt[]): string {
    if (!autoRecover) return '';
    this.activate();
    this.noteAbsence();
    if (this.own.isOutside) return 'its store is not registered for automatic recovery yet';
    // A lane on other servers may have a quorum while those of the roster have none. Its failover must go on.
    const unread = this.unread || (this.home.isOnSameServers(members) ? this.cutOff : '');
    if (unread !== '')
      return `it cannot confirm yet that its store is still registered for automatic recovery: ${unread}`;
    if (mayLead(this.own.now, lane, generation)) return '';
    return this.own.now.joined
      ? `it has stopped writing to this chain (generation ${generation}), because a recovery is in progress`
      : this.own.whyNotJoined(this.seen!);
  }

  /**
   * Called when this store differs from the chain on the nodes. If that proves a fork, it stops the lane in every
   * sequencer. It waits until the nodes have the report, because the process may end next. Returns the error
   * with which the lane ends.
   */
  async reportMismatch(error: SeqError, seat: LaneSeat, chain: ChainStore): Promise<SeqError> {
    const { clock, cluster, log } = this.host.ports;
    const { lane } = seat.identity;
    const { id, joined, roster } = this.own.now;
    const own = roster.stores.get(id);
    if (own === undefined || !isOn(roster)) return error;
    const isStillMember = joined && !this.own.isOutside && this.unread === '';
    const store = {
      isMember: isStillMember,
      inheritedHeight: this.own.inherited.get(lane) ?? 0,
      store: { id, ...own },
    };
    const fork = await provenFork(seat, chain, store, { limitMs: cluster.limitMs, clock });
    if (fork === undefined) return error;
    const text = `${lane || 'the default lane'} has forked and is stopped: ${forkText(fork)}`;
    log.line('error', text, { event: 'recovery', code: 'FORKED', lane }, `${lane} forked`);
    this.reported = merged(this.reported, reportingFork(lane, fork));
    this.waker.abort();
    const { leaveMs, urgentMs } = HOST_TIMES.recovery;
    const isPosted = (): boolean => merged(this.seen!.roster, reportingFork(lane, fork)) === this.seen!.roster;
    for (const until = clock.now() + leaveMs; !isPosted() && clock.now() < until;) await pause(clock, urgentMs);
    return amended(error, { message: text, next: [seq('status'), KEEP_STORE] });
  }

  /** Tells the nodes, too: `seq status` must not count on this store for a power cut. */
  async stop(): Promise<void> {
    await this.endTurns();
    if (this.seen?.trouble !== '' || this.own.isOutside) return;
    const last = { ...this.own.now, ...this.rounds.heartbeatFields, runs: this.runs(), hasStopped: true };
    // Without it the post merely grows old.
    await this.home.withNodes((nodes) => this.posts.exchange(nodes, last)).catch(() => undefined);
  }

  private async endTurns(): Promise<void> {
    this.over.abort();
    await this.turning;
    await this.rounds.ended();
  }

  private activate(): void {
    this.turning ??= this.takeTurns()
      .catch((error: SeqError) => this.host.fail(error))
      .finally(this.settle);
  }

  private async takeTurns(): Promise<void> {
    const { clock, log } = this.host.ports;
    const { signal } = this.over;
    const folder = this.store.folder();
    for (const lane of folder.lanes) this.opened(generationOf(folder.chainOf(lane)?.cluster ?? ''));
    while (!signal.aborted) {
      const isNews = await this.turn().catch((error: unknown) => {
        // A node that cannot be opened now is tried again. A disk that fails ends the process, as do foreign nodes.
        if (!(error instanceof SeqError) || error.code.startsWith('STORE_') || error.code === 'CHAIN_MISMATCH')
          throw error;
        log.line(
          'warn',
          `could not update the list of stores for automatic recovery: ${error.message}`,
          { code: error.code },
          `roster ${error.code}`,
        );
        return false;
      });
      if (!isNews) this.settle();
      const isUrgent = this.rounds.isUrgent || this.seen?.trouble !== '';
      const { urgentMs, turnMs } = HOST_TIMES.recovery;
      await pause(clock, isNews ? 0 : isUrgent ? urgentMs : turnMs, signal, this.waker.signal);
      if (this.waker.signal.aborted) this.waker = new AbortController();
    }
  }

  /** True when there is something new to post. */
  private async turn(): Promise<boolean> {
    const { own, home, rounds } = this;
    if (own.isOutside && !(this.isAccepted && (await this.hasReasonToEnter()))) return false;
    if (own.isOutside) await own.enter();
    if (this.isAccepted) await own.updateSeat();
    if (!this.isAccepted && this.seen === null && (await this.readBeforeFirstHeartbeat()) === 'wait') return false;
    const before = own.now;
    const posted = rounds.heartbeatFields;
    const post = { ...before, ...posted, lacks: this.lacking.lanes(before.roster), runs: this.runs() };
    const drop = this.seen ? obsoleteHeartbeats(this.seen, before.roster) : [];
    const sentAt = this.posting();
    const exchange = home.withNodes((nodes) => this.posts.exchange(nodes, post, { drop }));
    const seen = await this.withHeartbeatRenewal(exchange);
    this.reportIgnored(seen);
    if (seen.trouble === '') this.readAt = sentAt;
    else if (this.unread !== '') this.unread = seen.trouble;
    this.cutOff = this.host.ports.clock.now() - this.readAt > STORE_LIVENESS_MS ? seen.trouble : '';
    const kept = await this.withHeartbeatRenewal(home.follow(before.roster));
    // A command waits for this number. The settings that the lanes have put are synced with the roster.
    const isAsked = seen.roster.asked > before.roster.asked;
    const isUnread = isAsked && (await this.withHeartbeatRenewal(home.updateStoredRegistry())) === 'unread';
    const roster = isUnread ? { ...seen.roster, asked: before.roster.asked } : seen.roster;
    const reviewed = await this.withHeartbeatRenewal(this.review.changes(before.roster, home.access));
    const isNews = await own.learn({ ...seen, roster }, [kept, reviewed, this.reported], this.generation);
    this.seen = seen;
    if (seen.trouble === '' && sentAt >= this.awayAt) this.unread = '';
    // It must join again before it leads. While the roster is off, `cluster set` waits for that.
    const isOut = own.isOutside || (before.joined && !own.now.joined && isOn(own.now.roster));
    const running = isOut ? this.host.lanes.running().map(({ name }) => name) : [];
    this.host.lanes.restart(running, 'its store is no longer registered for automatic recovery');
    if (own.now.roster.givenUp !== before.roster.givenUp) await this.host.stopGivenUp();
    if (own.now.joined && !before.joined)
      this.host.ports.log.line('info', `this sequencer's store is registered for automatic recovery as ${own.now.id}`, {
        event: 'roster',
      });
    if (isNews || seen.trouble !== '') return isNews;
    this.logJoinWait(seen);
    this.settle();
    await rounds.turn(seen, this.over.signal);
    const { call, answer, lost } = rounds.heartbeatFields;
    return call !== posted.call || answer?.call !== posted.answer?.call || lost.length !== posted.lost.length;
  }

  /**
   * A store that was forgotten, or that a later confirmation has left out, is as new to the roster as one without an
   * identity. Its heartbeat could stop a lane, so it waits until its start is accepted.
   */
  private async readBeforeFirstHeartbeat(): Promise<'post' | 'wait'> {
    const { now } = this.own;
    const seen = await this.home.withNodes((nodes) => this.posts.exchange(nodes, undefined, { trusted: [now] }));
    const { roster } = seen;
    // Even a refused store must remember this, or it could recover its outdated chain after a power cut.
    if (roster.gone.has(now.id)) await this.own.learn(seen, [], this.generation);
    return roster.stores.has(now.id) || isMember(now, merged(now.roster, roster)) ? 'post' : 'wait';
  }

  /** Throws CHAIN_MISMATCH if this store is the foreign one, as when the names of its nodes lead elsewhere now. */
  private reportIgnored({ ignored = [] }: RosterReading): void {
    for (const { post } of ignored) {
      const { id, roster } = post;
      const lineage = lineageOf(roster.home)!;
      if (roster.home.config === this.own.now.roster.home.config) throw storeFromElsewhere(this.store.dir, lineage);
      const seat = roster.stores.get(id);
      if (seat === undefined || this.loggedForeign.has(id)) continue;
      this.loggedForeign.add(id);
      const text =
        `ignoring ${describeRosterStore({ id, ...seat })}, because its generation ${lineage.generation} began on ` +
        'other servers; stop that sequencer, and check its node list';
      this.host.ports.log.line('warn', text, { event: 'roster', store: id });
    }
  }

  /**
   * An empty store has nothing for a recovery, and would hold it up once it is gone: it may lie where the true store is
   * not mounted yet. The same holds for a forgotten store, which the operator stops again once the mistake is seen.
   */
  private async hasReasonToEnter(): Promise<boolean> {
    const folder = this.store.folder();
    const hasBlocks = [...headsOf(folder, folder.lanes).values()].some(({ height }) => height > 0);
    if (hasBlocks && !this.own.wasForgotten) return true;
    await this.home.follow(this.own.now.roster);
    if (this.home.isLost) this.logRecoveryWait(await this.home.withNodes((nodes) => this.posts.exchange(nodes)));
    return this.home.hasVotingQuorum;
  }

  /** Without a running member, a new store joins only after an operator has acted. */
  private logJoinWait(seen: RosterReading): void {
    const { joined, roster } = this.own.now;
    const hasMember = seen.posts.some((post) => post.isLive && isMember(post, roster));
    const isFounding = seen.founding && absentStores({ roster, posts: seen.posts }).length === 0;
    const isStuck = !joined && isOn(roster) && !hasMember && !isFounding && this.home.hasVotingQuorum;
    const why = isStuck ? this.own.whyNotJoined(seen) : '';
    if (why !== '' && why !== this.loggedJoinWait)
      this.host.ports.log.line('warn', `this sequencer cannot lead, because ${why}`, { event: 'roster' });
    this.loggedJoinWait = why;
  }

  /** A member that runs says itself what its recovery waits for. */
  private logRecoveryWait(seen: RosterReading): void {
    if (seen.trouble !== '' || seen.posts.some(({ isLive, joined }) => isLive && joined)) return;
    const hasRoster = seen.roster.switched > 0 || this.own.wasForgotten;
    const why = absentStores(seen).map(describeRosterStore).join('; ') || (hasRoster ? NO_MEMBER : NO_ROSTER);
    const fields = { event: 'recovery', code: 'NO_QUORUM' };
    this.host.ports.log.line('warn', `the recovery of the default lane waits: ${why}`, fields, why);
  }

  private runs(): Post['runs'] {
    return { url: this.host.server()?.url ?? '', ...this.host.settings.retention };
  }

  /** Returns the time. */
  private posting(): number {
    this.noteAbsence();
    return (this.postedAt = this.host.ports.clock.now());
  }

  /** A process that was paused returns like one that starts. */
  private noteAbsence(): void {
    const now = this.host.ports.clock.now();
    if (this.seen !== null && now - this.postedAt > STORE_LIVENESS_MS) {
      this.awayAt = now;
      if (this.own.isSyncing) this.unread = 'its disk has stalled while syncing that list';
      else this.unread ||= 'the process was paused, or could not reach the nodes';
    }
  }

  /**
   * A silent node costs a turn its timeout several times, and more with many lanes. The others must not take this store
   * for absent meanwhile: no round would ever be completed, and no command would wait for it.
   */
  private async withHeartbeatRenewal<T>(asking: Promise<T>): Promise<T> {
    const { clock } = this.host.ports;
    const renewLater = (): (() => void) =>
      clock.after(Math.max(0, this.postedAt + HOST_TIMES.recovery.renewMs - clock.now()), () => {
        this.posting();
        // The turn itself reports a node that cannot be opened.
        if (!this.over.signal.aborted) this.home.withNodes((nodes) => this.posts.renew(nodes)).catch(() => undefined);
        cancel = renewLater();
      });
    let cancel = renewLater();
    return asking.finally(() => cancel());
  }

  /**
   * The lanes have stopped after a drain or a refused start, so no recovery waits for this store. Its heads stay in the
   * roster: no recovery passes for lossless that lacks its blocks.
   */
  async leave(): Promise<void> {
    await this.endTurns();
    const { clock, log } = this.host.ports;
    const { id } = this.own.now;
    const others = (seen: RosterReading) => seen.posts.filter((post) => post.id !== id && post.isLive && post.joined);
    if (!this.isActive || this.own.isOutside) return;
    const exchange = (post?: Membership): Promise<RosterReading> =>
      this.home.withNodes((nodes) => this.posts.exchange(nodes, post));
    // A reading that has timed out shows no other store, which does not mean that there is none.
    let last = this.seen;
    for (const until = clock.now() + HOST_TIMES.recovery.leaveMs; last?.trouble !== '' && clock.now() < until;) {
      await pause(clock, HOST_TIMES.recovery.urgentMs);
      last = await exchange();
    }
    if (last === null || others(last).length === 0) {
      const why = last?.trouble === '' ? 'no other registered store is running' : 'the roster cannot be read';
      const text =
        `this sequencer's store ${id} stays registered for automatic recovery, because ${why}; ` +
        `if it will never run again, run seq store forget ${id}`;
      return log.line('warn', text, { event: 'roster' });
    }
    const folder = this.store.folder();
    const least = [...headsOf(folder, folder.lanes)].map(([lane, { cluster, height }]) => {
      // A slow disk may still sync blocks, whose receipts then leave.
      const taken = this.host.lanes.get(lane)?.store.head().height ?? 0;
      return [lane, { generation: generationOf(cluster), height: Math.max(height, taken) }] as const;
    });
    await this.own.keep(leaving(this.own.now, new Map(least)));
    for (const until = clock.now() + HOST_TIMES.recovery.leaveMs; clock.now() < until;) {
      const seen = await exchange(this.own.now);
      if (others(seen).some((post) => post.roster.gone.has(id)))
        return log.line('info', `this sequencer's store ${id} is no longer registered for automatic recovery`, {
          event: 'roster',
        });
      await pause(clock, HOST_TIMES.recovery.urgentMs);
    }
    log.line(
      'warn',
      `no other store has recorded yet that this sequencer's store ${id} is no longer registered for ` +
        'automatic recovery',
      {
        event: 'roster',
      },
    );
  }
}

/** A foreign heartbeat must not outlive the quorum that has exposed it. */
function obsoleteHeartbeats({ posts, ignored = [] }: RosterReading, { gone, stores }: Roster): string[] {
  const foreign = ignored.flatMap(({ post, isProven }) => (isProven && !stores.has(post.id) ? post.id : []));
  return [...posts.flatMap(({ id }) => (gone.has(id) ? id : [])), ...new Set(foreign)];
}
