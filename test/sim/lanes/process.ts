// One process of a simulated fleet, life after life: the shipped host with `--lanes '*'` on simulated ports.
import type { SeqError } from '../../../src/core/errors/errors.js';
import type { Lanes } from '../../../src/core/fleet/entries.js';
import { generationOf } from '../../../src/core/format/chain/generation.js';
import type { Service } from '../../../src/core/format/heartbeat/presence.js';
import { Host } from '../../../src/core/host/host.js';
import type { HostCluster } from '../../../src/core/host/ports.js';
import type { HostLog } from '../../../src/core/ports/log.js';
import type { ClusterIdentity, NodePort } from '../../../src/core/ports/ports.js';
import type { Sequencer } from '../../../src/core/lane/sequencer.js';
import { configurationText, type Configuration } from '../../../src/core/protocol/configuration.js';
import { isEagerByDefault } from '../../../src/core/timings/pace.js';
import { agreedOn, hostSettings, lanePorts, logOfEvents, serverAt } from '../../support/memory/host-parts.js';
import { memoryIdentity } from '../../support/memory/memory-node.js';
import { MemorySnapshots } from '../../support/memory/memory-snapshots.js';
import { MemoryStore } from '../../support/memory/memory-store.js';
import { CLUSTER, IDENTITY } from '../../support/memory/virtual-cluster.js';
import { DEFAULT_UNCOPIED } from '../defaults.js';
import { clockIn, HISTORY_EVENTS, OneLife, storeIn, type SeenProcess } from '../process.js';
import { Prng } from '../random.js';
import type { SimClock } from '../sim-clock.js';
import { SimPort } from '../wire.js';
import { catchUp, textOf } from '../world.js';
import { differingPorts, keepOf } from './differing.js';
import type { SimLane } from './lane.js';
import { RosterDisk } from './roster-store.js';
import type { FleetPlan } from './plan.js';

export const SYNC_MS = 2;
/** A store trims no block of its de-duplication window. */
const SHORT_WINDOW_ITEMS = 8;
const AGREED = agreedOn({ maxBlockBytes: 64 * 1024 });
/** A lane is started later when its nodes do not answer, have just lost their memory, or were recovered. */
const START_LATER = ['NO_QUORUM', 'NOT_INITIALISED', 'CLUSTER_RECOVERED'];

export interface SimFleet {
  plan: FleetPlan;
  clock: SimClock;
  shared: SimLane;
  /** Those of the plan, and last the default lane. */
  lanes: SimLane[];
  processes: FleetHost[];
  /** What the operator has written to the nodes. */
  registry: Lanes;
  note(text: string): void;
  trouble(who: string, text: string): void;
}

/** The newest generation of the default lane that a node shows. */
export function clusterNow({ lanes }: SimFleet): string {
  const shown = lanes.at(-1)!.nodes.map(({ server }) => generationOf(server.state.record?.cluster ?? IDENTITY.cluster));
  return `${CLUSTER}.${Math.max(...shown)}`;
}

/** One lane in one process. Its store outlives the process. */
class Seat implements SeenProcess {
  /** With the generation for which its store was last opened. */
  cluster = IDENTITY.cluster;
  isOpened = false;
  config: string | undefined;
  readonly disk;
  readonly snapshots = new MemorySnapshots();
  store: MemoryStore;

  constructor(
    private readonly host: FleetHost,
    readonly lane: SimLane,
    keepItems?: number,
  ) {
    this.disk = { cluster: CLUSTER, lane: lane.name, clock: lane.wire.clock, syncMs: SYNC_MS, keepItems };
    this.store = new MemoryStore(this.disk);
  }
  /** Returns what puts the chain back as it is synced now. */
  save(): () => void {
    const { cluster, isOpened, config, store } = this;
    const blocks = Array.from({ length: store.syncedHeight() }, (_, at) => store.get(at + 1)!);
    return () => {
      Object.assign(this, { cluster, isOpened, config, store: new MemoryStore(this.disk) });
      for (const block of blocks) void this.store.append(block);
    };
  }
  get id() {
    return this.host.id;
  }
  get sequencer(): Sequencer | null {
    return this.host.running?.host.lane(this.lane.name) ?? null;
  }
  get up() {
    return this.sequencer !== null;
  }
  get pauses() {
    return Number(this.host.life?.paused ?? false);
  }
}

export class FleetHost {
  readonly id: string;
  /** In the order of the fleet's lanes. */
  readonly seats: Seat[];
  /** For how long it stays away after its present life. */
  downMs = 0;
  /** What its next life is started without. */
  lacks: Service | undefined;
  running: { life: OneLife; host: Host; stays: boolean } | null = null;
  private readonly random: Prng;
  readonly rosterDisk: RosterDisk;
  /** Its machine is off. `isDue`: it would have started meanwhile. */
  private away: { isDue: boolean } | null = null;
  /** Each puts back a part of its store: as it was empty, or as a backup has it. */
  readonly emptied: (() => void)[];
  saved: (() => void)[] = [];

