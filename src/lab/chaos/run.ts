// `seq chaos`: a private cluster of real processes, clients and readers, rounds of faults from a seed, healing, and the
// proof over everything that was seen. Every decision comes from the seed. Timing depends on the machine, so a seed
// repeats the faults, not the run.
import { setMaxListeners } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { NodePort } from '../../core/ports/ports.js';
import { PrivateCluster } from '../private-cluster.js';
import { JOURNAL, laneNames, pathsOf, sequencerNames, TALLY } from '../plan.js';
import { checkHistory } from './checkers/index.js';
import { Client } from './clients.js';
import { Prng } from './prng.js';
import { FAULTS } from './faults/index.js';
import type { Healing } from './history.js';
import { Lane } from './lane.js';
import { OtherLanes } from './other-lanes.js';
import { countsOf, healingTimes, readHistories, readLogs, type ChaosReport, type FaultCount } from './report.js';
import { IntactNodes } from './intact-nodes.js';
import { LoopLag } from './loop-lag.js';
import type { OpenStore } from './outcome.js';
import { readFeedOf, readHeads, readNodes, readStatus, rest } from './readers.js';
import { readAnswers } from './queries.js';
import { Recorder } from './recorder.js';
import { Credentials } from './faults/credentials.js';
import { LogPipe } from './faults/log-pipe.js';
import { isEagerByDefault } from '../../core/timings/pace.js';
import { Power } from './power.js';
import { Stalls } from './stalls.js';
import { rounds } from './schedule.js';
import type { Fault, Setting, Standing } from './faults/targets.js';
import { mountSmallDisk, type SmallDisk } from './faults/small-disk.js';

export interface ChaosOptions {
  /** All files are in here; the caller removes it. */
  directory: string;
  seed: number;
  durationMs: number;
  /** Names from FAULTS. */
  faults: readonly string[];
  nodes: number;
  sequencers: number;
  ttlMs: number;
  nodeTimeoutMs: number;
  /** Sequencers reach the nodes over TLS. */
  tls: boolean;
  /** `exec`: a child of each sequencer makes the blocks. */
  producer: 'batch' | 'exec';
  /** A child of each sequencer applies the items. Clients ask for results, and a reader sends queries. */
  apply: boolean;
  /** The cluster recovers by itself, which `power-cut` needs. */
  autoRecover: boolean;
  /** The number of lanes that every sequencer runs. 0: the default lane alone. */
  lanes: number;
  /** The number of groups that share the lanes, or 0. */
  groups: number;
  signal: AbortSignal;
  report(line: string): void;
  /** Opens the nodes, given as `ID=URL`, without proxies. The returned value closes them. */
  openNodes(
    nodes: string[],
    directory: string,
  ): Promise<{
    nodes: readonly NodePort[];
    cluster: string;
    /** Under the cluster's first name, or under `cluster`; '' is any generation. */
    ofLane(lane: string, cluster?: string): readonly NodePort[];
    close(): Promise<void>;
  }>;
  openStore: OpenStore;
}

const KEYED_CLIENTS = 3;
/** The share of the seeds that keep the default of a setting. */
const DEFAULTS_SHARE = 0.75;
/**
 * A process that was told to end may still end this much later, when it did not end within the limit. The timeline says
 * so.
 */
const LATE_END_MS = 30_000;
const STATUS_EVERY_MS = 250;
const HEAD_EVERY_MS = 120;
const QUERY_EVERY_MS = 40;
const VISIT_EVERY_MS = 40;

function faultNamed(name: string): Fault {
  const fault = FAULTS.find((one) => one.name === name);
  if (fault === undefined) throw new RangeError(`there is no fault ${name}`);
  return fault;
}

