// How a tail of the nodes crosses a recovery that is recorded as lossless, and no other.
import { continues } from '../format/chain/generation.js';
import type { OpenCluster } from '../nodes/discovery/found-cluster.js';
import { showsLosslessRecovery } from '../nodes/discovery/recovered.js';
import type { TailOptions } from './tail.js';

/** `open` opens the cluster anew, and closes it at the end of the command. */
export function nodesAfterRecovery(first: OpenCluster, open: () => Promise<OpenCluster>): TailOptions['recovered'] {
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
