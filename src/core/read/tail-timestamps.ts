// The timestamps of single blocks for `stream tail --since`: from the nodes, and below their floor from the archives.
import { BlockTrimmed } from '../ports/trimmed.js';
import { BlockUnavailable, type BlockSource } from '../block-source/block-source.js';
import type { Height } from '../protocol/types.js';
import type { TailContext } from './tail-context.js';
import { readRetained, type RetainedNode, type RetainedRange } from './tail-retained.js';

/** Undefined if no node returns the committed block. */
export async function readNodeTimestamp(
  context: TailContext,
  holders: RetainedNode[],
  committed: RetainedRange['committed'],
  height: Height,
): Promise<number | undefined> {
  // One node is usually enough, because its next entry proves the block (I5).
  for (const nodes of [holders.slice(0, 1), holders])
    for await (const block of readRetained(context, nodes, { from: height, to: height, parent: null, committed }))
      return block.timestamp;
  return undefined;
}

/** Undefined if the archives lack a block that the nodes should have. Throws BlockTrimmed if they lack a lower one. */
export async function readArchiveTimestamp(
  archives: BlockSource,
  firstOnNodes: Height,
  height: Height,
): Promise<number | undefined> {
  try {
    return (await archives.readUnanchored(height)).timestamp;
  } catch (error) {
    if (!(error instanceof BlockUnavailable)) throw error;
    if (height >= firstOnNodes) return undefined;
    if (error.pending) throw error.pending;
    throw new BlockTrimmed(height, Math.min(firstOnNodes, error.trimmed?.firstHeight ?? Infinity), 'any source', {
      why:
        `the nodes keep block ${firstOnNodes} and above, ` +
        `and no other source returned block ${height} (${error.message})`,
    });
  }
}