export async function runChaos(options: ChaosOptions): Promise<ChaosReport> {
  const { directory, seed, ttlMs, report } = options;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(join(directory, 'seed'), `${seed}\n`);
  const record = Recorder.open(join(directory, 'history.ndjson'), report);
  const disk = smallDisk(options, record);
  await using closers = new AsyncDisposableStack();
  closers.defer(() => record.close());
  closers.defer(() => disk?.unmount());
  const credentials = new Credentials(directory, options.tls);
  await credentials.introduce(async () => undefined);
  const piped = options.faults.includes('stuck-log') ? sequencerNames(options.sequencers) : [];
  const logPipes = new Map(piped.map((name) => [name, new LogPipe(pathsOf(directory, name).log)]));
  closers.defer(() => logPipes.forEach((pipe) => pipe.close()));
  const cluster = await PrivateCluster.start({
    directory,
    nodes: options.nodes,
    sequencers: options.sequencers,
    persist: 'everysec',
    ttlMs,
    blockTimeMs: blockTimeOf(options),
    eager: isEagerIn(options),
    ...(options.lanes > 0 && { lanes: options.lanes }),
    ...(options.groups > 0 && { groups: options.groups }),
    autoRecover: options.autoRecover,
    proxies: true,
    detours: true,
    runArgs: runArgsOf(options),
    tls: options.tls,
    env: credentials.env,
    redisLines: credentials.redisLines,
    logTo: (name) => logPipes.get(name)?.path,
  });
  closers.defer(() => cluster.close());
  const opened = await options.openNodes(cluster.nodeFlags, directory);
  closers.defer(() => opened.close());
  const { cluster: clusterName, ofLane } = opened;
  const named = options.autoRecover ? '' : clusterName;
  const nodes = options.autoRecover ? ofLane('', named) : opened.nodes;
  const lanes = (options.lanes > 0 ? laneNames(options.lanes) : [DEFAULT_LANE]).map(
    (name, at) =>
      new Lane(
        name,
        name === DEFAULT_LANE ? nodes : ofLane(name, named),
        at === 0 ? record : record.forLane(name),
        cluster,
      ),
  );
  const tools = { disk, credentials, logPipes, power: new Power(cluster, lanes, options.openStore) };
  return await new Run({ options, cluster, nodes, ofLane, lanes, clusterName, record, ...tools }).all();
}

/** The pace of `seq run` without flags, and the other one in some seeds. */
function isEagerIn({ seed, producer }: ChaosOptions): boolean {
  const byDefault = isEagerByDefault({ child: producer });
  return new Prng(seed, 'eager').chance(DEFAULTS_SHARE) ? byDefault : !byDefault;
}

function runArgsOf({ seed, nodeTimeoutMs, producer, apply }: ChaosOptions): string[] {
  return [
    '--node-timeout',
    `${nodeTimeoutMs}ms`,
    '--log-level',
    'debug',
    '--max-block-bytes',
    '5MiB',
    // Without the holding, a stopped sequencer falls below the nodes' range more often.
    ...(new Prng(seed, 'uncopied').chance(DEFAULTS_SHARE) ? [] : ['--retain-uncopied=0']),
    '--retain-blocks',
    '150',
    '--retain-bytes',
    '16MiB',
    // Without frequent snapshots a restarted child replays the whole run, which would be counted as a stall.
    ...(producer === 'exec' ? ['--producer', 'exec', '--snapshot-every', '100', '--', process.execPath, JOURNAL] : []),
    ...(apply ? ['--apply', '--snapshot-every', '100', '--', process.execPath, TALLY] : []),
  ];
}

/** Faults come by the lease, and so do requests: a longer lease is the same run in slow motion. */
function paceOf({ ttlMs }: ChaosOptions): number {
  return Math.max(1, ttlMs / 500);
}

/** Two block times and a node timeout must fit into the lease. */
function blockTimeOf({ ttlMs, nodeTimeoutMs }: Pick<ChaosOptions, 'ttlMs' | 'nodeTimeoutMs'>): number {
  return Math.max(1, Math.min(Math.floor(ttlMs / 5), Math.floor((ttlMs - nodeTimeoutMs) / 2)));
}

