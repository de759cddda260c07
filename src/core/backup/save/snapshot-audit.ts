// Checks that the snapshots of a backup still have all their files. The rounds record the size of only the newest one,
// so a writer reads the index of each other one once, and from then on compares the size that a listing shows.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import { missingSnapshots, type BackedChain } from '../catalog/holdings.js';
import { SnapshotList, type BackedSnapshot } from '../catalog/snapshot-list.js';
import { BackedSnapshots } from '../layout/snapshots.js';
import type { BackupTarget } from '../target.js';
import { damageOfSnapshot } from '../verify/prove-snapshots.js';

/** An unpruned backup may have very many snapshots, and no block is saved while their indexes are read. */
const MAX_INDEXES_PER_SURVEY = 50;

export class SnapshotAudit {
  /** By folder: the snapshots that were found complete, with their size then. */
  private readonly complete = new Map<string, SnapshotList>();
  /** By folder and id: the size at which a snapshot was found incomplete. */
  private readonly incomplete = new Map<string, number>();
  private indexesLeft = 0;

  beginSurvey(): void {
    this.indexesLeft = MAX_INDEXES_PER_SURVEY;
  }

  /** Returns their ids. The chain's listing must be of this round. */
  async findIncomplete(target: BackupTarget, chain: BackedChain): Promise<string[]> {
    const ids = new Set(missingSnapshots(chain));
    const expiredBelow = heightOfSnapshot(chain.floor?.snapshot ?? '0');
    for (const listed of chain.snapshots.newestFirst()) {
      if (listed.height < expiredBelow) break;
      if (!ids.has(listed.id) && (await this.lacksFiles(target, chain, listed))) ids.add(listed.id);
    }
    return [...ids];
  }

  private async lacksFiles(target: BackupTarget, chain: BackedChain, listed: BackedSnapshot): Promise<boolean> {
    const { id, height, bytes } = listed;
    const key = `${chain.folder}/${id}`;
    if (this.incomplete.get(key) === bytes) return true;
    const complete = this.complete.getOrInsertComputed(chain.folder, () => new SnapshotList());
    const before = complete.get(id);
    if (bytes >= (before?.bytes ?? Infinity)) return false;
    if (id !== chain.snapshot?.id) {
      if (before === undefined && this.indexesLeft-- <= 0) return false;
      const backed = new BackedSnapshots(target, chain.folder);
      // A snapshot that has shrunk may have a truncated file, or may only have lost a second writer's parts.
      const isIntact =
        (await backed.isWhole(id)) && !(before && (await damageOfSnapshot(backed, { lane: chain.lane, id })));
      if (!isIntact) {
        // A prune removes the index first.
        if ((await backed.newestIn({ from: height, to: height })) === undefined) return false;
        this.incomplete.set(key, bytes);
        return true;
      }
    }
    this.incomplete.delete(key);
    complete.add(listed);
    return false;
  }
}
