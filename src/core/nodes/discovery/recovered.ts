// Lets a command that runs for long notice a recovery.
import { continues, familyOf, generationOf } from '../../format/chain/generation.js';
import { commonCluster } from './cluster-name.js';
import { tellAll } from '../ask-all.js';
import { newestSince } from './membership.js';
import type { OpenCluster } from './found-cluster.js';

/** The nodes have gone on to a later generation, and the cluster has to be opened again under that name. */
export async function showsLosslessRecovery(opened: OpenCluster): Promise<boolean> {
  const now = await shownNow(opened);
  return now.cluster !== opened.identity.cluster && continues(now, opened.identity.cluster);
}

/** After any recovery. Only for a command that has taken its generation from the nodes, and has shown no blocks. */
export async function showsLaterGeneration(opened: OpenCluster): Promise<boolean> {
  const { cluster } = await shownNow(opened);
  const before = opened.identity.cluster;
  return familyOf(cluster) === familyOf(before) && generationOf(cluster) > generationOf(before);
}

async function shownNow({ nodes, nodeTimeoutMs }: OpenCluster): Promise<Parameters<typeof continues>[0]> {
  const replies = await tellAll(nodes, (node) => node.call({ script: 'inspect', brief: true }, nodeTimeoutMs));
  const cluster = commonCluster(replies);
  const views = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
  const shown = newestSince(generationOf(cluster), views);
  return { cluster, lossless: shown?.settings.lossless };
}
