// Reads a sequencer's store before the process opens it for writing.
import { SeqError } from '../../base/errors.js';
import type { StoreFolder } from '../../base/store-folder.js';
import { clusterIdOf } from '../../format/generation.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';

export function storeDirFor(settings: StartSettings, { cluster, lane }: { cluster: string; lane: string }): string {
  return settings.storeDir(clusterIdOf(cluster), settings.lanes === '' ? lane : FLEET_STORE);
}

/** Undefined if the store is missing or unreadable. That is reported when the store is opened for writing. */
export async function readOwnStore<T>(
  { readStore }: Pick<StartPorts, 'readStore'>,
  dir: string,
  read: (folder: StoreFolder) => T,
): Promise<T | undefined> {
  let folder: StoreFolder | undefined;
  try {
    folder = readStore(dir, { skipsPageCheck: true });
    return read(folder);
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return undefined;
  } finally {
    await folder?.close();
  }
}
