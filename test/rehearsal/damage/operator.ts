// The operator of a story of damage, who runs `seq repair` and follows the printed steps, and the checks of each answer.
import { keysOf } from '../../../src/adapters/redis/keys.js';
import { wordsOf, type Answer } from '../answer.js';
import { Failure } from '../site.js';
import type { Step } from '../stage.js';
import type { DamageSite } from './site.js';

const MAX_STEPS = 12;
const MAX_RETRIES = 8;
const RETRY_MS = 1500;
/** These end by themselves, for example when the locks of a killed command expire. */
const TRANSIENT = ['LOCKS_HELD', 'PLAN_STALE', 'REPAIR_LOST', 'REPAIR_UNDER_WAY', 'LEADER_UNKNOWN'];
const WAITS = /^seq wait /;
const ONLY_SHOWS = /^seq (explain|wait|watch|stream (inspect|diff|tail))|--watch/;

export class RepairOperator {
  private readonly inLane: string[];
  private readonly taken = new Set<string>();

  /** `store`: the directory that it passes to `seq repair`. */
  constructor(
    private readonly site: DamageSite,
    private readonly lane: string,
    private readonly store: string | undefined,
  ) {
    this.inLane = lane === '' ? [] : ['--lane', lane];
  }

  /** Plans a repair, and confirms its digest. */
  async repair(killedAfterMs?: number): Promise<Answer> {
    const flags = [...this.inLane, ...(this.store ? ['--store', this.store] : [])];
    const plan = await this.site.ask(['repair', 'plan', ...flags, '-o', 'json']);
    const digest = plan.data?.['digest'];
    const confirmation = typeof digest === 'string' ? ['--confirm', digest] : [];
    return this.site.type(['repair', ...flags, ...confirmation, '-o', 'json'], killedAfterMs);
  }

  /** Resolves when `verify` is clean. */
  async work(): Promise<void> {
    const { site } = this;
    const isRepairable = await site.isRepairable(this.lane, this.store !== undefined || site.isServing);
    const trimmableTo = await site.trimmableTo(this.lane);
    let answer = await this.repairPatiently();
    const isStandbyStopped = site.services.at(-1)!.running === undefined;
    if (isRepairable && isStandbyStopped && (await site.trimmableTo(this.lane)) > trimmableTo)
      throw new Failure(1, 'a rebuilt node lacks blocks that wait for the standby');
    site.tally.push(isRepairable ? 'lanes need one repair' : 'lanes may need the printed steps');
    for (let steps = 0, hasRepaired = true; ; steps++) {
      if (await this.isClean()) return;
      const detail = `${answer.says} [${answer.steps.map(({ text }) => text).join(' | ')}]`;
      if (hasRepaired && answer.exit === 0) throw new Failure(2, 'repair exits with 0, and damage remains', detail);
      if (isRepairable) throw new Failure(2, `one repair is not enough, and ends with ${answer.code}`, detail);
      if (steps === MAX_STEPS) throw new Failure(2, `the steps go on and on at ${answer.code}`, detail);
      // Just after a stop, no command knows whether the sequencers still run, so it can only advise a wait.
      const step =
        answer.steps.find((one) => this.canTake(one, answer)) ??
        answer.steps.find(({ text }) => WAITS.test(text) && !this.taken.has(`${answer.code} ${text}`));
      if (step === undefined && hasRepaired) throw new Failure(2, `the steps lead nowhere at ${answer.code}`, detail);
      const next = step && (await this.take(step, answer));
      hasRepaired = next === undefined;
      answer = next ?? (await this.repairPatiently());
    }
  }

