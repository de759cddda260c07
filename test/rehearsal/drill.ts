// A second site beside production, made from copies of its stores, whose sequencers get the wrong nodes. Condition 8.
import { parseMembership, postDigest } from '../../src/core/format/node-records/roster-text.js';
import { Ledger } from './ledger.js';
import { Failure, lineOf, NODE_LIMIT_MS, Site, type Service } from './site.js';
import type { Running } from './stage.js';
import type { WrongNodes } from './story.js';

const SETTLE_MS = 6000;
const LEADER_MS = 15_000;
const HEARTBEAT_MS = 500;

export class Drill {
  private readonly site: Site;
  private readonly ledger: Ledger;
  private readonly strays: Running[] = [];
  private isOver = false;

  constructor(
    private readonly production: Site,
    private readonly event: WrongNodes,
  ) {
    this.site = new Site(production.stage, production.deployment, (line) => production.note(line));
    this.site.lanes = production.lanes.filter((lane) => !production.deployment.ownLanes.includes(lane));
    this.ledger = new Ledger(this.site, 'test');
  }

  /** False: there is no drill whose stores could meet production. */
  async prepare(): Promise<boolean> {
    const { store, nodes } = this.event;
    // A snapshot is not recognised as a copy, so it would use the address of a node that was added or replaced.
    const hasMovedNode = (await this.production.views('')).some(({ config }) => config.includes('#'));
    if (store === 'snapshot' && hasMovedNode) return false;
    await this.setUp();
    if (store !== 'snapshot') await this.startUnrecovered();
    return nodes !== 'dumps' && this.run();
  }

  /** Starts spare servers, and copies the stores of the running sequencers. */
  private async setUp(): Promise<void> {
    const { site, production, event } = this;
    const { stage } = site;
    for (const [id, url] of production.listed) {
      const [name] = [...production.servers].find(([, its]) => its === url)!;
      site.listed.set(event.nodes === 'renamed' ? `s${id}` : id, await site.startServer(`spare-${id}`));
      if (event.nodes === 'dumps') stage.loadDump(name, `spare-${id}`);
    }
    site.note(`# spare servers (${event.nodes}) get a ${event.store} of each store`);
    for (const { id, duty, dir, running } of production.services) {
      if (!running || ('lane' in duty && production.deployment.ownLanes.includes(duty.lane))) continue;
      const added = await site.add(duty, `drill-${id}`);
      stage.copyStore(dir, added.dir, event.store);
    }
  }

  /** The copies start twice with the spare servers as their node list, and must not find production. */
  private async startUnrecovered(): Promise<void> {
    const { site } = this;
    for (let start = 0; start < 2; start++) {
      const processes = site.services.map((service) => this.launch(site, service));
      await site.stage.sleep(SETTLE_MS);
      await kill(processes);
      const reached = processes.flatMap(({ contacted = [] }) => [...contacted]);
      const unlisted = reached.find((url) => ![...site.listed.values()].includes(url));
      if (unlisted !== undefined) throw new Failure(8, 'a copy contacts a server that is not listed', unlisted);
    }
    this.production.tally.push('copies start on spare servers');
  }

  /** Makes a cluster of the spare servers, uses it and switches it off. False: it has never committed. */
  private async run(): Promise<boolean> {
    const { site, event } = this;
    if (event.store !== 'snapshot' && !(await this.recover())) return false;
    if (event.isInterrupted) {
      for (const name of site.members()) await site.stage.dump(name);
      await this.restartServers();
    }
    for (const service of site.services) site.start(service);
    await site.stage.sleep(SETTLE_MS);
    const hasRun = event.isInterrupted === true || (await this.commit());
    if (event.rehearsesPowerCut) {
      await this.restartServers();
      await site.stage.sleep(SETTLE_MS);
    }
    await Promise.all(site.services.map((service) => site.end(service, 'SIGKILL')));
    for (const name of site.members()) await site.killServer(name);
    return hasRun;
  }

