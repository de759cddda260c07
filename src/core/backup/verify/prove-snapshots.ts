// Proves the snapshots of a backup: their files, and that each belongs to the blocks beside it.
import { SeqError } from '../../errors/errors.js';
import { decodeManifest, heightOfSnapshot, proveContent, snapshotDamaged } from '../../format/chain/snapshot.js';
import type { SnapshotManifest } from '../../ports/snapshots.js';
import type { Hash } from '../../protocol/types.js';
import type { Damage } from '../errors.js';
import type { BackedSnapshots } from '../layout/snapshots.js';

/** `blockHash`: of the backup's block at its height, where that can be read. Throws SNAPSHOT_DAMAGED (65). */
export async function manifestIn(
  backed: BackedSnapshots,
  id: string,
  blockHash: Hash | undefined,
): Promise<SnapshotManifest> {
  const manifest = decodeManifest(id, await backed.manifest(id));
  if (manifest.hash !== (blockHash ?? manifest.hash))
    throw snapshotDamaged(id, 'the snapshot belongs to a different chain than the blocks in the backup');
  return manifest;
}

/** Of the block after which it was taken. Undefined: its manifest cannot be read. */
export function hashOfSnapshot(backed: BackedSnapshots, id: string): Promise<Hash | undefined> {
  return manifestIn(backed, id, undefined).then(
    ({ hash }) => hash,
    (error: SeqError) => (error.code === 'SNAPSHOT_DAMAGED' ? undefined : Promise.reject(error)),
  );
}

/** Reads all of it. Undefined: it is sound. */
export async function damageOfSnapshot(
  backed: BackedSnapshots,
  { lane, id, blockHash }: { lane: string; id: string; blockHash?: Hash | undefined },
): Promise<Damage | undefined> {
  try {
    await proveContent(id, await manifestIn(backed, id, blockHash), backed.content(id));
    return undefined;
  } catch (error) {
    return asDamage(error, backed, { lane, id });
  }
}

/** Throws any error that is no damage. */
export function asDamage(error: unknown, backed: BackedSnapshots, { lane, id }: { lane: string; id: string }): Damage {
  if (!(error instanceof SeqError) || error.code !== 'SNAPSHOT_DAMAGED') throw error;
  return { lane, range: null, snapshot: heightOfSnapshot(id), file: backed.lastFile, why: error.why };
}
