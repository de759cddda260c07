// Gives the start of a host (core/host/start) its ways to the nodes, the stores and the peers.
import type { HostLog } from '../../core/base/log.js';
import type { Remembered, StartPorts } from '../../core/host/start/ports.js';
import { askStatus } from '../../core/nodes/sequencer-client.js';
import type { ClusterSettings, Surroundings } from '../cluster/settings.js';
import type { Machine } from './machine.js';
import { openCluster, type Cluster } from './open-cluster.js';
import type { RunSettings } from '../run/settings.js';

export async function startPorts(
  machine: Machine,
  around: Surroundings,
  { files, seeksNodes }: RunSettings,
  log: HostLog,
  signal: AbortSignal,
): Promise<StartPorts<Cluster>> {
  return {
    clock: machine.clock,
    random: machine.random,
    log,
    openCluster(remembered) {
      const listed = around.clusterSettings();
      const clusterSettings = (): ClusterSettings => (remembered ? asRemembered(listed, remembered) : listed);
      return openCluster({ ...around, clusterSettings }, { machine, seeksNodes, signal });
    },
    readStore: await machine.storeReader(),
    askPeer(url, limitMs, onHang) {
      const { token, outgoing: tls } = files;
      return askStatus(url, { ...(token !== undefined && { token }), tls, onHang }, limitMs);
    },
  };
}

/** The remembered members, with the credentials of the listed nodes. */
function asRemembered(listed: ClusterSettings, { cluster, members }: Remembered): ClusterSettings {
  const nodes = members.map(({ id, url, since }) => {
    const known = listed.nodes.find((node) => node.url === url) ?? listed.nodes.find((node) => node.id === id);
    return known ? { ...known, id, url: since === undefined ? known.url : url } : { id, url, ...listed.unlisted };
  });
  return { ...listed, nodes, cluster };
}