  constructor(
    private readonly fleet: SimFleet,
    private readonly index: number,
  ) {
    this.id = fleet.plan.processes[index]!.id;
    this.seats = fleet.lanes.map((lane) => new Seat(this, lane, fleet.plan.mistake && SHORT_WINDOW_ITEMS));
    this.random = new Prng(fleet.plan.seed, this.id);
    this.rosterDisk = new RosterDisk(fleet, this);
    this.emptied = [...this.seats.map((seat) => seat.save()), this.rosterDisk.save(false)];
    for (const { store, process } of fleet.plan.faults)
      if (store && process === index)
        fleet.clock.after(store.savedAt, () => {
          this.saved = [...this.seats.map((seat) => seat.save()), this.rosterDisk.save(store.how === 'copied')];
        });
  }

  get life(): OneLife | undefined {
    return this.running?.life;
  }

  get stays(): boolean {
    return this.running?.stays === true;
  }

  /** Ends it, and returns what lets it start again. */
  switchOff(): () => void {
    const away = (this.away = { isDue: false });
    this.life?.die();
    return () => {
      this.away = null;
      if (away.isDue) this.start();
    };
  }

  start(): void {
    if (this.away !== null) return void (this.away.isDue = true);
    const { fleet, id } = this;
    fleet.note(`${id} starts`);
    const life = new OneLife(fleet.clock);
    life.onDeath = () => this.died();
    const { seed, timing, retainBlocks, processes } = fleet.plan;
    const clock = clockIn(life, fleet.clock);
    const calmAt = clock.now() + (seed % 3) * timing.ttlMs;
    const settings = hostSettings({
      id,
      timing,
      lanes: '*',
      eager: isEagerByDefault({}),
      uncopied: fleet.plan.holdsUncopied ? DEFAULT_UNCOPIED : undefined,
      rests: true,
      retention: { retainBlocks, retainBytes: 1 << 20 },
      capacity: processes[this.index]!.capacity,
      group: processes[this.index]!.group,
      keep: fleet.plan.mistake && keepOf(this.index),
      // A simulation has too few lanes for the default.
      busyLanes: seed % 2 === 0 ? 16 : 1,
    });
    const host = new Host(settings, {
      ...lanePorts({
        clock,
        random: this.random,
        catchUp: (options, lane) => {
          const peers = options.peers.map((url) => url.replace(/\/lanes\/.*/, ''));
          const others = fleet.processes.map((one) => one.seat(lane));
          return catchUp(this.seat(lane), { ...options, peers }, others, this.seat(lane).lane.wire);
        },
      }),
      cluster: this.cluster(life),
      openStore: async ({ cluster, lane }) => {
        const seat = Object.assign(this.seat(lane), { cluster, isOpened: true });
        const keepSettings = (agreed: Configuration) => void (life.alive && (seat.config = configurationText(agreed)));
        return { ...storeIn(life, seat.store), keepSettings };
      },
      ...(fleet.plan.autoRecover && this.rosterDisk.ports(life)),
      ...(fleet.plan.moves && { keepRegistry: this.rosterDisk.ports(life).keepRegistry }),
      ...(fleet.plan.mistake && differingPorts(fleet, this.index, clock)),
      serve: serverAt(`http://${id}`),
      utilization: () => (clock.now() < calmAt ? 1 : 0),
      log: this.log(life),
    });
    this.running = { life, host, stays: true };
    void host
      .run()
      .catch((error: SeqError) => life.alive && fleet.trouble(id, textOf(error)))
      .then(() => life.die());
  }

  /** SIGTERM. */
  drain(): void {
    if (this.running === null) return;
    this.running.stays = false;
    this.running.host.stop('SIGTERM');
  }

  private seat(lane: string): Seat {
    return this.seats.find((one) => one.lane.name === lane)!;
  }

  private died(): void {
    const { clock, plan } = this.fleet;
    this.fleet.note(`${this.id} is dead`);
    this.running = null;
    for (const seat of this.seats) seat.store.crash();
    clock.after(Math.min(this.downMs, plan.healAt - clock.now()), () => this.start());
  }

  private cluster(life: OneLife): HostCluster {
    const { shared } = this.fleet;
    const home = { cluster: clusterNow(this.fleet), lane: '' };
    const open = (identity: ClusterIdentity, id: string): NodePort => {
      const { wire, links } = identity.lane === shared.name ? shared : this.seat(identity.lane).lane;
      const link = links[this.index]!.find(({ node }) => node.id === id)!;
      const inLane = (lane: string): NodePort => open({ ...identity, lane }, id);
      return Object.assign(new SimPort(wire, link, life, memoryIdentity(identity)), { inLane });
    };
    return {
      identity: home,
      agreed: { ...AGREED, autoRecover: this.fleet.plan.autoRecover },
      agreedIn: () => AGREED,
      limitMs: 1000,
      nodes: shared.nodes.map(({ id }) => open(home, id)),
      openNode: async ({ id }) => open(home, id),
      openLaneNode: async (identity, { id }) => open(identity, id),
    };
  }

  private log(life: OneLife): HostLog {
    const { fleet, id } = this;
    return logOfEvents(
      (lane, event) => {
        if (life.alive && HISTORY_EVENTS.has(event.type))
          this.seat(lane).lane.wire.history.entries.push({ is: 'event', t: fleet.clock.now(), who: id, event });
      },
      (level, message, fields) => {
        if (life.alive && level === 'error' && !START_LATER.includes(String(fields?.['code'])))
          fleet.trouble(id, message);
        if (life.alive && ['recovery', 'roster'].includes(String(fields?.['event']))) fleet.note(message);
      },
    );
  }
}
