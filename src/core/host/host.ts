// `seq run`: one process that hosts one lane or many (docs/decisions/0015). It has one start, one store, one HTTP
// server and one stop, and decides their order. At the stop the locks are released first. Its lane source decides which
// lanes run (lane-source.ts).
import { DEFAULT_LANE } from '../text/default-lane.js';
import { SeqError } from '../errors/errors.js';
import type { EmitEvent, SeqEvent, StopCode } from '../ports/events.js';
import type { ChainStore } from '../ports/ports.js';
import { aborted } from '../base/pause.js';
import { UncopiedBudgets } from '../lane/copies/uncopied-budget.js';
import { BackfillBudget } from '../lane/follow/backfill-budget.js';
import type { UncopiedOptions } from '../lane/options.js';
import type { Sequencer } from '../lane/sequencer.js';
import { clearConfigurationCache } from '../protocol/configuration.js';
import { HOST_TIMES } from '../timings/times.js';
import { announceRefusal } from './announce-refusal.js';
import { watchChildren } from './child-detection.js';
import { CordonSync } from './cordon/cordon-sync.js';
import { Evacuator } from './cordon/evacuator.js';
import type { LaneDirectory } from './directory.js';
import { EventSampler } from './events/event-sampler.js';
import { fetchHead } from './fetch-head.js';
import { FleetLanes } from './fleet-lanes.js';
import { HostedLane } from './hosted-lane.js';
import { StoreTrimmer } from './trim/store-trimmer.js';
import { LaneSet } from './lane-set.js';
import type { HostParts, LaneSource } from './lane-source.js';
import { OneLane } from './one-lane.js';
import type { HostPorts, HostServer, HostSettings } from './ports.js';
import { publishStop, publishSummary } from './publish-summary.js';
import { requireOnChain } from '../lane/require-on-chain.js';
import { idleHeads } from './auto-recovery/idle-heads.js';
import { RosterSync } from './auto-recovery/roster-sync.js';
import { RemovalFollower } from './registry/removal-follower.js';
import { StoredRegistry } from './registry/stored-registry.js';
import { RegistryTurns } from './registry-turns.js';
import { NodeScrub } from './scrub/node-scrub.js';
import { oldestVerified, runScrubs } from './scrub/scrub.js';
import { StoreScrub } from './scrub/store-scrub.js';
import { watchGrowth } from './trim/store-growth.js';
import { StoredLanes } from './stored-lanes.js';

const DROPS_PER_CACHE_CLEAR = 128;

export class Host {
  private readonly instance: string;
  private readonly lanes: LaneSet<HostedLane>;
  private readonly turns: RegistryTurns;
  private readonly source: LaneSource;
  private readonly removals: RemovalFollower | undefined;
  private readonly cordon: { sync: CordonSync; evacuator: Evacuator } | undefined;
  private readonly sampler: EventSampler;
  private readonly backfillBudget: BackfillBudget;
  private readonly uncopied: UncopiedOptions | undefined;
  private readonly startedAtMs: number;
  /** Aborted with a StopCode as its reason. */
  private readonly asked = new AbortController();
  /** Aborted with the first SeqError that ends the host. */
  private readonly failed = new AbortController();
  private readonly roster: RosterSync | undefined;
  /** Lanes that have agreed on the settings that the flags name. An operator may have changed those since. */
  private readonly confirmed = new Set<string>();
  /** The newest lane of a host without --lanes. It answers for that lane while the next one is opened. */
  private only: HostedLane | undefined;
  private server: HostServer | undefined;
  private keeper: StoreTrimmer | undefined;
  /** Lanes start once the host knows its address. */
  private url: string | null = null;
  private droppedLanes = 0;
  private loopRanAt = 0;
  private stopLoop = (): void => undefined;

