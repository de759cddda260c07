// Prunes a backup (docs/BACKUP.md): it gives up what an age does not need, moves the rounds into the lanes' own files,
// deletes purged lanes, and merges the other files. It is safe beside writers, readers and other prunes, and may be
// interrupted at any moment.
import type { Clock } from '../../ports/ports.js';
import type { Height } from '../../protocol/types.js';
import { eachAhead, fewAtOnce } from '../ahead.js';
import type { Catalog } from '../catalog/catalog.js';
import { floorOf, higherFloor, type Floor } from '../layout/chain-state.js';
import { mustBeOneCluster } from '../catalog/current.js';
import { Draft } from '../save/draft.js';
import { backupDamaged, type Damage } from '../errors.js';
import { planExpiry, type KeptFor } from './expire.js';
import { SEGMENT_BYTES } from '../layout/files.js';
import { foldRounds } from './fold.js';
import { absencesOf, firstOf, headOf, heldOf, type BackedChain } from '../catalog/holdings.js';
import { isExpired, mergeOwnFiles, ownFiles } from './merge.js';
import { Pruning, type PruneCounts } from './pruning.js';
import { sizeOf, within } from '../ranges.js';
import { BLOCK_WEIGHT } from '../layout/segments.js';
import { outdatedSpares } from '../layout/spares.js';
import { withSurplus } from '../catalog/surplus.js';
import type { Watcher } from '../target.js';

interface PrunedLane {
  lane: string;
  /** Its first block afterwards. */
  heightFrom: Height;
  height: Height;
  expiredBlocks: number;
  expiredSnapshots: number;
  /** null without an age. */
  keptFor: KeptFor | null;
}

export interface PrunePlan {
  catalog: Catalog;
  /** By folder: the floors that are to be recorded. */
  raised: Map<string, Floor>;
  /** Each chain with the floor below which this prune removes files. With a surplus it lies below the recorded one. */
  kept: BackedChain[];
  lanes: PrunedLane[];
  /** What the backup should still hold afterwards, and lacks. */
  missing: Damage[];
}

export interface Pruned extends PruneCounts {
  damages: Damage[];
  /** How many purged lanes were deleted. Absent: none, or a dry run, which does not read the rounds. */
  purgedLanes?: number;
}

/** Changes nothing. Throws BACKUP_FOREIGN (76), and BACKUP_DAMAGED (65) when the record of the backup is not whole. */
export async function planPrune(catalog: Catalog, sinceMs: number | undefined): Promise<PrunePlan> {
  mustBeOneCluster(catalog);
  const unknown = catalog.damages.filter(({ of, isHarmless }) => of === 'round' && !isHarmless);
  if (unknown.length > 0) throw backupDamaged(catalog.target.name, unknown);
  const chains = catalog.chains.map(withSurplus);
  const expiries = sinceMs === undefined ? [] : await planExpiry({ ...catalog, chains }, sinceMs);
  const byFolder = new Map(expiries.map((expiry) => [expiry.chain.folder, expiry]));
  const raised = new Map<string, Floor>();
  const kept = catalog.chains.map((recorded, at): BackedChain => {
    const { floor } = byFolder.get(recorded.folder) ?? {};
    if (floor === undefined) return { ...chains[at]! };
    const isRaised = higherFloor(recorded.floor, floor) === floor;
    if (isRaised) raised.set(recorded.folder, floor);
    // The snapshot that the record names must stay.
    const [snapshot] =
      isRaised || !floor.snapshot ? [floor.snapshot] : [floor.snapshot, recorded.floor?.snapshot].sort();
    return { ...chains[at]!, floor: { ...floor, snapshot } };
  });
  const lanes = chains.map((chain, at): PrunedLane => {
    const { floor } = kept[at]!;
    const oldest = Number.parseInt(floor?.snapshot ?? '0', 10);
    return {
      lane: chain.lane,
      heightFrom: Math.max(firstOf(chain), floorOf({ floor })),
      height: headOf(chain),
      expiredBlocks: sizeOf(within(heldOf(chain), 1, floorOf({ floor }) - 1)),
      expiredSnapshots: floor === chain.floor ? 0 : chain.snapshots.countBelow(oldest),
      keptFor: byFolder.get(chain.folder)?.keptFor ?? null,
    };
  });
  const missing = [
    ...catalog.damages.filter(({ isHarmless }) => !isHarmless),
    ...catalog.chains.flatMap((chain) => absencesOf({ ...chain, floor: raised.get(chain.folder) ?? chain.floor })),
  ];
  return { catalog, raised, kept, lanes, missing };
}

