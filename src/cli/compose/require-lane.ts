// Gives the check of a command's lane (core/fleet/require-lane.ts) its way to the registry, on the default lane's
// nodes.
import { readRegistry, type Registry } from '../../core/fleet/registry.js';
import { requireServedLane } from '../../core/fleet/require-lane.js';
import type { Surroundings } from '../cluster/settings.js';
import { openCluster, type Cluster } from './open-cluster.js';

export function requireLane(cluster: Cluster, ofDefaultLane: () => Promise<Surroundings>): Promise<void> {
  return requireServedLane(cluster, async () =>
    registryOf(await ofDefaultLane(), cluster.identity.lane).catch(() => null),
  );
}

async function registryOf(around: Surroundings, lane: string): Promise<Registry> {
  const { nodes, clock, nodeTimeoutMs, close } = await openCluster(around);
  return readRegistry({ nodes, clock, limitMs: nodeTimeoutMs }, { part: 'named', names: [lane] }).finally(close);
}
