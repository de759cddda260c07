// What a sequencer with `--keep` and without `--backup` knows of the backups that the other sequencers of its lane
// write. It must keep the blocks that they lack, because their writers may be down (docs/DISK.md).
import type { ChainStore } from '../../ports/ports.js';
import type { Height, NodeView } from '../../protocol/types.js';
import { OtherStores, type OtherStore, type PeerIds } from './other-stores.js';

export class PeerBackups {
  private readonly others: OtherStores;
  /** The store's list of the writers. The nodes lose theirs when they restart, and after a day. */
  private savedWriters: string;

  constructor(
    ownId: string,
    private readonly store: Pick<ChainStore, 'saveLog' | 'savedLog'>,
    private readonly peers: PeerIds,
  ) {
    this.others = new OtherStores(ownId, peers.formerIds, { awaitsBackupWriters: true });
    this.savedWriters = store.savedLog?.('backups') ?? '';
    this.others.restore(this.savedWriters, { backupTo: 0 });
  }

  /** A backup is known to have the blocks up to here. Infinity if no other sequencer writes one. */
  get savedTo(): Height {
    const { writers } = this;
    return writers.length === 0 ? Infinity : Math.max(...writers.map(({ backupTo = 0 }) => backupTo));
  }

  /** `views` are those of a quorum of admitted nodes. */
  learn(views: readonly NodeView[]): void {
    this.others.learn(views);
    const text = this.others.backupWritersText();
    if (text !== this.savedWriters) this.store.saveLog?.('backups', text);
    this.savedWriters = text;
  }

  private get writers(): OtherStore[] {
    return this.others.all.filter(
      ({ id, state, backupTo }) => backupTo !== undefined && (state !== 'stopped' || !this.peers.isRetired(id)),
    );
  }
}
