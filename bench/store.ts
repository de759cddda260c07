// What do the promises of the local store cost? It opens at any size, a leader whose disk hangs hands over, and every
// block that leaves it has its hash checked. Real processes.
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { hangDisk, mayHang } from '../src/lab/chaos/faults/hung-disk.js';
import { PrivateCluster, type PrivateClusterOptions } from '../src/lab/private-cluster.js';
import { inflateStore } from '../test/support/store/sparse-store.js';
import { timed } from './harness/rounds.js';
import { median, ratioOfRounds, rowOf } from './harness/statistics.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, submitClient } from './support/load.js';
import { peakMb } from './support/process.js';

const LIMIT_MS = 60_000;
const ONLY = 'seq-a';
/**
 * The hash check has no switch, and must not get one. This module makes a sequencer compute every SHA-256 twice, from
 * one SIGUSR2 to the next: the time that it adds is the time that hashing takes.
 */
const HASH_TWICE = `import crypto from 'node:crypto';
const { hash } = crypto;
let twice = false;
process.on('SIGUSR2', () => console.log('hashes twice:', (twice = !twice)));
crypto.hash = (name, bytes, form) => (twice && hash(name, bytes, form), hash(name, bytes, form));`;

async function withCluster(options: PrivateClusterOptions, measure: (cluster: PrivateCluster) => Promise<void>) {
  const cluster = await PrivateCluster.start({ eager: true, ...options });
  try {
    await cluster.waitForLeader();
    await measure(cluster);
  } finally {
    await cluster.close();
  }
}

/** Sends the item until it has a receipt. */
async function receipt(cluster: PrivateCluster, to: string, key: string): Promise<void> {
  const sent = async () => (await cluster.submit(to, [{ key, data: key }], LIMIT_MS)).status === 200 || undefined;
  await cluster.waitFor(`a receipt for ${key}`, LIMIT_MS, sent);
}

async function hugeStore(on: Measuring, cluster: PrivateCluster): Promise<void> {
  for (const name of ['a small store', 'a sparse store of 100 GiB']) {
    const took: number[] = [];
    const peaks: number[] = [];
    while (took.length < on.pick(5, 2)) {
      await cluster.kill(ONLY, 'SIGTERM');
      if (name.includes('GiB') && took.length === 0)
        inflateStore(join(cluster.dataDirectory(ONLY), 'lanes.mdb'), 100 * 1024 ** 3);
      took.push(await timed(() => cluster.startProcess(ONLY).then(() => receipt(cluster, ONLY, name + took.length))));
      peaks.push(peakMb(cluster.pid(ONLY)));
    }
    on.figure({ what: `${name}: start → first receipt`, value: median(took), unit: 'ms', goal: atMost(2000) });
    on.figure({ what: `${name}: most memory`, value: median(peaks), unit: 'MB' });
  }
}

async function hungDisk(on: Measuring, cluster: PrivateCluster): Promise<void> {
  if (!mayHang()) return on.skip('hung disk: strace is missing, or may not trace');
  const took: number[] = [];
  while (took.length < on.pick(5, 1)) {
    const leader = await cluster.waitForLeader();
    const other = cluster.sequencers.find(({ name }) => name !== leader)!.name;
    await cluster.waitFor('a standby', LIMIT_MS, async () => (await cluster.status(other))?.['ready'] || undefined);
    const disk = await hangDisk(cluster.pid(leader));
    took.push(await timed(() => receipt(cluster, other, `hung ${took.length}`)).finally(() => disk.heal()));
  }
  on.figure({
    what: "the leader's disk hangs → a receipt from its successor, at worst",
    value: Math.max(...took) / cluster.settings.ttlMs,
    unit: 'leases',
    goal: atMost(2),
  });
}

function feedMs(cluster: PrivateCluster, blocks: number): Promise<number> {
  return timed(async () => {
    const request = get(`${cluster.url(ONLY)}/v1/blocks?from=1&to=${blocks}`);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`the feed was refused with ${response.statusCode}`);
    await once(response.resume(), 'end');
  });
}

/** From the first block on an emptied node to the last. Its vote waits for a block time, which would hide the rest. */
async function backfillMs(cluster: PrivateCluster, blocks: number): Promise<number> {
  const node = new Redis(cluster.port('r3'), '127.0.0.1', { protocol: 2 });
  const until = (what: string, holds: () => Promise<unknown>) =>
    cluster.waitFor(what, LIMIT_MS, async () => (await holds()) || undefined, 3);
  try {
    await node.flushall();
    await until('the first block on r3', () => node.xlen('seq:block:stream'));
    const ms = await timed(() => until('r3 to be filled', async () => (await node.xlen('seq:block:stream')) >= blocks));
    await until('r3 to be admitted', async () => !(await node.hget('seq:node:admission', 'pending')));
    return ms;
  } finally {
    node.disconnect();
  }
}

async function hashCheck(on: Measuring, cluster: PrivateCluster): Promise<void> {
  const blocks = on.pick(3000, 1000);
  const client = submitClient(cluster.port(ONLY), itemsBody(1, 10_240), 1);
  for (let sent = 0; sent < blocks;) sent += await client.send();
  client.close();
  const works = { feed: () => feedMs(cluster, blocks), backfill: () => backfillMs(cluster, blocks) };
  for (const [name, work] of Object.entries(works)) {
    await work();
    const plain: number[][] = [];
    const doubled: number[][] = [];
    while (plain.length < on.pick(15, 3))
      for (const side of [plain, doubled]) {
        side.push([await work()]);
        const from = cluster.logEnd(ONLY);
        await cluster.kill(ONLY, 'SIGUSR2');
        await cluster.waitForLog(ONLY, /hashes twice/, { timeoutMs: LIMIT_MS, from });
      }
    const rows = [rowOf('as it is', plain, 0), rowOf('every hash computed twice', doubled, 0)];
    on.table({ title: `${name} of ${blocks} blocks of 10 KB`, unit: 'ms', rows });
    const value = 100 * (ratioOfRounds(plain, doubled, 0.5).value - 1);
    // The noise of the short form is larger than the goal, so it can neither meet nor miss it.
    on.figure({ what: `hashing, of the time of a ${name}`, value, unit: '%', ...(!on.short && { goal: atMost(3) }) });
  }
}

export const bench: Bench = {
  title: 'a store of 100 GiB, a disk that hangs, and the hash check of blocks that leave the store',
  limitS: 120,
  async run(on) {
    if (on.wants('100 GiB')) await withCluster({ sequencers: 1 }, (cluster) => hugeStore(on, cluster));
    if (on.wants('hung disk')) await withCluster({}, (cluster) => hungDisk(on, cluster));
    const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(HASH_TWICE)}` };
    const runArgs = ['--retain-blocks', '100000'];
    if (on.wants('hash')) await withCluster({ sequencers: 1, env, runArgs }, (cluster) => hashCheck(on, cluster));
  },
};
