// Three sequencers under keyed load on the rehearsal's stage, and what the stories of cordons do to them.
import assert from 'node:assert/strict';
import { DEFAULT_TIMING } from '../../../src/core/timings/config.js';
import { sequencerOf } from '../../../src/core/protocol/types.js';
import type { Answer } from '../../rehearsal/answer.js';
import { ScriptedSite } from '../../rehearsal/scripted.js';
import type { Service } from '../../rehearsal/site.js';

export const LEASE_MS: number = DEFAULT_TIMING.ttlMs;
const THINK_MS = 300;

export class CordonSite extends ScriptedSite {
  /** More flags of `seq run`, by id. */
  readonly flags = new Map<string, string[]>();

  async setUp(): Promise<void> {
    const { lanes, ownLanes, sequencers, autoRecover } = this.deployment;
    for (const id of ['r1', 'r2', 'r3']) this.listed.set(id, await this.startServer(id));
    await this.succeed('cluster', 'init', ...(autoRecover ? [] : ['--no-auto-recover']));
    if (lanes.length > 0) await this.succeed('lane', 'add', ...lanes);
    for (const lane of ownLanes) await this.succeed('cluster', 'init', '--lane', lane);
    this.lanes = [...lanes, ...ownLanes];
    for (const [at, duty] of sequencers.entries()) await this.add(duty, 'abc'[at % 3]);
    this.startAll();
    await this.settle();
  }

  override runWords(service: Service): string[] {
    return [...super.runWords(service), ...(this.flags.get(service.id) ?? [])];
  }

  /** Long enough for a failover, and for the heartbeats to show it. */
  async settle(): Promise<void> {
    for (const lane of this.servedLanes()) await this.commit(lane);
    await this.stage.sleep(2 * LEASE_MS);
  }

  /** The ids that hold a lock in one of these lanes, joined in order. */
  async leaders(lanes = this.servedLanes()): Promise<string> {
    const views = (await Promise.all(lanes.map((lane) => this.views(lane)))).flat();
    return [...new Set(views.flatMap(({ lock }) => (lock ? sequencerOf(lock.owner) : [])))].sort().join('');
  }

  /** The leader of each term, newest first. */
  async termLeaders(...flags: string[]): Promise<string> {
    const terms = (await this.succeed('history', ...flags)).data!['terms'] as { leader: string }[];
    return terms.map(({ leader }) => leader).join('');
  }

  processesOf(ids: string): Service[] {
    return this.services.filter(({ id }) => ids.includes(id));
  }

  async stop(ids: string, signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    await Promise.all(this.processesOf(ids).map((service) => this.end(service, signal)));
  }

  async cordon(id: string, ...flags: string[]): Promise<Record<string, unknown>> {
    return (await this.succeed('cordon', id, '--yes', ...flags)).data!;
  }

  async expectRefusal(code: string, line: string): Promise<Answer> {
    const answer = await this.type([...line.split(' '), '-o', 'json']);
    assert.deepEqual([answer.code, answer.changed], [code, 'nothing'], `${line}: ${answer.text}`);
    return answer;
  }

  /** The ids that `seq status` shows as cordoned, joined in order. */
  async cordoned(): Promise<string> {
    const [lane] = this.servedLanes();
    const { data } = await this.succeed('status', ...(lane ? ['--lane', lane] : []));
    const rows = data!['sequencers'] as { id: string; cordoned?: object }[];
    return rows.flatMap(({ id, cordoned }) => (cordoned ? id : [])).join('');
  }

  /** Submits to every lane during `work`, and returns the longest time between two receipts of a lane. */
  async longestGapMs(work: () => Promise<unknown>): Promise<number> {
    let isOver = false;
    let longest = 0;
    const submit = async (lane: string): Promise<void> => {
      while (!isOver) {
        const lastAt = this.stage.now();
        await this.stage.sleep(THINK_MS);
        assert(await this.ledger.submit(lane, 20 * LEASE_MS), `${lane} does not commit`);
        longest = Math.max(longest, this.stage.now() - lastAt);
      }
    };
    await Promise.all([...this.servedLanes().map(submit), work().finally(() => (isOver = true))]);
    return longest;
  }
}
