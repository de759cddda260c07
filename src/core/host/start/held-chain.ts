// Whether a store of this sequencer holds a chain that empty nodes have lost. A new cluster on them would be another
// chain, so no start makes one then, or advises it.
import { SeqError } from '../../base/errors.js';
import type { ClusterIdentity } from '../../base/ports.js';
import type { StoreFolder } from '../../base/store-folder.js';
import { familyOf } from '../../format/generation.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';

export interface HeldChain {
  dir: string;
  /** What it holds, as a clause. */
  text: string;
}

/** `cluster` is '' when nobody names one. Throws for a store that is there and cannot be read. */
export async function storeWithChain(
  { cluster, lane }: ClusterIdentity,
  settings: StartSettings,
  ports: StartPorts,
): Promise<HeldChain | undefined> {
  const own = [lane, FLEET_STORE].map((name) => settings.storeDir(familyOf(cluster), name));
  for (const dir of new Set([...own, ...(cluster === '' ? settings.formerStores() : [])])) {
    let folder: StoreFolder | undefined;
    try {
      folder = ports.readStore(dir);
      // The lanes of a fleet are lost with the default lane, which the fleet may never have held.
      for (const name of settings.lanes === '' ? [lane] : folder.lanes) {
        const chain = folder.chainOf(name);
        const height = chain?.head().height ?? 0;
        if (height > 0) return { dir, text: `the store ${dir} holds ${height} blocks of cluster ${chain!.cluster}` };
      }
    } catch (error) {
      if (!(error instanceof SeqError && error.code === 'STORE_NOT_FOUND')) throw error;
    } finally {
      await folder?.close();
    }
  }
  return undefined;
}
