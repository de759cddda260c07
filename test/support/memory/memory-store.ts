// A chain store without a disk that behaves like the one in src/core/store. Appended blocks can be read at once and are
// synced later, several in one sync. `crash` loses what was not synced, like a power cut.
import { DEFAULT_AGREED } from '../../../src/core/protocol/configuration.js';
import { evictionCause } from '../../../src/core/protocol/key-window.js';
import { blockHash, genesisHash } from '../../../src/core/format/chain/block.js';
import { keysOf } from '../../../src/core/format/chain/items.js';
import { invariant } from '../../../src/core/errors/errors.js';
import type { ChainStore, Clock, CommittedBlock, KeyEviction, Receipt } from '../../../src/core/ports/ports.js';
import type { BackfillState } from '../../../src/core/ports/store-backfill.js';
import type { Height, StoredLogName } from '../../../src/core/protocol/types.js';
import { RetainedFloor } from '../../../src/adapters/store/retained-floor.js';
import { memoryHistory } from './memory-history.js';

export interface MemoryStoreOptions {
  /** Without generation. */
  cluster: string;
  lane: string;
  clock: Clock;
  /** How long one sync takes, ms. */
  syncMs?: number;
  keepItems?: number;
  keepMs?: number;
}

export class MemoryStore implements ChainStore {
  readonly history = memoryHistory();
  readonly backfill = {
    state: undefined as BackfillState | undefined,
    prepend: async (blocks: readonly CommittedBlock[]): Promise<void> => {
      const { state } = this.backfill;
      if (state === undefined || blocks.at(-1)!.hash !== this.blocks[0]!.parent) return;
      this.blocks.unshift(...blocks);
      this.keyed.unshift(...blocks.map(({ data }) => keysOf(data).length));
      this.firstHeight -= blocks.length;
      this.backfillTo(state.target);
    },
    suspend: async (options?: { awaitsSource: boolean }): Promise<void> => {
      const awaitsSource = options?.awaitsSource ? true : undefined;
      this.backfill.state &&= { target: this.backfill.state.target, isSuspended: true, awaitsSource };
    },
    end: async (): Promise<void> => this.backfillTo(Infinity),
  };
  keysWholeAt = 0;
  private readonly logs: Record<StoredLogName, string> = {
    terms: '',
    events: '',
    standbys: '',
    sources: '',
    backups: '',
    scrub: '',
  };
  private blocks: CommittedBlock[] = [];
  private firstHeight = 1;
  private keyed: number[] = [];
  private receipts = new Map<string, (Receipt & { digest: string })[]>();
  private windowFrom = 1;
  private syncedWindowFrom = 1;
  private windowKeyed = 0;
  private evicted: KeyEviction | undefined;
  /** The newest eviction below the first block, which the remaining blocks cannot tell. */
  private evictedBelow: KeyEviction | undefined;
  private synced = 0;
  private syncing = false;
  private waiting: { height: Height; done: () => void }[] = [];
  /** Rises at a crash: a sync that began before has no effect afterwards. */
  private life = 0;
  private hung = false;
  private whenHealed: (() => void)[] = [];
  private floors = this.freshFloors();
  private readonly genesis: string;

  constructor(private readonly options: MemoryStoreOptions) {
    this.genesis = genesisHash(options.cluster, options.lane);
  }

  savedLog(log: StoredLogName): string {
    return this.logs[log];
  }

  saveLog(log: StoredLogName, text: string): void {
    this.logs[log] = text;
  }

  head(): ReturnType<ChainStore['head']> {
    const top = this.blocks.at(-1);
    if (top === undefined) return { height: 0, hash: this.genesis, timestamp: 0, epoch: 0 };
    return { height: top.height, hash: top.hash, timestamp: top.timestamp, epoch: top.epoch };
  }

  first(): Height {
    return this.firstHeight;
  }

  keysFrom(): Height {
    return Math.min(this.windowFrom, Math.max(this.firstHeight, this.syncedWindowFrom));
  }

  lastEviction(): KeyEviction | undefined {
    return this.evicted;
  }

  async trim(first: Height): Promise<void> {
    const count = Math.min(first, this.keysFrom(), this.synced) - this.firstHeight;
    if (count <= 0) return;
    const gone = this.blocks.splice(0, count).findLast((_, at) => this.keyed[at]! > 0);
    if (gone)
      this.evictedBelow = { height: gone.height, timestamp: gone.timestamp, cause: this.evicted?.cause ?? 'unknown' };
    this.keyed.splice(0, count);
    this.firstHeight += count;
    this.backfillTo(Infinity);
  }

  async begin(block: CommittedBlock, keysWholeAt = 0, target = Infinity): Promise<void> {
    const { height } = this.head();
    invariant(block.height > height + 1, `I5: a store whose head is ${height} begins at ${block.height}`);
    this.firstHeight = this.synced = block.height;
    this.evictedBelow = { height: block.height - 1, timestamp: block.timestamp, cause: 'unknown' };
    this.refill([block]);
    this.keysWholeAt = keysWholeAt;
    this.backfillTo(target);
  }