function smallDisk(options: ChaosOptions, record: Recorder): SmallDisk | null {
  if (!options.faults.includes('full-disk')) return null;
  const owner = sequencerNames(options.sequencers).at(-1)!;
  const mounted = mountSmallDisk(owner, pathsOf(options.directory, owner).data);
  if ('path' in mounted) return mounted;
  record.note(`skipping the fault full-disk: ${mounted.why}`);
  return null;
}

interface Stood {
  standing: Standing;
  locks: readonly string[];
  /** Releases its locks. */
  free(effects: Pick<Standing, 'afterMs' | 'lingersMs'>): void;
  healing: Promise<void> | null;
}

/** What a run works with once it is open. */
interface Opened extends Pick<Setting, 'disk' | 'credentials' | 'logPipes' | 'power'> {
  options: ChaosOptions;
  cluster: PrivateCluster;
  /** Of the default lane. */
  nodes: readonly NodePort[];
  ofLane(lane: string, cluster: string): readonly NodePort[];
  lanes: readonly Lane[];
  clusterName: string;
  record: Recorder;
}

class Run {
  private readonly counts = new Map<string, FaultCount>();
  private readonly beginning = new Set<Promise<void>>();
  private readonly standing = new Set<Stood>();
  private readonly locks = new Set<string>();
  private readonly intact: IntactNodes;
  private readonly setting: Setting;
  private readonly clients: Client[];
  private readonly big: Client;
  private readonly others: OtherLanes;
  private readonly restarting = new Set<string>();
  private readonly finish = new AbortController();
  private readonly giveUp = new AbortController();
  private readonly readersEnd = new AbortController();
  /** Processes that we ended, or whose end a fault explains, and until when (ms since the start). */
  private readonly expected = new Map<string, number>();
  private readonly grace = new Map<string, number>();
  /** Processes and links, and until when their last fault had an effect. */
  private readonly unwellUntil = new Map<string, number>();
  private readonly stalls: Stalls;
  private readonly stalled: ChaosReport['stalls'] = { longestMs: 0, overTwoLeases: 0, list: [] };
  private readonly boundMs: number;
  private readonly loopLag: LoopLag;
  private roundsDone = 0;
  private readmissions = 0;

  private readonly options: ChaosOptions;
  private readonly cluster: PrivateCluster;
  private readonly lanes: readonly Lane[];
  /** The lane that has the clients and readers, and whose leader the faults aim at. */
  private readonly first: Lane;
  private readonly clusterName: string;
  private readonly record: Recorder;

  constructor({ options, cluster, nodes, ofLane, lanes, clusterName, record, ...tools }: Opened) {
    this.options = options;
    this.cluster = cluster;
    this.lanes = lanes;
    this.first = lanes[0]!;
    this.clusterName = clusterName;
    this.record = record;
    const { ttlMs, nodeTimeoutMs } = options;
    this.boundMs = 20_000 + 40 * ttlMs;
    this.loopLag = new LoopLag(nodeTimeoutMs / 4);
    this.stalls = new Stalls(
      sequencerNames(options.sequencers),
      nodes.map(({ id }) => id),
    );
    const readmitted = (node: string): void => {
      this.readmissions++;
      record.note(`${node} was re-admitted`);
    };
    const fleet = options.lanes > 0 ? lanes.map((lane) => lane.nodes) : [];
    this.intact = new IntactNodes(nodes, 1000, readmitted, fleet, (name) => ofLane('', name));
    this.clients = Array.from({ length: KEYED_CLIENTS }, (_, at) => this.client(`client-${at + 1}`));
    this.big = this.client('big');
    this.others = new OtherLanes(lanes.slice(1), (lane) => this.client(lane.name, lane));
    this.setting = {
      cluster,
      intact: this.intact,
      ttlMs,
      nodeTimeoutMs,
      leader: () =>
        record.leader !== null && cluster.state(record.leader.name) === 'running' ? record.leader.name : null,
      big: this.big,
      exec: options.producer === 'exec' || options.apply,
      signal: options.signal,
      ...tools,
    };
    for (const fault of options.faults) this.counts.set(fault, { fault, injected: 0, skipped: 0, why: '' });
  }

