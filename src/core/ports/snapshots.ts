// The ports through which a lane keeps, gives out and fetches snapshots of its child's state
// (format/chain/snapshot.ts).
import type { ChildReport } from './child-report.js';
import type { CommittedBlock } from './public-types.js';
import type { Applied, DigestStage } from './state-history.js';
import type { Dispute } from '../protocol/divergence.js';
import type { Height, Hash } from '../protocol/types.js';

/** The snapshots of one lane in a store, at a peer or in a backup. Nothing that it gives is proven yet. */
export interface SnapshotSource {
  /** For the log. */
  readonly name: string;
  /** The ids of those that it gives out, the newest first. */
  list(): Promise<string[]>;
  manifest(id: string): Promise<Buffer>;
  /** The bytes of all files, in the order of the manifest. */
  content(id: string): AsyncIterable<Uint8Array>;
}

export interface SnapshotInfo {
  id: string;
  height: Height;
  files: number;
  bytes: number;
  /** Of the child that wrote it. */
  version?: string | undefined;
}

/** A snapshot that is being written. Nobody finds it before `publish` has resolved. */
export interface SnapshotDraft {
  /** The empty folder for the child. */
  readonly path: string;
  /** Computes the digests, and syncs every file. */
  publish(
    about: Pick<SnapshotManifest, 'height' | 'hash' | 'by' | 'version' | 'state' | 'trustedFrom'>,
  ): Promise<SnapshotInfo>;
  /** Does nothing after `publish`. */
  discard(): Promise<void>;
}

/** A lane's own snapshots, beside its chain. */
export interface SnapshotFolder extends SnapshotSource {
  /** The ids of all that it holds, the newest first. */
  held(): Promise<string[]>;
  /** The folder that a child loads. */
  pathOf(id: string): string;
  /** Reads every file, and awaits `onChunk` after each chunk. Throws SNAPSHOT_DAMAGED or FORMAT_NEWER. */
  prove(id: string, onChunk?: (bytes: number) => Promise<void>): Promise<SnapshotManifest>;
  /** One draft at a time: it removes what an earlier one has left. */
  draft(): Promise<SnapshotDraft>;
  /** Removes what drafts have left. None may be under way. */
  clearDrafts(): Promise<void>;
  /** Copies and proves a snapshot, as a draft. Throws SNAPSHOT_DAMAGED, FORMAT_NEWER, or what the source throws. */
  install(source: SnapshotSource, id: string): Promise<void>;
  remove(id: string): Promise<void>;
  /** Keeps it for a person to look at, in place of the one that was set aside before. */
  setAside(id: string): Promise<void>;
  /** Throws FORMAT_NEWER, or an Error when the file cannot be read. */
  readDispute(): Dispute | null;
  keepDispute(dispute: Dispute | null): Promise<void>;
}

/** An empty temporary folder. */
export interface ScratchFolder {
  readonly path: string;
  /** Keeps copies of this chain's snapshots in the folder. */
  snapshots(chain: { cluster: string; lane: string }): Pick<SnapshotFolder, 'install' | 'pathOf'>;
  remove(): Promise<void>;
}

/** A snapshot is due after so many blocks or so much time, whichever comes first. */
export interface SnapshotEvery {
  blocks: number;
  ms: number;
}

export interface SnapshotPorts {
  folder: SnapshotFolder;
  every: SnapshotEvery;
  peer(url: string, signal: AbortSignal): SnapshotSource;
  backup?: (() => Promise<SnapshotSource>) | undefined;
  /** The lanes of a process take turns with its disk. */
  turns: { disk: ConcurrencyLimiter };
}

/** Runs `work` when few others run. */
export type ConcurrencyLimiter = <T>(work: () => Promise<T>) => Promise<T>;

/** What the HTTP server may do with a lane's snapshots. */
export interface SnapshotApi extends SnapshotSource {
  /** Of the state as it is now. Throws SNAPSHOT_FAILED, NO_SNAPSHOTS or STATE_DIVERGED. */
  take(): Promise<SnapshotInfo>;
  /** The lowest block that `--keep` spares for an earlier version of the child. Infinity if it spares none. */
  readonly keptForRollbackFrom?: Height;
}

/** A snapshot as `open` names it. `bytes` decides how long the child may take to load it. */
export interface SnapshotOffer {
  height: Height;
  path: string;
  bytes: number;
  version?: string | undefined;
  state?: string | undefined;
  trustedFrom?: Height | undefined;
}

