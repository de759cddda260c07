// The obedient operator. It runs `seq status`, takes the first step that it can, then the first of that answer, and so
// on. It reads the typed steps and the codes of answers, never their sentences. Besides those it knows only its own
// machines, and that its cluster is not new. Condition 2.
import { stepLine } from '../../src/core/errors/step-lines.js';
import { isBlank, isSeq, type GivenStep, type ManualAction, type SeqStep } from '../../src/core/errors/steps.js';
import type { DataLoss } from '../../src/core/change/recovery/data-loss.js';
import { parseConfiguration } from '../../src/core/protocol/configuration.js';
import { latestConfiguration } from '../../src/core/protocol/provenance.js';
import { wordsOf, type Answer } from './answer.js';
import type { Changes } from './changes.js';
import { EndsEarly, Failure, lineOf, type Service, type Site } from './site.js';
import type { Step } from './stage.js';
import type { Manner } from './story.js';

const MOST_COMMANDS = 10;
/** Steps of any kind, and the time for which it goes on asking where it can do nothing. */
const MOST_STEPS = 30;
const PATIENCE_MS = 70_000;
const READING_MS = 700;
const SLOW_READING_MS = 6000;
/** These change nothing, and name no step that `seq status` does not. */
const ONLY_SHOWS = /^seq (explain|config show|status(?!.* --lanes? )|status.* --watch)/;

const CONFIRMATION = / --(confirm \S+|dry-run|accept-possible-loss)/g;

/** Undefined: the step has no answer of its own. */
type Act = () => Promise<Answer | undefined>;

const actionOf = ({ step }: Step): ManualAction | undefined => (step.kind === 'advice' ? step.action : undefined);

/** The command of seq in a step, also in one that is advice. */
function commandOf({ step }: Step): SeqStep | GivenStep | undefined {
  // It starts a sequencer by its service, whatever command the step names.
  const command = step.kind !== 'advice' ? step : step.action?.type === 'start-sequencers' ? undefined : step.command;
  return command?.kind === 'seq' || command?.kind === 'given' ? command : undefined;
}

const valueOf = (words: readonly string[], flag: string): string | undefined =>
  words.includes(flag) ? words[words.indexOf(flag) + 1] : undefined;

const wordsIn = (command: SeqStep | GivenStep): string[] => wordsOf(stepLine(command).text).slice(1);

/** The printed line also has the lane of the command that printed it. */
const recoveryIn = ({ text }: Step): string[] => wordsOf(/seq (cluster recover.*)/.exec(text)![1]!);

const runIn = ({ text }: Step): string => text.slice(text.lastIndexOf('seq run '));

export const statusOf = (lane: string): string[] => ['status', ...(lane === '' ? [] : ['--lane', lane])];

export class Operator {
  private commands: string[] = [];
  private readonly taken = new Map<string, Step>();
  private haste: number;
  private hasChosenChain = false;
  /** The command whose answer it reads. Undefined: that of `seq status`, or of a sequencer. */
  private answered: string | undefined;

  constructor(
    private readonly site: Site,
    private readonly changes: Changes,
    private readonly manner: Manner,
  ) {
    this.haste = manner.haste;
  }

  /** Resolves with the verdict at which it stops. */
  async work(lane = ''): Promise<'OK' | 'WARN' | 'CLOCK_OFF'> {
    const { site } = this;
    const words = statusOf(lane);
    let pauseMs = READING_MS;
    let waitedMs = 0;
    let steps = 0;
    for (let shown = ''; ;) {
      const status = await site.ask(words);
      this.answered = undefined;
      const verdict = /^verdict\t(\w+)/m.exec(status.text)?.[1];
      if (shown !== `${status.code} ${steps}`) {
        site.note(lineOf(words));
        site.noteAnswer(status);
      }
      shown = `${status.code} ${steps}`;
      if (verdict === 'OK' || (verdict === 'WARN' && this.manner.leavesWarnings)) return verdict;
      if (status.code === 'CLOCK_OFF') return status.code;
      // It is true, and only other flags would end it.
      if (status.code === 'STORE_OVER_BOUND') return 'WARN';
      // It has no backup.
      const backups = status.steps.map(actionOf).filter((action) => action?.type === 'use-backup');
      if (backups.length > 0 && (await this.needsBackup(backups.at(-1)!.from))) throw new EndsEarly();
      const before = steps;
      // What it has tried is tried again only after it has waited in vain.
      const isStuck = pauseMs > 8 * READING_MS * site.stage.slowness;
      for (let act = this.choose(status, isStuck, isStuck); act !== undefined;) {
        const answer = await act();
        if (++steps > MOST_STEPS || this.commands.length > MOST_COMMANDS) throw this.failure('go on and on', status);
        if (this.manner.isCareful) await this.forgetLostAfterRecovery();
        await site.stage.sleep(this.manner.isCareful ? SLOW_READING_MS : READING_MS);
        act = answer && this.choose(answer, isStuck, false);
      }
      if (steps > before) pauseMs = READING_MS;
      else if ((waitedMs += pauseMs) > PATIENCE_MS * site.stage.slowness) throw this.failure('lead nowhere', status);
      await site.stage.sleep(pauseMs);
      pauseMs = Math.min(2 * pauseMs, 20_000 * site.stage.slowness);
    }
  }

