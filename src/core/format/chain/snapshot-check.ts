// Checks the snapshots that a store keeps for a lane. A sequencer does that for its own store, and `seq verify` for the
// directory of a stopped one.
import { SeqError } from '../../errors/errors.js';
import type { StartCheckOptions, StoreFault } from '../../ports/block-check.js';
import type { SnapshotFolder } from '../../ports/snapshots.js';
import type { Hash, Height } from '../../protocol/types.js';
import { bytesOf, heightOfSnapshot } from './snapshot.js';

export interface SnapshotCheck {
  /** The heights of the intact snapshots. */
  intact: Height[];
  damaged: { id: string; error: SeqError }[];
  bytes: number;
}

export interface SnapshotCheckOptions extends Pick<StartCheckOptions, 'pace'> {
  /** The hash of the store's block at that height, if it is known. */
  hashAt(height: Height): Hash | undefined;
}

/** Reads every snapshot. Throws if one could not be read for another reason than damage. */
export async function checkSnapshots(
  folder: Pick<SnapshotFolder, 'held' | 'prove'>,
  { hashAt, pace }: SnapshotCheckOptions,
): Promise<SnapshotCheck> {
  const check: SnapshotCheck = { intact: [], damaged: [], bytes: 0 };
  for (const id of await folder.held()) {
    try {
      const manifest = await folder.prove(id, pace);
      check.bytes += bytesOf(manifest);
      // A recovery may have discarded its block. That is no damage, but no child can start from it.
      if (manifest.hash === (hashAt(manifest.height) ?? manifest.hash)) check.intact.push(manifest.height);
    } catch (error) {
      if (!(error instanceof SeqError) || error.code !== 'SNAPSHOT_DAMAGED') throw error;
      // A snapshot that was pruned meanwhile lacks files too.
      if ((await folder.held()).includes(id)) check.damaged.push({ id, error });
    }
  }
  return check;
}

/** Whether a child can reach the blocks of a store that begins at `first`, given snapshots at these heights. */
export function canRebuildState(heights: readonly Height[], first: Height): boolean {
  return first === 1 || heights.some((height) => height + 1 >= first);
}

export function snapshotFault({ id, error }: SnapshotCheck['damaged'][number]): StoreFault {
  return { code: 'SNAPSHOT_DAMAGED', height: heightOfSnapshot(id), why: `${error.message}: ${error.why}` };
}

export function missingSnapshotFault(height: Height): StoreFault {
  return { code: 'SNAPSHOT_DAMAGED', height, why: `the snapshot at height ${height} is missing` };
}

export function noSnapshotFault(first: Height): StoreFault {
  const why = `the store begins at block ${first} and has no usable snapshot, so it cannot rebuild the state`;
  return { code: 'SNAPSHOT_DAMAGED', height: null, why };
}
