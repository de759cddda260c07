// A small cluster for a story of everyday faults, and the truth about it, which the operator does not see.
import { parseConfiguration } from '../../../src/core/protocol/configuration.js';
import { latestConfiguration } from '../../../src/core/protocol/provenance.js';
import type { NodeView } from '../../../src/core/protocol/types.js';
import { nameOf } from '../ledger.js';
import type { MemoryStage } from '../memory/stage.js';
import { ScriptedSite } from '../scripted.js';
import { Failure, NODE_LIMIT_MS, type Service } from '../site.js';
import { APPLICATION_FLAGS, TRIMMING_BLOCKS, type Application } from './application.js';

export type Layout = 'one lane' | 'fleet' | 'groups';

const START_MS = 15_000;

export class EverydaySite extends ScriptedSite {
  declare readonly stage: MemoryStage;
  /** More flags of `seq run`, as its owner means them. */
  readonly flags = new Map<string, Record<string, string>>();
  /** The flag that a sequencer is started without, or with a wrong value. */
  readonly mistakes = new Map<string, { flag: string; value?: string }>();
  /** The sequencers whose `--keep` the operator has raised. */
  readonly raisedKeep = new Set<string>();
  readonly paused = new Set<Service>();
  /** Servers whose hosts will not come back. */
  readonly lostServers = new Set<string>();
  layout: Layout = 'one lane';
  application: Application | undefined;

  async setUp(): Promise<void> {
    const { nodes, lanes, sequencers, autoRecover, initFlags } = this.deployment;
    for (let at = 1; at <= nodes; at++) this.listed.set(`r${at}`, await this.startServer(`r${at}`));
    await this.succeed('cluster', 'init', ...initFlags, ...(autoRecover ? [] : ['--no-auto-recover']));
    for (const [at, duty] of sequencers.entries()) {
      const { id } = await this.add(duty);
      if (this.layout === 'groups') this.flags.set(id, { group: at < 2 ? 'one' : 'two' });
    }
    this.startAll();
    if (lanes.length > 0) {
      // A new lane is assigned to one of the groups that are running.
      await this.stage.sleep(500);
      await this.succeed('lane', 'add', ...lanes);
    }
    this.lanes = [...lanes];
    const failing = await this.failingLanes(START_MS);
    if (failing.length > 0) throw new Failure(0, 'a new deployment does not commit', failing.map(nameOf).join());
    // Each sequencer has announced itself in each lane by then.
    await this.stage.sleep(600);
    if (this.application) await this.growChains();
  }

  /** Long enough for snapshots, a round of the backup and a trim. */
  async growChains(): Promise<void> {
    for (let block = 0; block < TRIMMING_BLOCKS; block++) {
      await this.failingLanes(0);
      await this.stage.sleep(150);
    }
  }

  /** Waits for one more round of the backup. */
  async isFullyBackedUp(): Promise<boolean> {
    await this.stage.sleep(2500);
    for (const lane of this.lanes) {
      const head = Math.max(...this.services.map((service) => this.headOf(service, lane) ?? 0));
      if ((await this.stage.backedUpTo(lane)) < head) return false;
    }
    return this.mistakes.size === 0;
  }

  override runWords(service: Service): string[] {
    const words = [
      ...super.runWords(service),
      ...Object.entries(this.flags.get(service.id) ?? {}).flatMap(([name, value]) => [`--${name}`, value]),
    ];
    if (this.raisedKeep.has(service.id)) words[words.indexOf('--keep') + 1] = `${TRIMMING_BLOCKS - 2}`;
    const { flag, value } = this.mistakes.get(service.id) ?? {};
    if (flag === '--apply') return words;
    if (this.application) words.push(...APPLICATION_FLAGS.child);
    if (flag === '--backup') return words.toSpliced(words.indexOf(flag), 4);
    return flag === undefined ? words : words.toSpliced(words.indexOf(flag), 2, ...(value ? [flag, value] : []));
  }

  /** A fleet takes no items in the default lane. */
  override servedLanes(): string[] {
    return this.layout === 'one lane' ? [''] : this.lanes;
  }

  groupOf({ id }: Service): string | undefined {
    return this.flags.get(id)?.['group'];
  }

  /** The servers that are, or were, this node. */
  serversOf(id: string): string[] {
    return [...this.servers.keys()].filter((name) => name.split('-')[0] === id);
  }

  working(): Service[] {
    return this.services.filter((service) => service.running !== undefined && !this.paused.has(service));
  }

  /** The working sequencers that have opened the lane. */
  runnersOf(lane: string): Service[] {
    return this.working().filter(({ address }) => this.stage.roleOf(address, lane) !== undefined);
  }

  leaderOf(lane: string): Service | undefined {
    return this.working().find(({ address }) => this.stage.roleOf(address, lane) === 'leader');
  }

  /** The lanes that give no receipt within this time. Throws if an earlier receipt no longer stands. */
  async failingLanes(patienceMs: number, lanes = this.servedLanes()): Promise<string[]> {
    const commits = await Promise.all(lanes.map((lane) => this.ledger.submit(lane, patienceMs)));
    return lanes.filter((_, at) => !commits[at]);
  }

  /** Why one more fault could stop the lane. Undefined if it has a standby, no hold, and the vote of every member. */
  async whyUnprotected(lane: string): Promise<string | undefined> {
    if (this.runnersOf(lane).length < 2) return 'has no standby';
    const urls = [...this.servers.values()];
    const views = await Promise.all([...this.servers.keys()].map((name) => this.viewOf(name, lane)));
    const { members } = latestConfiguration(...views.flatMap((view) => parseConfiguration(view?.config ?? '') ?? []))!;
    const ofMembers = members.map(({ url }) => views[urls.indexOf(url)]);
    if (ofMembers.some((view) => view?.admission !== 'admitted' || view.info['write_refusal'] !== undefined))
      return 'lacks the vote of a node';
    return ofMembers.some((view) => view!.hold !== null) ? 'has its failover paused' : undefined;
  }

  private async viewOf(server: string, lane: string): Promise<NodeView | undefined> {
    const reply = await this.stage.openNode(server, lane).call({ script: 'inspect' }, NODE_LIMIT_MS);
    return reply.outcome === 'accepted' ? reply.value : undefined;
  }
}
