// The remembered keys of one chain: the de-duplication window, and the first receipt of each key in it. The table of
// keys holds those of the blocks that LMDB has. Those of newer blocks are kept in memory until their transaction.
import { keyNamesOf, type keysOf } from '../../format/items.js';
import type { CommittedBlock } from '../../base/ports.js';
import type { Height } from '../../protocol/types.js';
import { META, countKeys, readBlock, readHeader, readRetained, type ChainFile } from './chain-file.js';
import { KeyQueue } from './key-queue.js';
import { KeysOfBlock, ProvenKeys, type Remembered } from './proven-keys.js';
import { RECEIPT_BYTES, decodeReceipt, encodeReceipt, writeReceipt } from './records.js';
import type { KeyWindow, StoredHeader } from './records.js';

/** The window ends at the limit that is reached first. It holds whole blocks. Its time is the time of the blocks. */
export interface KeyLimits {
  dedupItems: number;
  dedupMs: number;
}

/**
 * What one block adds to the index. It waits for LMDB long enough to reach the old generation of the heap, so it has no
 * object for each key: collecting those would cost more than the journal saves.
 */
export interface AddedKeys {
  block: CommittedBlock;
  /** The keys whose first receipt is in this block, and their records side by side. */
  names: string[];
  records: Buffer;
  /** Made when one of the keys comes again. */
  own?: KeysOfBlock;
  /** The window once this block is the head. */
  window: Omit<KeyWindow, 'prunedTo'>;
}

/** One part of a transaction. `put` runs inside it, and `done` once it is synced. */
export interface Writes {
  put(): void;
  done(): void;
}

export interface IndexedChain {
  file: ChainFile;
  /** Of any block that the chain holds. */
  header(height: Height): StoredHeader;
  /** A proven block of LMDB; undefined when it is damaged or not there. */
  stored(height: Height): CommittedBlock | undefined;
  /** The highest block that LMDB has. */
  storedHeight(): Height;
  inDoubt(): void;
  closed(): boolean;
}

/**
 * Keys that one transaction removes, beyond twice the number of keys that it adds. The next transaction removes the
 * rest.
 */
const PRUNE_KEYS = 10_000;
const PRUNE_BLOCKS = 10_000;
/** Blocks without keys that one append moves out of the window. */
const KEYLESS_AT_ONCE = 1000;
/** Their bytes that one append reads, to confirm that they have no keys. */
const KEYLESS_BYTES_AT_ONCE = 16 * 1024 * 1024;
/** Keys that one transaction puts back when the table of keys is made anew. */
const REBUILT_AT_ONCE = 4096;
/** More than a block has items. A key that is forgotten only costs a second lookup. */
const MAX_ABSENT_KEYS = 32_768;

export class KeyIndex {
  readonly proven: ProvenKeys;
  /** Keys of blocks up to this height have been removed from the table. */
  prunedTo: Height;
  /** While the table is rebuilt, a missing key may still be a duplicate. */
  isRebuilding = false;
  private window: AddedKeys['window'];
  private readonly unstored = new Map<string, AddedKeys>();
  /** Keys that a submission has found to be new. Their block is added next, and need not look them up again. */
  private absent = new Set<string>();
  private readonly queue = new KeyQueue((key) => (this.chain.closed() ? 'unproven' : this.receipt(key)));
  /** The header at which the window began at its last check. */
  private oldest: StoredHeader | undefined;

  constructor(
    private readonly chain: IndexedChain,
    public limits: KeyLimits,
  ) {
    const { from, keyed, prunedTo } = readRetained(chain.file);
    this.window = { from, keyed };
    this.prunedTo = prunedTo;
    this.proven = new ProvenKeys(chain.stored, chain.inDoubt);
  }

  /** The first block of the window. */
  get from(): Height {
    return this.window.from;
  }

  receipt(key: string): Remembered {
    const found = this.remembered(key);
    return found === undefined && this.isRebuilding ? 'unproven' : found;
  }

