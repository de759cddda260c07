// A fleet whose lanes have real state in the kit: how it restarts, and what one lane's snapshot costs the others.
// `--only` takes `restart`, `rolling` or `snapshot`.
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { SNAPSHOTS_FOLDER } from '../src/core/format/chain/snapshot.js';
import { mapConcurrently } from '../src/core/base/concurrency.js';
import { SequencerClient } from '../src/index.js';
import { laneNames } from '../src/lab/plan.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { timed } from './harness/rounds.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { peakMb } from './support/process.js';

const LIMIT_MS = 600_000;
const BYTES_PER_LOT = 100;
const CALLERS = 8;
/** An item is a number of lots to add. The answer to a query is the time that JSON and a hash of the state take. */
const CATALOGUE = `
import { createHash } from 'node:crypto';
import { serve } from '${pathToFileURL(resolve('dist/app.js')).href}';
serve({
  version: '1',
  initial: () => ({ count: 0, lots: Object.create(null) }),
  apply(state, { text }) {
    for (const end = state.count + Number(text); state.count < end; state.count++) {
      const n = state.count;
      state.lots['lot-' + n] = { title: 'lot ' + n + ' of a catalogue', seller: 'user-' + n, reserve: n, tags: ['art'] };
    }
    return state.count;
  },
  query(state) {
    const began = performance.now();
    createHash('sha256').update(JSON.stringify(state)).digest();
    return performance.now() - began;
  },
});`;
const CHILD = ['--input-type=module', '-e', CATALOGUE];

class Fleet {
  readonly lanes: string[];
  private readonly clients: Map<string, SequencerClient>;
  private keys = 0;

  constructor(
    readonly cluster: PrivateCluster,
    count: number,
  ) {
    const urls = this.names.map((name) => cluster.url(name));
    this.lanes = laneNames(count);
    this.clients = new Map(this.lanes.map((lane) => [lane, new SequencerClient({ urls, lane })]));
  }

  get names(): string[] {
    return this.cluster.sequencers.map(({ name }) => name);
  }

  async add(lane: string, lots: number): Promise<void> {
    const item = { key: `k${++this.keys}`, data: String(lots) };
    const [receipt] = await this.clients.get(lane)!.submit(item, { wait: 'result' });
    if (receipt!.result === undefined) throw new Error(`no result: ${receipt!.resultCode}`);
  }

  async plainMs(lane: string): Promise<number> {
    return (await this.clients.get(lane)!.query(null)).answer as number;
  }

  async snapshot(name: string, lane: string): Promise<void> {
    const { status, body } = await this.cluster.http(name, 'POST', `/v1/lanes/${lane}/snapshots`, {
      limitMs: LIMIT_MS,
    });
    if (status >= 300) throw new Error(`no snapshot of ${lane}: ${body}`);
  }

  async fill(bytes: number): Promise<void> {
    await mapConcurrently(this.lanes, 4, (lane) => this.add(lane, bytes / BYTES_PER_LOT));
    for (const name of this.names) {
      await this.ready(name);
      await mapConcurrently(this.lanes, 8, (lane) => this.snapshot(name, lane));
    }
  }

  async ready(name: string): Promise<void> {
    const isReady = async (): Promise<true | undefined> => {
      const { body } = await this.cluster.http(name, 'GET', '/readyz').catch(() => ({ body: '{}' }));
      return (JSON.parse(body) as { lanes?: { ready: number } }).lanes?.ready === this.lanes.length || undefined;
    };
    await this.cluster.waitFor(`every lane of ${name} is ready`, LIMIT_MS, isReady, 200);
  }

  async restartMs(name: string): Promise<number> {
    await this.cluster.kill(name, 'SIGTERM', LIMIT_MS);
    return timed(() => this.cluster.startProcess(name).then(() => this.ready(name)));
  }