  async all(): Promise<ChaosReport> {
    const { options, cluster, record, intact } = this;
    const stop = (): void => {
      this.finish.abort();
      this.giveUp.abort();
      this.readersEnd.abort();
    };
    options.signal.addEventListener('abort', stop, { once: true });
    setMaxListeners(0, this.finish.signal, this.giveUp.signal, this.readersEnd.signal);
    intact.start();
    const readers = this.startReaders();
    const clients = [
      ...this.clients.map((client) => client.keyed()),
      this.big.big(),
      this.client('unkeyed').unkeyed(),
      ...this.others.visit(new Prng(options.seed, 'visits'), VISIT_EVERY_MS * paceOf(options), this.finish.signal),
    ];
    const guard = setInterval(() => {
      this.recordEnded();
      this.sampleStalls();
    }, 100);
    try {
      await cluster.waitFor('a leader', 60_000, () => record.leader ?? (options.signal.aborted || undefined));
      record.note(
        `seed ${options.seed}: ${options.nodes} nodes, ${options.sequencers} sequencers, ttl ` +
          `${options.ttlMs} ms, block time ${cluster.settings.blockTimeMs} ` +
          `ms${cluster.settings.eager ? ', eager' : ''}`,
      );
      if (options.autoRecover) await this.setting.power.allOnRoster();
      // Every lane gets a block first. A recovery gives a lane without blocks another genesis block.
      if (!options.autoRecover || (await this.healAndCheck())) await this.strike();
      options.signal.throwIfAborted();
      // Clients get their last answers. A client without an answer within the bound records that in the history.
      this.finish.abort();
      const late = setTimeout(() => this.giveUp.abort(), this.boundMs);
      await Promise.all(clients);
      clearTimeout(late);
      await this.settle(readers);
    } finally {
      clearInterval(guard);
      this.loopLag.stop();
      stop();
      options.signal.removeEventListener('abort', stop);
      await Promise.allSettled([...clients, ...readers, this.healAll(), intact.stop()]);
    }
    return this.conclude();
  }

  private client(name: string, { sequencers, record } = this.first): Client {
    const { options } = this;
    return new Client({
      name,
      urls: sequencers.map(({ url }) => url),
      record,
      limitMs: Math.max(3000, 8 * options.ttlMs),
      pace: paceOf(options),
      results: options.apply,
      prng: new Prng(options.seed, `client ${name}`),
      finish: this.finish.signal,
      giveUp: this.giveUp.signal,
    });
  }

  private startReaders(): Promise<void>[] {
    const { record, options } = this;
    const { signal } = this.readersEnd;
    const { sequencers, nodes } = this.first;
    const queries = {
      everyMs: QUERY_EVERY_MS * paceOf(options),
      limitMs: Math.max(3000, 8 * options.ttlMs),
      prng: new Prng(options.seed, 'queries'),
    };
    return [
      ...sequencers.map(({ name, url }) => readFeedOf(name, url, record, signal)),
      ...sequencers.map((one) => readStatus(one, STATUS_EVERY_MS, record, signal)),
      readHeads(sequencers, HEAD_EVERY_MS * paceOf(options), new Prng(options.seed, 'heads'), record, signal),
      readNodes(nodes, options.nodeTimeoutMs, record, this.setting.power, signal),
      ...(options.apply ? [readAnswers({ sequencers, record, signal, ...queries })] : []),
    ];
  }