  private async repairPatiently(): Promise<Answer> {
    const { site } = this;
    for (let retries = 0; ; retries++) {
      const isLocked = (await site.views(this.lane)).some(({ lock }) => lock !== null);
      const answer = await this.repair();
      if (answer.code === 'LOCKS_HELD' && !isLocked && !site.isServing)
        throw new Failure(2, 'LOCKS_HELD, although no lock is held', answer.says);
      // The sequencers may be recovering the lane by themselves.
      const mayPass =
        TRANSIENT.includes(answer.code!) || (answer.code === 'NO_QUORUM' && site.isServing && retries < 2);
      if (!mayPass || retries === MAX_RETRIES) return answer;
      await site.stage.sleep(RETRY_MS);
    }
  }

  /** A block in flight looks like a node that lags, so a running cluster gets a second look. */
  private async isClean(mayRepeat = this.site.isServing): Promise<boolean> {
    const { exit, says } = await this.site.ask(['repair', 'verify', ...this.inLane, '-o', 'json']);
    if (exit === 0) return true;
    this.site.note(`#   seq repair verify: ${says}`);
    if (!mayRepeat) return false;
    await this.site.stage.sleep(RETRY_MS);
    return this.isClean(false);
  }

  private startsSequencers({ step, text }: Step): boolean {
    const action = step.kind === 'advice' ? step.action?.type : undefined;
    return action === 'start-sequencers' || action === 'read-stores' || /(^|: )seq run\b/.test(text);
  }

  private canTake(step: Step, answer: Answer): boolean {
    if (this.startsSequencers(step)) return this.site.services.some(({ running }) => !running);
    if (this.epochDeletedBy(step) !== undefined) return !this.taken.has(step.text);
    const words = this.wordsOf(step);
    // The operator knows which block the clients have got.
    const isRival = words?.some(
      (word) => word.length >= 8 && this.site.rivalHashes.some((one) => one.startsWith(word)),
    );
    return words !== undefined && !isRival && !this.taken.has(`${answer.code} ${step.text}`);
  }

  /** The node whose epoch key the step deletes. */
  private epochDeletedBy({ step }: Step): string | undefined {
    if (step.kind !== 'redis' || step.words.join(' ') !== `del ${keysOf(this.lane).epoch}`) return undefined;
    return [...this.site.listed].find(([, url]) => url === step.url)?.[0];
  }

  /** Undefined if the step is no command of seq that changes something or names further steps. */
  private wordsOf({ step, text }: Step): string[] | undefined {
    const command = step.kind === 'advice' ? step.command : step;
    if (command?.kind !== 'seq' && command?.kind !== 'given') return undefined;
    const line = text.slice(text.lastIndexOf(`seq ${command.command}`));
    if (ONLY_SHOWS.test(line)) return undefined;
    const stores = this.site.services.map(({ dir }) => `--store ${dir}`);
    const given = command.command === 'cluster recover' ? stores.join(' ') : stores[0]!;
    const words = wordsOf(line.replace(/--store <?DIR>?/, given)).slice(1);
    return words.some((word) => /^<?[A-Z-]{2,}>?$/.test(word)) ? undefined : words;
  }

  /** Undefined: the step has no answer, or is the repair itself. */
  private async take(step: Step, shown: Answer): Promise<Answer | undefined> {
    const { site } = this;
    if (this.startsSequencers(step)) {
      site.startAll();
      this.taken.clear();
      await site.stage.sleep(3 * RETRY_MS);
      return undefined;
    }
    const node = this.epochDeletedBy(step);
    if (node !== undefined) {
      site.note(step.text);
      this.taken.add(step.text);
      await site.edit(node, this.lane, { is: 'delete epoch' });
      return shown;
    }
    this.taken.add(`${shown.code} ${step.text}`);
    const words = this.wordsOf(step) ?? wordsOf(step.text).slice(1);
    if (words.join(' ') === ['repair', ...this.inLane].join(' ')) return undefined;
    const answer = await site.type(words);
    if (answer.exit === 0 && words.includes('--confirm')) await site.stage.sleep(site.isServing ? 3 * RETRY_MS : 0);
    return answer;
  }
}
