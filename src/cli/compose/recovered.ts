// How a command that runs for long crosses a recovery that is recorded as lossless, and no other.
import { continues } from '../../core/format/generation.js';
import { commonCluster } from '../../core/nodes/cluster-name.js';
import { tellAll } from '../../core/nodes/ask-all.js';
import { newest } from '../../core/protocol/configuration.js';
import type { TailOptions } from '../../core/read/tail.js';
import type { Cluster } from './open-cluster.js';

/** The nodes have gone on to a later generation, and the cluster has to be opened again under that name. */
export async function showsLosslessRecovery({ identity, nodes, nodeTimeoutMs }: Cluster): Promise<boolean> {
  const replies = await tellAll(nodes, (node) => node.call({ script: 'inspect', brief: true }, nodeTimeoutMs));
  const cluster = commonCluster(replies);
  const shown = newest(...replies.map((reply) => (reply.outcome === 'accepted' ? reply.value.config : '')));
  return cluster !== identity.cluster && continues({ cluster, lossless: shown?.settings.lossless }, identity.cluster);
}

/** For a tail of the nodes. `open` opens the cluster anew, and closes it at the end of the command. */
export function nodesAfterRecovery(first: Cluster, open: () => Promise<Cluster>): TailOptions['recovered'] {
  let present = first;
  return async () => {
    const next = (await showsLosslessRecovery(present)) ? await open().catch(() => null) : null;
    if (next === null) return null;
    const now = { cluster: next.identity.cluster, lossless: next.configuration?.settings.lossless };
    const crosses = now.cluster !== present.identity.cluster && continues(now, present.identity.cluster);
    await (crosses ? present : next).close();
    if (!crosses) return null;
    present = next;
    return { nodes: next.nodes, open: next.openMember };
  };
}