  /** Healthy is what no fault holds. A sequencer must have answered since, and a node must have its data. */
  private sampleStalls(): void {
    const { record, cluster, options } = this;
    const now = record.now();
    const stall = this.stalls.sample(now, record.highestAt, (part) => {
      if (this.locks.has(part) || this.intact.without.includes(part)) return false;
      const seenAt = cluster.sequencers.some(({ name }) => name === part) ? (record.answeredAt.get(part) ?? 0) : now;
      return seenAt > (this.unwellUntil.get(part) ?? 0);
    });
    if (stall === null || this.finish.signal.aborted) return;
    this.stalled.longestMs = Math.max(this.stalled.longestMs, stall.ms);
    if (stall.ms <= 2 * options.ttlMs) return;
    const state = record.longestState(stall.able, stall.ms) ?? 'unknown';
    const slowMs = this.loopLag.slowMs(stall.ms);
    this.stalled.overTwoLeases++;
    this.stalled.list.push({ endedAtMs: Math.round(now), durationMs: stall.ms, sequencer: stall.able, state, slowMs });
    record.note(
      `stalled: no commit for ${stall.ms} ms, while ${stall.able} and a quorum were healthy; ` +
        `the machine was overloaded for ${slowMs} ms, and that sequencer's longest state was ${state}`,
    );
  }

  /** Rounds of faults, each with its healing and its check, until the time is over. */
  private async strike(): Promise<void> {
    const { options, record } = this;
    const endsAt = record.now() + options.durationMs;
    const bag = options.faults.flatMap((name) => Array<string>(faultNamed(name).weight ?? 1).fill(name));
    for (const round of rounds(options.seed, bag, options.ttlMs)) {
      const lengthMs = Math.min(round.lengthMs, endsAt - record.now());
      if (lengthMs < 4 * options.ttlMs || options.faults.length === 0) break;
      const startedAt = record.now();
      for (const step of round.steps) {
        if (step.atMs >= lengthMs) break;
        await rest(startedAt + step.atMs - record.now(), options.signal);
        if (options.signal.aborted) return;
        // Not awaited: a process that ends slowly must not delay the next fault.
        const begun: Promise<void> = this.begin(faultNamed(step.fault), new Prng(options.seed, step.prng)).finally(() =>
          this.beginning.delete(begun),
        );
        this.beginning.add(begun);
      }
      await rest(startedAt + lengthMs - record.now(), options.signal);
      if (options.signal.aborted) return;
      this.roundsDone++;
      if (!(await this.healAndCheck())) return;
    }
    if (options.faults.length === 0) await rest(options.durationMs, options.signal);
  }

  private async begin(fault: Fault, prng: Prng): Promise<void> {
    const count = this.counts.get(fault.name)!;
    const skip = (why: string): void => {
      count.skipped++;
      count.why = why;
    };
    const aimed = fault.aim(this.setting, prng);
    if ('skip' in aimed) return skip(aimed.skip);
    if (fault.displaces) await this.displace(aimed.locks);
    const taken = aimed.locks.find((lock) => this.locks.has(lock));
    if (taken !== undefined) return skip(`${taken} already had another fault`);
    for (const lock of aimed.locks) this.locks.add(lock);
    const processes = new Set(this.cluster.places.map(({ name }) => name));
    for (const lock of aimed.locks) if (processes.has(lock)) this.expected.set(lock, Infinity);
    this.sampleStalls();
    const free: Stood['free'] = ({ afterMs = 0, lingersMs = 0 }) => {
      for (const lock of aimed.locks) {
        this.locks.delete(lock);
        this.unwellUntil.set(lock, Math.max(this.record.now() + lingersMs, this.unwellUntil.get(lock) ?? 0));
        if (!processes.has(lock)) continue;
        // A later fault must not shorten the time in which an earlier one may still have effects.
        const until = Math.max(this.record.now() + afterMs, this.grace.get(lock) ?? 0);
        this.grace.set(lock, until);
        this.expected.set(lock, until);
      }
    };
    try {
      const standing = await fault.begin(this.setting, aimed.target, prng);
      count.injected++;
      const { leader } = this.record;
      const leads = leader !== null && aimed.target.startsWith(leader.name);
      this.record.note(`${fault.name}: ${standing.what}${leads ? ' (leads)' : ''}`);
      const stood: Stood = { standing, locks: aimed.locks, free, healing: null };
      this.standing.add(stood);
      setTimeout(() => void this.heal(stood), standing.holdMs).unref();
    } catch (error) {
      free({ afterMs: LATE_END_MS }); // the signal may have been sent even so
      skip((error as Error).message);
      this.record.note(`${fault.name} on ${aimed.target} failed: ${(error as Error).message}`);
    }
  }

