// Finds the last item of a lane that is being removed. The final block does not tell a consumer that it has every item,
// because a cursor names an item, and each new leader adds a block without items.
import type { NodePort } from '../../ports/ports.js';
import { HASH_PREFIX_CHARACTERS, type FinalBlock } from '../../fleet/entries.js';
import { decodeBlockData } from '../../format/chain/items.js';
import type { HeadFacts } from '../../protocol/types.js';

/** Blocks are read one at a time, because each may be large. */
const MAX_READS = 1000;

/** Follows the parents of the head. Null if the chain has no item, and undefined if the node cannot tell. */
export async function readLastItem(
  node: Pick<NodePort, 'read'>,
  { head, headHash }: Pick<HeadFacts, 'head' | 'headHash'>,
  timeoutMs: number,
): Promise<FinalBlock['lastItem']> {
  let hash = headHash;
  for (let height = head; height > head - MAX_READS; height--) {
    if (height === 0) return null;
    const reply = await node.read({ from: height, to: height, limit: 1, data: true, newestFirst: true }, timeoutMs);
    const block = reply.outcome === 'accepted' ? reply.value.entries[0] : undefined;
    if (block?.hash !== hash || block.data === undefined) return undefined;
    const content = decodeBlockData(block.data);
    if (content.format === 'malformed') return undefined;
    const index = (content.format === 'items' ? content.items : content.taken).length - 1;
    if (index >= 0)
      return { height, index, timestamp: block.timestamp, hashPrefix: hash.slice(0, HASH_PREFIX_CHARACTERS) };
    hash = block.parent;
  }
  return undefined;
}
