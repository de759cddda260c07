// Finds the cursor with which a consumer continues a lane after CURSOR_LOST.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import { itemCountOf } from '../../../core/format/chain/items.js';
import { formatPosition, type ResumePoint } from '../../../core/format/chain/lane-position.js';
import { findCommonHeight } from '../../../core/format/chain/rewinds.js';
import { parseConfiguration } from '../../../core/protocol/configuration.js';
import type { Height } from '../../../core/protocol/types.js';

export interface ResumableChain {
  config: string | undefined;
  /** Undefined if the block is trimmed. */
  block(height: Height): CommittedBlock | undefined;
}

const MAX_EMPTY_BLOCKS = 64;

/** Undefined if no recovery explains the loss. `validIn` is as for `findCommonHeight`. */
export function findResumePoint(chain: ResumableChain, lostHeight: Height, validIn: number): ResumePoint | undefined {
  const common = findCommonHeight(parseConfiguration(chain.config ?? '')?.settings ?? {}, lostHeight, validIn);
  if (common === undefined) return undefined;
  // After a purge, only the hash of a block with items can prove that the consumer has missed none.
  for (let height = common; ; height--) {
    const block = height > 0 ? chain.block(height) : undefined;
    if (block === undefined) return { height, cursor: formatPosition({ kind: 'height', height: height + 1 }) };
    if (itemCountOf(block.data) > 0 || common - height >= MAX_EMPTY_BLOCKS)
      return { height, cursor: formatPosition({ kind: 'block', height, hash: block.hash }) };
  }
}
