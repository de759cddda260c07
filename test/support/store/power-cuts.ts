// Power cuts on real processes: every server and sequencer is killed at once under keyed load, and started again.
// Nobody types a command, and the clients and consumers are the same objects from first to last.
import { deepStrictEqual } from 'node:assert';
import { SequencerClient } from '../../../src/index.js';
import { laneNames } from '../../../src/lab/plan.js';
import type { Lab } from '../lab.js';
import { until } from '../patience.js';

/** One client that submits keyed items to one lane all the time, and reads them back. */
export class LaneLoad {
  private readonly client: SequencerClient;
  private readonly receipts: string[] = [];
  private readonly read: string[] = [];
  private readonly over = new AbortController();
  private readonly submitting: Promise<void>;
  private failure: unknown;
  private submits = true;

  constructor(lab: Lab, lane?: string) {
    const urls = lab.sequencers.map(({ name }) => lab.url(name));
    this.client = new SequencerClient({ urls, giveUpMs: Infinity, ...(lane && { lane }) });
    const failed = (error: unknown): void => void (this.failure ??= error);
    this.submitting = this.submit().catch(failed);
    this.consume().catch(failed);
  }

  get count(): number {
    if (this.failure) throw this.failure;
    return this.receipts.length;
  }

  /** Two, because one may have been on its way. */
  async goesOn(): Promise<void> {
    const goal = this.count + 2;
    await until('two more receipts', async () => this.count >= goal || undefined);
  }

  /** The consumer got every item once, where its receipt says. Returns their number. */
  async stopAndCheck(): Promise<number> {
    this.submits = false;
    await this.submitting;
    await until('the consumer to catch up', async () => this.read.length >= this.count || undefined);
    this.stop();
    deepStrictEqual(this.read, this.receipts);
    return this.receipts.length;
  }

  stop(): void {
    this.over.abort();
    this.client.close();
  }

  private async submit(): Promise<void> {
    for (let count = 0; this.submits; count++) {
      const key = `key-${count}`;
      const [receipt] = await this.client.submit([{ key, data: key }], { signal: this.over.signal });
      this.receipts.push(`${key} ${receipt!.height}.${receipt!.index}`);
    }
  }

  private async consume(): Promise<void> {
    for await (const { key, height, index } of this.client.followItems({ signal: this.over.signal }))
      this.read.push(`${key} ${height}.${index}`);
  }
}

export async function cutPower(lab: Lab): Promise<void> {
  await Promise.all(lab.places.map(({ name }) => lab.kill(name)));
}

/** Resolves when the last process answers. */
export async function powerOn(lab: Lab, except: readonly string[] = []): Promise<void> {
  await Promise.all(lab.places.flatMap(({ name }) => (except.includes(name) ? [] : lab.startProcess(name))));
}

/** For each round, the ms from the return of the last process until every lane is led and every client has receipts. */
export async function powerCuts(lab: Lab, rounds: number): Promise<{ backMs: number[]; items: number }> {
  const lanes = laneNames(lab.settings.lanes ?? 0);
  const loads = (lanes.length === 0 ? [undefined] : lanes.slice(0, 2)).map((lane) => new LaneLoad(lab, lane));
  // The leaders are counted last, because each question takes processor time from the recovery.
  const isBack = () => Promise.all(loads.map((load) => load.goesOn())).then(() => allLed(lab, lanes.length));
  const backMs: number[] = [];
  try {
    await isBack();
    await allOnRoster(lab);
    for (let round = 0; round < rounds; round++) {
      await cutPower(lab);
      await powerOn(lab);
      const startedAt = performance.now();
      await isBack();
      backMs.push(Math.round(performance.now() - startedAt));
    }
    const counts = await Promise.all(loads.map((load) => load.stopAndCheck()));
    return { backMs, items: counts.reduce((sum, count) => sum + count) };
  } finally {
    for (const load of loads) load.stop();
  }
}

export async function allOnRoster(lab: Lab): Promise<void> {
  for (const { name } of lab.sequencers) await lab.waitForLog(name, /store is registered/, { timeoutMs: 120_000 });
}

async function allLed(lab: Lab, lanes: number): Promise<void> {
  const ledBy = async ({ name }: { name: string }): Promise<number> =>
    ((await (await fetch(`${lab.url(name)}/leader`)).json()) as { lanes: { led: number } }).lanes.led;
  const led = async () => (await Promise.all(lab.sequencers.map(ledBy))).reduce((sum, count) => sum + count);
  if (lanes > 0) await until('a leader in every lane', async () => (await led()) >= lanes || undefined);
}
