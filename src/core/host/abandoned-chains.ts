// Finds the chains of a returning store that `seq cluster recover --abandon-gap` has given up. Until the new chain has
// reached the backup, such a chain continues the backup's, so only the nodes can tell that it must not be saved.
import type { ClusterIdentity } from '../ports/ports.js';
import type { LocalStoreFolder } from '../change/recovery/read-store.js';
import { clusterIdOf } from '../format/chain/generation.js';
import { findLane, type LaneAccess } from '../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../base/concurrency.js';
import { hasAbandonedBlocks } from '../protocol/provenance.js';
import { idleHeads } from './auto-recovery/idle-heads.js';

const LANES_AT_ONCE = 8;

/**
 * A running lane was checked when it was opened (lane/require-on-chain.ts), so only the others are looked up. Returns
 * undefined if no node responds.
 */
export async function findAbandonedChains(
  folder: LocalStoreFolder,
  access: LaneAccess,
  isRunning: (lane: string) => boolean,
): Promise<ClusterIdentity[] | undefined> {
  const abandoned: ClusterIdentity[] = [];
  let isUnknown = false;
  await mapConcurrently(
    [...idleHeads(folder, isRunning)],
    LANES_AT_ONCE,
    async ([lane, { cluster, height, provenance }]) => {
      if (isUnknown || provenance === undefined) return;
      const { cluster: current, configuration, members, listed = [] } = await findLane(access, lane);
      if ([...listed, ...members].every(({ reply }) => reply.outcome === 'unknown')) isUnknown = true;
      if (clusterIdOf(current) !== clusterIdOf(cluster)) return;
      if (hasAbandonedBlocks(provenance, height, configuration?.settings.abandoned)) abandoned.push({ cluster, lane });
    },
  );
  return isUnknown ? undefined : abandoned;
}
