// Joins a backup's target with a store or a sequencer. LMDB and the S3 library are loaded only where they are used.
import { currentChains, headOf, requireCatalog, type NotedChain } from '../../core/adapters/backup/catalog.js';
import { backupNotFound } from '../../core/adapters/backup/errors.js';
import { folderTarget } from '../../core/adapters/backup/folder-target.js';
import { mustHold, readBackup } from '../../core/adapters/backup/read.js';
import type { BackupSource } from '../../core/adapters/backup/save.js';
import type { BackupTarget } from '../../core/adapters/backup/target.js';
import type { Watcher } from '../../core/adapters/backup/verify.js';
import type { CommittedBlock } from '../../core/base/ports.js';
import type { Height } from '../../core/protocol/types.js';
import { usageError } from '../support/failure.js';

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
    const { cluster, lane, generation, config, head, range } = folder.chainOf(name)!;
    return { note: { cluster, lane, generation, config }, head: head().height, read: range };
  });
  return { chains, registry: folder.registry };
}

export interface Restore extends Watcher {
  target: BackupTarget;
  dir: string;
  /** Every lane without it. */
  lane: string | undefined;
  toHeight: Height | undefined;
}

/** Progress is counted in blocks. Resolves with the height of each restored lane. */
export async function restoreBackup(request: Restore): Promise<{ chain: NotedChain; height: Height }[]> {
  const { target, toHeight, signal } = request;
  const catalog = await requireCatalog(target, request.lane);
  const chains = currentChains(catalog, target.name);
  if (toHeight !== undefined && chains.length > 1)
    throw usageError(`--to-height needs --lane: the backup has ${chains.length} lanes, each with its own heights`, []);
  const wanted = chains.map((chain) => ({ chain, height: toHeight ?? headOf(chain) }));
  for (const { chain, height } of wanted) {
    if (height > headOf(chain)) throw backupNotFound(target.name, `block ${height}: it ends at ${headOf(chain)}`);
    mustHold(target, chain, 1, height);
  }
  const total = wanted.reduce((sum, { height }) => sum + height, 0);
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
    wanted.map(({ chain, height }) => ({ ...chain.note, blocks: counted(readBackup(target, chain, 1, height)) })),
    catalog.registry,
  );
  return wanted;
}

/** One lane of a backup, as a reader of blocks needs it. */
export async function backupChain(
  target: BackupTarget,
  lane: string,
): Promise<{ head: Height; read(from: Height, to: Height): AsyncIterable<CommittedBlock> }> {
  const [chain] = currentChains(await requireCatalog(target, lane), target.name);
  return {
    head: headOf(chain!),
    async *read(from, to) {
      for await (const blocks of readBackup(target, chain!, from, to)) yield* blocks;
    },
  };
}
