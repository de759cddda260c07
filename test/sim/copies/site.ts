// Three nodes, the shipped hosts and their backups in virtual time, on machines that can be stopped and destroyed.
import type { CommittedBlock, Receipt } from '../../../src/core/ports/ports.js';
import type { BackedBlocks } from '../../../src/core/ports/trimmed.js';
import { genesisHash } from '../../../src/core/format/chain/block.js';
import { factOf, type FactName } from '../../../src/core/format/heartbeat/presence.js';
import type { HostSettings } from '../../../src/core/host/ports.js';
import type { CatchUpOptions } from '../../../src/core/lane/follow/catch-up.js';
import type { NodeView } from '../../../src/core/protocol/types.js';
import {
  firstConfig,
  memoryIdentity,
  MemoryNode,
  MemoryServer,
  newNodeState,
} from '../../support/memory/memory-node.js';
import { CLUSTER, IDENTITY } from '../../support/memory/virtual-cluster.js';
import type { History } from '../history.js';
import { SimProcess } from '../process.js';
import { Prng } from '../random.js';
import { SimClock } from '../sim-clock.js';
import { Link, QUIET, SimNode, type Wire } from '../wire.js';
import { catchUp } from '../world.js';

export const RETAIN_BLOCKS = 20;
const NODE_IDS = ['r1', 'r2', 'r3'];
const GENESIS = genesisHash(CLUSTER, IDENTITY.lane);
const ROUND_MS = 100;

export interface SitePlan {
  seed?: number;
  sequencers: number;
  capBytes: number;
  /** `local`: each machine has a target of its own, which is lost with it. */
  backup?: 'shared' | 'local' | 'failing' | undefined;
  settings?: Partial<HostSettings>;
}

export class Site {
  readonly clock = new SimClock();
  readonly nodes: SimNode[];
  readonly processes: SimProcess[];
  readonly receipts = new Map<string, Receipt>();
  /** By target, from block 1 on. Rounds run only when a leader asks for one. */
  readonly backups = new Map<string, CommittedBlock[]>();
  private readonly wire: Wire;
  private submitted = 0;

  constructor(private readonly plan: SitePlan) {
    const { clock } = this;
    const { seed = 1, capBytes } = plan;
    const config = firstConfig(NODE_IDS.map((id) => ({ id, url: `sim://${id}` })));
    this.nodes = NODE_IDS.map((id) => {
      const state = newNodeState(id, IDENTITY.cluster, GENESIS, `run-${id}`, 'boot', config);
      return new SimNode(id, new MemoryServer(id, () => clock.wall(), state));
    });
    this.wire = {
      clock,
      prng: new Prng(seed, 'wire'),
      noise: QUIET,
      history: emptyHistory(),
      identity: memoryIdentity(IDENTITY),
      play: null,
      servers: new Map(this.nodes.map((node) => [node.url, node])),
      healAt: 0,
      watching: new Set(),
      over: false,
    };
    const timing = { ttlMs: 1000, blockTimeMs: 200, nodeTimeoutMs: 50, pollMs: 100, syncMs: 2, wallOffsetMs: 0 };
    const limits = { maxBlockBytes: 65_536, retainBlocks: RETAIN_BLOCKS, retainBytes: 1 << 20 };
    this.processes = ['a', 'b', 'c'].slice(0, plan.sequencers).map((id, priority) => {
      const links = this.nodes.map((node) => new Link(id, node));
      const one = new SimProcess(
        { id, priority, eager: true, rests: true, ...timing },
        seed,
        this.wire,
        links,
        limits,
        {
          catchUp: (who, options) => this.catchUp(who, options),
          fatalError(_, why) {
            throw new Error(`${id} failed: ${why}`);
          },
          storeFailed() {},
          died() {},
          addresses() {},
          clusterNow: () => IDENTITY.cluster,
          mayStart: () => '',
        },
      );
      one.settings = { uncopied: { capBytes }, ...plan.settings };
      if (plan.backup) one.ports = { backedBlocks: () => this.backedBlocks(one) };
      one.keepsLogs = true;
      return one;
    });
  }

