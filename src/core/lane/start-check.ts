// Checks that a running sequencer's store would start again, and that the sequencer could then lead. The blocks are
// checked separately (format/chain/block-check.ts).
import type { StartCheck, StartCheckOptions } from '../ports/block-check.js';
import type { ChainStore } from '../ports/ports.js';
import type { Snapshots } from './app-state/snapshots.js';

/** Throws if it could not check. */
export async function checkStart(
  store: ChainStore,
  snapshots: Snapshots | undefined,
  options: StartCheckOptions,
): Promise<StartCheck> {
  const files = (await store.checkFiles?.(options)) ?? { bytes: 0, faults: [] };
  // A new snapshot would make a deleted directory again, and a store that was moved could then not be moved back.
  if (snapshots === undefined || files.faults.length > 0) return { ...files, snapshots: 0, replaced: [] };
  const check = await snapshots.check(options);
  return { ...check, bytes: files.bytes + check.bytes };
}
