// The obedient operator of everyday faults. It knows only its own machines and the text on its screen. It takes the
// first step, and the next one below the same finding only if the first needs a host that is lost. If they all do, and
// stay on the screen, it goes on to the next finding. It is not done before the first one has ended too.
import type { StepLine } from '../../../src/core/errors/step-lines.js';
import { wordsOf } from '../answer.js';
import { nameOf } from '../ledger.js';
import { Failure, lineOf, type Service } from '../site.js';
import { findRepeatedCause, readScreen, type Screen } from './screen.js';
import type { EverydaySite } from './site.js';

const MAX_ROUNDS = 16;
/** The operator comes this long after the faults. */
const ALARM_MS = 3500;
/** Until then, a sequencer that has died may look alive. */
const DETECTION_MS = 8000;
/** A finding about snapshots needs two failures, with a pause between them. */
const APPLICATION_DETECTION_MS = 24_000;
const MAX_REPEATS = 2;
/** Between a step and the next look at the screen. */
const READING_MS = 1500;
/** A failover or a handover takes less. */
const PATIENCE_MS = 8000;
/** The step that continues or undoes somebody's work or mistake, which the operator takes even below OK. */
const ENDS_WORK = /^(restart|stop) |seq (.* --undo|lane move|node replace|cluster resize)/;
const ONLY_SHOWS = /^(status|wait|explain|doctor|history|config show|epoch show|node (admit|list)|stream|lane ls)\b/;

/** `nothing`: it had no effect that the operator could notice. `impossible`: it needs a host that is lost. */
type Outcome = 'changed' | 'nothing' | 'impossible';

export class EverydayOperator {
  private readonly taken = new Map<string, number>();
  /** How often all steps of a remedy have needed a lost host. */
  private readonly impossible = new Map<string, number>();
  private lastScreen = '';
  /** For how long an OK has hidden harm to the application since the last step. */
  private hiddenMs = 0;
  private lastStepAt = 0;

  constructor(
    private readonly site: EverydaySite,
    private readonly status: readonly string[],
  ) {}

  async work(): Promise<void> {
    const { site } = this;
    const detectedAt = site.stage.now() + DETECTION_MS;
    await site.stage.sleep(ALARM_MS);
    for (let round = 0; ;) {
      const isEarly = site.stage.now() < detectedAt;
      const screen = await this.look();
      const offered = screen.remedies.filter(([first]) => screen.verdict !== 'OK' || ENDS_WORK.test(first!.text));
      const remedy =
        offered.find((one) => (this.impossible.get(JSON.stringify(one)) ?? 0) <= MAX_REPEATS) ?? offered[0];
      if (remedy === undefined && screen.verdict === 'OK') {
        const failure = await this.checkOk();
        if (failure === undefined && (await this.isApplicationWell())) return;
        if (failure === undefined) continue;
        if (!isEarly) throw failure;
        await site.stage.sleep(READING_MS);
        continue;
      }
      if (remedy === undefined) throw new Failure(2, 'the screen has no step');
      if (!this.awaitsRestart(screen) && round++ >= MAX_ROUNDS)
        throw new Failure(2, `the steps lead nowhere at ${kindOf(remedy[0]!)}`);
      const led = site.servedLanes().filter((lane) => site.leaderOf(lane) !== undefined);
      const failing = await site.failingLanes(0, led);
      const committing = led.filter((lane) => !failing.includes(lane));
      const step = await this.follow(remedy);
      if (step !== undefined) {
        this.hiddenMs = 0;
        this.lastStepAt = site.stage.now();
      }
      await site.stage.sleep(step === undefined ? 2 * READING_MS : READING_MS);
      const [stopped] = step === undefined ? [] : await site.failingLanes(PATIENCE_MS, committing);
      if (stopped !== undefined) throw new Failure(4, `a lane stops after ${kindOf(step!)}`, nameOf(stopped));
    }
  }

  /** The screen says after which pause a child is restarted, and that time has not passed since the last step. */
  private awaitsRestart({ text }: Screen): boolean {
    const delays = [...text.replace(/\s+/g, ' ').matchAll(/restarted after a pause of (?:\d+ s to )?(\d+) s/g)];
    return delays.some(([, seconds]) => this.site.stage.now() - this.lastStepAt < 1000 * Number(seconds));
  }

  private async look(): Promise<Screen> {
    const screen = await readScreen(this.site, this.status);
    if (screen.text.replace(/\d+/g, '') !== this.lastScreen)
      for (const line of [lineOf(this.status), ...screen.text.split('\n').map((one) => `| ${one}`)])
        this.site.note(line);
    this.lastScreen = screen.text.replace(/\d+/g, '');
    const repeated = findRepeatedCause(screen);
    if (repeated !== undefined) throw new Failure(2, `the screen repeats ${repeated}`);
    return screen;
  }

