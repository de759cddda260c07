// examples/lanes-to-postgres.mjs follows a fleet of two groups while lanes are created, removed and moved, and while
// sequencers and the consumer itself are killed. Its table has no unique key, so a duplicate would show.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { SequencerClient } from '../../../src/index.js';
import { laneNames } from '../../../src/lab/plan.js';
import { withLab, type Lab } from '../lab.js';
import { eventually, until } from '../patience.js';
import { startPostgres, type Postgres } from '../servers/postgres.js';
import { newHome, root } from '../spawn-seq.js';

export const CONSUMER = join(root, 'examples/lanes-to-postgres.mjs');
const TOKEN = 'projection-token';
const CALLERS = 32;
const TIMEOUT_MS = 600_000;

async function forEachLane(lanes: Iterable<string>, work: (lane: string) => Promise<unknown>): Promise<void> {
  const left = [...lanes];
  const caller = async (): Promise<void> => {
    while (left.length > 0) await work(left.pop()!);
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

class Application {
  readonly client: SequencerClient;
  readonly open = new Set<string>();
  readonly removed: string[] = [];
  /** The acknowledged keys of each lane, in order. */
  readonly keys: Record<string, string[]> = {};

  constructor(urls: string[]) {
    this.client = new SequencerClient({ urls, token: TOKEN, giveUpMs: TIMEOUT_MS });
    onTestFinished(() => this.client.close());
  }

  write(lanes: Iterable<string> = this.open): Promise<void> {
    return forEachLane(lanes, async (lane) => {
      const keys = (this.keys[lane] ??= []);
      const added = [0, 1].map((at) => `it's ${keys.length + at}`);
      await Promise.all(added.map((key) => this.client.lane(lane).submit({ key, data: `${lane} ${key}` })));
      keys.push(...added);
    });
  }

  async create(lanes: readonly string[]): Promise<void> {
    await forEachLane(lanes, (lane) => this.client.addLane(lane));
    await this.write(lanes);
    for (const lane of lanes) this.open.add(lane);
  }

  /** The last items are written just before the removal. */
  async remove(lanes: readonly string[]): Promise<void> {
    for (const lane of lanes) this.open.delete(lane);
    await forEachLane(lanes, (lane) => this.write([lane]).then(() => this.client.removeLane(lane)));
    this.removed.push(...lanes);
  }

  async lanesOf(group: string): Promise<string[]> {
    const lanes: string[] = [];
    for await (const listed of this.client.lanes('tile-*')) if (listed.group === group) lanes.push(listed.lane);
    return lanes;
  }
}

class Consumer {
  #child: ChildProcess | undefined;
  #errors = '';

  constructor(
    private readonly urls: string[],
    private readonly postgres: Postgres,
  ) {
    onTestFinished(() => void this.#child?.kill('SIGKILL'));
  }

  start(): void {
    const env = { ...this.postgres.env, SEQ_URLS: this.urls.join(), SEQ_TOKEN: TOKEN };
    this.#child = spawn(process.execPath, [CONSUMER, 'tile-*'], { env });
    this.#child.stderr!.on('data', (text) => (this.#errors += String(text)));
  }

  async count(): Promise<number> {
    expect(this.#child!.exitCode, this.#errors).toBeNull();
    return Number((await this.postgres.query('SELECT count(*) FROM lane_items').catch(() => ['0']))[0]);
  }

  /** Kills it as soon as it has committed more rows, which is in the middle of the work. */
  async killDuring(work: () => Promise<unknown>): Promise<void> {
    const before = await this.count();
    const killed = until('more rows', async () => (await this.count()) > before, TIMEOUT_MS).then(() => {
      this.#child!.kill('SIGKILL');
      return once(this.#child!, 'exit');
    });
    await Promise.all([work(), killed]);
  }
}

async function project(lab: Lab, postgres: Postgres, size: number): Promise<void> {
  // A test that times out never leaves `withLab`.
  onTestFinished(() => lab.close());
  const urls = lab.sequencers.map(({ name }) => lab.url(name));
  const application = new Application(urls);
  const consumer = new Consumer(urls, postgres);
  const command = (...args: string[]): Promise<unknown> =>
    eventually(() => lab.ask([...args, '--node-timeout', '2s', '--timeout', `${TIMEOUT_MS}ms`], TIMEOUT_MS));
  const awaitReady = (url: string): Promise<boolean> =>
    until(
      `${url} is ready`,
      async () => (await fetch(`${url}/readyz`, { headers: { authorization: `Bearer ${TOKEN}` } })).ok,
      TIMEOUT_MS,
    );
  const tenth = Math.ceil(size / 10);
  const named = (prefix: string): string[] => laneNames(tenth).map((name) => name.replace('-', `-${prefix}-`));

  await Promise.all(urls.map(awaitReady));
  await command('lane', 'add', ...laneNames(size));
  for (const lane of laneNames(size)) application.open.add(lane);
  consumer.start();
  await consumer.killDuring(() => application.write());

  // The consumer never sees these lanes open.
  await application.create(named('brief'));
  await application.remove([...named('brief'), ...laneNames(tenth)]);
  consumer.start();

  const first = await application.lanesOf('group-1');
  const second = await application.lanesOf('group-2');
  expect(Math.min(first.length, second.length)).toBeGreaterThan(tenth);
  const moved = first.slice(0, tenth);
  await Promise.all([
    application.write(),
    application.create(named('late')),
    command('lane', 'move', ...moved, '--to', 'group-2', '--across-groups'),
  ]);

  // One process of each group, including the one at the consumer's first address.
  const victims = ['seq-a', 'seq-c'];
  await Promise.all([application.write(), ...victims.map((name) => lab.kill(name))]);
  await Promise.all(victims.map((name) => lab.startProcess(name)));
  await consumer.killDuring(() => application.remove(moved.slice(0, 2)).then(() => application.write()));
  consumer.start();
  await application.write();

  const total = Object.values(application.keys).flat().length;
  await until(`${total} rows`, async () => (await consumer.count()) >= total, TIMEOUT_MS);
  await eventually(async () => {
    const saved = await postgres.query('SELECT lane FROM lane_cursors');
    expect(application.removed.filter((lane) => saved.includes(lane))).toEqual([]);
  });
  const copied: Record<string, string[]> = {};
  for (const row of await postgres.query("SELECT lane, key, convert_from(data, 'UTF8') FROM lane_items ORDER BY id")) {
    const [lane, key, data] = row.split('|') as [string, string, string];
    (copied[lane] ??= []).push(data === `${lane} ${key}` ? key : row);
  }
  expect(copied).toEqual(application.keys);
}

/** `size`: the number of lanes at the start. */
export async function checkProjection(size: number, ttlMs: number): Promise<void> {
  const postgres = await startPostgres();
  onTestFinished(() => postgres.stop());
  const tokens = join(newHome(), 'tokens');
  writeFileSync(tokens, `${TOKEN} submit,read,metrics,lanes:tile-*\n`, { mode: 0o600 });
  const runArgs = ['--http-token-file', tokens, '--node-timeout', '2s'];
  const fleet = { sequencers: 4, groups: 2, lanes: 1, eager: true, ttlMs, blockTimeMs: 1000, runArgs };
  await withLab(fleet, (lab) => project(lab, postgres, size));
}