  get leader(): SimProcess | undefined {
    return this.processes.find(({ sequencer }) => sequencer?.status().role === 'leader');
  }

  /** The number of blocks on each node. */
  get retained(): number[] {
    return this.nodes.map(({ server }) => server.state.entries.length);
  }

  get alarms(): string[] {
    return this.wire.history.entries.flatMap((one) =>
      one.is === 'event' && one.event.type === 'alarm' ? one.event.code : [],
    );
  }

  /** Starts every process that does not run. */
  async start(): Promise<this> {
    for (const one of this.processes) if (!one.up) one.start();
    await this.settle();
    return this;
  }

  /** Long enough for a failover, and for heartbeats to expire and be read. */
  settle(): Promise<void> {
    return this.clock.runUntil(this.clock.now() + 7000);
  }

  /** Submits one item for each block, 50 a second. */
  async commit(blocks: number): Promise<void> {
    for (let i = 0; i < blocks; i++) {
      const key = `k${this.submitted++}`;
      void this.leader?.sequencer?.submit([{ key, data: Buffer.from(key) }]).then(([one]) => {
        if (one?.outcome === 'committed') this.receipts.set(key, one.receipt);
      });
      await this.clock.runUntil(this.clock.now() + 20);
    }
  }

  async terminate(one: SimProcess): Promise<void> {
    one.terminate();
    await this.clock.runUntil(this.clock.now() + 500);
    one.kill();
  }

  destroy(one: SimProcess): void {
    one.kill();
    one.emptyStore();
    this.backups.delete(one.id);
  }

  wipe(node: SimNode): void {
    node.memory++;
    node.server.wipe();
  }

  async views(): Promise<NodeView[]> {
    const ports = this.nodes.map(({ server }) => new MemoryNode(server, IDENTITY, this.clock));
    const replies = await Promise.all(ports.map((port) => port.call({ script: 'inspect' }, 50)));
    return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
  }

  /** A fact of the leader's heartbeat. */
  async fact<Name extends FactName>(name: Name) {
    const records = (await this.views()).flatMap(({ sequencers }) => sequencers);
    return factOf(
      records.find(({ id }) => id === this.leader?.id),
      name,
    );
  }

  /** The keys whose receipt the leader does not have. */
  lostKeys(): string[] {
    const store = this.leader?.store;
    return [...this.receipts].flatMap(([key, { height }]) => (store?.receipt(key)?.height === height ? [] : key));
  }

  private targetOf({ id }: SimProcess): string {
    return this.plan.backup === 'local' ? id : 'shared';
  }

  private backedBlocks(one: SimProcess): BackedBlocks {
    const id = this.targetOf(one);
    const savedTo = (): number => this.backups.get(id)?.length ?? 0;
    const save = (): void => {
      const height = one.sequencer?.status().height ?? 0;
      if (this.plan.backup !== 'failing' && height > savedTo())
        this.backups.set(
          id,
          Array.from({ length: height }, (_, i) => one.store.get(i + 1)!),
        );
    };
    const unread = (): never => {
      throw new Error('catchUp reads the simulated backup itself');
    };
    return {
      savedTo,
      report: () => ({ id, range: savedTo() > 0 ? { from: 1, to: savedTo() } : undefined }),
      saveSoon: () => void this.clock.after(ROUND_MS, save),
      firstBelow: unread,
      keysFrom: unread,
      read: unread,
      records: unread,
    };
  }

  private async catchUp(who: SimProcess, options: CatchUpOptions): Promise<void> {
    const saved = this.backups.get(this.targetOf(who)) ?? [];
    if (saved[options.to.height - 1]?.hash !== options.to.hash) return catchUp(who, options, this.processes, this.wire);
    for (const block of saved.slice(options.head().height, options.to.height)) await options.apply(block);
  }
}

function emptyHistory(): History {
  const ending = { final: { nodes: [], stores: [] }, healedAt: 0, convergedAt: null, boundMs: 0, missing: '' };
  return {
    nodes: 3,
    quorum: 2,
    genesis: GENESIS,
    retainBlocks: RETAIN_BLOCKS,
    memoryFaults: true,
    entries: [],
    ...ending,
  };
}
