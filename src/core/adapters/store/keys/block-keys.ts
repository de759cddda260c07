// The receipts that one block proves. The key index only names candidate blocks, so every receipt is made here.
import type { CommittedBlock } from '../../../base/ports.js';
import { decodeBlockData, itemDigest } from '../../../format/items.js';
import type { StoredReceipt } from '../records.js';

/** A store's answer for a key. 'unproven': the store cannot tell whether the key is in the window. */
export type Remembered = StoredReceipt | 'unproven' | undefined;

/** The keyed items of one block. Of two items with one key, the first one counts. */
export class KeysOfBlock {
  private readonly found = new Map<string, { index: number; of: Uint8Array | string }>();

  constructor(private readonly block: CommittedBlock) {
    const content = decodeBlockData(block.data);
    if (content.format === 'malformed') return;
    const items = content.format === 'items' ? content.items : content.taken;
    items.forEach((item, index) => {
      if (item.key === undefined || this.found.has(item.key)) return;
      this.found.set(item.key, { index, of: 'digest' in item ? item.digest : item.data });
    });
  }

  get names(): string[] {
    return [...this.found.keys()];
  }

  receipt(key: string): StoredReceipt | undefined {
    const one = this.found.get(key);
    if (one === undefined) return undefined;
    const digest = typeof one.of === 'string' ? one.of : itemDigest(one.of);
    return { height: this.block.height, index: one.index, epoch: this.block.epoch, digest };
  }
}