  constructor(
    private readonly settings: HostSettings,
    private readonly ports: HostPorts,
  ) {
    const { clock, random } = ports;
    this.instance = random.hex(8);
    this.startedAtMs = clock.wall();
    this.backfillBudget = new BackfillBudget(ports.facts, ports.storeBytes);
    this.uncopied = settings.uncopied && {
      budgets: new UncopiedBudgets(settings.uncopied.capBytes, settings.lanes !== ''),
      isInGroup: settings.group !== undefined,
      requiresSecondDisk: settings.uncopied.requiresSecondDisk,
      formerIds: ports.summary?.formerIds?.map(({ id }) => id) ?? [],
      isRetired: (id) => this.roster?.isRetired(id) ?? false,
    };
    this.turns = new RegistryTurns(clock);
    this.lanes = new LaneSet({
      clock,
      start: (lane) => this.openLane(lane),
      endsHost: (error) => this.source.endsHost(error),
      reopensAfter: (error) => this.source.reopensAfter?.(error) ?? false,
      failHost: (error) => this.fail(error),
      failed: (lane, error, retryMs) => this.tellFailed(lane, error, retryMs),
      dropped: (lane) => {
        if (this.source.isClosed(lane)) this.confirmed.delete(lane);
        if (++this.droppedLanes % DROPS_PER_CACHE_CLEAR === 0) clearConfigurationCache();
      },
    });
    const stored = new StoredRegistry(ports, this.instance, settings.group);
    const store = ports.removals;
    const hasCopy = store?.registryBlob() !== undefined;
    const isNeeded = (): boolean =>
      settings.lanes !== '' || this.roster?.isActive === true || hasCopy || stored.hasSeenLanes;
    this.removals = store && new RemovalFollower({ settings, ports, stored, store, isNeeded });
    const { instance, lanes, turns } = this;
    const parts: HostParts = {
      settings,
      ports,
      instance,
      lanes,
      turns,
      stored,
      followRemovals: () => this.removals?.wake(),
      removalsAsOf: () => this.removals?.currentAsOf ?? clock.now(),
      server: () => this.server,
      fail: (error) => this.fail(error),
      accepted: () => this.roster?.accept(),
      stopGivenUp: () => this.stopGivenUp(),
    };
    this.roster = ports.roster && new RosterSync(parts, ports.roster);
    this.source = settings.lanes === '' ? new OneLane(parts) : new FleetLanes(parts);
    this.cordon = ports.cordon && {
      sync: new CordonSync(parts, ports.cordon),
      evacuator: new Evacuator(parts, this.source),
    };
    const mainLane = this.source.only ?? DEFAULT_LANE;
    this.sampler = new EventSampler({ clock, log: ports.log, mainLane, recorderOf: (name) => lanes.get(name)?.events });
  }

  /** Resolves when it has stopped as it was asked to. Throws the SeqError for which it could not start or go on. */
  async run(): Promise<void> {
    const { source, lanes } = this;
    try {
      this.noteLoop();
      if (this.roster) await this.roster.start();
      if (source.only !== undefined) await lanes.want([source.only]);
      this.failed.signal.throwIfAborted();
      this.server = await this.openServer();
      this.url = this.server?.url ?? '';
      for (const { lane } of lanes.running()) this.startLane(lane, this.url);
      if (source.only !== undefined) this.roster?.accept();
      await this.serveUntilStopped();
    } finally {
      if (this.roster) await this.roster.stop();
      await this.server?.close();
      await Promise.all(lanes.running().map(({ lane }) => lane.release()));
      await source.close();
      this.stopLoop();
    }
  }

  /** A fleet's process hands its lanes over first. */
  stop(code: StopCode): void {
    this.asked.abort(code);
  }

  /** Stops at once. `run` throws the first such error. */
  fail(error: SeqError): void {
    this.failed.abort(error);
  }

  /** The sequencer of a lane that runs here. */
  lane(name: string): Sequencer | undefined {
    return this.lanes.get(name)?.sequencer;
  }

  /** An exception in a handler of the listener fails the host, and may leave `serve` pending for ever. */
  private async openServer(): Promise<HostServer | undefined> {
    const opening = this.ports.serve?.(this.directory(), () => this.source.members());
    if (opening === undefined) return undefined;
    const server = await Promise.race([opening, aborted(this.failed.signal)]);
    if (server) return server;
    opening.then((late) => late.close()).catch(() => undefined);
    throw this.failed.signal.reason;
  }