/** The state with which a child has opened a lane. */
export interface OpenedState {
  height: Height;
  /** What the child says about it. */
  loaded: Applied;
  /** What the writer of the offered snapshot said. Undefined: the child did not begin from that snapshot. */
  snapshot: (Applied & Pick<SnapshotManifest, 'trustedFrom'>) | undefined;
}

/** The blocks from this one up to the store's first, from a peer. Undefined: they are for the backup to give. */
export type LendBlocks = (from: Height) => AsyncGenerator<CommittedBlock> | undefined;

/** How a lane learns of its child's state. */
export interface ChildWatcher {
  /** Asked before each `open` to a child with the feature `snapshot`. `signal`: that child has ended. */
  offer(signal: AbortSignal): Promise<SnapshotOffer | undefined>;
  opened(state: OpenedState): void;
  /** The child has got nowhere with what it was offered: a snapshot, or the chain from its first block. */
  unusable(how: 'declined' | 'died'): void;
  /** Asked at each acknowledgement, before `applied`. Returns why the block's results must not be given. */
  judge(height: Height, applied: Applied, stage?: DigestStage): string | undefined;
  /** This replica's place among the running replicas of its lane, from 0. */
  rank(): number;
  /** A replica is known to have applied this block. */
  wasApplied(height: Height): boolean;
  /** There is a digest of this block with which the child's should be compared. */
  needsDigest(height: Height): boolean;
  /** `readiness`: it has caught up, or has fallen behind. */
  changed(what: 'readiness' | 'wakeAt'): void;
  /** The state includes this block. It may be told twice: first with the digest that the child gave. */
  applied(height: Height, digest: string | undefined): void;
  lend: LendBlocks;
  /** The lowest block that the child needs, now or at its next start. */
  neededFrom(): Height;
  /** Called before each attempt to fill a store that may begin anew. Resolves when `neededFrom` is known. */
  prepared(): Promise<void>;
}

/** The state of a lane in its child process. */
export interface ChildState {
  watch(watcher: ChildWatcher): void;
  /** The last block that the child was sent. Null while no child has the lane open. */
  readonly toldHeight: Height | null;
  /** The open child has named the feature `snapshot`. */
  readonly takesSnapshots: boolean;
  /** How much longer scheduled snapshots are paused, because the child failed while it wrote one. */
  readonly snapshotPauseMs: number;
  /** As in its last hello. */
  readonly version: string | undefined;
  /** It is up, but a hand-over would wait for it: how far it is behind. */
  readonly behind: string | undefined;
  /** The child's reason, while it says that it cannot lead. */
  readonly unavailable?: string | undefined;
  /** The child's last failure was a `failed` in reply to `produce`. */
  readonly hasRefusedToBuild?: boolean;
  /** It has applied every block of the store, and wants one with at least this timestamp. */
  readonly wakeAt: number | undefined;
  report(): ChildReport;
  /**
   * Lets the child write its state into an empty folder, when it is the lane's turn. `begin` is called then, with the
   * height of that state. Rejects when `begin` throws, or when the child fails.
   */
  snapshot(path: string, begin?: (height: Height) => void): Promise<Pick<SnapshotManifest, 'height' | 'state'>>;
  /** Ends the child's session, so that the next one begins with another snapshot. */
  reopen(why: string): void;
  /** While there is a reason, this state gives no results and no answers, and is ready only with `mayLead`. */
  distrust(why: string, options: { mayLead: boolean }): void;
  /** False with `--apply`. */
  readonly buildsBlocks: boolean;
  /** While there is a reason, this state may not be the leader's. It keeps its results, but gives none. */
  doubt(why: string): void;
}

export interface SnapshotFile {
  /** Relative, with `/` between its parts. */
  path: string;
  bytes: number;
  sha256: string;
}

export interface SnapshotManifest {
  /** The cluster's id without its generation. */
  cluster: string;
  lane: string;
  /** The state is the one after this block. */
  height: Height;
  hash: Hash;
  /** The sequencer whose child wrote it. */
  by: string;
  /** Of that child, if it named one. */
  version?: string | undefined;
  /** The child's digest of that state, if it gave one. */
  state?: string | undefined;
  /** See `HistoryMark`. With the snapshot it reaches backups and other stores. */
  trustedFrom?: Height | undefined;
  folders: string[];
  files: SnapshotFile[];
}
