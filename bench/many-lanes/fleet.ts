// A fleet of two groups as one log. Items take the lanes in turn, and a reader follows the pattern of all of them.
import { SequencerClient } from '../../src/index.js';
import { LAB_LANES, laneNames } from '../../src/lab/plan.js';
import { PrivateCluster } from '../../src/lab/private-cluster.js';
import { DATA, nextKey, type Log } from '../client/product.js';

const TIMEOUT_MS = 180_000;
const FILLING_CALLERS = 16;

export interface Fleet extends Omit<Log, 'fill'> {
  cluster: PrivateCluster;
  urls: string[];
  /** Adds lanes up to this number, and puts `items` into each new one. */
  growTo(lanes: number, items: number): Promise<void>;
}

export async function startFleet(): Promise<Fleet> {
  // All seven servers share this machine.
  const timing = { ttlMs: 15_000, blockTimeMs: 5000, runArgs: ['--node-timeout', '2s'] };
  const cluster = await PrivateCluster.start({
    sequencers: 4,
    groups: 2,
    lanes: 1,
    eager: true,
    autoRecover: true,
    ...timing,
  });
  const urls = cluster.sequencers.map(({ name }) => cluster.url(name));
  const client = new SequencerClient({ urls, giveUpMs: TIMEOUT_MS });
  const isReady = async (): Promise<true | undefined> =>
    (await Promise.all(urls.map((url) => fetch(`${url}/readyz`)))).every(({ ok }) => ok) || undefined;
  const item = () => ({ key: nextKey(), data: DATA });
  let lanes: string[] = [];
  let turn = 0;
  const nextLane = () => client.lane(lanes[(turn += 1) % lanes.length]!);
  return {
    name: 'seq',
    cluster,
    urls,
    async growTo(count, items) {
      const added = laneNames(count).slice(lanes.length);
      await cluster.waitFor('the fleet', TIMEOUT_MS, isReady, 250);
      await cluster.ask(['lane', 'add', ...added, '--node-timeout', '2s', '--timeout', '3m'], TIMEOUT_MS);
      lanes = laneNames(count);
      const fill = async (): Promise<void> => {
        while (added.length > 0) await client.lane(added.shift()!).submit(Array.from({ length: items }, item));
      };
      await Promise.all(Array.from({ length: FILLING_CALLERS }, fill));
      await cluster.waitFor('the new lanes', TIMEOUT_MS, isReady, 250);
    },
    caller() {
      const lane = nextLane();
      return () => lane.submit(item());
    },
    submit: (key, data) => nextLane().submit({ key, data }),
    async read(_from, onItem) {
      const read = async (): Promise<void> => {
        for await (const event of client.followLanes(LAB_LANES))
          if (event.type === 'item' && onItem(event.key!, event.data!)) return;
      };
      return { done: read() };
    },
    async stop() {
      client.close();
      await cluster.close();
    },
  };
}
