// Joins a backup's target with a store or a sequencer. LMDB and the S3 library are loaded only where they are used.
import { firstOf, headOf, keysWholeAt, requireCatalog, type NotedChain } from '../../core/adapters/backup/catalog.js';
import { backupNotFound, keysMissing } from '../../core/adapters/backup/errors.js';
import type { ChainNote } from '../../core/adapters/backup/files.js';
import { BackedSnapshots } from '../../core/adapters/backup/snapshots.js';
import type { SnapshotSource } from '../../core/base/snapshots.js';
import { folderTarget } from '../../core/adapters/backup/folder-target.js';
import { currentChains, mustHold, readBackup, windowFrom } from '../../core/adapters/backup/read.js';
import type { BackupSource, SourceChain } from '../../core/adapters/backup/save.js';
import type { BackupTarget } from '../../core/adapters/backup/target.js';
import type { Watcher } from '../../core/adapters/backup/verify.js';
import { snapshotFolder } from '../../core/adapters/snapshot/folder.js';
import { SeqError } from '../../core/base/errors.js';
import type { CommittedBlock } from '../../core/base/ports.js';
import type { Height } from '../../core/protocol/types.js';
import { usageError } from '../support/failure.js';
import { snapshotToRestore, type SnapshotToRestore } from './backup-snapshots.js';

type OnClose = (close: () => Promise<void> | void) => void;

/** Throws SeqError USAGE (64) for a target that is neither a directory nor a bucket. */
export function checkTarget(name: string): string {
  const isBucket = /^s3:\/\/[a-z0-9][a-z0-9.-]{1,62}(\/[^?#@]*)?$/.test(name);
  // The name is not repeated: it may have a secret in it.
  if (name === '' || (!isBucket && /^[a-z][a-z0-9+]*:\//i.test(name)))
    throw usageError('the target of a backup is a directory or s3://BUCKET[/PREFIX]', []);
  return name;
}

export async function openTarget(name: string, signal: AbortSignal, onClose: OnClose): Promise<BackupTarget> {
  const target = checkTarget(name).startsWith('s3://')
    ? (await import('../../core/adapters/backup/s3-target.js')).openS3Target(name, signal)
    : folderTarget(name);
  onClose(() => target.close());
  return target;
}

export async function storeSource(dir: string, onClose: OnClose): Promise<BackupSource> {
  const folder = (await import('../../core/adapters/store/lmdb-reader.js')).openStoreFolder(dir);
  onClose(() => folder.close());
  const chains = folder.lanes.map((name) => {
    const chain = folder.chainOf(name)!;
    const { cluster, lane, generation, config } = chain;
    const [note, snapshots] = [{ cluster, lane, generation, config }, snapshotFolder(dir, { cluster, lane })];
    const { first, head, ...failure } = rangeOf(chain);
    // A trim since then was made for a later head.
    const keysWholeAt = (from: Height) => Math.max(chain.keysWholeAt(), from === first ? head : chain.head().height);
    return { note, first, head, keysWholeAt, read: chain.range, snapshots, ...failure };
  });
  return { chains, registry: folder.registry };
}

function rangeOf(chain: {
  first(): Height;
  head(): { height: Height };
}): Pick<SourceChain, 'first' | 'head' | 'unreadable'> {
  try {
    return { first: chain.first(), head: chain.head().height };
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return { first: 1, head: 0, unreadable: error };
  }
}

export interface Restore extends Watcher {
  target: BackupTarget;
  dir: string;
  /** Every lane without it. */
  lane: string | undefined;
  toHeight: Height | undefined;
  /** The store may begin here. It begins lower where its remembered keys need that. */
  fromHeight?: Height | undefined;
  acceptsMissingKeys?: boolean;
}

interface RestoredLane {
  chain: NotedChain;
  first: Height;
  height: Height;
  /** Above `height`: the store may lack remembered keys. */
  keysWholeAt: Height;
  snapshot?: SnapshotToRestore | undefined;
}

/** Progress is counted in blocks. Resolves with the range of each restored lane. */
export async function restoreBackup(request: Restore): Promise<RestoredLane[]> {
  const { target, toHeight, signal } = request;
  const catalog = await requireCatalog(target, request.lane);
  const chains = await currentChains(target, catalog);
  if (toHeight !== undefined && chains.length > 1)
    throw usageError(`--to-height needs --lane: the backup has ${chains.length} lanes, each with its own heights`, []);
  const wanted: RestoredLane[] = [];
  for (const chain of chains) wanted.push(await planLane(chain, request));
  const total = wanted.reduce((sum, { first, height }) => sum + height - first + 1, 0);
  let done = 0;
  async function* counted(parts: AsyncIterable<CommittedBlock[]>): AsyncGenerator<CommittedBlock[]> {
    for await (const blocks of parts) {
      signal.throwIfAborted();
      yield blocks;
      request.progress((done += blocks.length), total);
    }
  }
  const { restoreStore } = await import('../../core/adapters/store/restore.js');
  await restoreStore(
    request.dir,
    wanted.map(({ chain, first, height, ...rest }) => ({
      ...chain.note,
      ...rest,
      blocks: counted(readBackup(target, chain, first, height)),
    })),
    catalog.registry,
  );
  return wanted;
}

async function planLane(chain: NotedChain, request: Restore): Promise<RestoredLane> {
  const { target, fromHeight = 1, toHeight: height = headOf(chain) } = request;
  if (height > headOf(chain)) throw backupNotFound(target.name, `block ${height}: it ends at ${headOf(chain)}`);
  const lowest = firstOf(chain, height);
  const snapshot = await snapshotToRestore(target, chain, height);
  const noted = lowest === 1 ? 0 : keysWholeAt(chain, lowest);
  let keysFrom: Height | undefined;
  if (height > 0 && (fromHeight > lowest || height < noted)) {
    mustHold(target, chain, height, height);
    keysFrom = await windowFrom(target, chain, height);
  }
  const first = Math.max(lowest, Math.min(fromHeight, keysFrom ?? lowest, (snapshot?.height ?? height) + 1));
  mustHold(target, chain, first, height);
  const lane = { chain, first, height, snapshot, keysWholeAt: keysFrom === undefined ? noted : height };
  if (lane.keysWholeAt > height && request.acceptsMissingKeys !== true)
    throw keysMissing(target.name, request.dir, { ...lane, lane: chain.lane }, headOf(chain));
  return lane;
}

/** One lane of a backup, as a reader of blocks needs it. */
export async function backupChain(
  target: BackupTarget,
  lane: string,
): Promise<{
  note: ChainNote;
  first: Height;
  head: Height;
  snapshots: SnapshotSource;
  read(from: Height, to: Height): AsyncIterable<CommittedBlock>;
}> {
  const [chain] = await currentChains(target, await requireCatalog(target, lane));
  return {
    note: chain!.note,
    snapshots: new BackedSnapshots(target, chain!.folder),
    first: firstOf(chain!),
    head: headOf(chain!),
    async *read(from, to) {
      for await (const blocks of readBackup(target, chain!, from, to)) yield* blocks;
    },
  };
}
