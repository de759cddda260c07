// A fleet in virtual time: three in-memory servers with many lanes, and processes with the real engine.
import { genesisHash } from '../../../src/core/format/chain/block.js';
import { DEFAULT_LIMITS, DEFAULT_TIMING as timing } from '../../../src/core/timings/config.js';
import type { SeqEvent } from '../../../src/core/ports/events.js';
import { PROCESS_LANE } from '../../../src/core/format/heartbeat/process-lane.js';
import type { HandOver } from '../../../src/core/ports/schedule.js';
import type { LaneEntry } from '../../../src/core/fleet/entries.js';
import { lanePattern } from '../../../src/core/fleet/pattern.js';
import { FleetProcess } from '../../../src/core/host/fleet/fleet-process.js';
import { HostedLane } from '../../../src/core/host/hosted-lane.js';
import { pause } from '../../../src/core/base/pause.js';
import type { ChainStore, Clock, NodePort, Producer } from '../../../src/core/ports/ports.js';
import { batchProducer } from '../../../src/core/child/batch.js';
import type { Sequencer } from '../../../src/core/lane/sequencer.js';
import { agreedOn, hostSettings, lanePorts } from './host-parts.js';
import { ManualClock } from './manual-clock.js';
import { firstConfig, MemoryNode, MemoryServer, newNodeState } from './memory-node.js';
import { MemoryStore } from './memory-store.js';
import { CLUSTER, IDENTITY, seededRandom } from './virtual-cluster.js';

const NODES = ['r1', 'r2', 'r3'];

export interface VirtualProcess {
  id: string;
  fleet: FleetProcess;
  lanes: Map<string, Sequencer>;
  handed: HandOver[];
  /** Set it to kill the process: none of its timers and calls comes back. */
  dead: boolean;
  /** Its calls to these nodes, or in these lanes, are lost. */
  unreached?: string[];
  /** Its calls of this script in real lanes are lost. */
  lostScript?: string;
  duplicate: boolean;
  /** Its event loop has no time to spare. */
  busy?: boolean;
}

interface ProcessOptions {
  capacity?: number;
  pattern?: string;
  producer?: Partial<Producer> | ((lane: string, store: ChainStore) => Producer);
  maxQueueMs?: number | undefined;
  eager?: boolean;
  syncMs?: number | undefined;
}

export class VirtualFleet {
  readonly clock = new ManualClock();
  readonly processes: VirtualProcess[] = [];
  readonly entries = new Map<string, LaneEntry>();
  /** By lane, PROCESS_LANE included. */
  readonly servers = new Map<string, MemoryServer[]>();
  readonly events: { id: string; lane: string; at: number; event: SeqEvent }[] = [];
  /** The scripts that were called in real lanes. */
  readonly calls: { script: string; at: number }[] = [];
  private readonly random = seededRandom(7);

  constructor(readonly lanes: readonly string[]) {
    const wall = () => this.clock.wall();
    const config = firstConfig(NODES.map((id) => ({ id, url: `memory://${id}` })));
    const shared = NODES.map((id) => new MemoryServer(id, wall));
    this.servers.set(PROCESS_LANE, shared);
    for (const name of lanes) {
      const stateOf = (id: string) =>
        newNodeState(id, IDENTITY.cluster, genesisHash(CLUSTER, name), `run-${id}`, 'boot', config);
      this.servers.set(
        name,
        shared.map(({ id, state }) => new MemoryServer(id, wall, { ...stateOf(id), processes: state })),
      );
      this.entries.set(name, { name, version: 1, state: 'open', writer: '0', by: 'test', atMs: 0 });
    }
  }

