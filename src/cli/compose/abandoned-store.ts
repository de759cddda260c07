// Asks the nodes whether a recovery has given up chains of a store. Neither the store nor its backup knows that until a
// sequencer has saved the new chain.
import { closing } from '../../core/base/disposable.js';
import type { LocalStoreChain } from '../../core/change/recovery/read-store.js';
import { SeqError } from '../../core/errors/errors.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { findAbandonedChains } from '../../core/host/abandoned-chains.js';
import type { ClusterIdentity } from '../../core/ports/ports.js';
import { openStoreFolder } from '../../adapters/store/lmdb-reader.js';
import type { Surroundings } from '../cluster/settings.js';
import { openCluster } from './open-cluster.js';

/** Empty if no nodes are configured or none responds, because a backup must also be possible after their loss. */
export async function findAbandonedInStore(
  dir: string,
  surroundings: () => Promise<Surroundings>,
  signal: AbortSignal,
): Promise<ClusterIdentity[]> {
  try {
    await using cluster = closing(await openCluster(await surroundings(), { signal }));
    await using folder = closing(openStoreFolder(dir));
    const chainOf = (lane: string): LocalStoreChain | undefined => {
      const chain = folder.chainOf(lane);
      return chain && { ...chain, id: dir, url: dir, cluster: `${chain.cluster}.${chain.generation}` };
    };
    const local = { lanes: folder.lanes, registry: folder.registry, chainOf };
    return (await findAbandonedChains(local, await laneAccess(cluster), () => false)) ?? [];
  } catch (error) {
    if (!(error instanceof SeqError) || signal.aborted) throw error;
    return [];
  }
}
