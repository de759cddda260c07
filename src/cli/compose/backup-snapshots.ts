// The snapshots in the backup commands: `create` adds each lane's newest one, `verify` proves all, and `restore` takes
// the newest one that fits the restored chain.
import { firstOf, type BackedChain, type Catalog, type NotedChain } from '../../core/adapters/backup/catalog.js';
import { backupDamaged, laneName, type Damage } from '../../core/adapters/backup/errors.js';
import { chainFolder } from '../../core/adapters/backup/files.js';
import { readBackup } from '../../core/adapters/backup/read.js';
import type { SourceChain } from '../../core/adapters/backup/save.js';
import { BackedSnapshots, type BackedSnapshot, type SavedSnapshots } from '../../core/adapters/backup/snapshots.js';
import type { BackupTarget } from '../../core/adapters/backup/target.js';
import type { Watcher } from '../../core/adapters/backup/verify.js';
import { snapshotFolder } from '../../core/adapters/snapshot/folder.js';
import { SeqError } from '../../core/base/errors.js';
import { decodeManifest, heightOfSnapshot, proveContent, snapshotDamaged } from '../../core/format/snapshot.js';
import type { SnapshotManifest } from '../../core/format/snapshot.js';
import type { Height } from '../../core/protocol/types.js';

/** Remembers what the backup has, so that a round without a new snapshot lists nothing. */
export class SnapshotWriter {
  private readonly saved = new Map<string, string>();

  /** After the blocks: a snapshot is saved only when the backup has its block. Progress is counted in bytes. */
  async save(target: BackupTarget, chains: readonly SourceChain[], watcher: Watcher): Promise<SavedSnapshots> {
    const result: SavedSnapshots = { added: [], warnings: [] };
    for (const chain of chains) {
      try {
        const added = await this.saveNewest(target, chain, watcher);
        if (added) result.added.push({ lane: chain.note.lane, ...added });
      } catch (error) {
        watcher.signal.throwIfAborted();
        const { code, message, why } = error as Partial<SeqError>;
        if (code === 'BACKUP_UNREACHABLE') throw error;
        result.warnings.push(
          `no snapshot of ${laneName(chain.note.lane)} was added: ${message}${why ? `: ${why}` : ''}`,
        );
      }
    }
    return result;
  }

  private async saveNewest(target: BackupTarget, { note, head, snapshots }: SourceChain, watcher: Watcher) {
    const folder = chainFolder(note);
    const id = (await snapshots?.list())?.find((one) => heightOfSnapshot(one) <= head);
    if (id === undefined || this.saved.get(folder) === id) return undefined;
    const height = heightOfSnapshot(id);
    const backed = new BackedSnapshots(target, folder);
    const [newest] = await backed.list();
    const isNeeded = newest === undefined || heightOfSnapshot(newest) < height || !(await backed.isWhole(newest));
    const progress: Watcher['progress'] = (done, total) => {
      watcher.signal.throwIfAborted();
      watcher.progress(done, total);
    };
    const bytes = isNeeded ? await backed.save(snapshots!, id, progress) : 0;
    this.saved.set(folder, id);
    return isNeeded ? { height, bytes } : undefined;
  }
}

/** For each chain of the catalog, the newest first. */
export async function backedSnapshots(target: BackupTarget, { chains }: Catalog): Promise<BackedSnapshot[][]> {
  const all: BackedSnapshot[][] = [];
  for (const { folder } of chains) all.push(await new BackedSnapshots(target, folder).describe());
  return all;
}

/** Progress is counted in snapshots of one chain. */
export async function verifySnapshots(target: BackupTarget, { chains }: Catalog, watcher: Watcher): Promise<Damage[]> {
  const damages: Damage[] = [];
  for (const chain of chains) {
    const backed = new BackedSnapshots(target, chain.folder);
    const ids = await backed.list();
    for (const [done, id] of ids.entries()) {
      watcher.signal.throwIfAborted();
      watcher.progress(done, ids.length);
      try {
        await proveContent(id, await manifestIn(target, chain, backed, id), backed.content(id));
      } catch (error) {
        damages.push(damageOf(error, chain, backed, id));
      }
    }
  }
  return damages;
}

export interface SnapshotToRestore {
  height: Height;
  /** Throws BACKUP_DAMAGED (65). */
  install(store: string): Promise<void>;
}

/** The newest one from which a child can reach block `to` with the blocks of the backup. */
export async function snapshotToRestore(
  target: BackupTarget,
  chain: NotedChain,
  to: Height,
): Promise<SnapshotToRestore | undefined> {
  const backed = new BackedSnapshots(target, chain.folder);
  const id = (await backed.list()).find((one) => heightOfSnapshot(one) <= to);
  if (id === undefined || heightOfSnapshot(id) + 1 < firstOf(chain, to)) return undefined;
  const refuse = (error: unknown): never => {
    throw backupDamaged(target.name, damageOf(error, chain, backed, id));
  };
  await manifestIn(target, chain, backed, id).catch(refuse);
  const { cluster, lane } = chain.note;
  return {
    height: heightOfSnapshot(id),
    install: (store) => snapshotFolder(store, { cluster, lane }).install(backed, id).catch(refuse),
  };
}

/** Its block is compared with the backup's, where that can be read. Damaged blocks are named by themselves. */
async function manifestIn(
  target: BackupTarget,
  chain: BackedChain,
  backed: BackedSnapshots,
  id: string,
): Promise<SnapshotManifest> {
  const manifest = decodeManifest(id, await backed.manifest(id));
  const { height, hash } = manifest;
  if (chain.note === undefined) return manifest;
  const blocks = readBackup(target, chain as NotedChain, height, height);
  const { value: [block] = [] } = await blocks.next().catch(() => ({ value: [] }));
  if (block !== undefined && block.hash !== hash) throw snapshotDamaged(id, 'it is of another chain than the blocks');
  return manifest;
}

/** Throws any error that is no damage. */
function damageOf(error: unknown, { lane }: BackedChain, backed: BackedSnapshots, id: string): Damage {
  if (!(error instanceof SeqError) || error.code !== 'SNAPSHOT_DAMAGED') throw error;
  return { lane, range: null, snapshot: heightOfSnapshot(id), file: backed.lastFile, why: error.why };
}
