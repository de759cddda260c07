// Can a follower live behind a slow link? All its connections to the nodes share one link of the lab's proxy. It keeps
// up with blocks of 1 MB and takes over, and it catches up from far behind. Real processes; 1 MB is 10^6 bytes here.
import { setTimeout as delay } from 'node:timers/promises';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { SlowLink } from '../src/lab/tcp-proxy.js';
import { atLeast, type Bench, type Measuring } from './harness/words.js';

const MB = 1_000_000;
/** 0.5 MB/s. */
const BLOCK_EVERY_MS = 2000;
const LOOK_EVERY_MS = 100;
const CATCH_UP_MB_PER_S = 8;

interface Pair {
  cluster: PrivateCluster;
  leader: string;
  follower: string;
}

async function behindLink(mbPerS: number, measure: (pair: Pair) => Promise<void>): Promise<void> {
  const runArgs = ['--retain-blocks', '100000', '--retain-bytes', '2GiB'];
  const cluster = await PrivateCluster.start({
    eager: true,
    proxies: true,
    runArgs,
  });
  try {
    const leader = await cluster.waitForLeader();
    const follower = cluster.sequencers.find(({ name }) => name !== leader)!.name;
    for (const direction of ['up', 'down'] as const) {
      const link = new SlowLink(mbPerS * MB);
      for (const proxy of cluster.proxiesOf(follower)) proxy.set(direction, { link });
    }
    await measure({ cluster, leader, follower });
  } finally {
    await cluster.close();
  }
}

/** Commits a block of 1 MB. Returns its height. */
async function commit({ cluster, leader }: Pair): Promise<number> {
  const { status, body } = await cluster.http(leader, 'POST', '/v1/submit', {
    body: Buffer.alloc(MB),
    limitMs: 30_000,
  });
  if (status !== 200) throw new Error(`submit: ${status} ${body}`);
  return (JSON.parse(body) as { height: number }).height;
}

async function keepUp(on: Measuring, name: string, pair: Pair): Promise<void> {
  const { cluster, leader, follower } = pair;
  const looks: { behindMs: number; ready: boolean }[] = [];
  const commits: { height: number; at: number }[] = [];
  while (commits.length < on.pick(30, 6)) {
    const due = performance.now() + BLOCK_EVERY_MS;
    commits.push({ height: await commit(pair), at: performance.now() });
    for (; performance.now() < due; await delay(Math.min(LOOK_EVERY_MS, due - performance.now()))) {
      const status = await cluster.status(follower, 10_000);
      const lacking = commits.find(({ height }) => height > Number(status?.['height'] ?? 0));
      looks.push({ behindMs: lacking ? performance.now() - lacking.at : 0, ready: status?.['ready'] === true });
    }
  }
  const behindS = Math.max(...looks.map(({ behindMs }) => behindMs)) / 1000;
  on.figure({ what: `${name}: the follower is behind by at most`, value: behindS, unit: 's' });
  const ready = (100 * looks.filter((look) => look.ready).length) / looks.length;
  on.figure({
    what: `${name}: share of the time in which it is eligible`,
    value: ready,
    unit: '%',
    goal: atLeast(100),
  });
  // The worst moment: the successor has to fetch this block, and to propose it again.
  const last = await commit(pair);
  await cluster.kill(leader);
  const killedAt = performance.now();
  await cluster.waitForHeight(follower, last + 1);
  const tookS = (performance.now() - killedAt) / 1000;
  on.figure({ what: `${name}: kill -9 of the leader → its first block (lease 3 s)`, value: tookS, unit: 's' });
}

async function catchUp(on: Measuring, pair: Pair): Promise<void> {
  const { cluster, follower } = pair;
  const blocks = on.pick(1000, 80);
  await cluster.kill(follower);
  let head = 0;
  for (let at = 0; at < blocks; at += 1) head = await commit(pair);
  await cluster.startProcess(follower);
  const from = performance.now();
  const there = async () => Number((await cluster.status(follower))?.['height']) >= head || undefined;
  await cluster.waitFor('the follower to catch up', blocks * 1000, there, LOOK_EVERY_MS);
  const mbPerS = blocks / ((performance.now() - from) / 1000);
  on.figure({
    what: `catching up ${blocks} MB over ${CATCH_UP_MB_PER_S} MB/s: share of the link that is payload`,
    value: (100 * mbPerS) / CATCH_UP_MB_PER_S,
    unit: '%',
    goal: atLeast(90),
  });
}

export const bench: Bench = {
  title: 'a follower behind 4 and 1 MB/s while 0.5 MB/s are written; catching up over 8 MB/s',
  limitS: 150,
  async run(on) {
    if (on.wants('catching up')) await behindLink(CATCH_UP_MB_PER_S, (pair) => catchUp(on, pair));
    for (const mbPerS of [4, 1]) {
      const name = `${mbPerS} MB/s`;
      if (on.wants(name)) await behindLink(mbPerS, (pair) => keepUp(on, name, pair));
    }
  },
};