  /** As `receipt`. A key of the window whose block would have to be read is answered later. */
  receiptSoon(key: string): Remembered | Promise<Remembered> {
    if (this.unstored.has(key)) return this.receipt(key);
    const bytes = this.chain.file.keys.get(key);
    if (bytes === undefined) {
      if (this.isRebuilding) return 'unproven';
      if (this.absent.size < MAX_ABSENT_KEYS) this.absent.add(key);
      return undefined;
    }
    const height = decodeReceipt(bytes)?.height ?? 0;
    return height < this.from || this.proven.knows(height) ? this.receipt(key) : this.queue.add(key, height);
  }

  /** Takes the keys of the chain's next block. */
  add(block: CommittedBlock, head: StoredHeader, keyed: ReturnType<typeof keysOf>): AddedKeys {
    const { height, epoch } = head;
    const records = Buffer.allocUnsafe(keyed.length * RECEIPT_BYTES);
    const added: AddedKeys = { block, names: [], records, window: this.window };
    const { absent } = this;
    // Keys of refused items must not stay. A new set is cheaper than deleting them.
    if (absent.size > 0) this.absent = new Set();
    for (const { key, digest, index } of keyed) {
      // The first receipt is valid as long as it is in the window, even when a later block has the same key.
      if (!absent.delete(key) && this.remembered(key) !== undefined) continue;
      writeReceipt(records, added.names.length * RECEIPT_BYTES, { height, index, epoch, digest });
      added.names.push(key);
      this.unstored.set(key, added);
    }
    this.window = this.slide(head);
    added.window = this.window;
    return added;
  }

  /** Moves the keys of the next blocks into the table, and removes those that have left the window. */
  writesOf(blocks: readonly AddedKeys[]): Writes {
    const { keys, meta } = this.chain.file;
    const { window } = blocks.at(-1)!;
    const inside = blocks.filter(({ block }) => block.height >= window.from);
    const added = inside.reduce((sum, { names }) => sum + names.length, 0);
    const gone = this.expired(window.from, 2 * added + PRUNE_KEYS);
    return {
      put() {
        // Removals go first: a key that left the window may come again in this very batch.
        for (const key of gone.keys) void keys.remove(key);
        for (const { names, records } of inside)
          names.forEach(
            (key, at) => void keys.put(key, records.subarray(at * RECEIPT_BYTES, (at + 1) * RECEIPT_BYTES)),
          );
        void meta.put(META.window, Buffer.from(JSON.stringify({ ...window, prunedTo: gone.to })));
      },
      done: () => {
        this.prunedTo = gone.to;
        for (const added of blocks)
          for (const key of added.names) if (this.unstored.get(key) === added) this.unstored.delete(key);
      },
    };
  }

  /** For a chain that gives up all its blocks, and begins with this one. `rebuild` must follow. */
  beginAt({ height, keyed }: StoredHeader): Writes {
    const { meta } = this.chain.file;
    const window = { from: height, keyed };
    return {
      put() {
        void meta.put(META.window, Buffer.from(JSON.stringify({ ...window, prunedTo: height - 1 })));
        // The keys of the old blocks must go, also when the process dies in between.
        void meta.put(META.rebuild, Buffer.from('1'));
      },
      done: () => {
        this.window = window;
        this.prunedTo = height - 1;
      },
    };
  }

  /**
   * Makes the table anew from the blocks of the window. What was appended meanwhile is in the table, and an earlier
   * block with the same key takes its place.
   */
  async rebuild(): Promise<void> {
    const { chain } = this;
    const { meta, keys, root } = chain.file;
    this.isRebuilding = true;
    this.absent = new Set();
    await meta.put(META.rebuild, Buffer.from('1'));
    await keys.clearAsync();
    this.proven.allSettled();
    for (let at = this.from; at <= chain.storedHeight() && !chain.closed(); at = Math.max(at + 1, this.from)) {
      const block = chain.stored(at);
      if (block === undefined) continue;
      const own = new KeysOfBlock(block);
      const { names } = own;
      for (let from = 0; from < names.length; from += REBUILT_AT_ONCE) {
        const missing = names.slice(from, from + REBUILT_AT_ONCE).filter((name) => this.isLater(name, at));
        await root.batch(() => {
          for (const name of missing) void keys.put(name, encodeReceipt(own.receipt(name)!));
        });
      }
    }
    if (chain.closed()) return;
    await meta.remove(META.rebuild);
    this.isRebuilding = false;
  }

