// Redis Streams as a peer: one primary and two replicas. It has no keys, so nothing is de-duplicated.
import { Redis } from 'ioredis';
import { startRedis } from '../../test/support/servers/redis-server.js';
import type { Persistence } from '../support/servers.js';
import { DATA, type Product } from './product.js';

/** Pipelined XADDs, then WAIT for one replica. That makes two copies of three, like a quorum. */
export async function startStreams(persist: Persistence): Promise<Product> {
  const primary = await startRedis({ persist, args: ['--repl-diskless-sync-delay', '0'] });
  const args = ['--replicaof', '127.0.0.1', String(primary.port)];
  const servers = [primary, await startRedis({ persist, args }), await startRedis({ persist, args })];
  const connect = () => new Redis(primary.port, '127.0.0.1', { protocol: 2 });
  const watcher = connect();
  const deadline = Date.now() + 20_000;
  while ((await watcher.info('replication')).match(/state=online/g)?.length !== 2) {
    if (Date.now() > deadline) throw new Error('the replicas did not come up');
    await new Promise((done) => setTimeout(done, 50));
  }
  const connections = [watcher];
  return {
    name: 'Redis Streams',
    // WAIT blocks its connection, so each caller has one of its own.
    caller(items) {
      const client = connect();
      connections.push(client);
      return async () => {
        const pipeline = client.pipeline();
        for (let at = 0; at < items; at += 1) pipeline.xadd('bench', 'MAXLEN', '~', 100_000, '*', 'data', DATA);
        const replies = (await pipeline.call('WAIT', 1, 5000).exec()) ?? [];
        if (replies.some(([error]) => error) || !(Number(replies.at(-1)?.[1]) >= 1))
          throw new Error('XADD failed, or no replica has it');
      };
    },
    async stop() {
      for (const client of connections) client.disconnect();
      await Promise.all(servers.map((server) => server.stop()));
    },
  };
}
