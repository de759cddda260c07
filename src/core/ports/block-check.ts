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
