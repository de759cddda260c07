// The obedient operator. It runs `seq status`, takes the first step that it can, then the first of that answer, and so
// on. Besides what is printed it knows only its own machines, and that its cluster is not new. Condition 2.
import { wordsOf, type Answer, type Step } from './answer.js';
import type { Changes } from './changes.js';
import { EndsEarly, Failure, lineOf, type Service, type Site } from './site.js';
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

export const statusOf = (lane: string): string[] => ['status', ...(lane === '' ? [] : ['--lane', lane])];

export class Operator {
  private commands: string[] = [];
  private readonly taken = new Set<string>();
  private haste: number;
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
      const namesBackup = status.steps.some(({ text }) => text.includes('only a backup has these blocks'));
      const abandoned = /the store DIR of (\S+) may still have them/.exec(status.text)?.[1];
      if (namesBackup && (await this.needsBackup(abandoned))) throw new EndsEarly();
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
   * abandoned store gives its blocks only through a backup (test/integration/recover-lanes.test.ts).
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
      if (state === 'lost') await this.changes.type(['store', 'forget', id, '--yes']);
  }

  private failure(what: string, { code, says, steps }: Answer): Failure {
    const printed = steps.map(({ text }) => text).join(' | ');
    return new Failure(2, `the steps ${what} at ${code}`, `${says} [${printed}]`);
  }

  private choose({ steps, code, says }: Answer, isStuck: boolean, mayRepeat: boolean): Act | undefined {
    // Haste does not skip a sequencer that it can start at once: to the command, that store is as good as away.
    const canStart = ({ text }: Step) => text.includes('or run this command there') && this.advice(text, false);
    const isHasty = this.haste-- > 0 && !steps.some(canStart);
    const ordered = isHasty ? [...steps.filter(({ label }) => label === 'next'), ...steps] : steps;
    const keyOf = ({ text }: Step) => `${code} ${says.replace(/[\d.]+ ?(ms|s|min)\b/g, '')} ${text}`;
    const untried = ordered.filter((step) => !this.taken.has(keyOf(step)));
    const rounds: [Step[], boolean][] = [[untried, this.manner.isPatient]];
    if (isStuck) rounds.push([untried, true]);
    // It has given the stores that it had, and now has the other hosts repaired.
    if (isStuck && this.site.services.some(({ running }) => !running))
      rounds.push([ordered.filter(({ text }) => text.startsWith('start the sequencers')), true]);
    if (mayRepeat) rounds.push([ordered, true]);
    for (const [some, repairs] of rounds)
      for (const step of some) {
        const act = step.label === 'next' ? this.command(step.text) : this.advice(step.text, repairs);
        if (act === undefined) continue;
        // It has a host repaired sooner than it only looks further.
        const repair = !repairs && step.text.startsWith('seq status') ? this.repair(some, step) : undefined;
        if (repair !== undefined) return repair;
        this.taken.add(keyOf(step));
        return act;
      }
    return undefined;
  }

  private repair(steps: readonly Step[], before: Step): Act | undefined {
    const earlier = steps.slice(0, steps.indexOf(before)).filter(({ text }) => text.startsWith('start '));
    return earlier.map(({ text }) => this.advice(text, true)).find((act) => act !== undefined);
  }

  private command(line: string): Act | undefined {
    const { site } = this;
    const [program, ...words] = wordsOf(line);
    const server = [...site.down].find((name) => words.includes(site.servers.get(name)!));
    if (program === 'redis-cli' && server !== undefined)
      return async () => {
        site.note(`# ${line} fails, so ${server} is started`);
        await site.startServer(server);
        // A plan may be another one now.
        for (const key of this.taken) if (key.includes('seq cluster recover')) this.taken.delete(key);
        return undefined;
      };
    if (program !== 'seq' || ONLY_SHOWS.test(line)) return undefined;
    if (words[0] !== 'run') return () => this.type(words);
    const value = (flag: string) => (words.includes(flag) ? words[words.indexOf(flag) + 1] : undefined);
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
  private advice(text: string, repairs: boolean): Act | undefined {
    const { site } = this;
    const { services } = site;
    const named = (id: string | undefined) => services.filter((service) => service.id === id);
    if (text.startsWith('seq run --id NEW')) return this.command(text.replace('NEW', 'seq-new'));
    const [, started] = /^(?:start(?! a sequencer)|seq run --id) (\S+)/.exec(text) ?? [];
    // It knows which of its disks are lost.
    if (text.includes('or run this command there') && !named(started).some((one) => this.hasStore(one)))
      return undefined;
    if (named(started).length > 0) return this.starting(named(started), repairs);
    // It does not give up a store that is named, and whose host can be repaired.
    const [, owners] = /^start the sequencers, .*: (.*) may hold acknowledged blocks/.exec(text) ?? [];
    const missed = owners?.split(/, | and /).flatMap(named) ?? [];
    const startMissed = this.starting(
      missed.filter((one) => this.hasStore(one)),
      true,
    );
    if (startMissed !== undefined) return startMissed;
    if (/^(start (a|the|every) sequencer|seq run --id ID)/.test(text)) {
      const start = this.starting(services, repairs);
      if (start !== undefined || !text.includes('give their stores')) return start;
    }
    const [, there] = /^run this command on \S+, with --store (\S+):/.exec(text) ?? [];
    const recovery = this.commands.findLast((line) => line.startsWith('cluster recover'));
    if (there !== undefined && recovery !== undefined && !recovery.includes(there)) {
      const words = recovery.replace(CONFIRMATION, '').split(' ');
      return () => this.type([...words, '--store', there, '--dry-run']);
    }
    if (/--store DIR|--store to seq cluster recover/.test(text) && !/^(seq run|the store DIR)/.test(text)) {
      const last = this.answered === recovery ? recovery : undefined;
      const given = /seq (cluster recover.*?) --store DIR/.exec(text)?.[1] ?? last;
      const [, lane] = /--lane (\S+)/.exec(given ?? '') ?? [];
      const has = (service: Service) => (lane ? site.headOf(service, lane) !== undefined : this.hasStore(service));
      // With a roster, a plan that asks for any further store has seen those that run.
      const isFurther = this.changes.autoRecover === true && /^(seq cluster|if a store that was drained)/.test(text);
      const stored = services.filter((service) => has(service) && !(isFurther && service.running));
      const dirs = stored.filter(({ state }) => state !== 'away').map(({ dir }) => dir);
      const away = stored.filter(({ state }) => state === 'away');
      if (dirs.length === 0 || (repairs && away.length > 0 && text.includes('start its sequencers')))
        return this.starting(stored, repairs);
      const words = given === undefined ? ['cluster', 'recover'] : wordsOf(given.replace(CONFIRMATION, ''));
      const more = dirs.filter((dir) => !words.includes(dir)).flatMap((dir) => ['--store', dir]);
      return more.length === 0 ? undefined : () => this.type([...words, ...more, '--dry-run']);
    }
    const [, anew] = /^only if no store or backup .*?: (seq lane add (?:\S+ )+--anew)/.exec(text) ?? [];
    if (anew !== undefined) {
      const lanes = anew.split(' ').slice(3, -1);
      const holders = services.filter((service) => lanes.some((lane) => site.headOf(service, lane)));
      // It is not willing to give up a chain that a host has, so it has that host repaired.
      return holders.length === 0 ? this.command(anew) : this.starting(holders, true);
    }
    const [, added = '', asFleet] = /^only if lane (\S+) is of seq lane add, .*?: (seq .*)/.exec(text) ?? [];
    const isAdded = !site.deployment.ownLanes.includes(added);
    if (asFleet !== undefined && isAdded && !services.some((one) => site.headOf(one, ''))) return this.command(asFleet);
    const [, unread] = /^only to give up what the stores that were not read hold: (seq .*)/.exec(text) ?? [];
    // It has read the advice above this one, and does without a host that is down if the roster names it.
    const isLeftOut = ({ state }: Service) => state === 'away' && this.changes.autoRecover === true;
    const isSettled = (one: Service) =>
      one.running || !this.hasStore(one) || unread?.includes(one.dir) || isLeftOut(one);
    if (unread !== undefined && services.every(isSettled)) return this.command(unread);
    const [, givingUp] = /^only to give up what [\w ]+: (seq .*)/.exec(text) ?? [];
    if (givingUp !== undefined && repairs && services.every(({ running, state }) => running || state === 'lost'))
      return this.command(givingUp);
    const [, add, unknown] = /^only if the lane is new: (seq lane add (\S+))/.exec(text) ?? [];
    if (add !== undefined && !services.some((service) => site.headOf(service, unknown!) !== undefined))
      return this.command(add);
    const [, abandoned] = /^keep the store directory of (\S+); start/.exec(text) ?? [];
    const [, model] = /^start another process with the flags of (\S+),/.exec(text) ?? [];
    const like = named(model)[0];
    if (like !== undefined) return async () => this.start([await site.add(like.duty)]);
    const refused =
      named(abandoned).find(({ running }) => !running) ??
      services.find(({ running, last }) => !running && last?.steps.some((step) => step.text === text));
    if (refused !== undefined && text.startsWith('omit the setting'))
      return async () => {
        site.window = undefined;
        return this.start([refused]);
      };
    const [, members] = /^name (.*) only, or some of them/.exec(text) ?? [];
    if (refused !== undefined && members !== undefined)
      return async () => {
        site.listed = new Map([...site.listed].filter(([id]) => members.split(', ').includes(id)));
        return this.start([refused]);
      };
    const [, stranger] = /^take (\S+) out of the nodes that/.exec(text) ?? [];
    if (stranger !== undefined && site.listed.has(stranger))
      return async () => {
        site.note(`# ${stranger} is taken off the list of nodes`);
        site.listed = new Map([...site.listed].filter(([id]) => id !== stranger));
        return undefined;
      };
    if (refused !== undefined && /with an empty one/.test(text))
      return async () => {
        site.hasStoreAside = true;
        refused.dir = site.newDir(refused.id);
        return this.start([refused]);
      };
    return undefined;
  }

  private hasStore(service: Service): boolean {
    return ['', ...this.site.lanes].some((lane) => this.site.headOf(service, lane) !== undefined);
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
    // A plan may be another one now.
    if (services.every(({ running }) => running))
      for (const key of this.taken)
        if (/cluster recover.* --(dry-run|confirm)|run this command on/.test(key)) this.taken.delete(key);
    return services.find(({ running, last }) => running === undefined && last !== undefined)?.last;
  }

  private type(words: string[]): Promise<Answer> {
    this.answered = words.join(' ');
    this.commands.push(this.answered);
    // A recovery gives the list of lanes back.
    if (words.includes('--confirm')) for (const key of this.taken) if (key.endsWith(' lane ls')) this.taken.delete(key);
    return this.changes.type(words);
  }
}
