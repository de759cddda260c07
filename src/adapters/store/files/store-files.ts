// What can be learnt of a store from the names in its directory, without loading LMDB.
import { join } from 'node:path';
import { mayExist } from '../../../core/base/missing-file.js';

/** True also if the directory cannot be read. `chain.mdb` is the database of a store that is not migrated yet. */
export function mayHoldStore(dir: string): boolean {
  return ['lanes.mdb', 'chain.mdb'].some((name) => mayExist(join(dir, name)));
}