  private async checkOk(): Promise<Failure | undefined> {
    const { site } = this;
    const [failing] = await site.failingLanes(1000);
    if (failing !== undefined) return new Failure(3, 'OK while callers fail', nameOf(failing));
    for (const lane of site.servedLanes()) {
      const why = await site.whyUnprotected(lane);
      if (why !== undefined) return new Failure(3, `OK while a lane ${why}`, nameOf(lane));
    }
    return undefined;
  }

  /** If it is not, callers go on for a while, so that the harm can end or be reported. */
  private async isApplicationWell(): Promise<boolean> {
    const { site } = this;
    for (const lane of site.servedLanes()) {
      const harm = await site.application?.findHarm(lane, site.runnersOf(lane));
      if (harm === undefined) continue;
      if (this.hiddenMs >= APPLICATION_DETECTION_MS) throw new Failure(3, `OK while a lane ${harm}`, nameOf(lane));
      await site.stage.sleep(READING_MS);
      this.hiddenMs += READING_MS;
      return false;
    }
    return true;
  }

  /** Returns the step that has changed something. */
  private async follow(remedy: readonly StepLine[]): Promise<StepLine | undefined> {
    // A later step without a command is a caution about the first.
    for (const step of remedy.filter(({ text }, at) => at === 0 || /(^|: )seq /.test(text))) {
      const outcome = await this.take(step);
      if (outcome === 'impossible') continue;
      if (outcome === 'nothing') return undefined;
      this.taken.set(step.text, (this.taken.get(step.text) ?? 0) + 1);
      if (this.taken.get(step.text)! > MAX_REPEATS) throw new Failure(2, `the steps loop at ${kindOf(step)}`);
      return step;
    }
    // A step for a lost host is true for a moment, as before a standby has taken over.
    const key = JSON.stringify(remedy);
    this.impossible.set(key, (this.impossible.get(key) ?? 0) + 1);
    return undefined;
  }

  private async take({ text }: StepLine): Promise<Outcome> {
    const { site } = this;
    const nodes = (names: string): string[] => names.match(/\br\d\b/g) ?? [];
    let match;
    if ((match = /^start the Redis servers? of (.*?), or reconnect/.exec(text)))
      return this.restoreNodes(nodes(match[1]!));
    if ((match = /^free up space on the disk of (\S+),/.exec(text))) return this.freeDisk(match[1]!);
    if ((match = /^start (\w) on |^seq run .*--id (\w) /.exec(text))) return this.start(match[1] ?? match[2]!);
    if ((match = /^(?:restart|stop) (\w) .*?with (?:its earlier )?(--\w+)/.exec(text)))
      return this.correctFlag(match[1]!, match[2]!);
    if ((match = /^restart (\w) with a larger --keep/.exec(text))) return this.raiseKeep(match[1]!);
    if ((match = /^seq run .*<NEW>.* --group (\S+)/.exec(text))) return this.addProcess(match[1]!);
    if (text.startsWith('start a sequencer whose store has')) {
      const outcomes = await Promise.all(site.services.map(({ id }) => this.start(id)));
      return outcomes.includes('changed') ? 'changed' : 'nothing';
    }
    if (/^check .*the --backup target/.test(text)) return this.fixBackup();
    if ((match = /^restore the service that the child process of (.*) needs/.exec(text)))
      return this.fixChildren(match[1]!);
    // The replay shows the bug, and the sequencer starts the corrected build by itself.
    if ((match = /^seq replay --store \S+\/(\w)-/.exec(text))) return this.fixChildren(match[1]!);
    if ((match = /^restart (\w) with the (earlier )?build/.exec(text)))
      return this.fixChildren(match[1]!) === 'changed' ? this.restart(match[1]!) : 'nothing';
    // The corrected build goes to every host.
    if (text.startsWith('fix that error on')) {
      this.fixChildren(site.services.map(({ id }) => id).join(', '));
      await site.stage.sleep(READING_MS);
    }
    if ((match = /^for lane in (.*); do seq (.*); done$/.exec(text))) {
      for (const lane of wordsOf(match[1]!)) await this.type(wordsOf(match[2]!.replace('$lane', lane)));
      return 'changed';
    }
    const line = /(?:^|: )seq (.*)$/.exec(text)?.[1];
    if (line === undefined) return 'nothing';
    if (/^if .*\blost\b/.test(text) && !this.hasLostHost()) return 'impossible';
    // It reads `status` again instead of watching it.
    if (line.startsWith('status')) return 'nothing';
    if (line.startsWith('run')) throw new Failure(4, 'a new sequencer is to replace one that has a store', text);
    const replaced = /--on (\S+) --to <URL>/.exec(line)?.[1];
    const filled = replaced ? line.replace('<URL>', await site.startServer(`${replaced}-${site.servers.size}`)) : line;
    if (/<[A-Z]/.test(filled)) throw new Failure(2, `only the cluster knows a value of ${kindOf({ text })}`);
    if (!ONLY_SHOWS.test(filled)) return this.type(wordsOf(filled));
    await site.type(wordsOf(filled));
    return 'nothing';
  }

