// The receipts that one block proves. The key index only names candidate blocks, so every receipt is made here.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import { readBlockKeys, type BlockKeys } from '../../../core/format/chain/items.js';
import type { StoredReceipt } from '../records/records.js';

/** A store's answer for a key. 'unproven': the store cannot tell whether the key is in the window. */
export type Remembered = StoredReceipt | 'unproven' | undefined;

/** For this many lookups, searching the list of keys is cheaper than building a map. */
const MAX_LINEAR_SEARCHES = 8;

/** The keyed items of one block. Of two items with one key, the first one counts. */
export class KeysOfBlock {
  private readonly items: BlockKeys;
  private searches = 0;
  private indexes: Map<string, number> | undefined;

  constructor(private readonly block: CommittedBlock) {
    this.items = readBlockKeys(block.data);
  }

  receipt(key: string): StoredReceipt | undefined {
    const { keys, digestAt } = this.items;
    const index = ++this.searches <= MAX_LINEAR_SEARCHES ? keys.indexOf(key) : (this.indexByKey().get(key) ?? -1);
    const { height, epoch } = this.block;
    return index < 0 ? undefined : { height, index, epoch, digest: digestAt(index) };
  }

  private indexByKey(): Map<string, number> {
    if (this.indexes !== undefined) return this.indexes;
    const indexes = new Map<string, number>();
    this.items.keys.forEach((key, index) => {
      if (key !== undefined && !indexes.has(key)) indexes.set(key, index);
    });
    this.indexes = indexes;
    return indexes;
  }
}
