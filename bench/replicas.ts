// How soon is a new sequencer with a child eligible, and how soon is a wrong replica named? Real processes, with the
// default timing and test/support/children/state-child.mjs. `--only join` or `--only bugs` runs one part.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { RedisNode } from '../src/adapters/redis/node.js';
import { snapshotFolder } from '../src/adapters/snapshot/folder.js';
import { LaneStores } from '../src/adapters/store/lane-stores.js';
import { mapConcurrently } from '../src/core/base/concurrency.js';
import { familyOf } from '../src/core/format/chain/generation.js';
import { mergePresence } from '../src/core/inspect/view/sequencers/presence.js';
import { laneNames } from '../src/lab/plan.js';
import { PrivateCluster, type PrivateClusterOptions } from '../src/lab/private-cluster.js';
import { ChainMaker, keyed } from '../test/support/states/blocks.js';
import { timed } from './harness/rounds.js';
import { median } from './harness/statistics.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';

const LIMIT_MS = 120_000;
const KEYS = 10_000;
const KINDS = ['clock', 'random', 'order', 'bit'];
/** A round is mostly waiting. */
const BUGS_AT_ONCE = 3;
const CHILD = ['--apply', '--', process.execPath, resolve('test/support/children/state-child.mjs')];
const TIMING = { nodes: 3, persist: 'none', ttlMs: 3000, blockTimeMs: 1000, eager: true } as const;

async function withCluster<T>(options: PrivateClusterOptions, work: (cluster: PrivateCluster) => Promise<T>) {
  const cluster = await PrivateCluster.start({ ...TIMING, ...options });
  try {
    return await work(cluster);
  } finally {
    await cluster.close();
  }
}

const ready = (cluster: PrivateCluster, name: string) =>
  cluster.waitFor(`${name} is ready`, LIMIT_MS, async () => (await cluster.status(name))?.['ready'] || undefined);

/** Appends blocks of one keyed item each to a store, with a snapshot 1,000 blocks below the head. */
async function lengthen(dir: string, cluster: string, height: number): Promise<void> {
  const stores = await LaneStores.open(dir);
  const store = await stores.lane({ cluster, lane: '', generation: 1, keepItems: KEYS });
  const { timestamp, ...head } = store.head();
  const chain = Object.assign(new ChainMaker(cluster), { height: head.height, hash: head.hash });
  const next = () => store.append(chain.block(keyed(`k${chain.height}`), { timestamp, epoch: head.epoch }));
  while (chain.height < height)
    await Promise.all(Array.from({ length: Math.min(10_000, height - chain.height) }, next));
  const draft = await snapshotFolder(dir, { cluster, lane: '' }).draft();
  mkdirSync(join(draft.path, 'db'));
  writeFileSync(join(draft.path, 'db', 'state.json'), JSON.stringify({ digest: 'of the bench', items: height }));
  writeFileSync(join(draft.path, 'ballast'), Buffer.alloc(10 * 1024 ** 2));
  await draft.publish({ height: height - 1000, hash: store.header(height - 1000)!.hash, by: 'seq-a' });
  await stores.close();
}

/** The chain is written into the store, and a recovery makes it the cluster's. */
async function joinMs(cluster: PrivateCluster, blocks: number, rounds: number): Promise<number> {
  await cluster.waitForHeight('seq-b', 1);
  const id = familyOf(String((await cluster.status('seq-a'))!['cluster']));
  await cluster.kill('seq-b', 'SIGTERM');
  await cluster.waitForHeight('seq-a', Number((await cluster.status('seq-a'))!['height']) + 1);
  await cluster.kill('seq-a', 'SIGTERM');
  const stores = ['seq-a', 'seq-b'].flatMap((name) => ['--store', cluster.dataDirectory(name)]);
  const gone = ['--old-server-is-gone', cluster.nodes.map(({ name }) => name).join()];
  await lengthen(cluster.dataDirectory('seq-a'), id, blocks);
  for (const { name } of cluster.nodes) await cluster.wipe(name);
  const { digest } = (await cluster.ask(['cluster', 'recover', ...stores, ...gone, '--dry-run'], LIMIT_MS)) as {
    digest: string;
  };
  await cluster.ask(
    ['cluster', 'recover', ...stores, ...gone, '--accept-possible-loss', '--confirm', digest],
    LIMIT_MS,
  );
  await cluster.startProcess('seq-a');
  await cluster.waitForHeight('seq-a', blocks + 1, LIMIT_MS);
  const took: number[] = [];
  while (took.length < rounds) {
    cluster.removeData('seq-b');
    took.push(await timed(() => cluster.startProcess('seq-b').then(() => ready(cluster, 'seq-b'))));
    const known = await cluster.http('seq-b', 'GET', `/v1/trace?key=k${blocks - KEYS + 1}`);
    if ((JSON.parse(known.body) as { item: unknown }).item === null) throw new Error('a remembered key is missing');
    await cluster.kill('seq-b', 'SIGTERM');
  }
  return median(took);
}

