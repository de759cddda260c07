// How does one sequencer process live, die and start again? It is the shipped host on simulated ports. Each life ends
// and the next one begins on the same store. A dead life gets and does nothing more, from the very outside call at
// which it died. A paused life gets everything at once when it wakes.
import type { SeqError } from '../../src/core/errors/errors.js';
import { Host } from '../../src/core/host/host.js';
import type { HostCluster, HostPorts, HostSettings } from '../../src/core/host/ports.js';
import type { Sequencer } from '../../src/core/lane/sequencer.js';
import type { CatchUpOptions } from '../../src/core/lane/follow/catch-up.js';
import type { Limits, Timing } from '../../src/core/timings/config.js';
import type { ChainStore, Clock } from '../../src/core/ports/ports.js';
import { agreedOn, hostSettings, lanePorts, logOfEvents, serverAt } from '../support/memory/host-parts.js';
import { CLUSTER, IDENTITY } from '../support/memory/virtual-cluster.js';
import { MemoryStore, type MemoryStoreOptions } from '../support/memory/memory-store.js';
import { DEFAULT_UNCOPIED } from './defaults.js';
import { FailingDisk, type WriteError } from './failing-disk.js';
import { ListedPort } from './listed-port.js';
import { Prng } from './random.js';
import type { ProcessPlan } from './scenario.js';
import { Link, SimPort, type Life, type SimNode, type Wire } from './wire.js';

export interface ProcessHooks {
  /** Fetches blocks that the nodes have trimmed from the stores of other processes. */
  catchUp(who: SimProcess, options: CatchUpOptions): Promise<void>;
  /** Called at a fatal error. */
  fatalError(who: SimProcess, why: string): void;
  /** Called instead when the process ends because of an injected write error. */
  storeFailed(who: SimProcess): void;
  died(who: SimProcess): void;
  /** `<id>.<generation>` as the nodes show it to a process that starts. */
  clusterNow(): string;
  /** Points the links to the servers that the process's own settings name. */
  addresses(who: SimProcess): void;
  /** Whether the process may start with an edited node list: '' = yes, else why not. */
  mayStart(who: SimProcess, list: EditedList): string;
}

/** A node list that somebody edited. */
export interface EditedList {
  /** The only nodes on the list. null: all nodes. */
  only: readonly string[] | null;
  strangers: readonly Link[];
  /** Nobody could tell at the start that the strangers are no members. */
  raced: boolean;
}

/** When a node list prevents a start, the process tries again after this time, as a supervisor would. */
const START_AGAIN_MS = 500;
/** A new one each time: a shared promise would keep all that wait for it, of every seed. */
const never = () => new Promise<never>(() => {});
export const HISTORY_EVENTS = new Set([
  'role',
  'promotion-failed',
  'leadership-ended',
  'term-renewed',
  'committed',
  'alarm',
  'fatal-error',
  'request',
  'stopped',
  'started',
]);

export class OneLife implements Life {
  alive = true;
  paused = false;
  private fuse = Infinity;
  private held: (() => void)[] = [];
  onDeath: () => void = () => {};
  constructor(private readonly clock: Wire['clock']) {}

  touch(): boolean {
    if (this.alive && --this.fuse <= 0) this.die();
    return this.alive;
  }

  dieAfter(calls: number): void {
    this.fuse = Math.min(this.fuse, calls);
  }

  die(): void {
    if (!this.alive) return;
    this.alive = false;
    this.held = [];
    this.onDeath();
  }

  deliver(work: () => void): void {
    if (!this.alive) return;
    if (this.paused) this.held.push(work);
    else work();
  }

  resume(): void {
    this.paused = false;
    for (const work of this.held.splice(0)) this.clock.after(0, () => this.deliver(work));
  }
}

/** A process as the clients and the checks of one lane see it. */
export type SeenProcess = Readonly<Pick<SimProcess, 'id' | 'up' | 'pauses' | 'sequencer' | 'store'>>;