  private async serveUntilStopped(): Promise<void> {
    const { supervisor } = this.ports;
    const asked = this.asked.signal;
    const failed = this.failed.signal;
    const watching = new AbortController();
    const reportStop = this.startPublishing(watching.signal);
    const watched = this.source.watch(watching.signal);
    void this.removals?.run(watching.signal);
    void this.sampler.run(watching.signal);
    void this.cordon?.sync.run(() => this.source.members(), watching.signal);
    void this.cordon?.evacuator.run(watching.signal);
    if (this.ports.scrubs) void this.scrub(watching.signal);
    const stopWatchingStore = this.watchStore();
    const stopCensus = this.startCensus();
    supervisor?.ready(() => this.loopAgeMs(), this.directory());
    const left = Promise.race([this.source.leave(asked), aborted(failed)]);
    // A service manager limits the time after it is notified of the stop, and an operator's drain has no limit. So it
    // is notified at the signal, or when the drain is over. A timer lets the release of the locks go first.
    void Promise.race([aborted(asked), left]).then(() => this.ports.clock.after(0, () => supervisor?.stopping()));
    await left;
    watching.abort();
    stopWatchingStore();
    stopCensus();
    const error = failed.reason as SeqError | undefined;
    const code = (asked.reason as StopCode | undefined) ?? 'STOPPED';
    const reason = asked.aborted ? `${code} received` : 'drained';
    // All lanes share the disk. Without a quorum, no lane writes, and the failed write is that of the roster.
    if (error?.code === 'STORE_WRITE_FAILED')
      for (const { lane } of this.lanes.running()) lane.sequencer.recordHostFailure(error);
    await Promise.all([
      this.lanes.stop(error?.code ?? code, error?.message ?? reason),
      watched,
      error ? undefined : reportStop?.(),
    ]);
    // A duplicate can take longer to show than a new store waits before it joins.
    if (error?.code === 'DUPLICATE_ID' && this.roster?.isNewcomer) await this.roster.leave();
    if (error) throw error;
    if (!asked.aborted) await this.roster?.leave();
  }

  /** Returns the function that reports a planned stop. */
  private startPublishing(signal: AbortSignal): (() => Promise<void>) | undefined {
    const { summary, clock } = this.ports;
    if (summary === undefined) return undefined;
    const { instance, startedAtMs } = this;
    const { id, hostname: host, lanes, timing } = this.settings;
    const published = {
      id,
      instance,
      host,
      isFleet: lanes !== '',
      startedAtMs,
      url: this.url || undefined,
      ...summary,
    };
    const { cluster, facts } = this.ports;
    const options = {
      clock,
      identity: cluster.identity,
      facts,
      limitMs: timing.nodeTimeoutMs,
      members: () => this.source.members(),
    };
    void publishSummary(published, options, signal);
    return () => publishStop(published, options);
  }

  private scrub(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.ports;
    const context = { clock, log, signal, lanes: () => this.lanes.running().map(({ lane }) => lane) };
    return runScrubs([new StoreScrub(context), new NodeScrub(context)], context);
  }

  /** Measures the store, and keeps it within `--keep`. Returns the function that stops both. */
  private watchStore(): () => void {
    const { clock, facts, log, storeBytes: usedBytes, dormantLanes = () => 0 } = this.ports;
    const { keep: bound } = this.settings;
    if (usedBytes === undefined) return () => undefined;
    const lanes = () =>
      this.lanes.running().map(({ name, lane: { store, needed, sequencer } }) => ({ name, store, needed, sequencer }));
    const hasAllLanes = () =>
      this.source.isListed() && this.lanes.running().length + this.lanes.failed >= this.lanes.size;
    const parts = { clock, facts, log, usedBytes, lanes };
    const stopMeasuring = watchGrowth({ ...parts, bound });
    const folder = this.ports.roster?.folder;
    this.keeper =
      bound &&
      new StoreTrimmer({ ...parts, bound, hasAllLanes, dormantLanes, folder, fail: (error) => this.fail(error) });
    this.keeper?.start();
    return () => {
      stopMeasuring();
      this.keeper?.stop();
    };
  }

  /** Returns the function that stops it. */
  private startCensus(): () => void {
    const { clock, children } = this.ports;
    if (children === undefined) return () => undefined;
    const lanes = () =>
      this.lanes
        .running()
        .filter(({ name }) => !children.hasOwn(name))
        .map(({ name, lane }) => ({ name, views: () => lane.needed.views() }));
    return watchChildren({ clock, lanes, note: children.note });
  }

  private async openLane(name: string): Promise<HostedLane> {
    const { ports, instance, roster, backfillBudget } = this;
    const settings = this.confirmed.has(name) ? { ...this.settings, chosen: {} } : this.settings;
    const chosenConfirmed = (): void => void this.confirmed.add(name);
    const seat = await this.source.seat(name, settings.chosen);
    const emit: EmitEvent = (event) => this.emit(name, event);
    let store: ChainStore | undefined;
    let lane: HostedLane;
    // The failure of the lane matters more than a failure of its report.
    const beforeFailing = async (error: SeqError): Promise<SeqError> =>
      roster && store && error.code === 'CHAIN_MISMATCH'
        ? roster.reportMismatch(error, seat, store).catch(() => error)
        : error;
    try {
      const search = { seat, settings, ports, emit, signal: this.asked.signal };
      store = await ports.openStore(seat.identity, seat.agreed, (height, hash) => fetchHead(height, hash, search));
      await requireOnChain(seat, store, { limitMs: ports.cluster.limitMs, clock: ports.clock });
      lane = new HostedLane({
        settings,
        ports,
        instance,
        seat,
        store,
        backfillBudget,
        uncopied: this.uncopied,
        roster,
        emit,
        chosenConfirmed,
        beforeFailing,
      });
    } catch (thrown) {
      const error = thrown instanceof SeqError ? await beforeFailing(thrown) : thrown;
      // A host of one lane ends with the error. It leaves a last word only where no other start would help.
      if (error instanceof SeqError && (this.source.only === undefined || error.code === 'CHAIN_MISMATCH'))
        await announceRefusal(error, seat, { settings, ports });
      await Promise.all([store?.close(), ...seat.nodes.map((node) => node.close())]);
      throw error;
    }
    roster?.opened(lane.generation);
    if (name === this.source.only) this.only = lane;
    if (this.url !== null) this.startLane(lane, this.url);
    return lane;
  }