  start(id: string, options: ProcessOptions = {}): VirtualProcess {
    const { capacity = 1, pattern = '*' } = options;
    const one = { id, lanes: new Map(), handed: [] as HandOver[], dead: false, duplicate: false } as VirtualProcess;
    const instance = this.random.hex(8);
    const home = this.ports(one, PROCESS_LANE);
    one.fleet = new FleetProcess({
      id,
      instance,
      pattern,
      capacity,
      timing,
      priority: 0,
      pid: 1,
      host: 'test',
      clock: this.clockOf(one),
      url: () => '',
      home: () => home,
      processPort: (node) => home.find((port) => port.id === node.id)!,
      lanes: () => [...one.lanes].map(([name, sequencer]) => ({ name, sequencer })),
      callers: () => ({ submissions: 0, readers: 0 }),
      handed: (_, result) => one.handed.push(result),
      utilization: () => (one.busy ? 1 : 0),
      reread: () => undefined,
      drainAsked: () => undefined,
      drainUndone: () => undefined,
      duplicate: () => (one.duplicate = true),
    });
    one.fleet.takeLanes(new Map(this.entries));
    void one.fleet.join().then((joined) => {
      if (joined)
        for (const lane of this.lanes.filter(lanePattern(pattern))) this.startLane(one, instance, lane, options);
    });
    this.processes.push(one);
    return one;
  }

  /** `readBy`: the processes that have read the new entry. */
  pin(lane: string, on: string, readBy = this.processes): void {
    const entry = this.entries.get(lane)!;
    this.entries.set(lane, { ...entry, version: entry.version + 1, place: { on, pinned: true } });
    for (const one of readBy) one.fleet.takeLanes(new Map(this.entries));
  }

  leaderOf(lane: string): string | undefined {
    return this.processes.find((one) => !one.dead && one.lanes.get(lane)?.status().role === 'leader')?.id;
  }

  /** The leaderships that have begun since then. */
  takeovers(since: number): { id: string; lane: string; at: number }[] {
    return this.events.filter(({ at, event }) => at >= since && event.type === 'role' && event.to === 'leader');
  }

  private startLane(one: VirtualProcess, instance: string, lane: string, options: ProcessOptions): void {
    const { producer = {}, eager = true, maxQueueMs, syncMs } = options;
    const { id } = one;
    const clock = this.clockOf(one);
    const hosted = new HostedLane({
      instance,
      settings: hostSettings({ id, timing, retention: DEFAULT_LIMITS, eager, maxQueueMs, rests: true }),
      ports: lanePorts({
        clock,
        random: this.random,
        makeProducer: ({ store }) =>
          typeof producer === 'function'
            ? producer(lane, store)
            : Object.assign(batchProducer(DEFAULT_LIMITS), producer),
      }),
      seat: {
        identity: { ...IDENTITY, lane },
        agreed: agreedOn(DEFAULT_LIMITS),
        nodes: this.ports(one, lane),
        openNode: () => Promise.reject(new Error('the members of a virtual fleet do not change')),
        schedule: one.fleet.share(lane),
        path: `/lanes/${lane}`,
      },
      store: new MemoryStore({ cluster: CLUSTER, lane, clock, ...(syncMs !== undefined && { syncMs }) }),
      emit: (event) => void this.events.push({ id, lane, at: clock.now(), event }),
    });
    one.lanes.set(lane, hosted.sequencer);
    hosted.start('');
  }

  private clockOf(one: VirtualProcess): Clock {
    const { clock } = this;
    return {
      now: () => clock.now(),
      wall: () => clock.wall(),
      after: (ms, run) => clock.after(ms, () => one.dead || run()),
    };
  }

  private ports(one: VirtualProcess, lane: string): NodePort[] {
    return this.servers.get(lane)!.map((server) => {
      const port = new MemoryNode(server, { ...IDENTITY, lane }, this.clockOf(one));
      const send = port.call.bind(port);
      port.call = (call, limitMs) => {
        if (one.dead) return new Promise(() => undefined);
        const isLost = call.script === one.lostScript && lane !== PROCESS_LANE;
        if (isLost || one.unreached?.some((name) => name === port.id || name === lane))
          return pause(this.clockOf(one), limitMs).then(() => ({
            outcome: 'unknown',
            step: 'call',
            cause: 'no answer',
            late: 'once',
            limitMs,
          }));
        if (lane !== PROCESS_LANE) this.calls.push({ script: call.script, at: this.clock.now() });
        return send(call, limitMs);
      };
      return port;
    });
  }
}