export class SimProcess {
  readonly id: string;
  private life: OneLife | null = null;
  /** The cluster and generation that the present life was started for. */
  cluster = IDENTITY.cluster;
  private lives = 0;
  private host: Host | null = null;
  private disk: FailingDisk | null = null;
  store: MemoryStore;
  private storeOptions: MemoryStoreOptions;
  wallOffsetMs: number;
  /** How many pauses are in effect. */
  pauses = 0;
  /** Nodes for which the process's own settings name another server. */
  readonly elsewhere = new Map<string, SimNode>();
  list: EditedList | null = null;
  /** The nodes on its list when it starts. null: all. It finds the others through the configuration. */
  listed: readonly string[] | null = null;
  /** What its next lives get in addition to the plan. */
  settings: Partial<HostSettings> = {};
  ports: Partial<HostPorts> = {};
  /** Whether its store keeps what `saveLog` gets. */
  keepsLogs = false;
  /** Whether its store can be backfilled. */
  backfills = false;
  private startingAgain = false;

  constructor(
    readonly plan: ProcessPlan,
    private readonly seed: number,
    private readonly wire: Wire,
    readonly links: Link[],
    private readonly limits: Limits,
    private readonly hooks: ProcessHooks,
  ) {
    this.id = plan.id;
    this.wallOffsetMs = plan.wallOffsetMs;
    this.storeOptions = { cluster: CLUSTER, lane: IDENTITY.lane, clock: wire.clock, syncMs: plan.syncMs };
    this.store = new MemoryStore(this.storeOptions);
  }

  get up(): boolean {
    return this.life?.alive === true;
  }

  get sequencer(): Sequencer | null {
    return this.host?.lane(IDENTITY.lane) ?? null;
  }

  setSync(ms: number): void {
    this.storeOptions.syncMs = ms;
  }

  /** Writes fail until the process starts again. */
  failWrites(error: WriteError): void {
    if (this.disk) this.disk.error ??= error;
  }

  emptyStore(options: Partial<MemoryStoreOptions> = {}): void {
    this.storeOptions = { ...this.storeOptions, ...options };
    this.store = new MemoryStore(this.storeOptions);
  }

  start(): void {
    const { wire, plan, limits } = this;
    const why = this.list === null ? '' : this.hooks.mayStart(this, this.list);
    if (why !== '') return this.startLater();
    const life = new OneLife(wire.clock);
    this.life = life;
    const identity = { ...IDENTITY, cluster: this.hooks.clusterNow() };
    this.cluster = identity.cluster;
    this.hooks.addresses(this);
    this.pauses = 0;
    life.onDeath = () => {
      this.store.crash();
      this.host = null;
      this.hooks.died(this);
    };
    const timing: Timing = {
      ttlMs: plan.ttlMs,
      blockTimeMs: plan.blockTimeMs,
      nodeTimeoutMs: plan.nodeTimeoutMs,
      retryMs: 2 * plan.nodeTimeoutMs,
      retryJitterMs: plan.nodeTimeoutMs,
      pollMs: plan.pollMs,
      pollJitterMs: 0.4 * plan.pollMs,
    };
    const open = (link: Link, Port = SimPort): SimPort =>
      new Port(wire, link, life, { ...wire.identity, cluster: identity.cluster });
    const agreed = agreedOn(limits);
    const cluster: HostCluster = {
      identity,
      agreed,
      nodes: [...this.links.filter((link) => this.isTold(link.node.id)), ...(this.list?.strangers ?? [])].map((link) =>
        open(link, plan.ownAddresses ? ListedPort : SimPort),
      ),
      openNode: async ({ id, url }) => {
        const known = this.links.find((link) => link.node.id === id);
        const there = wire.servers.get(url);
        if (known === undefined && there === undefined) throw new Error(`nothing answers at ${url}`);
        const link = known ?? new Link(this.id, there!);
        if (known === undefined) this.links.push(link);
        return open(link);
      },
      limitMs: plan.nodeTimeoutMs,
      openLaneNode: () => Promise.reject(new Error('this cluster has one lane')),
      agreedIn: () => agreed,
    };
    const { id, eager, priority, rests = false } = plan;
    const clock = clockIn(life, wire.clock, () => this.wallOffsetMs);
    const disk = (this.disk = new FailingDisk(clock));
    const store = { ...disk.wrap(storeIn(life, this.store)), ...(this.backfills && backfillIn(life, this.store)) };
    if (this.keepsLogs) {
      store.savedLog = (log) => this.store.savedLog(log);
      store.saveLog = (log, text) => void (life.alive && this.store.saveLog(log, text));
    }
    const uncopied = plan.holdsUncopied ? DEFAULT_UNCOPIED : undefined;
    const settings = hostSettings({
      id,
      timing,
      retention: limits,
      eager,
      rests,
      priority,
      uncopied,
      ...this.settings,
    });
    const host = new Host(settings, {
      ...lanePorts({
        clock,
        random: new Prng(this.seed, `${id}/${this.lives++}`),
        catchUp: (options) => (life.alive ? this.hooks.catchUp(this, options) : never()),
      }),
      ...this.ports,
      cluster,
      openStore: async () => store,
      serve: serverAt(`http://${id}`),
      log: logOfEvents((_, event) => {
        if (life.alive) wire.play?.told(id, event);
        if (life.alive && HISTORY_EVENTS.has(event.type))
          wire.history.entries.push({ is: 'event', t: wire.clock.now(), who: id, event });
      }),
    });
    this.host = host;
    host.run().catch((error: SeqError) => {
      if (!life.alive) return;
      if (disk.error !== null && error.code === 'STORE_FAILED') this.hooks.storeFailed(this);
      else this.hooks.fatalError(this, `${error.code}: ${error.message}`);
    });
  }

