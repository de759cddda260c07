// Prunes a backup (docs/BACKUP.md): it gives up what an age does not need, moves the rounds into the lanes' own files,
// and merges those. It is safe beside writers, readers and other prunes, and may be interrupted at any moment.
import type { Clock } from '../../base/ports.js';
import type { Height } from '../../protocol/types.js';
import type { Catalog } from './catalog.js';
import { floorOf } from './chain-state.js';
import { mustBeOneCluster } from './current.js';
import { Draft } from './draft.js';
import { backupDamaged, type Damage } from './errors.js';
import { planExpiry, type Expiry, type KeptFor } from './expire.js';
import { SEGMENT_BYTES } from './files.js';
import { foldRounds } from './fold.js';
import { absencesOf, firstOf, headOf, heldOf } from './holdings.js';
import { isExpired, mergeOwnFiles, ownFiles } from './merge.js';
import { Pruning, type PruneCounts } from './pruning.js';
import { sizeOf, within } from './ranges.js';
import { BLOCK_WEIGHT } from './segments.js';
import { outdatedSpares } from './spares.js';
import type { Watcher } from './target.js';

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
  expiries: Expiry[];
  lanes: PrunedLane[];
  /** What the backup should still hold afterwards, and lacks. */
  missing: Damage[];
}

export interface Pruned extends PruneCounts {
  damages: Damage[];
}

/** Changes nothing. Throws BACKUP_FOREIGN (76), and BACKUP_DAMAGED (65) when the record of the backup is not whole. */
export async function planPrune(catalog: Catalog, sinceMs: number | undefined): Promise<PrunePlan> {
  mustBeOneCluster(catalog);
  const unknown = catalog.damages.filter(({ of, isHarmless }) => of === 'round' && !isHarmless);
  if (unknown.length > 0) throw backupDamaged(catalog.target.name, unknown);
  const expiries = sinceMs === undefined ? [] : await planExpiry(catalog, sinceMs);
  const byChain = new Map(expiries.map((expiry) => [expiry.chain, expiry]));
  const lanes = catalog.chains.map((chain): PrunedLane => {
    const { floor = chain.floor, keptFor = null } = byChain.get(chain) ?? {};
    const kept = Number.parseInt(floor?.snapshot ?? '0', 10);
    return {
      lane: chain.lane,
      heightFrom: Math.max(firstOf(chain), floorOf({ floor })),
      height: headOf(chain),
      expiredBlocks: sizeOf(within(heldOf(chain), 1, floorOf({ floor }) - 1)),
      expiredSnapshots: floor === chain.floor ? 0 : chain.snapshots.countBelow(kept),
      keptFor,
    };
  });
  const missing = [
    ...catalog.damages.filter(({ isHarmless }) => !isHarmless),
    ...catalog.chains.flatMap((chain) => absencesOf({ ...chain, floor: byChain.get(chain)?.floor ?? chain.floor })),
  ];
  return { catalog, expiries, lanes, missing };
}

/** Progress is counted in files. Throws BACKUP_UNREACHABLE (74), also where the target forbids deleting. */
export async function pruneBackup(
  { catalog, expiries }: PrunePlan,
  options: Watcher & { clock: Pick<Clock, 'wall'>; changing(): void },
): Promise<Pruned> {
  const { target, log } = catalog;
  const pruning = new Pruning(target, { ...options, files: catalog.files });
  const clusters = catalog.clusters.filter(({ hasBlocks }, at) => at === 0 || hasBlocks).map(({ id }) => id);
  const draft = new Draft(catalog, { clock: options.clock, clusters, write: pruning.write });
  // The plan may have taken long.
  if (await log?.refresh()) draft.absorb(log!.record);
  const raised = expiries.filter(({ floor }) => floor !== undefined);
  for (const { chain, floor } of raised) draft.raiseFloor(chain, floor!);
  await draft.publish();
  if (log) await foldRounds(draft, log, pruning);
  await mergeOwnFiles(catalog.chains, pruning);
  if (log) await pruning.remove(await outdatedSpares(target));
  return { ...pruning.counts, damages: pruning.damages };
}

/** For a dry run: the files that a prune would remove, as far as their names and sizes show it. */
export async function estimatePrune({ catalog, expiries }: PrunePlan): Promise<Pruned> {
  const floors = new Map(expiries.map(({ chain, floor }) => [chain, floor]));
  const estimate: Pruned = { writtenFiles: 0, writtenBytes: 0, removedFiles: 0, removedBytes: 0, damages: [] };
  const count = (files: number, bytes: number): void => {
    estimate.removedFiles += files;
    estimate.removedBytes += bytes;
  };
  const rounds = catalog.log?.surveyed;
  if (rounds && (rounds.files > 2 || catalog.chains.some(({ blocks }) => blocks.filedTo < blocks.last)))
    count(rounds.files, rounds.bytes);
  let small: { folder: string; bytes: number; isCounted: boolean } | undefined;
  for await (const { chain, file } of ownFiles(catalog.target, catalog.chains)) {
    if (isExpired({ ...chain, floor: floors.get(chain) ?? chain.floor }, file)) count(1, file.bytes);
    else if (file.kind === 'segment' && file.bytes + (file.to - file.from) * BLOCK_WEIGHT < SEGMENT_BYTES / 8) {
      const hasNeighbour = small?.folder === file.folder;
      if (hasNeighbour && !small!.isCounted) count(1, small!.bytes);
      if (hasNeighbour) count(1, file.bytes);
      small = { folder: file.folder, bytes: file.bytes, isCounted: hasNeighbour };
    } else small = undefined;
  }
  return estimate;
}
