// seq as a product: three Redis servers, two sequencers with --eager, and one client that all callers share.
import { SequencerClient } from '../../src/index.js';
import { PrivateCluster } from '../../src/lab/private-cluster.js';
import type { Persistence } from '../support/servers.js';
import { DATA, newItems, nextKey, type Log } from './product.js';

export interface Seq extends Log {
  cluster: PrivateCluster;
  urls: string[];
}

export const SEQ_SETTINGS = { nodes: 3, sequencers: 2, ttlMs: 3000, blockTimeMs: 1000, eager: true, autoRecover: true };

export async function startSeq(persist: Persistence): Promise<Seq> {
  const cluster = await PrivateCluster.start({ ...SEQ_SETTINGS, persist });
  await cluster.waitForLeader();
  const urls = cluster.sequencers.map(({ name }) => cluster.url(name));
  const client = new SequencerClient({ urls });
  const item = () => ({ key: nextKey(), data: DATA });
  return {
    name: 'seq',
    cluster,
    urls,
    caller: (items) => () => client.submit(items === 1 ? item() : Array.from({ length: items }, item)),
    submit: (key, data) => client.submit({ key, data }),
    async fill(items) {
      await client.submitEach(newItems(items));
    },
    async read(from, onItem) {
      const first = from === 'start' ? 1 : (await client.head()).height + 1;
      const read = async (): Promise<void> => {
        for await (const { key, data } of client.followItems({ from: first })) if (onItem(key!, data!)) return;
      };
      return { done: read() };
    },
    async stop() {
      client.close();
      await cluster.close();
    },
  };
}
