// The result of checking a range of a store's blocks (format/chain/block-check.ts).
import type { Hash, Height } from '../protocol/types.js';

export interface BlockCheck {
  /** The store's newest block at the time of the check. */
  height: Height;
  /** The blocks that were checked. There is none if `heightTo` is lower. */
  heightFrom: Height;
  heightTo: Height;
  /** The parent of the first block and the hash of the last one. Null if that block is damaged or absent. */
  parent: Hash | null;
  hash: Hash | null;
  /** The number of damaged blocks. `damages` lists the lowest ones. */
  damaged: number;
  damages: { height: Height; why: string }[];
}

/** A reason why a store would not start again, or why its sequencer could not lead after that. */
export interface StoreFault {
  code: 'STORE_DELETED' | 'STORE_UNREADABLE' | 'SNAPSHOT_DAMAGED';
  /** The height of the snapshot or the block, if it concerns one. */
  height: Height | null;
  why: string;
}

/** The result of checking what a start needs besides the blocks: the store's files and the lane's snapshots. */
export interface StartCheck {
  /** The number of snapshots that were read and are intact. */
  snapshots: number;
  /** How much was read. */
  bytes: number;
  /** What is still wrong. */
  faults: StoreFault[];
  /** Damaged or missing snapshots that the check has found, and that the store no longer needs. */
  replaced: StoreFault[];
}

export interface StartCheckOptions {
  /** Also check the database's pages. All lanes of a store share them, so one lane of a process is enough. */
  pages?: boolean | undefined;
  /** Awaited after each chunk that was read. */
  pace?: ((bytes: number) => Promise<void>) | undefined;
}
