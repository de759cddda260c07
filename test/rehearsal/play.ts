// Plays a story: sets its deployment up, lets its events happen, and calls the operator. Conditions 3 and 5.
import { LATE_HEARTBEAT_MS } from '../../src/core/inspect/view/sequencers/auto-recovery-outlook.js';
import { answerOf, wordsOf, type Answer } from './answer.js';
import { Changes } from './changes.js';
import { changeOf, provisioningOf } from './commands.js';
import { Drill } from './drill.js';
import { Ledger, nameOf } from './ledger.js';
import { initByMistake } from './mistaken-init.js';
import { moveCluster } from './move.js';
import { Operator, statusOf } from './operator.js';
import { EndsEarly, Failure, lineOf, StatedLimit, type Service, type Site } from './site.js';
import { pick, THOROUGH, type Event, type Manner, type MoveCluster, type PowerCut, type WrongNodes } from './story.js';

/** A lease runs out, and another sequencer takes over, well within this time. */
const FAILOVER_MS = 15_000;
const LEASE_MS = 3000;
/** A starting sequencer has compared its store with the nodes within this time. */
const START_MS = 500;
/** An automatic recovery waits 30 s for a silent node. */
const RECOVERY_MS = 45_000;
/** Events come this far apart. */
const BETWEEN_MS = 300;

export class Play {
  private readonly ledger: Ledger;
  private readonly changes: Changes;
  /** A copy of each sequencer's store, made while it ran. */
  private readonly copies = new Map<Service, string>();
  /** Since the last OK a store was lost or replaced, or a command has stopped a lane on purpose. */
  private needsPerson = false;
  private hasLostStore = false;

  constructor(private readonly site: Site) {
    this.ledger = new Ledger(site);
    this.changes = new Changes(site, this.ledger);
  }

  async play(events: readonly Event[]): Promise<void> {
    const { site, ledger } = this;
    await this.setUp();
    for (const event of events) {
      await this.happen(event);
      await site.stage.sleep(BETWEEN_MS);
      if (site.bug) throw new Failure(0, 'a sequencer meets a bug', site.bug.says);
    }
    await this.operate(THOROUGH);
    if (ledger.hasLocked && !(await ledger.lock('75s'))) throw new Failure(3, 'after an OK a lock is not granted');
  }

  private async setUp(): Promise<void> {
    const { site, changes } = this;
    const { nodes, persistence, maxmemory, autoRecover, lanes, ownLanes, sequencers } = site.deployment;
    for (let at = 1; at <= nodes; at++) site.listed.set(`r${at}`, await site.startServer(`r${at}`));
    site.note(`# ${nodes} nodes; persistence: ${persistence}${maxmemory ? `; room for ${maxmemory} bytes` : ''}`);
    if (site.deployment.isSpread) site.note('# each sequencer has a host of its own');
    site.window = site.deployment.namesWindow ? '24h' : undefined;
    changes.autoRecover = autoRecover;
    for (const words of provisioningOf(site.deployment)) {
      const { exit, says } = await site.type(words);
      if (exit !== 0) throw new Failure(0, 'the deployment cannot be set up', says);
    }
    site.lanes = [...lanes, ...ownLanes];
    const { fleetAloneMs } = site.deployment;
    for (const duty of sequencers) {
      site.start(await site.add(duty));
      const next = sequencers[site.services.length];
      if ('lanes' in duty && next !== undefined && 'lane' in next) await this.happen({ is: 'wait', ms: fleetAloneMs });
    }
    const stalled = await this.stalledLane(FAILOVER_MS);
    if (stalled !== undefined) throw new Failure(0, 'a new deployment does not commit', nameOf(stalled));
    await site.stage.sleep(1000);
  }

