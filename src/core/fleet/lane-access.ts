// The lanes of a cluster as the commands need them: their names, and their nodes over shared connections.
import { keepRegistry } from './keep-registry.js';
import type { LaneAccess } from '../nodes/discovery/find-lane.js';
import { requireCluster, type OpenCluster } from '../nodes/discovery/found-cluster.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import type { Clock, NodePort } from '../ports/ports.js';

/** A call of many lanes at once waits for the others. */
const LANE_LIMIT_MS = 1000;

export interface FleetOf {
  nodes: NodePort[];
  limitMs: number;
  clock: Clock;
  cluster: string;
  /** Under the cluster that a lane's own records name. */
  openLane: (lane: string, cluster?: string) => NodePort[];
  openLaneNode: LaneAccess['openLaneNode'];
}

/** The way to every lane on the servers of this cluster, over shared connections. */
export async function laneAccess(
  cluster: OpenCluster,
): Promise<Pick<FleetOf, 'nodes' | 'limitMs' | 'clock' | 'openLaneNode'>> {
  const lanes = await cluster.lanes();
  return {
    nodes: cluster.nodes,
    limitMs: Math.max(cluster.nodeTimeoutMs, LANE_LIMIT_MS),
    clock: cluster.clock,
    openLaneNode: (identity, node) => lanes.openMember(identity, node),
  };
}

/** Throws as `requireCluster` does. */
export async function fleetOf(cluster: OpenCluster): Promise<FleetOf> {
  requireCluster(cluster);
  const lanes = await cluster.lanes();
  return {
    ...(await laneAccess(cluster)),
    cluster: cluster.identity.cluster,
    openLane: (lane, named) => lanes.open(lane, named),
  };
}

/**
 * A node of the default lane was replaced or added: it is given the list of lanes at once. The leader does so as well,
 * and goes on where this command cannot.
 */
export async function giveLanes(nodes: NodePort[], { identity, nodeTimeoutMs, clock }: OpenCluster): Promise<void> {
  if (identity.lane !== DEFAULT_LANE) return;
  await keepRegistry({ nodes, limitMs: nodeTimeoutMs, clock }).catch(() => undefined);
}
