// The measurements of the client bench. The first product is seq, and every ratio is its result over a peer's.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { interleave } from '../harness/rounds.js';
import { ratioOfRounds, ratioOfTails, rowOf } from '../harness/statistics.js';
import { atLeast, atMost, type Goal, type Measuring } from '../harness/words.js';
import { FULL_ROUNDS, load } from '../support/load.js';
import { DATA, nextKey, sharingSide, warmUp, type Log, type Product } from './product.js';
import type { Seq } from './seq.js';

export interface Writing {
  /** The name for `--only`, and the middle of the ratios' ids. */
  name: string;
  what: string;
  callers: number;
  /** In each call. */
  items: number;
  /** Against the first peer. */
  goal?: Goal;
}

/** Ratios against other products depend on processor and disk more than inner ones do. */
const TOLERANCE = 0.6;
export const LIVE_ITEMS_PER_S = 2000;
const count = (value: number): string => value.toLocaleString('en-US');
const idOf = ({ name }: Product): string => name.split(' ').at(-1)!.toLowerCase();

export async function warmAll(on: Measuring, products: Product[]): Promise<void> {
  for (const product of products) {
    on.say(`${product.name}: warming up`);
    await warmUp(product);
  }
}

export async function writing(on: Measuring, row: Writing, [seq, ...peers]: [Product, ...Product[]]): Promise<void> {
  const sides = [seq, ...peers].map((product) => sharingSide(product, row.callers, row.items));
  await warmAll(on, [seq, ...peers]);
  const measured = await load(sides, { ...on.pick(FULL_ROUNDS, { rounds: 4, windowMs: 700 }), warm: 2, say: on.say });
  on.table({ title: `${row.what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  for (const [at, peer] of peers.entries())
    on.ratio({
      id: `client.${row.name}.${idOf(peer)}`,
      what: `items/s over ${peer.name}, ${row.what}`,
      ...measured.ratio(peer.name, seq.name),
      // Without a goal of its own, the goal is to be no slower.
      goal: (at === 0 ? row.goal : undefined) ?? atLeast(1),
      tolerance: TOLERANCE,
    });
}

/** Both must be empty. */
export async function reading(on: Measuring, seq: Log, peer: Log): Promise<void> {
  const items = on.pick(1_000_000, 100_000);
  for (const product of [seq, peer]) {
    on.say(`${product.name}: putting in ${count(items)} items`);
    await product.fill(items);
  }
  const sides = [seq, peer].map((product) => ({
    name: product.name,
    async work() {
      let seen = 0;
      let bytes = 0;
      const { done } = await product.read('start', (_key, data) => {
        bytes += data.length;
        return (seen += 1) === items;
      });
      await done;
      if (bytes !== items * DATA.length) throw new Error(`${product.name} handed out ${bytes} bytes`);
    },
  }));
  const measured = await interleave(sides, { rounds: 3, perRound: 1, warm: 1, say: on.say });
  on.table({
    title: `reading ${count(items)} items from the start: ms a pass, items a second`,
    unit: 'ms',
    rows: measured.rows.map((row) => ({ ...row, perSecond: row.perSecond! * items })),
  });
  on.ratio({
    id: `client.reading.${idOf(peer)}`,
    what: `items/s over ${peer.name}, reading ${count(items)} items from the start`,
    ...measured.ratio(seq.name, peer.name),
    goal: atLeast(1.5),
    tolerance: TOLERANCE,
  });
}

export async function live(on: Measuring, seq: Log, peer: Log): Promise<void> {
  const warm = 2;
  const rounds = on.pick(10, 4);
  const seconds = on.pick(3, 1);
  await warmAll(on, [seq, peer]);
  const samples = new Map<Log, number[][]>([seq, peer].map((product) => [product, []]));
  for (let round = 0; round < warm + rounds; round += 1)
    for (const product of round % 2 === 0 ? [seq, peer] : [peer, seq]) {
      const delays = await liveRound(product, seconds * LIVE_ITEMS_PER_S);
      if (round >= warm) samples.get(product)!.push(delays);
    }
  const what = `from submit to a live consumer at ${count(LIVE_ITEMS_PER_S)} items/s`;
  const rows = [...samples].map(([{ name }, own]) => rowOf(name, own, 0));
  on.table({ title: what, unit: 'ms', rows });
  const ours = samples.get(seq)!;
  const theirs = samples.get(peer)!;
  for (const [name, ratio, tolerance, most] of [
    ['p50', ratioOfRounds(theirs, ours, 0.5), TOLERANCE, 2.5],
    ['p99', ratioOfTails(theirs, ours, 0.99), 3, 2],
  ] as const)
    on.ratio({
      id: `client.live.${name}`,
      what: `${name} over ${peer.name}, ${what}`,
      ...ratio,
      goal: atMost(most),
      tolerance,
    });
}

/** Items leave by the clock, whether or not earlier ones are answered. Returns the delay of each, in ms. */
export async function liveRound(product: Pick<Log, 'read' | 'submit'>, items: number): Promise<number[]> {
  const sentAt = new Map<string, number>();
  const delays: number[] = [];
  const { done } = await product.read('now', (key) => {
    const at = sentAt.get(key);
    return at !== undefined && delays.push(performance.now() - at) === items;
  });
  await delay(100); // the consumer's connection is not measured
  const calls: Promise<unknown>[] = [];
  for (const startedAt = performance.now(); calls.length < items; await delay(1)) {
    const due = Math.min(items, ((performance.now() - startedAt) * LIVE_ITEMS_PER_S) / 1000);
    while (calls.length < due) {
      const key = nextKey();
      sentAt.set(key, performance.now());
      calls.push(product.submit(key, DATA));
    }
  }
  await Promise.all([...calls, done]);
  return delays;
}

/** `seq` must be empty. Its leader is killed. */
export async function crowd(on: Measuring, { cluster, urls }: Seq): Promise<void> {
  const calls = 100_000;
  const leader = await cluster.waitForLeader();
  const child = spawn(process.execPath, ['bench/client/crowd.mjs', 'dist/index.js', String(calls), ...urls]);
  process.once('exit', () => child.kill('SIGKILL'));
  let output = '';
  let errors = '';
  child.stdout.once('data', () => void cluster.kill(leader));
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const [code] = (await once(child, 'close')) as [number | null];
  if (code !== 0 || errors !== '') throw new Error(`the callers ended with ${code}, and wrote: ${errors.slice(-500)}`);
  const { answered, wrong, epochs, peakMb } = JSON.parse(output.trim().split('\n').at(-1)!) as Record<string, number>;
  if (answered !== calls || wrong !== 0) throw new Error(`${answered} receipts came, and ${wrong} items are misplaced`);
  if (epochs! < 2) throw new Error('the leader was killed only after the last receipt');
  const what = `${count(calls)} calls at once, with kill -9 of the leader`;
  on.figure({
    what: `${what}: receipts, each item once and in order`,
    value: answered,
    unit: '',
    goal: atLeast(calls),
  });
  on.figure({ what: `${what}: peak memory of the process`, value: peakMb!, unit: 'MB', goal: atMost(300) });
  const share = peakMb! / 300;
  on.ratio({
    id: 'client.crowd.memory',
    what: `peak memory over 300 MB, ${what}`,
    value: share,
    low: share,
    high: share,
    goal: atMost(1),
  });
}
