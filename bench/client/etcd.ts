// etcd as a peer: a put for one item, a transaction of puts for a batch, sent to the leader.
import { Etcd3 } from 'etcd3';
import { startEtcd } from '../support/etcd.js';
import { DATA, nextKey, type Connectable } from './product.js';

export async function startEtcdPeer(program: string): Promise<Connectable> {
  const cluster = await startEtcd(program);
  const client = new Etcd3({ hosts: cluster.hosts });
  const put = () => client.put(nextKey()).value(DATA);
  // Its client begins a transaction with a comparison. This one always holds.
  const transaction = (items: number) =>
    client
      .if('absent', 'Create', '==', 0)
      .then(...Array.from({ length: items }, put))
      .commit();
  return {
    name: 'etcd',
    caller: (items) => async () => (items === 1 ? put() : transaction(items)),
    connect: async (callers) =>
      Array.from({ length: callers }, () => {
        // By default, all gRPC clients of a process share one connection to an address.
        const own = new Etcd3({ hosts: cluster.hosts, grpcOptions: { 'grpc.use_local_subchannel_pool': 1 } });
        const send = async (): Promise<number> => {
          await own.put(nextKey()).value(DATA);
          return 1;
        };
        return { send, close: () => own.close() };
      }),
    async stop() {
      client.close();
      await cluster.stop();
    },
  };
}