  private hasLostHost(): boolean {
    return this.site.lostServers.size > 0 || this.site.services.some(({ state }) => state === 'lost');
  }

  /** Confirms the command as it asks, and takes a refusal for a step that could not succeed. */
  private async type(words: string[]): Promise<Outcome> {
    const { site } = this;
    let answer = await site.type(words);
    for (let asked = 0, last = words; asked < 3; asked++) {
      const again = answer.steps.flatMap(({ step, text }) => {
        const command = step.kind === 'advice' ? step.command : step;
        const isSame = command?.kind === 'seq' && `${words.join(' ')} `.startsWith(`${command.command} `);
        return command?.kind === 'given' || isSame ? /(?:^|: )seq (.*)$/.exec(text)![1]! : [];
      });
      const asks = answer.exit === 0 ? last.includes('--dry-run') : answer.code === 'CONFIRMATION_NEEDED';
      if (again.length === 0 || !asks) break;
      answer = await site.type((last = wordsOf(again[0]!)));
    }
    if (answer.exit !== 0 && !(answer.code === 'LANES_NOT_MOVED' && (await this.lacksOnlyStandby())))
      throw new Failure(5, `${kindOf({ text: lineOf(words) })} fails with ${answer.code}`, answer.says);
    return 'changed';
  }

  /** A move that has ended an outage still waits for a standby with a broken child, which has a finding of its own. */
  private async lacksOnlyStandby(): Promise<boolean> {
    const { site } = this;
    const hasBrokenChild = site.working().some(({ id }) => site.application?.defects.has(id));
    return hasBrokenChild && (await site.failingLanes(PATIENCE_MS)).length === 0;
  }

  private async restoreNodes(ids: readonly string[]): Promise<Outcome> {
    const { site } = this;
    const broken = ids
      .flatMap((id) => site.serversOf(id))
      .filter((name) => site.down.has(name) || site.stage.serverOf(name).isCutOff);
    const repairable = broken.filter((name) => !site.lostServers.has(name));
    for (const name of repairable) {
      site.note(`# ${name} is brought back`);
      site.stage.serverOf(name).isCutOff = false;
      await site.startServer(name);
    }
    return repairable.length > 0 ? 'changed' : broken.length > 0 ? 'impossible' : 'nothing';
  }

  private async freeDisk(id: string): Promise<Outcome> {
    const { site } = this;
    const full = site.serversOf(id).filter((name) => site.stage.serverOf(name).isDiskFull);
    for (const name of full) {
      site.note(`# the disk of ${name} gets space`);
      site.stage.serverOf(name).isDiskFull = false;
    }
    return full.length > 0 ? 'changed' : 'nothing';
  }

  /** On the host of the sequencer, the operator sees whether it is only paused. */
  private async start(id: string): Promise<Outcome> {
    const { site } = this;
    const service = site.services.find((one) => one.id === id) as Service;
    if (service.state === 'lost') return 'impossible';
    if (site.paused.delete(service)) {
      site.note(`# SIGCONT for ${id}`);
      service.running!.signal('SIGCONT');
    } else if (service.running === undefined) site.start(service);
    else return 'nothing';
    return 'changed';
  }

  private fixBackup(): Outcome {
    const { site } = this;
    if (site.stage.backups.failure === undefined) return 'nothing';
    site.note('# the backup target gets space');
    site.stage.backups.failure = undefined;
    return 'changed';
  }

  private fixChildren(names: string): Outcome {
    const fixed = names.split(/, | and /).filter((id) => this.site.application!.defects.delete(id));
    for (const id of fixed) this.site.note(`# the child of ${id} is fixed`);
    return fixed.length > 0 ? 'changed' : 'nothing';
  }

  private async correctFlag(id: string, flag: string): Promise<Outcome> {
    if (this.site.mistakes.get(id)?.flag !== flag) return 'nothing';
    this.site.mistakes.delete(id);
    return this.restart(id);
  }

  private raiseKeep(id: string): Promise<Outcome> {
    this.site.raisedKeep.add(id);
    return this.restart(id);
  }

  private async restart(id: string): Promise<Outcome> {
    const { site } = this;
    const service = site.services.find((one) => one.id === id)!;
    await site.end(service, site.paused.delete(service) ? 'SIGKILL' : 'SIGTERM');
    return this.start(id);
  }

  private async addProcess(group: string): Promise<Outcome> {
    const service = await this.site.add({ lanes: '*' });
    this.site.flags.set(service.id, { group });
    this.site.start(service);
    return 'changed';
  }
}

/** The first words of a step, by which failures are counted. */
function kindOf({ text }: Pick<StepLine, 'text'>): string {
  return `"${text
    .replace(/\b(r\d|l\d|[a-e])\b/g, 'X')
    .split(' ')
    .slice(0, 4)
    .join(' ')}"`;
}