  private remembered(key: string): Remembered {
    const added = this.unstored.get(key);
    const found = added ? (added.own ??= new KeysOfBlock(added.block)).receipt(key) : this.storedReceipt(key);
    return found === undefined || found === 'unproven' || found.height >= this.from ? found : undefined;
  }

  private storedReceipt(key: string): Remembered {
    const bytes = this.chain.file.keys.get(key);
    return bytes && this.proven.prove(key, decodeReceipt(bytes) ?? null, this.from);
  }

  /** There is no record of this key, or one of a later block. */
  private isLater(name: string, height: Height): boolean {
    const bytes = this.chain.file.keys.get(name);
    return bytes === undefined || (decodeReceipt(bytes)?.height ?? Infinity) > height;
  }

  /** Whether the record of this key leaves the table with the block at this height. */
  private leavesWith(key: string, height: Height): boolean {
    const bytes = this.chain.file.keys.get(key);
    if (bytes === undefined) return false;
    const record = decodeReceipt(bytes);
    return record === undefined || record.height <= height;
  }

  /**
   * Computes the window after `head`. Blocks that are too old, or not needed to cover `dedupItems`, leave it. So do
   * blocks without keys at its start: they would keep the store from being trimmed.
   */
  private slide(head: StoredHeader): AddedKeys['window'] {
    const { dedupItems, dedupMs } = this.limits;
    let { from, keyed } = this.window;
    keyed += head.keyed;
    for (let keyless = 0, readBytes = 0; from < head.height;) {
      if (this.oldest?.height !== from) this.oldest = this.chain.header(from);
      const { oldest } = this;
      const isInside = keyed - oldest.keyed < dedupItems && !this.isOlderThan(oldest, head.timestamp - dedupMs);
      if (isInside && (oldest.keyed > 0 || ++keyless > KEYLESS_AT_ONCE || readBytes > KEYLESS_BYTES_AT_ONCE)) break;
      // A flipped bit can make a stored header claim no keys. That is possible only if the window has older keys.
      if (isInside && keyed > head.keyed && from <= this.chain.storedHeight()) {
        readBytes += oldest.size;
        this.oldest = { ...oldest, keyed: countKeys(this.chain.file, from) };
        if (this.oldest.keyed > 0) break;
      }
      keyed -= oldest.keyed;
      from++;
    }
    return { from, keyed };
  }

  /**
   * A flipped bit in a stored timestamp must not expire a block's keys. Timestamps never decrease, so a successor that
   * is also too old confirms it. Otherwise the block's hash must.
   */
  private isOlderThan({ height, timestamp }: StoredHeader, oldestMs: number): boolean {
    if (timestamp >= oldestMs) return false;
    const { chain } = this;
    const stored = chain.storedHeight();
    if (height > stored || (height < stored && chain.header(height + 1).timestamp < oldestMs)) return true;
    return (chain.stored(height)?.timestamp ?? Infinity) < oldestMs;
  }

  /** Keys in the table of blocks below the window, up to about `limit` of them. */
  private expired(windowFrom: Height, limit: number): { keys: string[]; to: Height } {
    const gone: string[] = [];
    let to = this.prunedTo;
    const { file } = this.chain;
    const furthest = Math.min(windowFrom - 1, to + PRUNE_BLOCKS);
    while (to < furthest && gone.length < limit) {
      to++;
      // A block of this very transaction gives no keys, and neither does one whose records are damaged.
      if (!readHeader(file, to)?.keyed) continue;
      for (const key of keyNamesOf(readBlock(file, to)?.data ?? new Uint8Array(0)))
        if (this.leavesWith(key, to)) gone.push(key);
    }
    return { keys: gone, to };
  }
}