  private startLane(lane: HostedLane, url: string): void {
    lane.start(url);
    if (this.isGivenUp(lane)) void lane.giveUp();
  }

  private async stopGivenUp(): Promise<void> {
    const givenUp = this.lanes.running().filter(({ lane }) => this.isGivenUp(lane));
    await Promise.all(givenUp.map(({ lane }) => lane.giveUp()));
  }

  private isGivenUp({ name, generation }: HostedLane): boolean {
    return this.roster?.isGivenUp(name, generation) ?? false;
  }

  private emit(lane: string, event: SeqEvent): void {
    this.source.log(lane, event);
    this.server?.observe(event, lane);
    this.sampler.observe(lane, event);
    if (event.type === 'committed') this.keeper?.committed(event.bytes);
    // A node that has come back, or has another incarnation, is given the lane registry soon.
    if (lane === DEFAULT_LANE && event.type === 'node') this.turns.soon();
    // All lanes write to one disk.
    if (event.type === 'alarm' && event.code === 'STORE_STALLED')
      for (const other of this.lanes.running()) if (other.name !== lane) other.lane.sequencer.disk.hear();
  }

  private tellFailed(lane: string, error: Error, retryMs: number): void {
    const { code = 'BUG', why, next = [] } = error as Partial<SeqError>;
    const what = why ? `${error.message} (${why})` : error.message;
    const again = `retrying in ${Math.round(retryMs / 1000)} s; other lanes are not affected`;
    const text = `${lane || 'the default lane'}: ${what}; ${again}`;
    this.ports.log.line('error', text, { lane, code, next }, `${lane} ${code}`);
  }

  private directory(): LaneDirectory {
    const { lanes, source, startedAtMs } = this;
    const { id } = this.settings;
    const { cluster, lane } = this.ports.cluster.identity;
    const only = (): HostedLane | undefined => this.only;
    const storedLanes = new StoredLanes(this.ports, () => source.members());
    return {
      status: () => ({ id, cluster, lane, startedAtMs, loopAgeMs: this.loopAgeMs() }),
      get only() {
        return only()?.sequencer;
      },
      get: (name) => this.lane(name),
      list: () =>
        lanes
          .running()
          .flatMap((one) => (one.name === DEFAULT_LANE ? [] : { name: one.name, api: one.lane.sequencer })),
      stored: () => idleHeads(this.ports.roster?.folder(), (name) => lanes.get(name) !== undefined),
      openStored: (name) => storedLanes.open(name),
      maxBlockBytes: (name) => (only() ?? lanes.get(name)!).maxBlockBytes,
      wanted: (fits) => (fits ? lanes.count(fits) : lanes.size),
      failed: () => lanes.failed,
      failedLanes: () => lanes.failedLanes,
      admin: source.admin,
      groups: source.groups,
      servesDefaultLane: source.servesDefaultLane,
      awaitLane: async (name) => source.awaitLane?.(name),
      awaitFirstLeader: (name) => source.awaitFirstLeader?.(name),
      entries: () => source.entries?.(),
      verifiedAtMs: () => oldestVerified(lanes.running().map(({ lane }) => lane)),
      isListed: () => source.isListed(),
      isClosed: (name) => source.isClosed(name),
      processUrl: (other) => source.processUrl?.(other),
      get draining() {
        return source.draining;
      },
    };
  }

  private loopAgeMs(): number {
    return this.ports.clock.now() - this.loopRanAt;
  }

  private noteLoop(): void {
    this.loopRanAt = this.ports.clock.now();
    this.stopLoop = this.ports.clock.after(HOST_TIMES.loopMs, () => this.noteLoop());
  }
}