  /** Heals the faults that hold one of the other locks, unless a fault of the same kind holds `own`. */
  private async displace([own, ...others]: readonly string[]): Promise<void> {
    const { signal } = this.options;
    const isHeld = (): boolean => others.some((lock) => this.locks.has(lock) || this.restarting.has(lock));
    for (; !this.locks.has(own!) && isHeld() && !signal.aborted; await rest(10, signal))
      for (const stood of this.standing) if (stood.locks.some((lock) => others.includes(lock))) void this.heal(stood);
  }

  private heal(stood: Stood): Promise<void> {
    stood.healing ??= stood.standing
      .heal()
      .catch((error: unknown) => {
        const { what, mustHeal } = stood.standing;
        if (mustHeal && !this.options.signal.aborted)
          this.record.trouble('seq', 'answer', `${what}: ${(error as Error).message}`);
        else this.record.note(`healing of "${what}" failed: ${(error as Error).message}`);
      })
      .finally(() => {
        this.standing.delete(stood);
        stood.free(stood.standing);
      });
    return stood.healing;
  }

  private async healAll(): Promise<void> {
    await Promise.all(this.beginning);
    await Promise.all([...this.standing].map((stood) => this.heal(stood)));
  }

  /**
   * Heals everything. Then, within the bound: a commit, all sequencers have it, every node is admitted and has it.
   * False when not.
   */
  private async healAndCheck(): Promise<boolean> {
    const { record, cluster, boundMs } = this;
    await this.healAll();
    for (const { name } of cluster.places) {
      if (cluster.state(name) === 'paused') cluster.unpause(name);
      if (cluster.state(name) === 'dead') await cluster.startProcess(name, { wait: false }).catch(() => undefined);
    }
    const healing: Healing = {
      is: 'healing',
      t: record.now(),
      boundMs,
      commitMs: null,
      followersMs: null,
      nodesMs: null,
      missing: '',
    };
    const target = record.highest + 1;
    this.others.healed();
    const since = (): number => Math.round(record.now() - healing.t);
    const counted = (): number => since() - Math.min(4 * boundMs, this.loopLag.slowMs(since()));
    for (let missing = 'nothing was checked yet'; missing !== ''; await rest(20, this.options.signal)) {
      if (this.options.signal.aborted) return false;
      const behind = cluster.sequencers
        .filter(({ name }) => (record.reached.get(`feed of ${name}`) ?? 0) < target)
        .map(({ name }) => name);
      if (record.highest >= target) healing.commitMs ??= since();
      if (behind.length === 0) healing.followersMs ??= since();
      const lacking =
        this.intact.without.length > 0
          ? this.intact.without.map((node) => `${node} was not re-admitted`)
          : await this.first.nodesBelow(target);
      if (lacking.length === 0) healing.nodesMs ??= since();
      // They are asked last: that takes a while, and the times above are those of the first lane.
      if (behind.length + lacking.length === 0) lacking.push(...(await this.others.lacking(this.options.signal)));
      missing = [
        ...(healing.commitMs === null
          ? [`no block above height ${record.highest} was committed`]
          : behind.length > 0
            ? [`${behind.join(', ')} did not reach block ${target}`]
            : []),
        ...lacking,
      ].join('; ');
      if (missing !== '' && counted() > boundMs) {
        healing.missing = missing;
        break;
      }
    }
    record.add(healing);
    record.note(
      healing.missing === ''
        ? `all healed: a commit after ${healing.commitMs} ms, all sequencers caught up after ` +
            `${healing.followersMs} ms, all nodes after ${healing.nodesMs} ms`
        : `NOT healed within ${boundMs} ms (${since()} ms, not counting stalls of the machine): ${healing.missing}`,
    );
    return healing.missing === '';
  }