  private async restartServers(): Promise<void> {
    const { site } = this;
    site.note('# power cut of the spare servers');
    for (const name of site.members()) await site.killServer(name);
    for (const name of site.members()) await site.startServer(name);
  }

  /** The mistake. It has a head start on whatever the story does next. */
  async startOnProduction(): Promise<void> {
    const { site, production, event } = this;
    production.note("# the drill's sequencers get the node list of production");
    production.tally.push(`drills meet production ${event.cut ? 'in a power cut' : 'while it is healthy'}`);
    if (event.isUnchecked) void this.sendHeartbeats();
    else for (const service of site.services) this.strays.push(this.launch(production, service));
    await site.stage.sleep(SETTLE_MS);
  }

  async startOnHealthyProduction(): Promise<void> {
    const before = await this.terms();
    await this.startOnProduction();
    if ((await this.terms()) !== before) throw new Failure(8, 'a drill ends a term of a healthy cluster');
    const exits = await Promise.all(this.strays.map(({ ended }) => Promise.race([ended, this.site.stage.sleep(0)])));
    if (exits.some((ended) => ended?.exit !== 76)) throw new Failure(8, 'a healthy cluster does not refuse a drill');
  }

  async end(): Promise<void> {
    const { site, production } = this;
    this.isOver = true;
    await kill(this.strays);
    for (const { dir } of production.services) {
      const seats = [...(parseMembership(this.rosterIn(dir))?.post.roster.stores.values() ?? [])];
      if (seats.some((seat) => site.services.some((service) => service.dir === seat.dir)))
        throw new Failure(8, "a drill's store is on the roster of production");
    }
  }

  /** The generation and epoch of each lane. A fleet moves lanes by itself, so there the epochs are left out. */
  private async terms(): Promise<string> {
    const { production } = this;
    const hasFleet = production.services.some(({ duty }) => 'lanes' in duty);
    const views = await Promise.all(production.servedLanes().map((lane) => production.views(lane)));
    return views
      .flat()
      .map(({ cluster, epoch }) => (hasFleet ? cluster : `${cluster} ${epoch}`))
      .join();
  }

  private launch(nodesOf: Site, service: Service): Running {
    const words = this.site.runWords(service);
    this.site.note(`${lineOf(words)} &`);
    return nodesOf.launch(words);
  }

  private async recover(): Promise<boolean> {
    const { site } = this;
    const stores = site.services.flatMap(({ dir }) => ['--store', dir]);
    const words = ['cluster', 'recover', ...stores, '--old-server-is-gone', [...site.listed.keys()].join()];
    const digest = (await site.type([...words, '--dry-run', '-o', 'json'])).data?.['digest'];
    if (typeof digest !== 'string') return false;
    return (await site.type([...words, '--accept-possible-loss', '--confirm', digest])).exit === 0;
  }

  private async commit(): Promise<boolean> {
    for (const lane of this.site.servedLanes()) if (!(await this.ledger.submit(lane, LEADER_MS))) return false;
    return true;
  }

  /** What a sequencer of release 0.4.0 does before it checks anything. */
  private async sendHeartbeats(): Promise<void> {
    const { site, production } = this;
    for (; !this.isOver; await site.stage.sleep(HEARTBEAT_MS))
      for (const { dir } of site.services) {
        const text = this.rosterIn(dir);
        const id = parseMembership(text)?.post.id;
        if (id === undefined) continue;
        const digest = postDigest(text);
        const call = { script: 'post_roster', id, digest, text, drop: [], known: [], founds: '' } as const;
        for (const node of production.members().map((name) => site.stage.openNode(name, ''))) {
          await node.call(call, NODE_LIMIT_MS);
          await node.close();
        }
      }
  }

  private rosterIn(dir: string): string {
    const folder = this.site.stage.readStore(dir);
    void folder?.close();
    return folder?.roster ?? '';
  }
}

async function kill(processes: readonly Running[]): Promise<void> {
  for (const one of processes) one.signal('SIGKILL');
  await Promise.all(processes.map(({ ended }) => ended));
}