  /**
   * The nodes have the end of a chain, and every store that had its beginning is lost, or is trimmed above its end. An
   * abandoned store gives its blocks only through a backup (test/integration/core/change/recovery/recover-lanes.test.ts).
   */
  private async needsBackup(abandoned: string | undefined): Promise<boolean> {
    const { site } = this;
    for (const lane of ['', ...site.lanes]) {
      const views = await site.views(lane);
      const floor = Math.max(...views.map((view) => view.floor));
      const head = Math.max(...views.map((view) => view.head));
      const lacks = (one: Service) => (site.headOf(one, lane) ?? 0) < floor || site.firstOf(one, lane) > head + 1;
      if (floor > 0 && site.services.every((one) => lacks(one) || one.id === abandoned)) return true;
    }
    return false;
  }

  private async forgetLostAfterRecovery(): Promise<void> {
    if (!this.answered?.includes('--confirm')) return;
    for (const { id, state } of this.site.services)
      if (state === 'lost') await this.changes.type(['store', 'forget', id, '--yes', '--never-runs-again']);
  }

  private failure(what: string, { code, says, steps }: Answer): Failure {
    const printed = steps.map(({ text }) => text).join(' | ');
    return new Failure(2, `the steps ${what} at ${code}`, `${says} [${printed}]`);
  }

  private choose(answer: Answer, isStuck: boolean, mayRepeat: boolean): Act | undefined {
    const { steps, code, says } = answer;
    if (code === 'FORKED') return () => this.resolveFork(steps);
    if (answer.dataLoss?.chains && this.changes.isDroppingReceipts && !this.hasChosenChain)
      return () => this.keepOtherChain(answer.dataLoss!);
    const refused = this.site.services.find(({ running, last }) => !running && last === answer);
    const restart = refused && this.afterRefusal(refused, code);
    if (restart !== undefined) return restart;
    // Haste does not skip a sequencer that it can start at once: to the command, that store is as good as away.
    const canStart = (step: Step) => actionOf(step)?.type === 'read-stores' && this.advice(step, false);
    const isHasty = this.haste-- > 0 && !steps.some(canStart);
    const ordered = isHasty ? [...steps.filter(({ label }) => label === 'next'), ...steps] : steps;
    const keyOf = ({ text }: Step) => `${code} ${says.replace(/[\d.]+ ?(ms|s|min)\b/g, '')} ${text}`;
    const untried = ordered.filter((step) => !this.taken.has(keyOf(step)));
    const rounds: [Step[], boolean][] = [[untried, this.manner.isPatient]];
    if (isStuck) rounds.push([untried, true]);
    // It has given the stores that it had, and now has the other hosts repaired.
    if (isStuck && this.site.services.some(({ running }) => !running))
      rounds.push([ordered.filter((step) => actionOf(step)?.type === 'read-stores'), true]);
    if (mayRepeat) rounds.push([ordered, true]);
    for (const [some, repairs] of rounds)
      for (const step of some) {
        const act = step.label === 'next' ? this.command(step.text) : this.advice(step, repairs);
        if (act === undefined) continue;
        // It has a host repaired sooner than it only looks further.
        const repair = !repairs && isSeq(step.step, 'status') ? this.repair(some, step) : undefined;
        if (repair !== undefined) return repair;
        this.taken.set(keyOf(step), step);
        return act;
      }
    return undefined;
  }

  private repair(steps: readonly Step[], before: Step): Act | undefined {
    const starts = (step: Step) => ['start-sequencers', 'read-stores'].includes(actionOf(step)?.type ?? '');
    const earlier = steps.slice(0, steps.indexOf(before)).filter(starts);
    return earlier.map((step) => this.advice(step, true)).find((act) => act !== undefined);
  }

