// Where can blocks below the nodes' floor come from? From a named store or backup, else from named peers, else from the
// announced feeds. The backup of the settings comes last.
import { backupForeign } from '../../core/backup/errors.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { laneAddresses } from '../../core/sequencer-api/sequencer-client.js';
import type { ChainIdentity } from '../../core/read/chain-identity.js';
import { fallbackArchive } from '../../core/read/fallback-archive.js';
import { readLocal, type LocalArchive, type OfflineRange } from '../../core/read/offline.js';
import { peerArchives } from '../../core/read/peer-archives.js';
import type { Archive } from '../../core/read/tail-archive.js';
import type { CallerAccess } from './caller.js';
import { openBackupChain, openStoreChain, type ChainRequest } from './local-chains.js';
import type { Machine } from './machine.js';

export interface ArchiveOptions {
  /** The store and the address of a process may serve many lanes. */
  lane: string;
  store: string | undefined;
  backup?: string | undefined;
  /** The setting `backup`, from the context or the environment. It is used unless `backup` names one. */
  knownBackup?: (() => Promise<string>) | undefined;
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

async function storeArchive(dir: string, request: ChainRequest): Promise<LocalArchive & ChainIdentity> {
  const chain = await openStoreChain(dir, request);
  return {
    name: `the store ${dir}`,
    id: dir,
    cluster: chain.cluster,
    lane: chain.lane,
    owner: chain.owner,
    first: () => chain.first(),
    backfillTo: () => chain.backfillTo?.(),
    head: () => chain.head().height,
    async *read(from, to) {
      yield* chain.range(from, to);
    },
  };
}

async function backupArchive(target: string, request: ChainRequest): Promise<LocalArchive> {
  const { first, head, read } = await openBackupChain(target, request);
  return {
    name: `the backup ${target}`,
    id: target,
    first: () => first,
    head: () => head,
    read: (from, to) => read(from, Math.min(to, head)),
  };
}

/** Without nodes, the store says which chain the backup must hold. */
export async function* readOffline(options: Local & OfflineRange): AsyncGenerator<CommittedBlock> {
  const store = options.store === undefined ? undefined : await storeArchive(options.store, options);
  const expected = { ...options, ...(store && { cluster: store.cluster, lane: store.lane }) };
  const backup = options.backup === undefined ? undefined : await backupArchive(options.backup, expected);
  const archives = [store, backup].flatMap((archive) => archive ?? []);
  yield* readLocal(archives, options, (why) => backupForeign(options.backup ?? '', why));
}

export async function openArchives(options: ArchiveOptions): Promise<Archive[]> {
  const { store, backup, onLaneAbsent } = options;
  const request = { ...options, cluster: options.view.cluster };
  const open = async (path: string | undefined, opener: typeof backupArchive): Promise<Archive[]> => {
    if (path === undefined) return [];
    try {
      return [await opener(path, request)];
    } catch (error) {
      if (onLaneAbsent === undefined || !(error instanceof SeqError) || error.exit !== EXIT.notFound) throw error;
      onLaneAbsent(path);
      return [];
    }
  };
  const archives = [...(await open(store, storeArchive)), ...(await open(backup, backupArchive))];
  const access = { limitMs: PEER_LIMIT_MS, followsMoves: options.followsMoves ?? false, ...(await options.access()) };
  const peers = await laneAddresses(options.peers, { ...access, lane: options.lane }, PEER_LIMIT_MS);
  archives.push(...peerArchives(peers, options.view.sequencers, options.announced, access));
  const known = backup === undefined ? await options.knownBackup?.() : undefined;
  if (known)
    archives.push(fallbackArchive({ name: `the backup ${known}`, id: known }, () => backupArchive(known, request)));
  return archives;
}