  private async happen(event: Event): Promise<void> {
    const { site, ledger } = this;
    const { stage } = site;
    const names = site.members();
    switch (event.is) {
      case 'power cut':
        return this.powerCut(event);
      case 'operator':
        return this.operate(event.manner);
      case 'wait':
        site.note(`sleep ${event.ms / 1000}`);
        return stage.sleep(event.ms);
      case 'lock':
        return void (await ledger.lock('2s'));
      case 'items':
        return this.items(pick(site.servedLanes(), event.at), event.count);
      case 'dump':
        if (site.deployment.persistence !== 'dumps') return;
        for (const name of event.all ? names : [pick(names, event.at)!]) {
          site.note(`redis-cli -u ${site.servers.get(name)} save`);
          await stage.dump(name);
        }
        return;
      case 'node restart': {
        const name = pick(names, event.at)!;
        site.note(`# ${name} is killed, and starts again`);
        await site.killServer(name);
        await site.startServer(name);
        return (await ledger.review())();
      }
      case 'move stores':
        return this.moveStores();
      case 'move cluster':
        return this.move(event);
      case 'mistaken init':
        if ((await this.stalledLane(1000)) !== undefined) return;
        await initByMistake(site, ledger, event);
        return this.operate(event.manner);
      case 'wrong nodes':
        return this.wrongNodes(event);
      case 'change':
        return this.change(event);
      case 'refused start':
        return this.refusedStart(event);
      default:
        await this.toSequencer(event);
        return (await ledger.review())();
    }
  }

  private async items(lane: string | undefined, count: number): Promise<void> {
    if (lane === undefined || count === 0) return;
    this.site.note(`# ${count} ${count === 1 ? 'item is' : 'items are'} submitted to ${nameOf(lane)}`);
    for (let sent = 0; sent < count; sent++)
      if (!(await this.ledger.submit(lane, 5000))) return this.site.note(`#   only ${sent} got a receipt`);
  }

  private async toSequencer(event: Event & { at: number }): Promise<void> {
    const { is, at } = event;
    const { site, copies } = this;
    const { stage, services } = site;
    const fit = services.filter(({ state }) => state === (is === 'back' ? 'away' : 'enabled'));
    const service = pick(is === 'restore' ? fit.filter((one) => copies.has(one)) : fit, at);
    if (service === undefined) return;
    switch (is) {
      case 'away':
        await this.strike(service, is);
        for (const lane of site.servedLanes())
          if (site.runs(service, lane) && services.some((other) => other.running && site.runs(other, lane)))
            await this.items(lane, event.count);
        return;
      case 'lost':
        return this.strike(service, is);
      case 'back':
        return site.start(service);
      case 'crash':
        site.note(`# ${service.id} is killed`);
        await site.end(service, 'SIGKILL');
        return site.start(service);
      case 'copy':
        copies.set(service, site.newDir('copy'));
        site.note(`cp -r ${service.dir} ${copies.get(service)}`);
        return stage.copyStore(service.dir, copies.get(service)!);
      case 'restore':
        await this.strike(service, 'lost');
        site.note(`cp -r ${copies.get(service)} ${service.dir}`);
        stage.copyStore(copies.get(service)!, service.dir);
        return site.start(service);
      case 'clone':
      case 'scale up': {
        const added = await site.add(service.duty);
        if (is === 'clone') site.note(`cp -r ${service.dir} ${added.dir}`);
        if (is === 'clone') stage.copyStore(service.dir, added.dir);
        return site.start(added);
      }
      default:
        return this.scaleDown(service, fit);
    }
  }

  private async strike(service: Service, is: 'away' | 'lost' | 'emptied'): Promise<void> {
    const { site } = this;
    site.note(`# the host of ${service.id} ${is === 'away' ? 'is down' : 'loses its disk'}`);
    await site.end(service, 'SIGKILL');
    if (is !== 'emptied') service.state = is;
    if (is === 'away') return;
    site.stage.removeStore(service.dir);
    this.needsPerson = true;
    this.hasLostStore = true;
    if (site.wereClocksBack) this.ledger.forgetFences();
  }

  /** Only where another sequencer has the same lanes. */
  private async scaleDown(service: Service, enabled: readonly Service[]): Promise<void> {
    const { site, changes } = this;
    if (!enabled.some((other) => other !== service && other.duty === service.duty && other.running)) return;
    if ('lanes' in service.duty)
      await changes.type(['lane', 'drain', service.id, '--wait', '--timeout', '20s', '--yes']);
    site.note(`# ${service.id} gets SIGTERM, and is disabled`);
    await site.end(service, 'SIGTERM');
    service.state = 'stopped';
    if ('lanes' in service.duty) this.ledger.givenUp.add(service.dir);
  }