  /** A patient operator keeps the chain of the store, which has the older receipts. Another keeps that of the nodes. */
  private async resolveFork(steps: readonly Step[]): Promise<Answer> {
    if (steps.some((step) => step.label === 'next' && !ONLY_SHOWS.test(step.text)))
      throw new Failure(7, 'a next step chooses a side of a fork');
    const keepsStore = this.manner.isPatient;
    // The other stores report their heads within seconds.
    await this.site.stage.sleep(SLOW_READING_MS);
    const plans = (await this.site.ask(['status'])).steps.flatMap((step) => commandOf(step) ?? []);
    const chosen = plans.find((plan) => wordsIn(plan).includes('--store') === keepsStore)!;
    const plan = await this.type(wordsIn(chosen));
    const confirmation = plan.steps.map(commandOf).find((one) => one?.kind === 'given');
    if (confirmation === undefined || plan.dataLoss?.risk === 'none') throw this.failure('do not resolve a fork', plan);
    this.changes.ledger.chooseSide(keepsStore);
    this.site.tally.push(`forks are resolved for the ${keepsStore ? 'store' : 'nodes'}`);
    return this.type(wordsIn(confirmation));
  }

  /** A sequencer that refuses to start says why by its code. */
  private afterRefusal(service: Service, code: string | undefined): Act | undefined {
    const { site } = this;
    if (code === 'CHAIN_MISMATCH') return this.replacingStore(service);
    if (code === 'SETTINGS_DIFFER' && site.window !== undefined)
      return async () => {
        site.window = undefined;
        return this.start([service]);
      };
    if (code !== 'NOT_MEMBER') return undefined;
    return async () => {
      const known = (await site.views('')).flatMap(({ config }) => parseConfiguration(config) ?? []);
      const { members } = latestConfiguration(...known)!;
      site.listed = new Map([...site.listed].filter(([id]) => members.some((member) => member.id === id)));
      return this.start([service]);
    };
  }

  private replacingStore(service: Service): Act {
    return async () => {
      // It looks at the cluster first, which may have stopped because of this very store.
      const status = await this.site.ask(['status']);
      if (status.code === 'FORKED') return status;
      this.site.storesAside.push(service.dir);
      service.dir = this.site.newDir(service.id);
      return this.start([service]);
    };
  }

  private command(line: string): Act | undefined {
    const { site } = this;
    const [program, ...words] = wordsOf(line);
    const server = [...site.down].find((name) => words.includes(site.servers.get(name)!));
    if (program === 'redis-cli' && server !== undefined)
      return async () => {
        site.note(`# ${line} fails, so ${server} is started`);
        await site.startServer(server);
        this.allowPlansAgain();
        return undefined;
      };
    if (program !== 'seq' || ONLY_SHOWS.test(line)) return undefined;
    if (words[0] !== 'run') return () => this.type(words);
    const value = (flag: string) => valueOf(words, flag);
    const lane = value('--lane') ?? '';
    const lanes = value('--lanes');
    // A lane that its owner has a sequencer for is not given another one.
    const isOwn = (service: Service) =>
      lanes ? 'lanes' in service.duty || site.lanes.some((one) => site.runs(service, one)) : site.runs(service, lane);
    const own = site.services.filter(isOwn);
    if (own.length > 0) return this.starting(own, true);
    return async () => this.start([await site.add(lanes ? { lanes } : { lane }, `${value('--id') ?? 'seq'}${lane}`)]);
  }

