// One group and three groups get the same items through the balancer, while the child is the bottleneck.
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { using } from '../client/product.js';
import { atLeast, atMost, type Measuring } from '../harness/words.js';
import { exactCpuMs } from '../support/process.js';
import { LANES, startBalancedFleet, submit, type BalancedFleet } from './balanced-fleet.js';

const ITEM_MS = 40;
const ITEM_BYTES = 100;
/** Large enough for the items to outweigh the fixed size of a store. They come first, so they also warm the code up. */
const LARGE_ITEM_BYTES = 32 * 1024;

type Throughput = Record<'rate' | 'cpuMs', number>;
/** `applied` and `storedMb` are those of the process with the most. */
type Measured = Throughput & Record<'largeRate' | 'applied' | 'storedMb', number>;

/** Each lane has one caller, which waits for each result. */
async function runLoad(fleet: BalancedFleet, itemsPerLane: number, itemBytes: number): Promise<Throughput> {
  const { cluster, url, running } = fleet;
  const data = randomBytes(itemBytes / 2).toString('hex');
  const pids = [...cluster.nodes.map(({ name }) => name), ...running()].map((name) => cluster.pid(name));
  const totalCpuMs = (): number => pids.reduce((sum, pid) => sum + exactCpuMs(pid), 0);
  const cpuBeforeMs = totalCpuMs();
  const startedAt = performance.now();
  await Promise.all(
    LANES.map(async (lane) => {
      for (let item = 0; item < itemsPerLane; item++) {
        const failure = await submit(url, lane, `${itemBytes}-${item}`, data);
        if (failure !== '') throw new Error(`${lane}: ${failure}`);
      }
    }),
  );
  const rate = (1000 * LANES.length * itemsPerLane) / (performance.now() - startedAt);
  const cpuMs = (totalCpuMs() - cpuBeforeMs) / (LANES.length * itemsPerLane);
  return { rate, cpuMs };
}

async function measure(on: Measuring, fleet: BalancedFleet): Promise<Measured> {
  const { cluster, running } = fleet;
  const large = await runLoad(fleet, on.pick(10, 5), LARGE_ITEM_BYTES);
  const small = await runLoad(fleet, on.pick(20, 10), ITEM_BYTES);
  const stores = running().map((name) => cluster.dataDirectory(name));
  // A clean stop checkpoints the write-ahead log.
  await Promise.all(running().map((name) => cluster.kill(name, 'SIGTERM', 60_000)));
  const applied = stores.map((store) => Number(readFileSync(join(store, '../applied'), 'utf8')));
  return {
    ...small,
    largeRate: large.rate,
    applied: Math.max(...applied),
    storedMb: Math.max(...stores.map(diskUsageMb)),
  };
}

function diskUsageMb(directory: string): number {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return files.reduce((sum, file) => sum + 512 * statSync(join(directory, file)).blocks, 0) / 2 ** 20;
}

export async function compareCapacity(on: Measuring, haproxy: string): Promise<void> {
  const child = [resolve('bench/scale-out/sleeping-child.mjs'), String(ITEM_MS)];
  const run = (groups: number): Promise<Measured> =>
    using(startBalancedFleet(haproxy, groups, child), (fleet) => measure(on, fleet));
  const one = await run(1);
  const three = await run(3);
  const rows = [
    ['rate', `${LANES.length} lanes, ${ITEM_MS} ms per item: results`, 'items/s', atLeast(2.6)],
    ['cpuMs', 'CPU time of sequencers and Redis per item', 'ms', undefined],
    ['largeRate', 'results for items of 32 KiB, just after the start', 'items/s', undefined],
    ['applied', 'items applied per process', '', atMost(0.4)],
    ['storedMb', 'stored per process', 'MB', atMost(0.4)],
  ] as const;
  for (const [field, what, unit, goal] of rows) {
    on.figure({ what: `${what}, one group`, value: one[field], unit });
    on.figure({ what: `${what}, three groups`, value: three[field], unit });
    on.figure({ what: `${what}, three groups over one`, value: three[field] / one[field], unit: '×', goal });
  }
}