  /** The sum of a counter over all its labels, since the process started. */
  async counted(name: string, metric: string): Promise<number> {
    const { body } = await this.cluster.http(name, 'GET', '/metrics', { limitMs: LIMIT_MS });
    const lines = body.split('\n').filter((line) => line.startsWith(`seq_${metric}_total`));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  close(): void {
    for (const client of this.clients.values()) client.close();
  }
}

async function withFleet(sequencers: number, lanes: number, work: (fleet: Fleet) => Promise<void>): Promise<void> {
  const runArgs = ['--snapshot-every', 'never', '--apply', '--', process.execPath, ...CHILD];
  const timing = { ttlMs: 3000, blockTimeMs: 1000, eager: true };
  const cluster = await PrivateCluster.start({ nodes: 3, persist: 'none', ...timing, sequencers, lanes, runArgs });
  const fleet = new Fleet(cluster, lanes);
  try {
    for (const name of fleet.names) await fleet.ready(name);
    await work(fleet);
  } finally {
    fleet.close();
    await cluster.close();
  }
}

/** How long the child needs for the newest snapshot of every lane, without a sequencer. */
async function ownLoadingMs(store: string): Promise<number> {
  const root = join(store, SNAPSHOTS_FOLDER);
  const opens = readdirSync(root).flatMap((lane) => {
    const id = readdirSync(join(root, lane)).sort().at(-1)!;
    const { height } = JSON.parse(readFileSync(join(root, lane, id, 'manifest.json'), 'utf8')) as { height: number };
    return `${JSON.stringify({ type: 'open', lane, snapshot: { height, path: join(root, lane, id, 'files') } })}\n`;
  });
  const child = spawn(process.execPath, CHILD, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  await lines.next();
  return timed(async () => {
    child.stdin.end(opens.join(''));
    for (const _ of opens)
      if (!/"opened".*"state"/.test(String((await lines.next()).value))) throw new Error('a snapshot did not load');
  });
}

async function restart(on: Measuring, fleet: Fleet, bytes: number): Promise<void> {
  const [name] = fleet.names as [string];
  const { cluster } = fleet;
  const size = `${fleet.lanes.length} lanes × ${bytes / 1000} kB`;
  await fleet.fill(0);
  const emptyMs = await fleet.restartMs(name);
  const emptyMb = peakMb(cluster.pid(name));
  await fleet.fill(bytes);
  const fullMs = await fleet.restartMs(name);
  const grownMb = peakMb(cluster.pid(name)) - emptyMb;
  const failures = await fleet.counted(name, 'producer_failures');
  await cluster.kill(name, 'SIGTERM', LIMIT_MS);
  const loadingMs = await ownLoadingMs(cluster.dataDirectory(name));
  on.figure({ what: `${size}: the start without state`, value: emptyMs, unit: 'ms' });
  on.figure({ what: `${size}: the child's own loading time`, value: loadingMs, unit: 'ms' });
  on.figure({
    what: `${size}: restart → all ready`,
    value: fullMs,
    unit: 'ms',
    goal: atMost(1.5 * loadingMs + emptyMs),
  });
  on.figure({ what: `${size}: failures of the child`, value: failures, unit: '', goal: atMost(0) });
  on.figure({ what: `${size}: the sequencer's peak memory above that without state`, value: grownMb, unit: 'MB' });
}

/** Each caller submits to the lanes in turn while `work` runs. */
async function underLoad(fleet: Fleet, lanes: readonly string[], callers: number, work: () => Promise<void>) {
  const waits: number[] = [];
  const errors: string[] = [];
  let isOver = false;
  let turn = 0;
  const call = async (): Promise<void> => {
    while (!isOver)
      await timed(() => fleet.add(lanes[turn++ % lanes.length]!, 0)).then(
        (ms) => waits.push(ms),
        (error: unknown) => errors.push(String(error)),
      );
  };
  const calling = Array.from({ length: callers }, call);
  await work().finally(() => (isOver = true));
  await Promise.all(calling);
  return { errors, calls: waits.length + errors.length, longestMs: waits.reduce((max, ms) => Math.max(max, ms), 0) };
}

async function rolling(on: Measuring, fleet: Fleet, bytes: number): Promise<void> {
  await fleet.fill(bytes);
  const { errors, calls, longestMs } = await underLoad(fleet, fleet.lanes, CALLERS, async () => {
    for (const name of fleet.names) await fleet.restartMs(name);
  });
  const what = `a rolling restart of 3 processes with ${fleet.lanes.length} lanes × ${bytes / 1000} kB`;
  for (const error of new Set(errors)) on.say(error);
  on.figure({ what: `${what}: failed submissions of ${calls}`, value: errors.length, unit: '', goal: atMost(0) });
  on.figure({ what: `${what}: the longest wait for a result`, value: longestMs, unit: 'ms' });
}

async function snapshot(on: Measuring, fleet: Fleet, bytes: number): Promise<void> {
  const [name] = fleet.names as [string];
  const [large, small] = fleet.lanes as [string, string];
  await fleet.add(large, bytes / BYTES_PER_LOT);
  // The first answer waits for the digest of the new state.
  await fleet.plainMs(large);
  const plainMs = await fleet.plainMs(large);
  const before = await fleet.counted(name, 'stepdowns');
  const { errors, longestMs } = await underLoad(fleet, [small], 1, () => fleet.snapshot(name, large));
  if (errors.length > 0) throw new Error(errors[0]);
  const what = `a snapshot of ${bytes / 1e6} MB`;
  const lost = (await fleet.counted(name, 'stepdowns')) - before;
  on.figure({ what: `${what}: JSON and a hash of that state`, value: plainMs, unit: 'ms' });
  on.figure({ what: `${what}: another lane's longest wait`, value: longestMs, unit: 'ms', goal: atMost(3 * plainMs) });
  on.figure({ what: `${what}: terms lost`, value: lost, unit: '', goal: atMost(0) });
}

export const bench: Bench = {
  title: 'a fleet with application state: restarts, and the snapshot of a large lane',
  limitS: 400,
  async run(on) {
    // prettier-ignore
    const sizes = on.pick<[lanes: number, bytes: number][]>([[100, 3e6], [1000, 3e5]], [[20, 1e6]]);
    for (const [lanes, bytes] of sizes) {
      if (on.wants(`restart ${lanes} lanes`)) await withFleet(1, lanes, (fleet) => restart(on, fleet, bytes));
      if (on.wants(`rolling ${lanes} lanes`)) await withFleet(3, lanes, (fleet) => rolling(on, fleet, bytes));
    }
    if (on.wants('snapshot')) await withFleet(1, 2, (fleet) => snapshot(on, fleet, on.pick(30e6, 10e6)));
  },
};
