// The default producer: a block is the submitted items that fit, in the order they came (`seq/items/1`,
// docs/PROTOCOL.md section 2).
import { encodeItems, encodedItemSize, itemsOverhead } from '../format/chain/items.js';
import type { Producer } from '../ports/ports.js';

/** `maxBlockBytes`: largest payload of one block. */
export function batchProducer(options: { maxBlockBytes: number }): Producer {
  return {
    name: 'batch',
    needsChain: false,
    ready: () => ({ ready: true }),
    async produce({ items }) {
      let bytes = itemsOverhead(items.length);
      let taken = 0;
      while (taken < items.length && bytes + encodedItemSize(items[taken]!) <= options.maxBlockBytes)
        bytes += encodedItemSize(items[taken++]!);
      return { data: encodeItems(items.slice(0, taken)), taken };
    },
    async committed() {},
    revoked() {},
    onFailure() {},
    async close() {},
  };
}
