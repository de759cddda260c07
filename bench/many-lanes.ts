// What does an application with a thousand lanes get through one client, beside JetStream with one stream, a subject
// for each lane and a wildcard consumer? `npm run bench -- release` has the rates of a single lane. BENCH_LANES sets
// another number of lanes.
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { laneNames } from '../src/lab/plan.js';
import { startJetStream } from './client/jetstream.js';
import { DATA, nextKey, sharingSide, using, type Log } from './client/product.js';
import { interleave, type Side } from './harness/rounds.js';
import { rowOf } from './harness/statistics.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { startFleet, type Fleet } from './many-lanes/fleet.js';
import { load } from './support/load.js';
import { findProgram } from './support/peer.js';
import { peakMb } from './support/process.js';
import { runNode } from './support/program.js';

const ITEMS_PER_LANE = 100;
const CALLS_IN_FLIGHT = 8;
const CALLERS = 64;
const LIVE_ITEMS_PER_S = 50;

type Product = Omit<Log, 'fill'>;
type Costs = Record<'catch-up time' | "consumer's peak memory" | "sequencers' peak memory", number>;

async function runFootprint(fleet: Fleet, role: 'consume' | 'call', count: number) {
  const args = ['bench/many-lanes/footprint.mjs', resolve('dist/index.js'), role, String(count), ...fleet.urls];
  const { code, output, errors } = await runNode(args);
  if (code !== 0) throw new Error(`the client ended with ${code}: ${errors}`);
  return JSON.parse(output) as { connections: number; peakMb: number };
}

function catchUpSide(product: Product, items: number): Side {
  const work = async (): Promise<void> => {
    let seen = 0;
    await (
      await product.read('start', () => (seen += 1) === items)
    ).done;
  };
  return { name: product.name, work };
}

async function measureSize(on: Measuring, fleet: Fleet, lanes: number, peer?: Log): Promise<Costs> {
  const items = lanes * ITEMS_PER_LANE;
  const size = `${lanes.toLocaleString('en-US')} lanes`;
  on.say(`filling ${size}`);
  await fleet.growTo(lanes, ITEMS_PER_LANE);
  await peer?.fill(items);
  const sides = [fleet, ...(peer ? [peer] : [])].map((product) => catchUpSide(product, items));
  const measured = await interleave(sides, { rounds: 3, perRound: 1, warm: 1, say: on.say });
  const rows = measured.rows.map((row) => ({ ...row, perSecond: row.perSecond! * items }));
  on.table({ title: `catching up on ${size} of ${ITEMS_PER_LANE} items: ms a pass, items a second`, unit: 'ms', rows });
  if (peer) {
    const { value } = measured.ratio(fleet.name, peer.name);
    on.figure({ what: `catch-up rate over ${peer.name}`, value, unit: '×', goal: atLeast(1) });
  }
  const consumer = await runFootprint(fleet, 'consume', items);
  const caller = await runFootprint(fleet, 'call', CALLS_IN_FLIGHT);
  const what = `${size}: connections to one process,`;
  on.figure({ what: `${what} consumer`, value: consumer.connections, unit: '', goal: atMost(2) });
  on.figure({ what: `${what} ${CALLS_IN_FLIGHT} calls in flight`, value: caller.connections, unit: '' });
  const { cluster } = fleet;
  const sequencersMb = cluster.sequencers.reduce((sum, { name }) => sum + peakMb(cluster.pid(name)), 0);
  on.figure({ what: `${size}: peak memory of the consumer`, value: consumer.peakMb, unit: 'MB' });
  on.figure({ what: `${size}: peak memory of the four sequencers`, value: sequencersMb, unit: 'MB' });
  return {
    'catch-up time': rows[0]!.p50,
    "consumer's peak memory": consumer.peakMb,
    "sequencers' peak memory": sequencersMb,
  };
}

/** Items leave by the clock. The consumer has caught up before, and the first second only warms up. */
async function liveDelays(product: Product, backlog: number, seconds: number): Promise<number[]> {
  const count = (1 + seconds) * LIVE_ITEMS_PER_S;
  const sentAt = new Map<string, number>();
  const delays: number[] = [];
  let seen = 0;
  const { done } = await product.read('start', (key) => {
    seen += 1;
    return sentAt.has(key) && delays.push(performance.now() - sentAt.get(key)!) === count;
  });
  while (seen < backlog) await Promise.race([done, delay(100)]);
  const calls: Promise<unknown>[] = [];
  for (const startedAt = performance.now(); calls.length < count; await delay(1))
    while (calls.length < Math.min(count, ((performance.now() - startedAt) * LIVE_ITEMS_PER_S) / 1000)) {
      const key = nextKey();
      sentAt.set(key, performance.now());
      calls.push(product.submit(key, DATA));
    }
  await Promise.all([...calls, done]);
  return delays.slice(LIVE_ITEMS_PER_S);
}

async function compare(on: Measuring, fleet: Fleet, peer: Log | undefined, lanes: number): Promise<void> {
  const few = await measureSize(on, fleet, Math.ceil(lanes / 10));
  const many = await measureSize(on, fleet, lanes, peer);
  for (const cost of Object.keys(few) as (keyof Costs)[])
    on.figure({ what: `ten times the lanes: ${cost}`, value: many[cost] / few[cost], unit: '×', goal: atMost(12) });

  const products: Product[] = peer ? [fleet, peer] : [fleet];
  for (const product of products) {
    const { p50, p99 } = rowOf(product.name, [await liveDelays(product, lanes * ITEMS_PER_LANE, on.pick(10, 1))], 0);
    for (const [name, value] of Object.entries({ p50, p99 }))
      on.figure({ what: `live delay at ${LIVE_ITEMS_PER_S} items/s, ${product.name}, ${name}`, value, unit: 'ms' });
  }

  const sides = products.map((product) => sharingSide(product, CALLERS));
  const measured = await load(sides, { rounds: on.pick(5, 2), windowMs: on.pick(1500, 500), warm: 2, say: on.say });
  const what = `${CALLERS} callers with a lane each, one client`;
  on.table({ title: `${what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  if (peer)
    on.figure({
      what: `${what}: items/s over ${peer.name}`,
      value: measured.ratio(peer.name, fleet.name).value,
      unit: '×',
    });
}

export const bench: Bench = {
  title: 'many lanes through one client and one feed, against JetStream',
  limitS: 300,
  fullLimitS: 600,
  async run(on) {
    const lanes = Number(process.env['BENCH_LANES'] ?? on.pick(1000, 200));
    on.figure({ what: 'lanes', value: lanes, unit: '' });
    const { path, why } = findProgram('nats-server', 'nats-server');
    if (path === null) on.skip(`JetStream: ${why}`);
    await using(startFleet(), (fleet) =>
      path === null
        ? compare(on, fleet, undefined, lanes)
        : using(startJetStream(path, 1, laneNames(lanes)), (peer) => compare(on, fleet, peer, lanes)),
    );
  },
};
