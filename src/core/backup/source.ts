// The port from which a backup is written: the chains of a store, or of a sequencer that is asked over HTTP.
import type { SeqError } from '../errors/errors.js';
import type { ClusterIdentity, CommittedBlock, RegistryCopy } from '../ports/ports.js';
import type { SnapshotSource } from '../ports/snapshots.js';
import type { HistoryReader } from '../ports/state-history.js';
import type { EarlierWindow } from '../ports/store-folder.js';
import type { TombstoneReader } from '../ports/tombstones.js';
import { clusterIdOf } from '../format/chain/generation.js';
import type { Height } from '../protocol/types.js';
import type { ChainNote } from './layout/files.js';

export interface SourceChain {
  note: ChainNote;
  first: Height;
  head: Height;
  /** Blocks below `first` are on their way, so the chain does not begin there. */
  isBackfilling?: boolean | undefined;
  /** Blocks below `first` are wanted, but may never arrive. So the chain is saved without them. */
  isBackfillSuspended?: boolean | undefined;
  /** A height at which the source has had all its remembered keys in blocks from `first` on. */
  keysWholeAt(first: Height): Height | Promise<Height>;
  /** Undefined: the source does not say. */
  hasChild?: boolean | undefined;
  earlierWindows?: EarlierWindow[] | undefined;
  snapshots?: SnapshotSource;
  history?: HistoryReader;
  /** The nodes show that a recovery has given up its newest blocks. */
  isAbandoned?: boolean;
  /** Why not even its range can be read. */
  unreadable?: SeqError;
  /** Proven blocks, in order and all of them. Throws BLOCK_TRIMMED when the first block has moved above one. */
  read(from: Height, to: Height): AsyncIterable<CommittedBlock> | Iterable<CommittedBlock>;
}

export interface BackupSource {
  chains: SourceChain[];
  registry: RegistryCopy | undefined;
  /** The open lanes that other groups run. The source has at most an old copy of them. */
  otherLanes?: string[];
  /** Only a store has them. */
  tombstones?: TombstoneReader | undefined;
}

/** A lane that is purged and added again has another cluster id, so its new chain is another one. */
function isAmong({ note }: SourceChain, chains: readonly ClusterIdentity[]): boolean {
  return chains.some(({ lane, cluster }) => lane === note.lane && clusterIdOf(cluster) === clusterIdOf(note.cluster));
}

export function withoutChains(source: BackupSource, excluded: readonly ClusterIdentity[]): BackupSource {
  return { ...source, chains: source.chains.filter((chain) => !isAmong(chain, excluded)) };
}

export function markAbandoned(chains: readonly SourceChain[], abandoned: readonly ClusterIdentity[]): SourceChain[] {
  return chains.map((chain) => (isAmong(chain, abandoned) ? { ...chain, isAbandoned: true } : chain));
}

export function hasTombstones({ tombstones }: BackupSource): boolean {
  return tombstones !== undefined && tombstones.newest(1).length > 0;
}