  /** Ends the readers, waits until every sequencer has the last committed block, then ends all sequencers. */
  private async settle(readers: readonly Promise<void>[]): Promise<void> {
    const { cluster, record } = this;
    for (const { name } of cluster.sequencers) this.expected.set(name, Infinity);
    this.readersEnd.abort();
    await Promise.all(readers);
    // Every block that a reader received must be in every store before the stores are compared. Afterwards no process
    // is left to deliver it.
    const stored = async () =>
      (await this.first.storesBelow(record.highest, this.options.signal)).length === 0 || undefined;
    await cluster.waitFor('the last block in every store', this.boundMs, stored).catch(() => undefined);
    await Promise.all(
      cluster.sequencers.map(async ({ name }) => {
        await cluster
          .kill(name, 'SIGTERM', 20_000)
          .catch((error: unknown) => record.trouble(name, 'ended', `SIGTERM: ${(error as Error).message}`));
      }),
    );
  }

  /** A process that ends without being asked to is a finding. It is started again, so that the run can continue. */
  private recordEnded(): void {
    const { cluster, record, options } = this;
    if (options.signal.aborted) return;
    for (const { name } of cluster.places) {
      if (this.expected.get(name) === Infinity || this.restarting.has(name) || cluster.state(name) !== 'dead') continue;
      this.unwellUntil.set(name, record.now());
      this.setting.logPipes.get(name)?.copy();
      const last = cluster
        .log(name, 8)
        .map((line) => line.trim())
        .join(' | ')
        .slice(0, 800);
      if (record.now() < (this.expected.get(name) ?? 0)) record.note(`${name} exited because its disk was full`);
      else record.trouble(name, 'ended', `it exited unexpectedly: ${last}`);
      this.restarting.add(name);
      void cluster
        .startProcess(name, { wait: false })
        .catch(() => undefined)
        .finally(() => this.restarting.delete(name));
    }
  }

  private async conclude(): Promise<ChaosReport> {
    const { options, cluster, record, lanes } = this;
    for (const pipe of this.setting.logPipes.values()) pipe.copy();
    const alarms = await readLogs(cluster, lanes);
    const histories = await readHistories(cluster, lanes, this.clusterName, options.openStore);
    const { seed, nodes, sequencers, ttlMs, nodeTimeoutMs, tls } = options;
    return {
      seed,
      durationMs: Math.round(record.now()),
      nodes,
      sequencers,
      ttlMs,
      nodeTimeoutMs,
      tls,
      exec: options.producer === 'exec',
      apply: options.apply,
      autoRecover: options.autoRecover,
      lanes: options.lanes,
      groups: options.groups,
      rounds: this.roundsDone,
      faults: [...this.counts.values()],
      counts: { ...countsOf(histories), readmissions: this.readmissions },
      healing: { ...healingTimes(record), boundMs: this.boundMs },
      longestGapMs: Math.round(record.longestGapMs),
      stalls: this.stalled,
      machine: { worstLateMs: Math.round(this.loopLag.worstMs), slowMs: this.loopLag.slowMs() },
      alarms,
      anomalies: lanes.flatMap(({ name }, at) =>
        checkHistory(histories[at]!).map((one) =>
          name === DEFAULT_LANE ? one : { ...one, what: `${name}: ${one.what}` },
        ),
      ),
    };
  }
}