async function joining(on: Measuring): Promise<void> {
  const runArgs = ['--dedup-items', String(KEYS), ...CHILD];
  const took: number[] = [];
  for (const blocks of on.pick([100_000, 1_000_000], [20_000, 200_000])) {
    took.push(await withCluster({ sequencers: 2, runArgs }, (cluster) => joinMs(cluster, blocks, on.pick(5, 3))));
    const what = `${blocks} blocks, ${KEYS} remembered keys, a snapshot of 10 MB: an empty store → eligible`;
    on.figure({ what, value: took.at(-1)!, unit: 'ms', goal: atMost(10_000) });
  }
  on.figure({
    what: 'the same with ten times the blocks, over the shorter chain',
    value: took[1]! / took[0]!,
    unit: '×',
  });
}

const callerOf = (cluster: PrivateCluster, lane: string) => (name: string, route: string, body: string) =>
  cluster.waitFor(`${route} at ${name}`, LIMIT_MS, async () => {
    const path = `/v1/${lane && `lanes/${lane}/`}${route}`;
    const answer = await cluster.http(name, 'POST', path, { body, limitMs: LIMIT_MS });
    return answer.status === 200 ? (JSON.parse(answer.body) as { height: number }) : undefined;
  });

async function answering(cluster: PrivateCluster, lane: string): Promise<void> {
  for (const { name } of cluster.sequencers) await callerOf(cluster, lane)(name, 'query', '{}');
}

/** From the submission of the item that sets the bug off, until a node shows its height and both digests. */
async function namedMs(cluster: PrivateCluster, lane: string, round: number): Promise<number> {
  const wrong = cluster.sequencers[round % 3]!.name;
  const kind = KINDS[round % KINDS.length]!;
  const call = callerOf(cluster, lane);
  await answering(cluster, lane);
  for (let item = 0; item <= round % 5; item++) await call('seq-a', 'submit', `before ${item}`);
  const node = new RedisNode({ id: 'r1', guessed: true, url: cluster.url('r1'), identity: { cluster: '', lane } });
  try {
    return await timed(async () => {
      const { height } = await call('seq-a', 'submit', `bug:${wrong}:${kind}`);
      for (let item = 0; item < round % 7; item++) await call('seq-a', 'submit', `after ${item}`);
      await cluster.waitFor(`the ${kind} bug of ${wrong} at ${height}`, LIMIT_MS, async () => {
        const reply = await node.call({ script: 'inspect' }, LIMIT_MS);
        const rows = mergePresence(reply.outcome === 'accepted' ? [reply.value] : [], null);
        const { dispute } = rows.find(({ id }) => id === wrong) ?? {};
        const digests = new Set(dispute?.votes.flatMap(({ digest }) => digest ?? []));
        return (dispute?.standing === 'outvoted' && dispute.height === height && digests.size === 2) || undefined;
      });
    });
  } finally {
    await node.close();
  }
}

async function bugs(on: Measuring): Promise<void> {
  const tell = (where: string, took: number[]): void => {
    const what = `${took.length} seeded bugs ${where}: the first differing height is named`;
    on.figure({ what: `${what}, median`, value: median(took), unit: 'ms' });
    const inTime = took.filter((ms) => ms <= 2000).length;
    on.figure({ what: `${what} within 2 s, how many`, value: inTime, unit: '', goal: atLeast(took.length) });
    on.figure({ what: `${what}, at worst`, value: Math.max(...took), unit: 'ms', goal: atMost(2000) });
  };
  // A lone lane takes one bug, and then needs a new cluster. So the hundred bugs are in lanes.
  const alone: number[] = [];
  while (alone.length < on.pick(KINDS.length, 2))
    alone.push(await withCluster({ sequencers: 3, runArgs: CHILD }, (cluster) => namedMs(cluster, '', alone.length)));
  tell('in a lone lane', alone);
  const lanes = on.pick(100, 10);
  const many = await withCluster({ sequencers: 3, lanes, runArgs: CHILD }, async (cluster) => {
    // The start of the fleet is not what is measured.
    await mapConcurrently(laneNames(lanes), BUGS_AT_ONCE, (lane) => answering(cluster, lane));
    return mapConcurrently([...laneNames(lanes).entries()], BUGS_AT_ONCE, ([round, lane]) =>
      namedMs(cluster, lane, round),
    );
  });
  tell(`in ${lanes} lanes`, many);
}

export const bench: Bench = {
  title: 'a new sequencer that begins from a snapshot, and a replica whose state goes wrong',
  limitS: 180,
  async run(on) {
    if (on.wants('join')) await joining(on);
    if (on.wants('bugs')) await bugs(on);
  },
};