  private async change(event: Event & { is: 'change' }): Promise<void> {
    const { site } = this;
    const change = await changeOf(event, site, this.changes.autoRecover);
    if (change === undefined) return;
    const words = [...change.words, '-o', 'json'];
    let answer = await this.confirmed(words, event.killedAfterMs);
    if (answer.changed === 'nothing') return;
    if (answer.exit !== 0 && change.isFinishedByRepeating) {
      // Nobody walks away from a change of lanes or members that is half done.
      await site.stage.sleep(5000);
      answer = await this.confirmed(words);
      if (answer.exit !== 0) throw new EndsEarly();
    }
    change.after?.(answer.exit === 0);
    if (change.starts !== undefined) {
      site.start(await site.add(change.starts));
      await this.items(change.starts.lane, 3);
    }
    // With no sequencer running, the answer warns that no store has the change.
    const isUnkept = !site.services.some(({ running }) => running) && /"warnings": \[\n/.test(answer.text);
    this.needsPerson ||= event.what === 'hold' || answer.exit !== 0 || isUnkept;
  }

  private async confirmed(words: string[], killedAfterMs?: number): Promise<Answer> {
    const answer = await this.changes.type(words, killedAfterMs);
    if (answer.code !== 'CONFIRMATION_NEEDED') return answer;
    return this.changes.type(wordsOf(answer.steps[0]!.text).slice(1), killedAfterMs);
  }

  /** A `seq run` that is typed by hand beside a service. */
  private async refusedStart({ at, why }: Event & { is: 'refused start' }): Promise<void> {
    const { site } = this;
    const beside = pick(
      site.services.filter(({ running }) => running),
      at,
    );
    if (beside === undefined) return;
    const dir = why === 'store' ? beside.dir : site.newDir('by-hand');
    const id = why === 'id' || at % 2 === 0 ? beside.id : 'by-hand';
    const address = why === 'port' ? beside.address : await site.stage.newAddress();
    const duty = why === 'lane' ? { lane: 'typo' } : beside.duty;
    const words = site.runWords({ id, dir, address, duty });
    if (why === 'settings') words.push('--dedup-items', '77');
    site.note(lineOf(words));
    const running = site.launch(words);
    // A start waits up to 10 s for a store or a port that is in use.
    const ended = await Promise.race([running.ended, site.stage.sleep(20_000 * site.stage.slowness)]);
    if (ended === undefined) {
      site.note('#   it is not refused, and gets SIGTERM');
      running.signal('SIGTERM');
      await running.ended;
      // Its store has joined like any other.
      site.services.push({ id, dir, address, duty, state: 'lost' });
      site.stage.removeStore(dir);
      this.needsPerson = true;
      return;
    }
    const answer = answerOf(ended);
    site.noteAnswer(answer);
    if (answer.changed !== 'nothing' || why === 'store') return;
    await site.stage.sleep(1500);
    const { data } = await site.ask(['store', 'forget', '--dry-run', '-o', 'json']);
    if ((data?.['stores'] as { dir: string }[] | undefined)?.some((store) => store.dir === dir))
      throw new Failure(4, `a start that is refused with ${answer.code} has put its store on the roster`);
  }

  private async move(event: MoveCluster): Promise<void> {
    const { site } = this;
    if ((await this.stalledLane(1000)) !== undefined) return;
    await moveCluster(site, this.changes, event, async () => {
      for (const lane of site.servedLanes()) await this.items(lane, 3);
    });
    const stalled = await this.stalledLane(FAILOVER_MS);
    if (stalled === undefined) return site.stage.sleep(LEASE_MS);
    const { code, says } = await site.type(statusOf(stalled));
    throw new Failure(5, `a moved cluster does not commit, at ${code}`, `${nameOf(stalled)}: ${says}`);
  }

  private async wrongNodes(event: WrongNodes): Promise<void> {
    const { site } = this;
    if ((await this.stalledLane(1000)) !== undefined) return;
    const drill = new Drill(site, event);
    if (!(await drill.prepare())) return;
    for (const lane of site.servedLanes()) await this.items(lane, event.count);
    if (event.cut) await this.powerCut(event.cut, () => drill.startOnProduction());
    else await drill.startOnHealthyProduction();
    await drill.end();
    if (!event.cut && (await this.stalledLane(LEASE_MS)) !== undefined)
      throw new Failure(8, 'a drill stops a healthy cluster');
  }

  /** `afterNodes` comes between the boot of the nodes and that of the sequencers. */
  private async powerCut(cut: PowerCut, afterNodes?: () => Promise<void>): Promise<void> {
    const { site, ledger } = this;
    const { stage } = site;
    this.lastSync();
    for (const lane of site.servedLanes()) await this.items(lane, site.deployment.unsyncedItems ?? 0);
    // Nobody can know of a killed process before its next post is missed.
    const isKnowable = stage.now() - site.killedAt > LATE_HEARTBEAT_MS;
    const { data } = await site.ask(['status', '-o', 'json']);
    const isPromised = isKnowable && (data?.['powerCut'] as { recovers: unknown } | undefined)?.recovers === true;
    const isHeld = await this.isHeld();
    const ran = site.services.filter(({ running }) => running !== undefined);
    const lanes = site.servedLanes().filter((lane) => ran.some((service) => site.runs(service, lane)));
    const underWay = lanes.map((lane) => ledger.submit(lane, 0));
    await stage.sleep(cut.apartMs % 7);
    await this.switchOff(cut);
    await Promise.all(underWay);
    const casualty = cut.casualty && pick(ran, cut.casualty.at);
    if (casualty) await this.strike(casualty, cut.casualty!.is);
    await stage.sleep(cut.hitsSequencers ? cut.downMs : Math.min(cut.downMs, 2000));
    site.setClocksBack(site.clockBackMs + cut.clockBackMs);
    if ((cut.clockBackMs > 0 && this.needsPerson) || (site.wereClocksBack && this.hasLostStore)) ledger.forgetFences();
    const isMountedLate = cut.unmountedAt !== undefined && cut.hitsSequencers && isPromised && !casualty;
    await this.switchOn(cut, casualty, isMountedLate ? pick(ran, cut.unmountedAt!) : undefined, afterNodes);
    if (cut.againAfterMs !== undefined) {
      this.lastSync();
      await Promise.all([stage.sleep(cut.againAfterMs), ledger.observeForgotten(cut.againAfterMs)]);
      await this.switchOff(cut);
      await this.switchOn(cut, casualty);
    }
    // A store that a recovery did without is not back: it may hold an abandoned chain.
    const isBack = ({ state, dir }: Service) => state === 'enabled' && !ledger.givenUp.has(dir);
    const isAllBack = site.services.every(isBack) && !this.needsPerson && site.storesAside.length === 0 && !isHeld;
    const isDue = this.changes.autoRecover === true && isAllBack;
    // Two recoveries have each done without the other's store. Only a person can choose between their chains.
    const meetsRival = site.services.some(({ running, dir }) => running && ledger.rivals.has(dir));
    const hasQuorum = 2 * site.members().filter((name) => !site.down.has(name)).length > site.members().length;
    if (hasQuorum && (isDue || (isPromised && !casualty && !meetsRival))) {
      // Automatic recovery is a setting of a cluster, and a lane of `cluster init --lane` is not part of that.
      const isCovered = ({ duty }: Service) => !('lane' in duty && site.deployment.ownLanes.includes(duty.lane));
      const due = [...(isDue ? site.services.filter(isCovered) : []), ...(isPromised ? ran : [])];
      const stalled = await this.stalledLane(RECOVERY_MS, due);
      // A forgotten store that has led may have forked the lane, which then stops on purpose.
      if (stalled !== undefined && !ledger.hasForgottenLed()) {
        const status = await site.type(statusOf(stalled));
        const why = `${nameOf(stalled)}: ${status.says}`;
        const failure =
          isDue && !site.deployment.ownLanes.includes(stalled)
            ? new Failure(5, `a person is needed with every store back, at ${status.code}`, why)
            : new Failure(3, `a power cut is not recovered as status said, at ${status.code}`, why);
        // What the steps do from here may be worse.
        await this.operate(cut.manner).catch((worse: unknown) => {
          if (worse instanceof Failure && worse.condition === 1) throw worse;
        });
        throw failure;
      }
    } else await stage.sleep(2000);
    await this.operate(cut.manner);
  }

  private lastSync(): void {
    const { site } = this;
    if (site.deployment.unsyncedItems === undefined) return;
    site.note('# what the nodes write from here to the power cut does not reach their disks');
    for (const name of site.servers.keys()) site.stage.lastSync(name);
  }

  /** A hold outlasts a power cut on purpose. */
  private async isHeld(): Promise<boolean> {
    const views = await Promise.all(['', ...this.site.lanes].map((lane) => this.site.views(lane)));
    return views.flat().some(({ hold }) => hold);
  }

  private async switchOff({ hitsSequencers }: PowerCut): Promise<void> {
    const { site } = this;
    site.note(`# power cut${hitsSequencers ? '' : ' of the nodes'}`);
    await Promise.all([
      ...(hitsSequencers ? site.services.map((service) => site.end(service, 'SIGKILL')) : []),
      ...[...site.servers.keys()].map((name) => site.killServer(name)),
    ]);
  }

  private async switchOn(
    { lateNodeMs, apartMs, bootsAll, downMs, deadNodesAt, bootingBits }: PowerCut,
    casualty: Service | undefined,
    unmounted?: Service,
    afterNodes?: () => Promise<void>,
  ): Promise<void> {
    const { site } = this;
    const names = deadNodesAt === undefined ? [...site.servers.keys()] : this.survivors(deadNodesAt, bootingBits);
    const late = lateNodeMs > 0 && names.length > 1 ? names.pop() : undefined;
    const clocks = site.clockBackMs === 0 ? '' : `, their clocks ${site.clockBackMs / 60_000} min back`;
    site.note(`# the nodes boot after ${downMs / 1000} s${clocks}${late ? `, ${late} ${lateNodeMs} ms later` : ''}`);
    await Promise.all(names.map((name) => site.startServer(name)));
    (await this.ledger.review())();
    const lateStart = late && site.stage.sleep(lateNodeMs).then(() => site.startServer(late));
    this.ledger.watchForgotten();
    if (afterNodes) await afterNodes();
    const mounted = unmounted?.dir;
    if (unmounted) unmounted.dir = site.newDir('unmounted');
    for (const service of site.services) {
      if (service.state !== 'enabled' && !(service.state === 'away' && bootsAll && service !== casualty)) continue;
      site.start(service);
      await site.stage.sleep(apartMs);
    }
    await lateStart;
    if (unmounted === undefined) return;
    await site.stage.sleep(LEASE_MS);
    site.note(`# ${unmounted.id} gets SIGTERM, and its disk is mounted`);
    await site.end(unmounted, 'SIGTERM');
    // Where its true store had not joined yet, the cluster has recovered, and this one has joined like any other.
    if (['', ...site.lanes].some((lane) => site.headOf(unmounted, lane))) {
      site.services.push({ ...unmounted, state: 'lost' });
      site.stage.removeStore(unmounted.dir);
    }
    unmounted.dir = mounted!;
    site.start(unmounted);
  }

  private survivors(deadAt: number, bits: number | undefined): string[] {
    const members = this.site.members();
    const dead = Array.from({ length: (members.length - 1) >> 1 }, (_, at) => pick(members, deadAt + at));
    const names =
      bits === undefined
        ? members.filter((name) => !dead.includes(name))
        : [...this.site.servers.keys()].filter((_, at) => (bits >> at) & 1);
    this.site.note(`# of the servers, only ${names.join(', ')} will boot`);
    return names;
  }

  private async operate(manner: Manner): Promise<void> {
    const { site, ledger } = this;
    if (await this.isWhollyLost()) throw new EndsEarly();
    let verdict = await this.work(manner, '');
    // Nobody can know of a killed leader before its lease is late, or of a refusal before the sequencer has checked.
    const now = site.stage.now();
    if (now - site.killedAt < LEASE_MS || now - site.startedAt < START_MS * site.stage.slowness) {
      await site.stage.sleep(LEASE_MS);
      verdict = await this.work(manner, '');
    }
    // Where the nodes have no trace of a lane, only its owner knows of it.
    for (const lane of site.lanes)
      if ((await site.views(lane)).every(({ cluster, sequencers }) => cluster === '' && sequencers.length === 0))
        if ((await this.work(manner, lane)) !== 'OK') verdict = 'WARN';
    const stalled = await this.stalledLane(verdict === 'OK' ? FAILOVER_MS : 1000);
    if (ledger.hasForgottenLed() && (await this.showsFork())) return this.operate(manner);
    if (verdict !== 'OK') return;
    if (stalled !== undefined) {
      const { code, says } = await site.type(statusOf(stalled));
      throw new Failure(3, `after an OK a lane does not commit, at ${code}`, `${nameOf(stalled)}: ${says}`);
    }
    for (const lane of site.servedLanes())
      if (!(await ledger.repeat(lane, FAILOVER_MS)))
        throw new Failure(3, 'after an OK a repeated key gets no receipt', nameOf(lane));
    await this.requireListed();
    for (const { dir } of site.services.filter(({ running }) => running)) {
      ledger.givenUp.delete(dir);
      ledger.rivals.delete(dir);
    }
    this.changes.isUnsettled = false;
    this.needsPerson = false;
    this.hasLostStore = false;
  }

  /** Receipts that forgotten stores have displaced are excused only by a FORKED, once the other stores are back. */
  private async showsFork(): Promise<boolean> {
    const { site, ledger } = this;
    const [lane] = ledger.displaced.keys();
    if (lane !== undefined) for (const service of site.services) if (service.state !== 'lost') site.start(service);
    for (let waitedMs = 0; (await site.ask(['status'])).code !== 'FORKED'; waitedMs += 1000) {
      if (lane === undefined) return false;
      if (waitedMs > FAILOVER_MS)
        throw this.hasLostStore && !(await ledger.hasForkWitness())
          ? new StatedLimit('forgotten stores have recovered, and every store of the current chain is destroyed')
          : new Failure(1, 'a fork is not reported', nameOf(lane));
      await site.stage.sleep(1000);
    }
    return true;
  }

  /** Every sequencer moves to a copy of its store, and the old stores are forgotten. Their hosts are switched off. */
  private async moveStores(): Promise<void> {
    const { site, changes } = this;
    const old = [...site.services];
    for (const service of old) {
      site.note(`# ${service.id} gets SIGTERM, and its host is switched off`);
      await site.end(service, 'SIGTERM');
      service.state = 'away';
    }
    for (const { duty, dir } of old) {
      const added = await site.add(duty);
      site.note(`cp -r ${dir} ${added.dir}`);
      site.stage.copyStore(dir, added.dir);
      site.start(added);
    }
    await site.stage.sleep(2 * LEASE_MS);
    const { exit, says } = await changes.type([
      'store',
      'forget',
      ...old.map(({ id }) => id),
      '--yes',
      '--never-runs-again',
    ]);
    if (exit !== 0) throw new Failure(0, 'moved stores cannot be forgotten', says);
    const stalled = await this.stalledLane(FAILOVER_MS);
    if (stalled !== undefined) throw new Failure(0, 'moved stores do not commit', nameOf(stalled));
  }

  /** A fleet ignores a lane that is not listed. */
  private async requireListed(): Promise<void> {
    const { site } = this;
    const added = site.servedLanes().filter((lane) => lane !== '' && !site.deployment.ownLanes.includes(lane));
    if (added.length === 0) return;
    const { data, says } = await site.ask(['lane', 'add', ...added, '--dry-run', '-o', 'json']);
    const lanes = data?.['lanes'] as { name: string; how: string }[] | undefined;
    const unlisted = lanes?.filter(({ how }) => how !== 'listed').map(({ name }) => name) ?? [says];
    if (unlisted.length > 0) throw new Failure(3, 'after an OK a lane is not listed', unlisted.join());
  }

  private async work(manner: Manner, lane: string): Promise<string> {
    const { site, ledger } = this;
    const operator = new Operator(site, this.changes, manner);
    const verdict = await operator.work(lane);
    if (verdict !== 'CLOCK_OFF' || site.clockBackMs === 0) return verdict;
    // Clients go on before anybody looks at the clocks.
    await this.stalledLane(1000);
    if (ledger.hasLocked) await ledger.lock('75s');
    site.note('# the clocks of the nodes are set right');
    site.setClocksBack(0);
    await site.stage.sleep(FAILOVER_MS / 2);
    return operator.work(lane);
  }

  /** No node and no store is left of a cluster, so its owner begins a new one. */
  private async isWhollyLost(): Promise<boolean> {
    const { site } = this;
    const { ownLanes } = site.deployment;
    const clusters = [
      ['', ...site.lanes.filter((lane) => !ownLanes.includes(lane))],
      ...ownLanes.map((lane) => [lane]),
    ];
    for (const lanes of clusters) {
      const isStored = lanes.some((lane) => site.services.some((service) => site.headOf(service, lane) !== undefined));
      if (!isStored && (await site.views(lanes[0]!)).every(({ cluster }) => cluster === '')) return true;
    }
    return false;
  }

  /** The first lane, of all or of these sequencers, in which an item does not commit. */
  private async stalledLane(patienceMs: number, of?: readonly Service[]): Promise<string | undefined> {
    const { site, ledger } = this;
    for (const lane of site.servedLanes()) {
      if (of && !of.some((service) => site.runs(service, lane))) continue;
      await ledger.repeat(lane, 0);
      if (!(await ledger.submit(lane, patienceMs, true))) return lane;
    }
    return undefined;
  }
}
