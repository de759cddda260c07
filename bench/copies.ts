// What do the blocks cost that the nodes retain for a stopped standby, and do they save its receipts? All cases run
// real processes with the default retention (docs/PROTOCOL.md section 6). The short form has a cap of 1 MiB.
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { openStoreReader } from '../src/adapters/store/lmdb-reader.js';
import { keysOf } from '../src/core/format/chain/items.js';
import { mapConcurrently } from '../src/core/base/concurrency.js';
import { SequencerClient } from '../src/index.js';
import { laneNames } from '../src/lab/plan.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { nowAndThen } from './harness/progress.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, submitClient } from './support/load.js';
import { REFILLED_NODE, startEmpty, watchFilling } from './support/refill.js';

const BLOCKS_PER_S = 200;
const ORDINARY_BLOCKS = 1000;
const ITEM = itemsBody(1, 40);
const TIMEOUT_MS = 300_000;
const LANES_AT_ONCE = 50;
/** Filling every lane takes a million blocks, and about 500 MB on each node. */
const BUSY_LANES = Number(process.env['BENCH_BUSY_LANES'] ?? Infinity);

interface Pair {
  cluster: PrivateCluster;
  leader: string;
  standby: string;
  /** A node that no case restarts. */
  node: Redis;
}

export const bench: Bench = {
  title: 'the nodes retain blocks for a stopped standby: its takeover, a re-admission, and their memory',
  limitS: 400,
  fullLimitS: 3600,
  async run(on) {
    const lanes = laneNames(on.pick(1000, 2));
    if (on.wants('outage')) await withStoppedStandby(on, [], (pair) => measureOutage(on, pair));
    if (on.wants('readmission')) await withStoppedStandby(on, [], (pair) => measureReadmission(on, pair));
    if (on.wants('lanes')) await withStoppedStandby(on, lanes, (pair) => measureLanes(on, pair, lanes));
  },
};

function capBytes(on: Measuring): number {
  return on.pick(32, 1) * 2 ** 20;
}

async function withStoppedStandby(on: Measuring, lanes: string[], use: (pair: Pair) => Promise<void>): Promise<void> {
  const cluster = await PrivateCluster.start({
    nodes: 3,
    sequencers: 2,
    persist: 'none',
    ttlMs: 10_000,
    blockTimeMs: 1000,
    eager: true,
    // Above half of a limit, the leader would retain nothing extra.
    redisLines: ['maxmemory 0'],
    runArgs: ['--retain-uncopied', `${capBytes(on)}B`],
    ...(lanes.length > 0 && { lanes: lanes.length }),
  });
  const node = new Redis(cluster.port('r1'), '127.0.0.1', { protocol: 2 });
  try {
    const leader = lanes.length > 0 ? 'seq-a' : await cluster.waitForLeader();
    const standby = leader === 'seq-a' ? 'seq-b' : 'seq-a';
    const wait = ['wait', '--timeout', '5m', '--node-timeout', '2s', ...(lanes.length > 0 ? ['--lanes', '*'] : [])];
    await cluster.ask([...wait, '--for', lanes.length > 0 ? 'healthy' : `follower=${standby}`], TIMEOUT_MS);
    await cluster.kill(standby, 'SIGTERM', TIMEOUT_MS);
    await use({ cluster, leader, standby, node });
  } finally {
    node.disconnect();
    await cluster.close();
  }
}

async function measureOutage(on: Measuring, { cluster, leader, standby, node }: Pair): Promise<void> {
  const blocks = on.pick(240, 6) * BLOCKS_PER_S;
  const say = nowAndThen(on.say);
  const client = new SequencerClient({ urls: [cluster.url(leader)] });
  const receipts = new Map<string, number>();
  const startedAt = performance.now();
  await sendPaced(
    () => receipts.size < blocks,
    async () => {
      const key = `order-${receipts.size}`;
      receipts.set(key, (await client.submit([{ key, data: key }]))[0]!.height);
      say(`${receipts.size} of ${blocks} blocks`);
    },
  ).finally(() => client.close());
  const seconds = (performance.now() - startedAt) / 1000;
  on.figure({ what: 'the outage of the standby', value: seconds, unit: 's' });
  on.figure({ what: 'blocks in that time', value: blocks / seconds, unit: '1/s', goal: atLeast(0.99 * BLOCKS_PER_S) });
  on.figure({ what: 'memory of a node at its end', value: await usedMegabytes(node), unit: 'MB' });

  await cluster.kill(leader);
  cluster.removeData(leader);
  const killedAt = performance.now();
  await cluster.startProcess(standby);
  await cluster.waitForLeader(TIMEOUT_MS);
  const takeoverS = (performance.now() - killedAt) / 1000;
  on.figure({ what: 'from the loss of the leader until the standby leads (lease 10 s)', value: takeoverS, unit: 's' });
  await cluster.kill(standby, 'SIGTERM');
  const store = openStoreReader(cluster.dataDirectory(standby), '');
  for (const { height, data } of store.range(1))
    for (const { key } of keysOf(data)) if (receipts.get(key) === height) receipts.delete(key);
  await store.close();
  on.figure({ what: `receipts that its store lacks, of ${blocks}`, value: receipts.size, unit: '', goal: atMost(0) });
  if (receipts.size > 0) throw new Error(`${receipts.size} receipts are lost`);
}

