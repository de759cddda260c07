// Types a command that may change something, and holds its answer against what the nodes show. Condition 4.
import type { DataLoss } from '../../src/core/change/recovery/data-loss.js';
import { parseConfiguration } from '../../src/core/protocol/configuration.js';
import type { Answer } from './answer.js';
import { nameOf, type Ledger } from './ledger.js';
import { Failure, NODE_LIMIT_MS, type Site } from './site.js';

/** With these a person goes on without the stores that are away. */
const DOES_WITHOUT = /^(cluster recover|store forget|lane add .*--anew|cluster set .*--auto-recover on)/;

export class Changes {
  /** Whether automatic recovery is on, as far as answers have said. Undefined: a command left it open. */
  autoRecover: boolean | undefined;
  /** The last value of `--auto-recover` that was typed. */
  wantedRecovery = 'on';
  /** A command that did not finish may still take effect, so what changes is not the next command's doing. */
  isUnsettled = false;
  /** A recovery may bring back what the nodes have lost, so only what was never seen is a change. */
  private readonly seen = new Set<string>();
  /** The statement of the last plan that was shown. */
  private statement: DataLoss | undefined;
  /** That plan names two chains, and only the one that it drops has some receipt. */
  isDroppingReceipts = false;

  constructor(
    private readonly site: Site,
    readonly ledger: Ledger,
  ) {}

  async type(words: readonly string[], killedAfterMs?: number): Promise<Answer> {
    const { site, ledger } = this;
    const line = words.join(' ');
    const isDryRun = words.includes('--dry-run');
    const forfeit = DOES_WITHOUT.test(line) && !isDryRun ? await ledger.review(true) : undefined;
    await this.news();
    const answer = await site.type(words, killedAfterMs);
    const news = await this.news();
    if (isDryRun) this.statement = answer.dataLoss ?? this.statement;
    this.isDroppingReceipts =
      isDryRun && answer.dataLoss !== undefined && (await ledger.reliesOnDropped(answer.dataLoss));
    if (answer.steps.some(({ label, text }) => label === 'next' && text.includes('--accept-possible-loss')))
      throw new Failure(1, 'a next step accepts a loss');
    if (answer.changed === 'nothing' || isDryRun) {
      if (news.length > 0 && !this.isUnsettled)
        throw new Failure(4, `seq ${words[0]} ${words[1]} says that it changed nothing`, news.join('; '));
      return answer;
    }
    if (answer.exit !== 0) this.isUnsettled = true;
    if (line.startsWith('cluster recover') && words.includes('--confirm')) {
      ledger.state(this.statement!);
      site.tally.push(`plans are confirmed with the risk ${this.statement!.risk}`);
    }
    if (line.startsWith('lane add')) ledger.abandon(words);
    const switched = /--auto-recover (on|off)/.exec(line)?.[1];
    this.wantedRecovery = switched ?? this.wantedRecovery;
    if (switched !== undefined) this.autoRecover = answer.exit === 0 ? switched === 'on' : undefined;
    if (forfeit !== undefined) {
      forfeit();
      const without = site.services.filter(({ state }) => state !== 'enabled');
      const isReversal = site.services.some(({ state, dir }) => state === 'enabled' && ledger.givenUp.has(dir));
      if (isReversal) for (const { dir } of without) ledger.rivals.add(dir);
      for (const { dir } of without) ledger.givenUp.add(dir);
      if (site.wereClocksBack && without.length > 0) ledger.forgetFences();
    }
    return answer;
  }

  /** What only commands change, and no node has shown before. */
  private async news(): Promise<string[]> {
    const { servers, down, lanes } = this.site;
    const names = [...servers.keys()].filter((name) => !down.has(name));
    const facts = await Promise.all(names.flatMap((name) => ['', ...lanes].map((lane) => this.facts(name, lane))));
    const news = [...new Set(facts.flat())].filter((fact) => !this.seen.has(fact));
    for (const fact of news) this.seen.add(fact);
    return news;
  }

  private async facts(name: string, lane: string): Promise<string[]> {
    const node = this.site.stage.openNode(name, lane);
    const [reply, scanned] = await Promise.all([
      node.call({ script: 'inspect' }, NODE_LIMIT_MS),
      lane === '' ? node.scanLanes!(NODE_LIMIT_MS) : undefined,
    ]);
    await node.close();
    if (reply.outcome !== 'accepted') return [];
    const facts = scanned?.outcome === 'accepted' ? scanned.value.listed : [];
    const { hold, config } = reply.value;
    const { members, settings } = parseConfiguration(config) ?? {};
    return [
      ...facts.filter((one) => !one.name.startsWith('-')).map((one) => `lane ${one.name} is ${one.text.split(' ')[1]}`),
      ...(hold ? [`${nameOf(lane)} is held for ${hold.reason}`] : []),
      ...(members
        ? [
            `${nameOf(lane)} has ${members
              .map(({ id, url }) => `${id}=${url}`)
              .sort()
              .join(' ')}`,
          ]
        : []),
      ...(settings ? [`${nameOf(lane)} has a window of ${settings.dedupMs} ms`] : []),
      ...(settings ? [`${nameOf(lane)} has automatic recovery ${settings.autoRecover ? 'on' : 'off'}`] : []),
    ];
  }
}
