// Reads a sequencer's store before the process opens it for writing.
import { closing } from '../../base/disposable.js';
import { SeqError } from '../../errors/errors.js';
import { isSystemError } from '../../base/missing-file.js';
import type { StoreFolder } from '../../ports/store-folder.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';

export function storeDirFor(settings: StartSettings, { cluster, lane }: { cluster: string; lane: string }): string {
  return settings.storeDir(clusterIdOf(cluster), settings.lanes === '' ? lane : FLEET_STORE);
}

/**
 * Throws STORE_UNREADABLE for an error of the system, because the writer might not meet the same error. Undefined if
 * the store is missing, or has invalid contents, which the writer either repairs or refuses.
 */
export async function readOwnStore<T>(
  { readStore }: Pick<StartPorts, 'readStore'>,
  dir: string,
  read: (folder: StoreFolder) => T,
): Promise<T | undefined> {
  try {
    await using folder = closing(readStore(dir, { skipsPageCheck: true }));
    return read(folder);
  } catch (error) {
    if (!(error instanceof SeqError) || isSystemError(error.cause)) throw error;
    return undefined;
  }
}