  private backfillTo(target: Height): void {
    this.backfill.state = target < this.firstHeight ? { target, isSuspended: false } : undefined;
  }

  syncedHeight(): Height {
    return this.synced;
  }

  get(height: Height): CommittedBlock | undefined {
    return this.blocks[height - this.firstHeight];
  }

  header(height: Height): ReturnType<ChainStore['header']> {
    const block = this.get(height);
    if (block === undefined) return undefined;
    const { data, ...header } = block;
    return { ...header, size: data.length };
  }

  append(block: CommittedBlock): Promise<void> {
    this.take(block);
    return new Promise<void>((done) => {
      this.waiting.push({ height: block.height, done });
      this.sync();
    });
  }

  receipt(key: string): (Receipt & { digest: string }) | undefined {
    return this.receipts.get(key)?.find(({ height }) => height >= this.windowFrom);
  }

  retainedFloor(limits: { blocks: number; bytes: number }): Height {
    return this.floors.floor(this.head().height, limits, this.firstHeight);
  }

  /** Syncs as a disk does. Does not return while the disk hangs. */
  async checkDisk(): Promise<void> {
    if (this.hung) await new Promise<void>((healed) => this.whenHealed.push(healed));
  }

  /** From now on the disk accepts writes and syncs none. */
  hang(): void {
    this.hung = true;
  }

  heal(): void {
    this.hung = false;
    for (const go of this.whenHealed.splice(0)) go();
  }

  async close(): Promise<void> {}

  /** The process dies: appends that were not synced never resolve, and their blocks are lost. */
  crash(): void {
    this.life++;
    this.waiting = [];
    this.syncing = false;
    this.refill(this.blocks.filter(({ height }) => height <= this.synced));
  }

  private refill(kept: CommittedBlock[]): void {
    this.blocks = [];
    this.keyed = [];
    this.receipts = new Map();
    this.windowFrom = this.firstHeight;
    this.windowKeyed = 0;
    this.evicted = this.evictedBelow;
    this.floors = this.freshFloors();
    for (const block of kept) this.add(block);
  }

  private take(block: CommittedBlock): void {
    const head = this.head();
    invariant(
      block.height === head.height + 1,
      `I5: block ${block.height} appended to a store whose head is ${head.height}`,
    );
    invariant(
      block.parent === head.hash,
      `I5: block ${block.height} appended with parent ${block.parent}, but the head is ${head.hash}`,
    );
    invariant(block.timestamp >= head.timestamp, `I5: block ${block.height} is older than its parent`);
    this.add(block);
  }

  private add(block: CommittedBlock): void {
    invariant(blockHash(block) === block.hash, `I6: block ${block.height} does not match its hash ${block.hash}`);
    const keyed = keysOf(block.data);
    for (const { key, digest, index } of keyed) {
      const receipt = { height: block.height, index, epoch: block.epoch, digest };
      this.receipts.set(key, [...(this.receipts.get(key) ?? []), receipt]);
    }
    this.blocks.push(block);
    this.keyed.push(keyed.length);
    this.windowKeyed += keyed.length;
    const { keepItems = DEFAULT_AGREED.dedupItems, keepMs = DEFAULT_AGREED.dedupMs } = this.options;
    for (; this.windowFrom < block.height; this.windowFrom++) {
      const leaving = this.keyed[this.windowFrom - this.firstHeight]!;
      if (leaving === 0) continue;
      const { height, timestamp } = this.get(this.windowFrom)!;
      const cause = evictionCause(
        { dedupItems: keepItems, dedupMs: keepMs },
        { newerKeys: this.windowKeyed - leaving, isOlderThan: (ageMs) => timestamp < block.timestamp - ageMs },
      );
      if (cause === undefined) break;
      this.windowKeyed -= leaving;
      this.evicted = { height, timestamp, cause };
    }
  }

  keysInWindow(): number {
    return this.windowKeyed;
  }

  private sync(): void {
    if (this.syncing || this.waiting.length === 0) return;
    this.syncing = true;
    const life = this.life;
    const batch = this.waiting.splice(0);
    const { windowFrom } = this;
    const finish = (): void => {
      if (life !== this.life) return;
      if (this.hung) return void this.whenHealed.push(finish);
      this.synced = batch.at(-1)!.height;
      this.syncedWindowFrom = windowFrom;
      this.syncing = false;
      for (const { done } of batch) done();
      this.sync();
    };
    if (this.options.syncMs === undefined) queueMicrotask(finish);
    else this.options.clock.after(this.options.syncMs, finish);
  }

  private freshFloors(): RetainedFloor {
    return new RetainedFloor((height) => this.get(height)!.data.length);
  }
}
