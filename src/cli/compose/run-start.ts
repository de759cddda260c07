// Gives the start of a host (core/host/start) its ways to the nodes, the stores and the peers.
import type { HostLog } from '../../core/ports/log.js';
import { readStoreAddresses } from '../../core/host/start/copied-store.js';
import type { StartPorts } from '../../core/host/start/ports.js';
import { movedMembers } from '../../core/host/start/remembered-cluster.js';
import { ownAddresses, resolveHost } from '../../core/net/host-names.js';
import { AddressScope } from '../../core/nodes/discovery/address-scope.js';
import { askStoreStatus } from '../../core/sequencer-api/sequencer-client.js';
import { addressOf } from '../cluster/address.js';
import { asRemembered, type ClusterSettings, type Surroundings } from '../cluster/settings.js';
import { openCluster, openNode, type Cluster } from './open-cluster.js';
import type { RunMachine } from './run-machine.js';
import type { RunSettings } from '../run/settings.js';

/** A machine whose connections to nodes keep to an address scope. */
export type ScopedMachine = RunMachine & { scope: AddressScope };

export async function scopedMachine(
  machine: RunMachine,
  around: Surroundings,
  settings: RunSettings,
  log: HostLog,
): Promise<ScopedMachine> {
  const { nodes, cluster, lane } = around.clusterSettings();
  const [open, readStore] = await Promise.all([machine.nodeOpener(), machine.storeReader()]);
  // A port gives its address in the form that configurations have. It neither connects nor needs a secret for that.
  const listed = nodes.map(async ({ url, sentinel }) => {
    const watched = sentinel && { sentinel: { name: sentinel.name, nodes: sentinel.nodes } };
    const address = await addressOf({ id: null, url, ...watched }, 'listed', {});
    const port = await openNode(machine, address, { cluster, lane });
    await port.close();
    return port.url;
  });
  const scope = new AddressScope(
    await Promise.all(listed),
    await readStoreAddresses({ cluster, lane }, settings, { readStore }),
    log,
  );
  return { ...machine, scope, nodeOpener: async () => (options) => scope.restrict(open(options)) };
}

export async function startPorts(
  machine: ScopedMachine,
  around: Surroundings,
  settings: RunSettings,
  { log, onWait }: Pick<StartPorts, 'log' | 'onWait'>,
  signal: AbortSignal,
): Promise<StartPorts<Cluster>> {
  const { files, seeksNodes, repeatsNodes = false } = settings;
  const readStore = await machine.storeReader();
  const open = (nodes: ClusterSettings): Promise<Cluster> =>
    openCluster(
      { ...around, clusterSettings: () => nodes },
      { machine, seeksNodes, followsReplaced: repeatsNodes, signal },
    );
  /** The node list of `--again` is as old as the last typed start, and every node may have been replaced since. */
  const openListed = async (listed: ClusterSettings): Promise<Cluster> => {
    const members = repeatsNodes ? await movedMembers(listed, settings, { readStore }) : undefined;
    const cluster = await open(listed);
    if (members === undefined || cluster.configuration !== null) return cluster;
    await cluster.close();
    const current = asRemembered(listed, { cluster: listed.cluster, members });
    const urls = current.nodes.map(({ url }) => url).join(', ');
    log.line('warn', `nodes of the last start were replaced; trying ${urls}`, { code: 'NODE_ADDRESS' }, 'moved');
    return open(current);
  };
  return {
    clock: machine.clock,
    random: machine.random,
    log,
    onWait,
    scope: machine.scope,
    async openCluster(remembered) {
      const listed = around.clusterSettings();
      const cluster = await (remembered ? open(asRemembered(listed, remembered)) : openListed(listed));
      if (cluster.replaced !== undefined) log.line('warn', cluster.replaced, { code: 'NODE_ADDRESS' }, 'replaced');
      return cluster;
    },
    readStore,
    hostNames: { resolve: resolveHost, ownAddresses },
    askPeer(url, limitMs, onHang) {
      const { token, outgoing: tls } = files;
      return askStoreStatus(url, { ...(token !== undefined && { token }), tls, onHang }, limitMs);
    },
  };
}
