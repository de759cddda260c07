// Lets a command that runs for long notice a recovery that is recorded as lossless.
import { continues } from '../format/generation.js';
import { commonCluster } from './cluster-name.js';
import { tellAll } from './ask-all.js';
import { newest } from '../protocol/configuration.js';
import type { OpenCluster } from './found-cluster.js';

/** The nodes have gone on to a later generation, and the cluster has to be opened again under that name. */
export async function showsLosslessRecovery({ identity, nodes, nodeTimeoutMs }: OpenCluster): Promise<boolean> {
  const replies = await tellAll(nodes, (node) => node.call({ script: 'inspect', brief: true }, nodeTimeoutMs));
  const cluster = commonCluster(replies);
  const shown = newest(...replies.map((reply) => (reply.outcome === 'accepted' ? reply.value.config : '')));
  return cluster !== identity.cluster && continues({ cluster, lossless: shown?.settings.lossless }, identity.cluster);
}
