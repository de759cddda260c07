// Which sequencer ran on this store last. Without a roster, nothing else tells a recovery whose store it was given.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { META, written } from '../chain-file.js';
import { laneFile, type Environment } from '../lmdb/environment.js';

/** Undefined: the store has no such record, as after a restore from a backup. */
export function ownerOf(environment: Environment): string | undefined {
  return laneFile(environment, DEFAULT_LANE).meta.get(META.owner)?.toString();
}

/** Throws STORE_WRITE_FAILED. */
export async function noteOwner(environment: Environment, dir: string, id: string): Promise<void> {
  if (ownerOf(environment) !== id)
    await written(dir, laneFile(environment, DEFAULT_LANE).meta.put(META.owner, Buffer.from(id)));
}