  private isTold(id: string): boolean {
    return (this.list?.only ?? this.listed)?.includes(id) ?? true;
  }

  private startLater(): void {
    if (this.startingAgain) return;
    this.startingAgain = true;
    this.wire.clock.after(START_AGAIN_MS, () => {
      this.startingAgain = false;
      if (!this.up && !this.wire.over) this.start();
    });
  }

  /** The process dies at its `calls`-th outside call from now on. 1 = the next one. */
  dieAfter(calls: number): void {
    this.life?.dieAfter(calls);
  }

  terminate(): void {
    this.host?.stop('SIGTERM');
  }

  kill(): void {
    this.life?.die();
  }

  pause(): void {
    this.pauses++;
    if (this.life) this.life.paused = true;
  }

  resume(): void {
    if (this.pauses === 0 || --this.pauses > 0) return;
    this.life?.resume();
  }

  wake(): void {
    this.pauses = 0;
    if (this.life?.paused) this.life.resume();
  }
}

/** The clock as one life sees it. A timer that came due during a pause can still be cancelled. */
export function clockIn(life: OneLife, clock: Wire['clock'], wallOffsetMs = () => 0): Clock {
  return {
    now: () => clock.now(),
    wall: () => clock.wall() + wallOffsetMs(),
    after: (ms, run) => {
      let wanted = life.touch();
      if (!wanted) return () => {};
      const cancel = clock.after(ms, () => life.deliver(() => wanted && run()));
      return () => ((wanted = false), cancel());
    },
  };
}

function backfillIn(life: OneLife, store: MemoryStore): Pick<ChainStore, 'begin' | 'backfill'> {
  const { backfill } = store;
  return {
    begin: (...args) => (life.touch() ? store.begin(...args) : never()),
    backfill: {
      get state() {
        return backfill.state;
      },
      prepend: (blocks) => (life.touch() ? backfill.prepend(blocks) : never()),
      suspend: (options) => (life.touch() ? backfill.suspend(options) : never()),
      end: () => (life.touch() ? backfill.end() : never()),
    },
  };
}

/** The store as one life sees it: a dead life writes nothing, a paused one hears of its syncs later. */
export function storeIn(life: OneLife, store: MemoryStore): ChainStore {
  return {
    head: () => store.head(),
    first: () => store.first(),
    keysFrom: () => store.keysFrom(),
    lastEviction: () => store.lastEviction(),
    trim: (first) => (life.touch() ? store.trim(first) : never()),
    begin: (block) => (life.touch() ? store.begin(block) : never()),
    get: (height) => store.get(height),
    header: (height) => store.header(height),
    append: (block) => {
      if (!life.touch()) return never();
      const synced = store.append(block);
      return new Promise((resolve) => void synced.then(() => life.deliver(resolve)));
    },
    receipt: (key) => store.receipt(key),
    retainedFloor: (limits) => store.retainedFloor(limits),
    close: () => store.close(),
  };
}
