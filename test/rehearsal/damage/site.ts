// A small cluster for a story of damage, and the truth about its nodes, which the operator does not see.
import { incarnationNamed, newest } from '../../../src/core/protocol/configuration.js';
import type { Entry, NodeView } from '../../../src/core/protocol/types.js';
import { quorumOf } from '../../../src/core/timings/config.js';
import type { Prng } from '../../sim/random.js';
import { MemoryStage } from '../memory/stage.js';
import { ScriptedSite } from '../scripted.js';
import { NODE_LIMIT_MS } from '../site.js';
import { editInMemory, editOnRedis, type Edit } from './editors.js';
import type { Kind } from './kinds.js';

export class DamageSite extends ScriptedSite {
  /** Whether the story has a conflict, or damage that no read can show. */
  mayNeedSteps = false;
  /** The blocks that the story has made up. */
  readonly rivalHashes: string[] = [];

  async setUp(): Promise<void> {
    const { nodes, lanes, ownLanes, sequencers, autoRecover } = this.deployment;
    for (let at = 1; at <= nodes; at++) this.listed.set(`r${at}`, await this.startServer(`r${at}`));
    await this.succeed('cluster', 'init', ...(autoRecover ? [] : ['--no-auto-recover']));
    for (const lane of ownLanes) await this.succeed('cluster', 'init', '--lane', lane);
    if (lanes.length > 0) await this.succeed('lane', 'add', ...lanes);
    this.lanes = [...lanes, ...ownLanes];
    for (const duty of sequencers) await this.add(duty);
    this.startAll();
  }

  override servedLanes(): string[] {
    return this.lanes.length > 0 ? this.lanes : [''];
  }

  get isServing(): boolean {
    return this.services.some(({ running }) => running !== undefined);
  }

  async stopAll(): Promise<void> {
    for (const service of this.services.toReversed()) await this.end(service, 'SIGTERM');
    this.note('# the sequencers are stopped');
  }

  async stopStandby(): Promise<void> {
    // Until its first heartbeats, the leader does not know that the standby has a store.
    await this.stage.sleep(2500);
    await this.end(this.services.at(-1)!, 'SIGTERM');
    this.note('# the second sequencer is stopped');
  }

  /** The highest block that any node has trimmed, or that every store has. The nodes must keep those above it. */
  async trimmableTo(lane: string): Promise<number> {
    const inEveryStore = Math.min(...this.services.map((service) => this.headOf(service, lane) ?? 0));
    return Math.max(inEveryStore, ...(await this.views(lane)).map(({ floor }) => floor));
  }

  async damage(node: string, lane: string, kind: Kind, random: Prng): Promise<void> {
    const { stage } = this;
    for (const edit of kind((await this.read(node, lane)).entries, random)) {
      const block = edit.is === 'rewrite' ? edit.block : undefined;
      if (block) this.rivalHashes.push(block.hash);
      this.note(`# ${node}: ${JSON.stringify({ ...edit, block: block && `${block.height}-${block.epoch}` })}`);
      if (edit.is === 'restart') {
        if (edit.hasDump) await stage.dump(node);
        await this.killServer(node);
        await this.startServer(node);
      } else await this.edit(node, lane, edit);
    }
  }

  async edit(node: string, lane: string, edit: Edit): Promise<void> {
    if (this.stage instanceof MemoryStage) editInMemory(this.stage.serverOf(node).lane(lane).state, edit);
    else await editOnRedis(this.servers.get(node)!, lane, edit);
  }

  /**
   * Whether one repair must be enough: nothing conflicts, every block has an intact copy that the command can reach, and
   * each node that must be rebuilt has a quorum of other nodes that can vote.
   */
  async isRepairable(lane: string, hasStore: boolean): Promise<boolean> {
    const nodes = await Promise.all(this.members().map((name) => this.read(name, lane)));
    const configuration = newest(...nodes.map(({ view }) => view.config));
    const voters = nodes.filter(
      ({ view, entries }) =>
        view.admission === 'admitted' &&
        incarnationNamed(configuration!, view.node) === view.incarnation &&
        (view.length === 0 || entries.at(-1)?.hash === view.headHash),
    );
    const quorum = quorumOf(nodes.length);
    const isIntact = ({ view, entries }: (typeof nodes)[number]) => entries.length === view.length;
    const heights = new Set(nodes.flatMap(({ entries }) => entries.map(({ height }) => height)));
    const retained =
      Math.max(...nodes.map(({ view }) => view.head)) - Math.min(...voters.map(({ view }) => view.floor));
    const canRebuild = voters.length > quorum || (voters.length === quorum && voters.every(isIntact));
    return !this.mayNeedSteps && canRebuild && (hasStore || heights.size >= retained);
  }

  /** `entries` are the intact ones. */
  private async read(name: string, lane: string): Promise<{ view: NodeView; entries: Entry[] }> {
    const node = this.stage.openNode(name, lane);
    const view = await node.call({ script: 'inspect' }, NODE_LIMIT_MS);
    const read = await node.read({ from: 0, to: Infinity, limit: 10_000, data: true }, NODE_LIMIT_MS);
    await node.close();
    if (view.outcome !== 'accepted' || read.outcome !== 'accepted') throw new Error(`${name} cannot be read`);
    return { view: view.value, entries: read.value.entries };
  }
}
