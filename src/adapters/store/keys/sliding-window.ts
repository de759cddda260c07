// Decides which blocks are in the de-duplication window of one chain, and which keys left it last.
import type { CommittedBlock, KeyEviction } from '../../../core/ports/ports.js';
import { evictionCause, keyFloorMs, type KeyLimits } from '../../../core/protocol/key-window.js';
import type { Height } from '../../../core/protocol/types.js';
import { countKeys, readHeader, type ChainFile } from '../chain-file.js';
import type { KeyWindow, StoredHeader } from '../records/records.js';

export interface WindowState extends Omit<KeyWindow, 'prunedTo'> {
  /** Undefined: no key has left the window. */
  evicted: KeyEviction | undefined;
}

export interface WindowChain {
  file: ChainFile;
  /** Of any block that the chain holds. */
  header(height: Height): StoredHeader;
  /** A block that matches its hash. Undefined if it is damaged or missing. */
  block(height: Height): CommittedBlock | undefined;
  /** The highest block that LMDB has. */
  storedHeight(): Height;
}

/** Blocks without keys that one append moves out of the window. */
const MAX_KEYLESS_BLOCKS = 1000;
/** Their bytes that one append reads, to confirm that they have no keys. */
const MAX_KEYLESS_BYTES = 16 * 1024 * 1024;
/** A shorter run of blocks without keys is not worth remembering. */
const MIN_KEYLESS_RUN = 8;
/** How far below the window `searchEviction` looks. At the default pace, that is more than an hour. */
const MAX_SEARCHED_BLOCKS = 4096;
/** The headers that one call of `withoutFloor` reads. One round of `--keep` deletes no more blocks. */
const MAX_YIELDED_BLOCKS = 20_000;

/** The last eviction for a window that starts at this block, if nothing is known about the blocks below it. */
export function unknownEviction({ height, timestamp }: { height: Height; timestamp: number }): KeyEviction | undefined {
  return height === 1 ? undefined : { height: height - 1, timestamp, cause: 'unknown' };
}

export class SlidingWindow {
  /** The header at which the window began at its last check. */
  private oldest: StoredHeader | undefined;
  /** The newest block with keys that `slide` has seen. */
  private lastKeyed: Height = 0;
  /** The first height of each run without keys that `slide` has seen in the window → the height after that run. */
  private readonly keylessRuns = new Map<Height, Height>();

  constructor(
    private readonly chain: WindowChain,
    /** It is replaced, never changed, so a caller may keep it as a snapshot. */
    public state: WindowState,
  ) {}

  /**
   * Extends the window to `head`. The blocks that `evictionCause` names leave it. So do blocks
   * without keys at its start, because they would keep the store from being trimmed.
   */
  slide(head: StoredHeader, limits: KeyLimits): void {
    let { from, keyed, evicted } = this.state;
    keyed += head.keyed;
    if (head.keyed > 0) this.noteKeyed(head.height);
    for (let keyless = 0, readBytes = 0; from < head.height;) {
      if (this.oldest?.height !== from) this.oldest = this.chain.header(from);
      const { oldest } = this;
      const cause = evictionCause(limits, {
        newerKeys: keyed - oldest.keyed,
        isOlderThan: (ageMs) => this.isOlderThan(oldest, head.timestamp - ageMs),
      });
      const isInside = cause === undefined;
      if (isInside && (oldest.keyed > 0 || ++keyless > MAX_KEYLESS_BLOCKS || readBytes > MAX_KEYLESS_BYTES)) break;
      // A flipped bit can make a stored header claim no keys. That is possible only if the window has older keys.
      // One flipped bit cannot make the size zero as well.
      if (isInside && oldest.size > 0 && keyed > head.keyed && from <= this.chain.storedHeight()) {
        readBytes += oldest.size;
        this.oldest = { ...oldest, keyed: countKeys(this.chain.file, from) };
        if (this.oldest.keyed > 0) break;
      }
      if (!isInside && oldest.keyed > 0) evicted = { height: from, timestamp: oldest.timestamp, cause };
      keyed -= oldest.keyed;
      from = this.keylessRuns.get(from + 1) ?? from + 1;
      this.keylessRuns.delete(oldest.height + 1);
    }
    this.state = { from, keyed, evicted };
  }

  /** The window without the blocks below `maxFrom` that only the floor keeps in it. */
  withoutFloor(maxFrom: Height, limits: KeyLimits): WindowState {
    if (keyFloorMs(limits) === 0) return this.state;
    let { from, keyed, evicted } = this.state;
    for (const end = Math.min(maxFrom, from + MAX_YIELDED_BLOCKS); from < end; from++) {
      const oldest = this.chain.header(from);
      if (keyed - oldest.keyed < limits.dedupItems) break;
      if (oldest.keyed > 0) evicted = { height: from, timestamp: oldest.timestamp, cause: 'count' };
      keyed -= oldest.keyed;
    }
    return { from, keyed, evicted };
  }

  /** Evicts the blocks below `maxFrom` that only the floor keeps. */
  yieldFloor(maxFrom: Height, limits: KeyLimits): void {
    this.state = this.withoutFloor(maxFrom, limits);
    for (const start of this.keylessRuns.keys()) {
      if (start > this.state.from) break;
      this.keylessRuns.delete(start);
    }
  }

  private noteKeyed(height: Height): void {
    const { lastKeyed } = this;
    if (lastKeyed >= this.state.from && height - lastKeyed > MIN_KEYLESS_RUN)
      this.keylessRuns.set(lastKeyed + 1, height);
    this.lastKeyed = height;
  }

  /** Replaces an unknown eviction with what the headers below the window show. A key table records none. */
  searchEviction({ dedupItems }: KeyLimits): void {
    let { evicted } = this.state;
    for (let searched = 0; evicted?.cause === 'unknown' && searched < MAX_SEARCHED_BLOCKS; searched++) {
      const header = readHeader(this.chain.file, evicted.height);
      if (header === undefined) break;
      const { height, timestamp, keyed } = header;
      const cause = this.state.keyed < dedupItems ? 'age' : 'count';
      evicted = keyed > 0 ? { height, timestamp, cause } : unknownEviction(header);
    }
    this.state = { ...this.state, evicted };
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
    return (chain.block(height)?.timestamp ?? Infinity) < oldestMs;
  }
}
