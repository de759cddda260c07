// Turns the candidates of the key index into receipts. A receipt is given only if its block proves it
// (docs/PROTOCOL.md section 7), and a key counts as new only if the index is complete.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import type { Height } from '../../../core/protocol/types.js';
import { KeysOfBlock, type Remembered } from './block-keys.js';
import type { IndexedChain, KeyIndex, KeySearch } from './key-index.js';
import { epochCheckOf } from './key-log.js';
import { KeyQueue } from './key-queue.js';

/** The number of stored blocks that are cached. Items that are sent again usually come from neighbouring blocks. */
const MAX_CACHED_BLOCKS = 4;

export class ReceiptLookup {
  private readonly queue = new KeyQueue();
  private readonly cached = new Map<Height, KeysOfBlock>();
  /** The keys of blocks that are in memory anyway, because LMDB does not have them yet. */
  private readonly unstored = new WeakMap<CommittedBlock, KeysOfBlock>();
  /** A deferred lookup cannot admit a new item. After a collision, lookups are immediate, so that a retry succeeds. */
  private hasSeenCollision = false;

  constructor(
    private readonly chain: IndexedChain,
    private readonly index: KeyIndex,
  ) {}

  receipt(key: string): Remembered {
    return this.prove(key, this.index.search(key));
  }

  /** As `receipt`. A key of the window whose block would have to be read is answered later. */
  receiptSoon(key: string): Remembered | Promise<Remembered> {
    const search = this.index.search(key);
    const height = search.candidates[0]?.height;
    if (height === undefined || height > this.chain.storedHeight() || this.cached.has(height) || this.hasSeenCollision)
      return this.prove(key, search);
    return this.queue.add(height, () => this.prove(key, search));
  }

  private prove(key: string, { candidates, isComplete }: KeySearch): Remembered {
    for (const { height, epochCheck } of candidates) {
      const keys = this.readKeys(height);
      if (keys === undefined) return 'unproven';
      const receipt = keys.receipt(key);
      // Epoch 0 means that the epoch is unknown.
      if (receipt !== undefined) return epochCheckOf(receipt.epoch) === epochCheck ? receipt : { ...receipt, epoch: 0 };
      this.hasSeenCollision = true;
    }
    return isComplete ? undefined : 'unproven';
  }

  /** Undefined if the block is damaged or missing. */
  private readKeys(height: Height): KeysOfBlock | undefined {
    const cached = this.cached.get(height);
    if (cached !== undefined) return cached;
    const block = this.chain.block(height);
    if (block === undefined) return undefined;
    const keys = this.unstored.get(block) ?? new KeysOfBlock(block);
    if (height > this.chain.storedHeight()) this.unstored.set(block, keys);
    else this.cached.set(height, keys);
    if (this.cached.size > MAX_CACHED_BLOCKS) this.cached.delete(this.cached.keys().next().value!);
    return keys;
  }
}
