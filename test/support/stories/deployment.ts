// Sequencers with children, in virtual time.
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { DEFAULT_TIMING } from '../../../src/core/timings/config.js';
import type { SnapshotPorts } from '../../../src/core/ports/snapshots.js';
import { childFindings } from '../../../src/core/inspect/view/findings/children.js';
import type { Facts } from '../../../src/core/inspect/view/findings/facts.js';
import { mergePresence } from '../../../src/core/inspect/view/sequencers/presence.js';
import type { NodeView } from '../../../src/core/protocol/types.js';
import { MemoryNode } from '../memory/memory-node.js';
import { MemorySnapshots } from '../memory/memory-snapshots.js';
import { MemoryStore } from '../memory/memory-store.js';
import { virtualChild, type Build } from '../memory/virtual-child.js';
import { CLUSTER, IDENTITY, VirtualCluster, type VirtualSequencer } from '../memory/virtual-cluster.js';
import { reasonText } from '../../../src/core/inspect/view/text/statements.js';

export class Deployment {
  readonly cluster: VirtualCluster;
  readonly running = new Map<string, VirtualSequencer>();
  /** Every result that a caller was given. */
  readonly given: { height: number; index: number; json: string }[] = [];
  readonly folders = new Map<string, MemorySnapshots>();
  readonly stores = new Map<string, MemoryStore>();
  private readonly producers = new Map<string, { close(): Promise<void> }>();
  private readonly builds = new Map<string, Build>();
  /** For the sequencers that start from now on. */
  snapshotEvery = { blocks: Infinity, ms: Infinity };
  private keys = 0;

  constructor(rests = true) {
    const timing = DEFAULT_TIMING;
    const producer = (id: string) => {
      const { clock } = this.cluster;
      const shared = { clock, maxBlockBytes: 64 * 1024 };
      const host = new ChildHost({
        ...shared,
        id,
        spawn: virtualChild(clock, () => this.builds.get(id)!),
        manyLanes: false,
      });
      const made = applyProducer({ ...shared, host, identity: IDENTITY, chain: this.stores.get(id)!, rests });
      this.producers.set(id, made);
      return made;
    };
    this.cluster = new VirtualCluster({ timing, limits: { retainBlocks: 10_000 }, eager: true, rests, producer });
  }

  static async of(ids: string, build: Build, rests = true): Promise<Deployment> {
    const deployment = new Deployment(rests);
    for (const id of ids) {
      deployment.start(id, build);
      await deployment.until(() => deployment.isReady(id) && deployment.leader !== undefined);
    }
    return deployment;
  }

  get leader(): VirtualSequencer | undefined {
    return this.cluster.leader();
  }

  start(id: string, build: Build, { trustsState = false, empty = false } = {}): void {
    const { clock } = this.cluster;
    if (empty || !this.stores.has(id)) this.stores.set(id, new MemoryStore({ cluster: CLUSTER, lane: '', clock }));
    this.builds.set(id, build);
    if (empty || !this.folders.has(id)) this.folders.set(id, new MemorySnapshots());
    const more = build.features?.includes('snapshot') ? { url: `http://${id}`, snapshots: this.snapshotPorts(id) } : {};
    this.running.set(id, this.cluster.start(id, this.stores.get(id), { trustsState, ...more }));
  }

  private snapshotPorts(id: string): SnapshotPorts {
    return {
      folder: this.folders.get(id)!,
      every: this.snapshotEvery,
      peer: (url) => this.running.get(new URL(url).host)?.sequencer.snapshots ?? new MemorySnapshots(),
      turns: { disk: (work) => work() },
    };
  }

  async snapshot(): Promise<void> {
    await this.applied();
    for (const { sequencer } of this.running.values()) await this.settled(sequencer.snapshots!.take());
  }

