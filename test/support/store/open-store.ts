// A store of one lane, for tests and benchmarks. The program always opens its lanes through LaneStores.
import { LaneStores } from '../../../src/adapters/store/lane-stores.js';
import type { LmdbStore, StoreOptions } from '../../../src/adapters/store/lmdb-store.js';

/** Opens the store and one lane of it. Closing the lane closes the store. */
export async function openStore({
  journal = true,
  ...options
}: StoreOptions & { journal?: boolean }): Promise<LmdbStore> {
  const stores = await LaneStores.open(options.dir, { journal });
  try {
    return await stores.lane(options, () => stores.close());
  } catch (error) {
    await stores.close();
    throw error;
  }
}
