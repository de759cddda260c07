// The nodes of a cluster after their discovery (discovery.ts).
import { SeqError } from '../../errors/errors.js';
import type { Clock, ClusterIdentity, NodePort } from '../../ports/ports.js';
import { seq } from '../../errors/steps.js';
import { generationOf } from '../../format/chain/generation.js';
import type { Configuration } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import { commonCluster } from './cluster-name.js';
import type { NodeAt } from './find-lane.js';
import type { ListedNode, Listing } from './identity.js';

/** The nodes of a cluster, opened, with what they said about who they are. */
export interface FoundCluster {
  settings: Listing;
  identity: ClusterIdentity;
  /** The members as the nodes know them. Null when no node knows. */
  configuration: Configuration | null;
  /** Every member of the configuration. Without a configuration: every listed node, in order. Counts are over these. */
  nodes: NodePort[];
  /** How each of them was listed. Null for a member that was not listed. */
  listed: (ListedNode | null)[];
  /** Listed nodes that are not members: shown, never counted. */
  strangers: { port: NodePort; listed: ListedNode }[];
  /**
   * Listed members that are asked at the configuration's address: the listed one shows another incarnation, or nothing.
   */
  readdressed: { id: string; from: string; to: string }[];
  quorum: number;
  nodeTimeoutMs: number;
  /** What discovery read, by node id. Empty when nothing was asked. */
  views: Map<string, NodeReply<NodeView>>;
  /** Opens every node again, as a node of that cluster (`<id>.<generation>`). The caller closes them. */
  reopen(cluster: string): Promise<NodePort[]>;
  close(): Promise<void>;
}

/** A found cluster, with the ways to its other lanes and to servers that were not listed. */
export interface OpenCluster extends FoundCluster {
  /** The time to which answers refer: now, or when a bundle was made. */
  clock: Clock;
  /** Opens a node that is not listed, with the credentials of the others. `close` closes it too. */
  openMember(member: NodeAt): Promise<NodePort>;
  /** Opens a node at any address on connections of its own, with the credentials of its id. The caller closes it. */
  openOwnNode(identity: ClusterIdentity, member: NodeAt): Promise<NodePort>;
  /** For many lanes on the same nodes, over connections that they share (docs/decisions/0015). */
  lanes(): Promise<LaneOpener>;
}

/** Closing a node of a lane leaves the shared connections open. The cluster closes them. */
export interface LaneOpener {
  /** `cluster`: the one that the lane's records name; the default lane's when it is absent. */
  open(lane: string, cluster?: string): NodePort[];
  /** One node of a lane at any address, with the credentials of the node of that id, else with those of the others. */
  openMember(identity: ClusterIdentity, member: NodeAt): Promise<NodePort>;
}

/** What the members showed when the cluster was opened. */
export function acceptedViews({ nodes, views }: Pick<FoundCluster, 'nodes' | 'views'>): NodeView[] {
  return nodes.flatMap(({ id }) => {
    const reply = views.get(id);
    return reply?.outcome === 'accepted' ? [reply.value] : [];
  });
}

/** Throws NO_ANSWER or NOT_INITIALISED: lanes and locks belong to a cluster, and its default lane says which. */
export function requireCluster(cluster: FoundCluster): void {
  const answered = [...cluster.views.values()].filter(({ outcome }) => outcome === 'accepted').length;
  const needed = quorumOf(cluster.nodes.length);
  if (cluster.identity.cluster === '' && answered < needed)
    throw new SeqError({
      code: 'NO_ANSWER',
      message: `only ${answered} of ${cluster.nodes.length} nodes responded, but ${needed} are needed`,
      why: 'the cluster cannot be identified until enough nodes respond',
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  if (cluster.identity.cluster === '')
    throw new SeqError({
      code: 'NOT_INITIALISED',
      message: 'no node has a cluster record for the default lane',
      why: 'either the cluster has not been initialised, or every node has lost the data of the default lane',
      changed: 'nothing',
      next: [seq('status'), seq('cluster recover', { 'dry-run': true })],
    });
}

/** For commands that judge the cluster: its members, and the listed nodes that are not members. */
export function membersAndListedNodes({ nodes, strangers }: Pick<FoundCluster, 'nodes' | 'strangers'>): NodePort[] {
  return [...nodes, ...strangers.map(({ port }) => port)];
}

/** What every command needs that asks the members and judges their answers. */
export function askingOf({ nodes, nodeTimeoutMs, clock, identity }: OpenCluster) {
  return { nodes, limitMs: nodeTimeoutMs, clock, expectedCluster: identity.cluster };
}

/** False while it is not known whose the nodes are, or less is known than before. */
export function mayReplace({ identity, configuration, views }: FoundCluster, former: FoundCluster): boolean {
  // A name that the settings fix follows only a lossless recovery. After another one it is not that of the nodes.
  const isLeft = generationOf(commonCluster([...views.values()])) > generationOf(identity.cluster);
  return identity.cluster !== '' && !isLeft && (configuration !== null || former.configuration === null);
}
