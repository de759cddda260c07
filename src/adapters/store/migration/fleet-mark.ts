// Does a fleet (`seq run --lanes`) use this store? Release 0.1.0 looks for a fleet's chains in another file than for
// the chain of a single lane, so a downgrade must know.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { META, written } from '../chain-file.js';
import { laneFile, lanesIn, type Environment } from '../lmdb/environment.js';

/** The lanes that have a chain, here or moved into `chain.mdb`. The default lane may have only records of the store. */
export function chainsIn(environment: Environment): string[] {
  return lanesIn(environment).filter((lane) => laneFile(environment, lane).meta.get(META.about) !== undefined);
}

/** Earlier releases leave no mark. Then several chains show a fleet. */
export function isOfFleet(environment: Environment): boolean {
  const mark = laneFile(environment, DEFAULT_LANE).meta.get(META.fleet)?.toString();
  return mark === undefined ? chainsIn(environment).length > 1 : mark === 'true';
}

/** Throws STORE_WRITE_FAILED. */
export async function markFleet(environment: Environment, dir: string, isFleet: boolean): Promise<void> {
  if (isOfFleet(environment) !== isFleet)
    await written(dir, laneFile(environment, DEFAULT_LANE).meta.put(META.fleet, Buffer.from(String(isFleet))));
}
