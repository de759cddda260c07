// Joins a backup's target with a store or a reader. LMDB and the S3 library are loaded only where they are used.
import { currentChains } from '../../core/backup/catalog/current.js';
import { backupDamaged } from '../../core/backup/errors.js';
import { ROOT_PREFIX, type ChainNote } from '../../core/backup/layout/files.js';
import { folderTarget } from '../../adapters/backup/folder-target.js';
import { firstOf, headOf, noteMissing } from '../../core/backup/catalog/holdings.js';
import { surveyLane, type LaneByLane } from '../../core/backup/read/lane-by-lane.js';
import { historyOf } from '../../core/backup/read/read-history.js';
import { readBackup } from '../../core/backup/read/read.js';
import { BackedSnapshots } from '../../core/backup/layout/snapshots.js';
import type { BackupSource, SourceChain } from '../../core/backup/source.js';
import { withSurplus } from '../../core/backup/catalog/surplus.js';
import { holdsAny, type BackupTarget } from '../../core/backup/target.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import { SeqError } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import type { SnapshotSource } from '../../core/ports/snapshots.js';
import type { HistoryRecord } from '../../core/ports/state-history.js';
import type { StoreFolder, StoreReader } from '../../core/ports/store-folder.js';
import { parseEntry } from '../../core/fleet/entries.js';
import { lanesOfOtherGroups } from '../../core/fleet/old-copies.js';
import { systemClock } from '../../core/base/system-clock.js';
import type { Hash, Height } from '../../core/protocol/types.js';
import { checkTarget, isMisleadingTarget, misleadingTargetError } from '../support/flags/backup-target.js';

type OnClose = (close: () => Promise<void> | void) => void;

export async function openTarget(name: string, signal: AbortSignal, onClose: OnClose): Promise<BackupTarget> {
  const target = checkTarget(name).startsWith('s3://')
    ? await (await import('../../adapters/backup/s3-target.js')).openS3Target(name, signal, systemClock)
    : folderTarget(name);
  onClose(() => target.close());
  if (isMisleadingTarget(name) && !(await holdsAny(target, ROOT_PREFIX))) throw misleadingTargetError(name);
  return target;
}

export async function storeSource(dir: string, onClose: OnClose): Promise<BackupSource> {
  const folder = (await import('../../adapters/store/lmdb-reader.js')).openStoreFolder(dir);
  onClose(() => folder.close());
  return folderSource(folder, (chain) => snapshotFolder(dir, chain));
}

export function folderSource(
  folder: StoreFolder,
  snapshotsOf: (chain: { cluster: string; lane: string }) => SourceChain['snapshots'],
): BackupSource {
  const chains = folder.lanes.map((name): SourceChain => {
    const chain = folder.chainOf(name)!;
    const { cluster, lane, generation, config, hasChild, earlierWindows, history } = chain;
    const note = { cluster, lane, generation, config };
    const snapshots = snapshotsOf({ cluster, lane });
    const { first, head, isBackfilling, isBackfillSuspended, ...failure } = rangeOf(chain);
    // A trim since then was made for a later head.
    const keysWholeAt = (from: Height) => Math.max(chain.keysWholeAt(), from === first ? head : chain.head().height);
    return {
      note,
      first,
      head,
      // Nothing continues the backfill of a removed lane.
      isBackfilling: isBackfilling && !isRemoved(folder, lane),
      isBackfillSuspended: isBackfillSuspended && !isRemoved(folder, lane),
      keysWholeAt,
      read: chain.range,
      hasChild,
      earlierWindows,
      history,
      snapshots,
      ...failure,
    };
  });
  return {
    chains,
    registry: folder.registry,
    tombstones: folder.tombstones,
    otherLanes: lanesOfOtherGroups(folder.registry),
  };
}

function isRemoved({ registry }: StoreFolder, lane: string): boolean {
  return registry?.entries.some((one) => one.name === lane && parseEntry(one)?.state === 'removed') ?? false;
}

function rangeOf(
  chain: Pick<StoreReader, 'first' | 'head' | 'backfillTo' | 'isBackfillSuspended'>,
): Pick<SourceChain, 'first' | 'head' | 'isBackfilling' | 'isBackfillSuspended' | 'unreadable'> {
  try {
    // A backfill may begin or end between two reads.
    const before = chain.backfillTo?.();
    const first = chain.first();
    const isBackfillSuspended = chain.isBackfillSuspended?.();
    const isBackfilling = !isBackfillSuspended && (before ?? chain.backfillTo?.()) !== undefined;
    return { first, head: chain.head().height, isBackfilling, isBackfillSuspended };
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return { first: 1, head: 0, unreadable: error };
  }
}

export interface BackupChain {
  note: ChainNote;
  first: Height;
  head: Height;
  snapshots: SnapshotSource;
  read(from: Height, to: Height): AsyncIterable<CommittedBlock>;
  /** What the lane's child made of a block. It is fastest in rising heights. */
  history(block: { height: Height; hash: Hash }): Promise<HistoryRecord | undefined>;
}

/** One lane of a backup, as a reader of blocks needs it. Its memory does not grow with the chain. */
export async function backupChain(target: BackupTarget, lane: string, lanes?: LaneByLane): Promise<BackupChain> {
  const { catalog, rounds } = await (lanes?.survey(lane) ?? surveyLane(target, lane));
  const backup = { target, log: rounds };
  const [chain] = (await currentChains(catalog)).map(withSurplus);
  const damages = catalog.damages.filter(
    (one) => !one.isHarmless && (one.of === 'round' || one.lane === (chain?.lane ?? lane)),
  );
  if (chain === undefined || damages.length > 0)
    throw backupDamaged(target.name, damages.length > 0 ? damages : catalog.damages);
  if (chain.note === undefined) throw backupDamaged(target.name, noteMissing(chain));
  return {
    note: chain.note,
    first: firstOf(chain),
    head: headOf(chain),
    snapshots: new BackedSnapshots(target, chain.folder),
    read: (from, to) => readBackup(backup, chain, from, to),
    history: historyOf(backup, chain),
  };
}