async function measureReadmission(on: Measuring, pair: Pair): Promise<void> {
  const { cluster, leader, node } = pair;
  await fillToCap(on, pair, ['']);
  on.figure({ what: 'blocks on a node at the cap', value: await node.xlen('seq:block:stream'), unit: '' });
  const client = submitClient(cluster.port(leader), ITEM, 1);
  const timesS: number[] = [];
  const rates: number[] = [];
  for (let round = 0; round < on.pick(5, 1); round++) {
    await startEmpty(cluster);
    const startedAt = performance.now();
    const filling = watchFilling(cluster.port(REFILLED_NODE), 25);
    let isFilling = true;
    let blocks = 0;
    const load = sendPaced(
      () => isFilling,
      async () => void (blocks += await client.send()),
    );
    await Promise.all([filling.ended.finally(() => (isFilling = false)), load]).finally(filling.stop);
    timesS.push((performance.now() - startedAt) / 1000);
    rates.push(blocks / timesS.at(-1)!);
  }
  client.close();
  const what = `from the start of an empty node to its vote, the longest of ${timesS.length}`;
  on.figure({ what, value: Math.max(...timesS), unit: 's', goal: atMost(10) });
  on.figure({ what: 'blocks committed meanwhile, the slowest round', value: Math.min(...rates), unit: '1/s' });
  const refilled = new Redis(cluster.port(REFILLED_NODE), '127.0.0.1', { protocol: 2 });
  const length = await refilled.xlen('seq:block:stream').finally(() => refilled.disconnect());
  on.figure({ what: 'blocks on the re-admitted node', value: length, unit: '' });
}

async function measureLanes(on: Measuring, pair: Pair, lanes: string[]): Promise<void> {
  const busy = lanes.slice(0, BUSY_LANES);
  await appendToEach(on, pair, busy, ORDINARY_BLOCKS);
  const ordinary = await usedMegabytes(pair.node);
  const what = `memory of a node with ${lanes.length} lanes, ${busy.length} of them with 1,000 blocks`;
  on.figure({ what, value: ordinary, unit: 'MB' });
  await fillToCap(on, pair, busy, 0);
  const extra = (await usedMegabytes(pair.node)) - ordinary;
  on.figure({ what: 'more memory at the cap', value: extra, unit: 'MB', goal: atMost(capBytes(on) / 1e6) });
}

/** No block takes less than 400 bytes on a node, so this many exceed the cap. */
function fillToCap(on: Measuring, pair: Pair, lanes: string[], ordinaryBlocks = ORDINARY_BLOCKS): Promise<void> {
  return appendToEach(on, pair, lanes, ordinaryBlocks + Math.ceil(capBytes(on) / 400 / lanes.length));
}

async function appendToEach(on: Measuring, { cluster, leader }: Pair, lanes: string[], blocks: number): Promise<void> {
  const say = nowAndThen(on.say);
  await mapConcurrently(lanes, LANES_AT_ONCE, async (lane) => {
    const client = submitClient(cluster.port(leader), ITEM, 1, lane);
    for (let sent = 0; sent < blocks; sent += await client.send())
      say(`${lane || 'default'}: ${sent} of ${blocks} blocks`);
    client.close();
  });
}

/** One request at a time, so that each makes a block. After a delay it catches up with its schedule. */
async function sendPaced(hasMore: () => boolean, send: () => Promise<void>): Promise<void> {
  for (let dueAt = performance.now(); hasMore(); dueAt += 1000 / BLOCKS_PER_S) {
    if (dueAt > performance.now()) await sleep(dueAt - performance.now());
    await send();
  }
}

async function usedMegabytes(node: Redis): Promise<number> {
  return Number(/^used_memory:(\d+)/m.exec(await node.info('memory'))![1]) / 1e6;
}