  /** `repairs`: hosts that are down are repaired or replaced for it. */
  private advice(step: Step, repairs: boolean): Act | undefined {
    const action = actionOf(step);
    const command = commandOf(step);
    if (action?.type === 'pass-stores' && command?.command === 'cluster recover')
      return this.passing(recoveryIn(step), repairs) ?? (() => this.type(recoveryIn(step)));
    if (action !== undefined) return this.manualAction(action, repairs);
    if (command === undefined) return undefined;
    // The holds in a story are its own.
    if (isSeq(step.step, 'resume')) return this.command(step.text);
    const { services, deployment } = this.site;
    const words = wordsIn(command);
    const line = stepLine(command).text;
    const value = (flag: string) => valueOf(words, flag);
    const holding = (lanes: readonly string[]) =>
      services.filter((service) => lanes.some((lane) => this.site.headOf(service, lane)));
    if (command.kind === 'seq' && command.command === 'run') {
      const { id } = command.flags;
      if (isBlank(id) && id.blank === 'NEW') return this.command(runIn(step).replace('NEW', 'seq-new'));
      const named = this.named([id]);
      return this.starting(isBlank(id) ? services : named, repairs);
    }
    if (command.kind === 'seq' && command.command === 'lane add') {
      // It has no wish for a lane with a name of its choice.
      if (command.args.some(isBlank)) return undefined;
      const lanes = command.args as string[];
      const isKnown = services.some((service) => lanes.some((lane) => this.site.headOf(service, lane) !== undefined));
      if (!command.flags['anew']) return isKnown ? undefined : this.command(line);
      // It is not willing to give up a chain that a host has, so it has that host repaired.
      return holding(lanes).length === 0 ? this.command(line) : this.starting(holding(lanes), true);
    }
    // It has decided to forget this store, and will not start it again. A store in memory cannot be marked.
    if (command.command === 'store forget' && words.includes('--yes') && this.changes.ledger.displaced.size === 0)
      return this.command(`${line} --never-runs-again`);
    // It finishes the switch that it has begun.
    if (command.command === 'cluster set')
      return value('--auto-recover') === this.changes.wantedRecovery ? this.command(line) : undefined;
    if (command.command !== 'cluster recover' || words.includes('--abandon-gap')) return undefined;
    if (words.includes('DIR')) {
      const own = command.kind === 'seq' ? recoveryIn(step) : words;
      // With a roster, a plan that asks for any further store has seen those that run.
      const isFurther = this.changes.autoRecover === true && step.step.kind !== 'advice';
      return this.passing(own.toSpliced(own.indexOf('DIR') - 1, 2), repairs, isFurther);
    }
    if (words.includes('--confirm')) {
      // It has followed the advice above this one, and does without a host that is down if the roster names it.
      const isLeftOut = ({ state }: Service) => state === 'away' && this.changes.autoRecover === true;
      const isSettled = (one: Service) =>
        one.running || !this.hasStore(one, value('--lane')) || words.includes(one.dir) || isLeftOut(one);
      const missing = services.filter((one) => !isSettled(one));
      return missing.length === 0 ? this.command(line) : this.starting(missing, repairs);
    }
    // It knows how it has created its lanes.
    if (command.kind === 'seq') return value('--store') === undefined ? undefined : this.command(line);
    if (value('--lanes') === undefined)
      return value('--lane') && this.isOwnChoice(value('--lane')!) ? this.command(line) : undefined;
    // The advice is about the lanes of the stores that the command has read.
    const isRead = (lane: string) => holding([lane]).some(({ running, dir }) => running || words.includes(dir));
    const lanes = value('--lanes') === '*' ? this.site.lanes.filter(isRead) : [value('--lanes')!];
    const isAdded = lanes.some((lane) => !deployment.ownLanes.includes(lane));
    return isAdded && holding(['']).length === 0 ? this.command(line) : undefined;
  }

  /** Whether a lane is recovered alone: it is a cluster of its own, or the store of its default lane is still away. */
  private isOwnChoice(lane: string): boolean {
    const { site } = this;
    return site.deployment.ownLanes.includes(lane) || site.services.some((one) => site.headOf(one, ''));
  }

  private manualAction(action: ManualAction, repairs: boolean): Act | undefined {
    const { site } = this;
    const recovery = this.commands.findLast((line) => line.startsWith('cluster recover'));
    const last = wordsOf(((this.answered === recovery && recovery) || 'cluster recover').replace(CONFIRMATION, ''));
    switch (action.type) {
      case 'start-sequencers':
        return this.starting(action.ids ? this.named(action.ids) : site.services, repairs);
      case 'read-stores': {
        if (action.ids === undefined) return this.starting(site.services, repairs) ?? this.passing(last, repairs);
        // It knows which of its disks are lost. Without a roster it gives up no store whose host can be repaired.
        const owners = this.named(action.ids).filter((one) => this.hasStore(one));
        return this.starting(owners, repairs || this.changes.autoRecover !== true);
      }
      case 'pass-stores': {
        const { dir } = action;
        if (dir === undefined) return this.passing(last, repairs);
        return last.includes(dir) ? undefined : () => this.type([...last, '--store', dir, '--dry-run']);
      }
      case 'replace-store': {
        const refused = this.named([action.id]).find(({ running }) => !running);
        return refused && this.replacingStore(refused);
      }
      case 'add-process': {
        const [like] = this.named([action.like]);
        return like && (async () => this.start([await site.add(like.duty)]));
      }
      // These stories change no flags but the node list.
      case 'restart-running': {
        const { listsNode } = action;
        const [service] = this.named([action.id]);
        // The advice depends on this alarm. Any other restart would hide a leader that fails to reconnect.
        if (listsNode === undefined || !service?.running?.alarms?.has('NODE_ADDRESS')) return undefined;
        return async () => {
          site.note(`# ${service.id} is restarted with ${listsNode.id} on the list of nodes`);
          site.listed = new Map(site.listed).set(listsNode.id, listsNode.url);
          await site.end(service, 'SIGTERM');
          return this.start([service]);
        };
      }
      case 'unlist-node':
        if (!site.listed.has(action.id)) return undefined;
        return async () => {
          site.note(`# ${action.id} is taken off the list of nodes`);
          site.listed = new Map([...site.listed].filter(([id]) => id !== action.id));
          return undefined;
        };
      case 'use-backup':
        return undefined;
    }
  }

