// Where can blocks below the nodes' floor come from? From a named store or backup, else from named peers, else from the
// announced feeds.
import { backupForeign } from '../../core/backup/errors.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { laneAddresses } from '../../core/sequencer-api/sequencer-client.js';
import { readLocal, type LocalArchive, type OfflineRange } from '../../core/read/offline.js';
import { peerArchives } from '../../core/read/peer-archives.js';
import type { Archive } from '../../core/read/tail-archive.js';
import type { CallerAccess } from './caller.js';
import { thisMachine, type Machine } from './machine.js';

export interface ArchiveOptions {
  /** The store and the address of a process may serve many lanes. */
  lane: string;
  store: string | undefined;
  backup?: string | undefined;
  peers: readonly string[];
  /** Whether to ask sequencers that announce themselves. 'all': in addition to the peers. */
  announced: boolean | 'all';
  /** See PeerAccess. */
  followsMoves?: boolean;
  /** Read only where a sequencer is asked. */
  access: () => Promise<CallerAccess>;
  view: ClusterView;
  onClose: (close: () => Promise<void> | void) => void;
  signal?: AbortSignal;
  machine?: Machine | undefined;
  /** If given, a store or backup without the lane is skipped, because a group holds only its own lanes. */
  onLaneAbsent?: ((source: string) => void) | undefined;
}

type Local = Pick<ArchiveOptions, 'lane' | 'store' | 'backup' | 'onClose' | 'signal' | 'machine'>;

const PEER_LIMIT_MS = 5000;

/** The store and the backup that were named, each with its range. */
async function localArchives(options: Local): Promise<LocalArchive[]> {
  const { lane, store, backup, onClose, machine = thisMachine, signal = new AbortController().signal } = options;
  const archives: LocalArchive[] = [];
  if (store !== undefined) {
    const { openStoreReader } = await import('../../adapters/store/lmdb-reader.js');
    const folder = (await machine.storeReader())(store);
    const reader = openStoreReader(store, lane, folder);
    onClose(() => reader.close());
    archives.push({
      name: `the store ${store}`,
      id: store,
      owner: folder.owner,
      first: () => reader.first(),
      backfillTo: () => reader.backfillTo?.(),
      head: () => reader.head().height,
      async *read(from, to) {
        yield* reader.range(from, to);
      },
    });
  }
  if (backup !== undefined) {
    const { backupChain, openTarget } = await import('./backups.js');
    const { first, head, read } = await backupChain(await openTarget(backup, signal, onClose), lane);
    archives.push({
      name: `the backup ${backup}`,
      id: backup,
      first: () => first,
      head: () => head,
      read: (from, to) => read(from, Math.min(to, head)),
    });
  }
  return archives;
}

export async function* readOffline(options: Local & OfflineRange): AsyncGenerator<CommittedBlock> {
  yield* readLocal(await localArchives(options), options, (why) => backupForeign(options.backup ?? '', why));
}

export async function openArchives(options: ArchiveOptions): Promise<Archive[]> {
  const { store, backup, onLaneAbsent } = options;
  const open = (source: Pick<Local, 'store' | 'backup'>): Promise<Archive[]> =>
    localArchives({ ...options, ...source }).catch((error: unknown) => {
      if (onLaneAbsent === undefined || !(error instanceof SeqError) || error.exit !== EXIT.notFound) throw error;
      onLaneAbsent(source.store ?? source.backup ?? '');
      return [];
    });
  const archives = [...(await open({ store, backup: undefined })), ...(await open({ store: undefined, backup }))];
  const access = { limitMs: PEER_LIMIT_MS, followsMoves: options.followsMoves ?? false, ...(await options.access()) };
  const peers = await laneAddresses(options.peers, { ...access, lane: options.lane }, PEER_LIMIT_MS);
  return [...archives, ...peerArchives(peers, options.view.sequencers, options.announced, access)];
}
