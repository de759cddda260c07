// A lane whose identity record is damaged. It stays in the store's list of lanes, so that nobody takes it for absent,
// and only reads of this lane fail.
import type { SeqError } from '../../../core/errors/errors.js';
import type { StoreReader } from '../../../core/ports/store-folder.js';
import { clusterIdOf } from '../../../core/format/chain/generation.js';

/** `storeCluster`: the cluster of another lane in the same store, or ''. */
export function damagedChain(lane: string, storeCluster: string, damage: SeqError): Omit<StoreReader, 'close'> {
  const fail = (): never => {
    throw damage;
  };
  return {
    cluster: clusterIdOf(storeCluster),
    lane,
    generation: 0,
    config: undefined,
    history: { get: fail, mark: fail },
    // A recovery from another store's copy of the lane asks every store for this height.
    keysWholeAt: () => 0,
    provenance: fail,
    first: fail,
    head: fail,
    get: fail,
    range: fail,
  };
}
