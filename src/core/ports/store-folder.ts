// A store's directory as another process reads it, while its sequencer may write.
import { SeqError } from '../errors/errors.js';
import type { Provenance } from '../protocol/provenance.js';
import type { Hash, Height } from '../protocol/types.js';
import type { CommittedBlock, RegistryCopy } from './ports.js';
import type { HistoryReader } from './state-history.js';
import type { TombstoneReader } from './tombstones.js';

/** A store cannot be read because its files are damaged, and not for lack of a permission or a resource. */
export class StoreDamage extends SeqError {}

/** A de-duplication window that was lowered at `untilMs`, or before. */
export interface EarlierWindow {
  untilMs: number;
  dedupMs: number;
  dedupItems: number;
}

export interface StoreReader {
  readonly cluster: string;
  readonly lane: string;
  /** The newest generation of the cluster that its sequencer served. 0 when it was not recorded. */
  readonly generation: number;
  /** The configuration with which the lane's agreed settings last changed. A store may have none. */
  readonly config: string | undefined;
  readonly earlierWindows?: EarlierWindow[] | undefined;
  /** Whether a sequencer of the lane had a child when this store's last looked. Undefined: it does not know. */
  readonly hasChild?: boolean | undefined;
  /** An operator has accepted that its journal is damaged, so it may lack blocks that it has acknowledged. */
  readonly isLossAccepted?: boolean | undefined;
  /** What the lane's child made of its blocks. */
  readonly history: HistoryReader;
  /** Which generation its head is of. */
  provenance(): Provenance;
  /** The lowest block. It rises while a sequencer with `--keep` runs. */
  first(): Height;
  /** The lowest block that its sequencer is still to copy. `range` throws BLOCK_PENDING for those blocks. */
  backfillTo?(): Height | undefined;
  /** No source supplies the blocks below the first one. */
  isBackfillSuspended?(): boolean;
  /** See `ChainStore.keysWholeAt`. */
  keysWholeAt(): Height;
  /** Highest synced block; height 0 and the genesis hash when empty. */
  head(): { height: Height; hash: Hash };
  /** Why a sequencer would refuse to open this chain, if it would. */
  findStartDamage?(): string | undefined;
  /** Throws STORE_DAMAGED when the block's bytes do not match its hash. */
  get(height: Height): CommittedBlock | undefined;
  /**
   * Blocks from…to (inclusive; the default is the present head), in order. They are read one by one. Throws
   * BLOCK_TRIMMED at a block below the first, and STORE_DAMAGED at one that is wrong or missing.
   */
  range(from: Height, to?: Height): IterableIterator<CommittedBlock>;
  close(): Promise<void>;
}

/** The node list with which a store last ran as part of a cluster. */
export interface NodeListRecord {
  urls: readonly string[];
  /** The store was copied or restored, and has not joined a cluster since. */
  isCopy: boolean;
}

export interface StoreReadOptions {
  /** Damage is found only in the pages that are read. For a process that checks the file again before it writes. */
  skipsPageCheck?: boolean;
}

/** Every chain in a store's directory, whichever release wrote it. */
export interface StoreFolder {
  /** A chain that has a purge mark is left out, even before it has been deleted. */
  readonly lanes: string[];
  /** It may lack removed lanes that are not among `lanes`. `completeRegistry` adds those. */
  readonly registry: RegistryCopy | undefined;
  /** It can be read until the folder is closed. */
  readonly tombstones?: TombstoneReader | undefined;
  /** Its record of the roster, in a cluster with automatic recovery. */
  readonly roster: string | undefined;
  /** That record was written into another file, so this directory is a copy of the store that the roster names. */
  readonly isCopy?: boolean | undefined;
  /** The id of the sequencer that ran on it last. A store may have none, as after a restore. */
  readonly owner?: string | undefined;
  /** When it was restored from a backup, if it was. */
  readonly restoredAtMs?: number | undefined;
  /** A store may have none. */
  readonly nodeList?: NodeListRecord | undefined;
  chainOf(lane: string): Omit<StoreReader, 'close'> | undefined;
  close(): Promise<void>;
}

/** The way back to the chain in a store, when its nodes hold another cluster now. */
export function ifInitialisedByMistake(dir: string): string {
  return (
    'if the nodes were initialised again after they lost the chain that this store holds, run seq cluster recover ' +
    `with --store ${dir}; seq status shows whether the new cluster has committed`
  );
}
