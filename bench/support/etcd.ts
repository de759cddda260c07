// etcd, for comparison only: three members on this machine. It syncs every write, and has no other way.
import { findProgram, startMembers, type Found } from './peer.js';

export const findEtcd = (): Found => findProgram('etcd', 'etcd-server');

export interface EtcdCluster {
  /** The address of the leader, which answers soonest. */
  hosts: string[];
  stop(): Promise<void>;
}

const at = (port: number): string => `http://127.0.0.1:${port}`;

export async function startEtcd(program: string): Promise<EtcdCluster> {
  const { ready, stop } = await startMembers({
    program,
    argsOf: ({ name, directory, clientPort, peerPort }, all) =>
      Object.entries({
        name,
        'data-dir': directory,
        'listen-client-urls': at(clientPort),
        'advertise-client-urls': at(clientPort),
        'listen-peer-urls': at(peerPort),
        'initial-advertise-peer-urls': at(peerPort),
        'initial-cluster-state': 'new',
        'initial-cluster': all.map((one) => `${one.name}=${at(one.peerPort)}`).join(','),
        logger: 'zap',
        'log-level': 'error',
      }).map(([flag, value]) => `--${flag}=${value}`),
    async ready(all) {
      const read = async (port: number) =>
        (await fetch(`${at(port)}/metrics`, { signal: AbortSignal.timeout(1000) })).text();
      const metrics = await Promise.all(all.map(({ clientPort }) => read(clientPort)));
      if (!metrics.every((text) => /^etcd_server_has_leader 1/m.test(text))) return undefined;
      return all[metrics.findIndex((text) => /^etcd_server_is_leader 1/m.test(text))];
    },
  });
  return { hosts: [at(ready.clientPort)], stop };
}
