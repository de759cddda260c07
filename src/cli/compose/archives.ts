// Where can blocks below the nodes' floor come from? From a named store or backup, else from named peers, else from the
// announced feeds.
import { backupForeign } from '../../core/adapters/backup/errors.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import type { CommittedBlock } from '../../core/base/ports.js';
import { SeqError } from '../../core/base/errors.js';
import { advice } from '../../core/base/steps.js';
import type { Cursor } from '../../core/format/cursor.js';
import type { Height } from '../../core/protocol/types.js';
import { together, type Archive } from '../../core/read/tail-archive.js';
import { laneAddresses } from '../../core/nodes/sequencer-client.js';
import { peerArchive } from '../../core/read/tail-peer.js';
import type { CallerAccess } from './caller.js';

export interface ArchiveOptions {
  /** The store and the address of a process may serve many lanes. */
  lane: string;
  store: string | undefined;
  backup?: string | undefined;
  peers: readonly string[];
  /**
   * Whether to ask sequencers that announce themselves. 'all': in addition to the peers. One without an address is an
   * archive that cannot answer.
   */
  announced: boolean | 'all';
  /** See PeerAccess. */
  followsMoves?: boolean;
  /** Read only where a sequencer is asked. */
  access: () => Promise<CallerAccess>;
  view: ClusterView;
  onClose: (close: () => Promise<void> | void) => void;
  signal?: AbortSignal;
}

type Local = Pick<ArchiveOptions, 'lane' | 'store' | 'backup' | 'onClose' | 'signal'>;

type LocalArchive = Archive & { first(): Height; head(): Height };

const PEER_LIMIT_MS = 5000;

/** The store and the backup that were named, each with its range. */
async function localArchives(options: Local): Promise<LocalArchive[]> {
  const { lane, store, backup, onClose, signal = new AbortController().signal } = options;
  const archives: LocalArchive[] = [];
  if (store !== undefined) {
    const { openStoreReader } = await import('../../core/adapters/store/lmdb-reader.js');
    const reader = openStoreReader(store, lane);
    onClose(() => reader.close());
    archives.push({
      name: `the store ${store}`,
      id: store,
      first: () => reader.first(),
      head: () => reader.head().height,
      async *read(from, to) {
        yield* reader.range(from, to);
      },
    });
  }
  if (backup !== undefined) {
    const { backupChain, openTarget } = await import('./backups.js');
    const { first, head, read } = await backupChain(await openTarget(backup, signal, onClose), lane);
    archives.push({ name: `the backup ${backup}`, id: backup, first: () => first, head: () => head, read });
  }
  return archives;
}

/** The blocks of a store or a backup alone. Their hashes are checked, but no node confirms them. */
export async function* readOffline(
  options: Local & { from: Height | 'floor' | 'head'; to: Height | undefined; cursor?: Cursor | undefined },
): AsyncGenerator<CommittedBlock> {
  const { from, to = Infinity, cursor } = options;
  const archives = (await localArchives(options)).sort((a, b) => b.head() - a.head());
  const newest = archives[0]!;
  const other = archives[1];
  const head = newest.head();
  const floor = other && other.head() >= newest.first() - 1 ? Math.min(other.first(), newest.first()) : newest.first();
  const first = Math.max(1, from === 'floor' ? floor : from === 'head' ? head : from);
  if (cursor && cursor.height > head) throw notInArchive(newest, cursor);
  let parent: string | undefined;
  const archive = first < newest.first() ? together(archives) : newest;
  for await (const block of archive.read(first, Math.min(to, head), options.signal)) {
    if (block.height === cursor?.height && block.hash !== cursor.hash) throw notInArchive(archive, cursor);
    options.signal?.throwIfAborted();
    if (block.parent !== (parent ?? block.parent))
      throw backupForeign(options.backup ?? '', `block ${block.height} does not follow the block below it`);
    parent = block.hash;
    yield block;
  }
}

/** No proof that the cursor is lost: the store or backup may be old, or of another chain. */
function notInArchive({ name }: Archive, { height }: Cursor): SeqError {
  return new SeqError({
    code: 'HEIGHT_NOT_FOUND',
    message: `${name} does not have the block that the cursor names at height ${height}`,
    why: 'it ends below that height or has another block there, and no node was asked which chain counts',
    changed: 'nothing',
    next: [advice('name the cluster and leave out --offline')],
  });
}

export async function openArchives(options: ArchiveOptions): Promise<Archive[]> {
  const archives: Archive[] = await localArchives(options);
  const access = { limitMs: PEER_LIMIT_MS, followsMoves: options.followsMoves ?? false, ...(await options.access()) };
  const peers = await laneAddresses(options.peers, { ...access, lane: options.lane }, PEER_LIMIT_MS);
  const announced = options.view.sequencers.filter((s) => s.url !== '').sort((a, b) => b.height - a.height);
  if (options.announced === 'all') {
    const others = options.view.sequencers.filter(({ url }) => !peers.includes(url));
    archives.push(...peers.map((url) => peerArchive('', url, access)));
    archives.push(...others.map(({ id, url }) => (url === '' ? unreachable(id) : peerArchive(id, url, access))));
  } else if (peers.length > 0) archives.push(...peers.map((url) => peerArchive('', url, access)));
  else if (options.announced) archives.push(...announced.map((s) => peerArchive(s.id, s.url, access)));
  return archives;
}

function unreachable(id: string): Archive {
  return {
    name: id,
    id,
    // eslint-disable-next-line require-yield
    async *read() {
      throw new Error('it announces no address');
    },
  };
}