/** Progress is counted in files. Throws BACKUP_UNREACHABLE (74), also where the target forbids deleting. */
export async function pruneBackup(
  { catalog, raised, kept }: PrunePlan,
  options: Watcher & { clock: Pick<Clock, 'wall'>; changing(): void },
): Promise<Pruned> {
  const { target, log, tombstones } = catalog;
  const pruning = new Pruning(target, { ...options, files: catalog.files });
  const clusters = catalog.clusters.filter(({ hasBlocks }, at) => at === 0 || hasBlocks).map(({ id }) => id);
  const draft = new Draft(catalog, { clock: options.clock, clusters, write: pruning.write });
  // The plan may have taken long.
  if (await log?.refresh()) draft.absorb(log!.record);
  for (const [folder, floor] of raised) draft.raiseFloor(draft.chain(folder), floor);
  await draft.publish();
  const floors = new Map(kept.map((chain) => [chain.folder, floorOf(chain)]));
  const floorIn = (folder: string): Height => (tombstones.isPurged(folder) ? Infinity : (floors.get(folder) ?? 1));
  if (log) await foldRounds(draft, log, { pruning, floorIn });
  await eachAhead(catalog.purged, fewAtOnce(target), (folder) => pruning.removeFolder(folder));
  await tombstones.compact(pruning);
  await mergeOwnFiles(
    kept.map(({ folder, floor }) => ({ ...draft.chain(folder), floor })),
    pruning,
  );
  if (log) await pruning.remove(await outdatedSpares(target));
  const purgedLanes = pruning.purgedLanes.size;
  return { ...pruning.counts, damages: pruning.damages, ...(purgedLanes > 0 && { purgedLanes }) };
}

/** For a dry run: the files that a prune would remove, as far as their names and sizes show it. */
export async function estimatePrune({ catalog, kept }: PrunePlan): Promise<Pruned> {
  const estimate: Pruned = { writtenFiles: 0, writtenBytes: 0, removedFiles: 0, removedBytes: 0, damages: [] };
  const count = (files: number, bytes: number): void => {
    estimate.removedFiles += files;
    estimate.removedBytes += bytes;
  };
  const rounds = catalog.log?.surveyed;
  if (rounds && (rounds.files > 2 || catalog.chains.some(({ blocks }) => blocks.filedTo < blocks.last)))
    count(rounds.files, rounds.bytes);
  for (const folder of catalog.purged) for await (const { bytes } of catalog.target.list(`${folder}/`)) count(1, bytes);
  let small: { folder: string; bytes: number; isCounted: boolean } | undefined;
  for await (const { chain, file } of ownFiles(catalog.target, kept)) {
    if (isExpired(chain, file)) count(1, file.bytes);
    else if (file.kind === 'segment' && file.bytes + (file.to - file.from) * BLOCK_WEIGHT < SEGMENT_BYTES / 8) {
      const hasNeighbour = small?.folder === file.folder;
      if (hasNeighbour && !small!.isCounted) count(1, small!.bytes);
      if (hasNeighbour) count(1, file.bytes);
      small = { folder: file.folder, bytes: file.bytes, isCounted: hasNeighbour };
    } else small = undefined;
  }
  return estimate;
}
