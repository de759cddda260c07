// The nodes of the node list, without discovery. Their ports expect no particular cluster or node id.
import type { NodePort } from '../../core/ports/ports.js';
import { addressOf } from '../cluster/address.js';
import type { ClusterSettings, Surroundings } from '../cluster/settings.js';
import type { Machine } from './machine.js';
import { openNode } from './open-cluster.js';

/** The first call also has to resolve a name, connect and load its script. */
const MIN_TIMEOUT_MS = 1000;

export function listedTimeoutMs({ nodeTimeoutMs }: ClusterSettings): number {
  return Math.max(nodeTimeoutMs, MIN_TIMEOUT_MS);
}

/** The caller closes the ports. */
export function openListedNodes(around: Surroundings, machine: Machine, lane?: string): Promise<NodePort[]> {
  const settings = around.clusterSettings();
  return Promise.all(
    settings.nodes.map(async (node, index) => {
      const address = await addressOf(node, node.id ?? `n${index + 1}`, around.sources.env);
      return openNode(machine, address, { cluster: '', lane: lane ?? settings.lane }, true);
    }),
  );
}