  /** The total of each running sequencer, by id, or why it gives none. */
  async totals(): Promise<(number | string)[]> {
    const totals = [];
    for (const id of [...this.running.keys()].sort()) {
      const asked = await this.settled(this.running.get(id)!.sequencer.machine!.query('0', 0, 100));
      totals.push('json' in asked ? JSON.parse(asked.json).total : asked.outcome);
    }
    return totals;
  }

  async stop(ids: string): Promise<void> {
    await this.settled(Promise.all([...ids].map((id) => this.running.get(id)!.sequencer.stop('STOPPED', 'a deploy'))));
    await this.settled(Promise.all([...ids].map((id) => this.producers.get(id)!.close())));
    for (const id of ids) this.running.delete(id);
  }

  async restart(ids: string, build: Build, options = {}): Promise<void> {
    await this.stop(ids);
    for (const id of ids) this.start(id, build, options);
    await this.pass(4000);
  }

  isReady(id: string): boolean {
    return this.running.get(id)!.sequencer.status().ready;
  }

  pass(ms: number): Promise<void> {
    return this.cluster.clock.advance(ms);
  }

  until(holds: () => boolean): Promise<number> {
    return this.cluster.until(holds, 60_000);
  }

  async settled<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void work.finally(() => (isSettled = true));
    await this.until(() => isSettled);
    return work;
  }

  /** Resolves with the item's height, once it has its result. */
  async add(item: number | string): Promise<number> {
    const { sequencer } = this.leader!;
    const [outcome] = await this.settled(sequencer.submit([{ key: `k${++this.keys}`, data: Buffer.from(`${item}`) }]));
    if (outcome?.outcome !== 'committed') throw new Error(JSON.stringify(outcome));
    const [result] = await this.settled(sequencer.machine!.results([outcome.receipt], 10_000));
    if (!('json' in result!)) throw new Error(result!.unknown);
    this.given.push({ ...outcome.receipt, json: result.json });
    return outcome.receipt.height;
  }

  /** For a leader whose child gives no results. */
  async addWithoutResult(item: number): Promise<void> {
    const { sequencer } = this.leader!;
    const [outcome] = await this.settled(sequencer.submit([{ key: `k${++this.keys}`, data: Buffer.from(`${item}`) }]));
    if (outcome?.outcome !== 'committed') throw new Error(JSON.stringify(outcome));
    this.given.push({ ...outcome.receipt, json: '' });
  }

  /** Resolves when every child has applied every item. */
  async applied(): Promise<void> {
    const { height } = this.given.at(-1)!;
    for (const { sequencer } of this.running.values()) await this.settled(sequencer.machine!.includes(height, 10_000));
  }

  /** What this sequencer says to each key now: the result, or the code. */
  async results(id: string): Promise<string[]> {
    const results = await this.settled(this.running.get(id)!.sequencer.machine!.results(this.given, 100));
    return results.map((result) => ('json' in result ? result.json : result.code));
  }

  async changedResults(): Promise<string[]> {
    const changed: string[] = [];
    for (const id of this.running.keys())
      for (const [at, result] of (await this.results(id)).entries())
        if (!result.startsWith('RESULT_') && result !== this.given[at]!.json) changed.push(`${id}: ${result}`);
    return changed;
  }

  /** What `seq status` says about the children. */
  async findings(): Promise<string[]> {
    return childFindings(await this.facts()).map(({ statements }) => reasonText(statements));
  }

  async facts(): Promise<Facts> {
    const node = new MemoryNode(this.cluster.servers[0]!, IDENTITY, this.cluster.clock);
    const { value } = (await this.settled(node.call({ script: 'inspect' }, 1000))) as { value: NodeView };
    return { lane: '', leader: null, sequencers: mergePresence([value], null) } as Facts;
  }

  get alarms(): string[] {
    const events = this.cluster.sequencers.flatMap(({ events }) => events);
    return events.flatMap((event) => (event.type === 'alarm' && event.code === 'STATE_DIVERGED' ? event.reason : []));
  }
}
