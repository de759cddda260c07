// Gives the start of a host (core/host/start) its ways to the nodes, the stores and the peers.
import type { HostLog } from '../../core/base/log.js';
import type { StartPorts } from '../../core/host/start/ports.js';
import { askStatus } from '../../core/nodes/sequencer-client.js';
import { asRemembered, type ClusterSettings, type Surroundings } from '../cluster/settings.js';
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