  /** The plan names two chains. Its clients rely on the dropped one, so it retires the hosts of the other. */
  private async keepOtherChain({ chains = [] }: DataLoss): Promise<Answer> {
    const { site, changes } = this;
    const plan = wordsOf(this.answered!.replace(CONFIRMATION, ''));
    this.hasChosenChain = true;
    const retired = this.named(chains.flatMap(({ kept }) => kept.sequencers));
    for (const service of retired) {
      site.note(`# ${service.id} has the chain that no client relies on, and is switched off`);
      await site.end(service, 'SIGTERM');
      service.state = 'away';
    }
    site.tally.push('plans name two chains, and the operator keeps the other one');
    await site.stage.sleep(SLOW_READING_MS);
    const isRetired = (word: string | undefined) => retired.some(({ dir }) => dir === word);
    const words = plan.filter((word, at) => !isRetired(word) && !isRetired(plan[at + 1]));
    const shown = await this.type([...words, '--dry-run']);
    // It does not start the retired hosts again, which the plan would like to read.
    const confirmation = shown.steps.map(commandOf).findLast((one) => one && wordsIn(one).includes('--confirm'));
    if (confirmation === undefined || changes.isDroppingReceipts) throw this.failure('do not change the chain', shown);
    return this.type(wordsIn(confirmation));
  }

  /** Plans again, with every store that it can reach. */
  private passing(plan: readonly string[], repairs: boolean, skipsRunning = false): Act | undefined {
    const { site } = this;
    const words = plan.filter((word) => word !== '--dry-run');
    const has = (service: Service) => this.hasStore(service, valueOf(words, '--lane'));
    const stored = site.services.filter((service) => has(service) && !(skipsRunning && service.running));
    const dirs = stored.filter(({ state }) => state !== 'away').map(({ dir }) => dir);
    const more = dirs.filter((dir) => !words.includes(dir)).flatMap((dir) => ['--store', dir]);
    if (more.length > 0) return () => this.type([...words, ...more, '--dry-run']);
    // Without a roster nothing names a store that is away, so it has those hosts repaired.
    const away = stored.filter(({ state }) => state === 'away');
    return this.starting(away, repairs || this.changes.autoRecover !== true);
  }

  private named(ids: readonly unknown[]): Service[] {
    return this.site.services.filter(({ id }) => ids.includes(id));
  }

  /** A plan may be another one now. */
  private allowPlansAgain(): void {
    for (const [key, step] of this.taken)
      if (commandOf(step)?.command === 'cluster recover' || actionOf(step)?.type === 'pass-stores')
        this.taken.delete(key);
  }

  private hasStore(service: Service, only?: string): boolean {
    return (only ? [only] : ['', ...this.site.lanes]).some((lane) => this.site.headOf(service, lane) !== undefined);
  }

  private starting(services: readonly Service[], repairs: boolean): Act | undefined {
    const idle = services.filter(
      ({ running, state }) => running === undefined && (repairs || state === 'enabled' || state === 'stopped'),
    );
    return idle.length === 0 ? undefined : () => this.start(idle);
  }

  /** The answer is that of a sequencer that has ended again. */
  private async start(services: readonly Service[]): Promise<Answer | undefined> {
    this.answered = undefined;
    for (const service of services) this.site.start(service);
    await this.site.stage.sleep(2 * READING_MS * this.site.stage.slowness);
    if (services.every(({ running }) => running)) this.allowPlansAgain();
    return services.find(({ running, last }) => running === undefined && last !== undefined)?.last;
  }

  private type(words: string[]): Promise<Answer> {
    this.answered = words.join(' ');
    this.commands.push(this.answered);
    // A recovery gives the list of lanes back.
    if (words.includes('--confirm'))
      for (const [key, { step }] of this.taken) if (isSeq(step, 'lane ls')) this.taken.delete(key);
    return this.changes.type(words);
  }
}
