// The nodes of a cluster after their discovery (discovery.ts).
import type { Listing, ListedNode } from './identity.js';
import type { ClusterIdentity, NodePort } from '../base/ports.js';
import type { Configuration } from '../protocol/configuration.js';
import type { NodeReply, NodeView } from '../protocol/types.js';
import { SeqError } from '../base/errors.js';
import { quorumOf } from '../protocol/quorum.js';
import { seq } from '../base/steps.js';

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
      message: `${answered} of ${cluster.nodes.length} nodes answered, and ${needed} are needed`,
      why: 'it is not known which cluster this is',
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  if (cluster.identity.cluster === '')
    throw new SeqError({
      code: 'NOT_INITIALISED',
      message: 'no node knows which cluster this is: the default lane has no record on them',
      why: 'no cluster has been made of them yet, or all of them have lost the data of the default lane',
      changed: 'nothing',
      next: [seq('status'), seq('cluster recover', { 'dry-run': true })],
    });
}

/** For commands that judge the cluster: its members, and the listed nodes that are not members. */
export function everyNamed({ nodes, strangers }: Pick<FoundCluster, 'nodes' | 'strangers'>): NodePort[] {
  return [...nodes, ...strangers.map(({ port }) => port)];
}
