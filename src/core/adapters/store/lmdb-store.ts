// This sequencer's own copy of the committed chain, on disk. Keeps I5 and I10 (docs/PROTOCOL.md section 3): blocks
// are appended in order, each with its header, its items' receipts and the head in one transaction, and `append`
// resolves only once that transaction is synced. Appends made while a sync runs share the next one. Readers here see
// appended blocks at once.
import { blockHash, genesisHash } from '../../format/block.js';
import { keysOf } from '../../format/items.js';
import { invariant } from '../../base/errors.js';
import type { ChainStore, CommittedBlock, DamagedBlock } from '../../base/ports.js';
import { configurationText, parseConfiguration, type Configuration } from '../../protocol/configuration.js';
import { isWorthKeeping, type GenerationProof } from '../../protocol/provenance.js';
import type { Epoch, Height } from '../../protocol/types.js';
import { META, commitReason, readHeader, readKeysWholeAt, written, type ChainFile } from './chain-file.js';
import { FirstBlock } from './first-block.js';
import { KeyIndex, type AddedKeys, type KeyLimits } from './key-index.js';
import { encodeHeader, heightKey, type StoredHeader } from './records.js';
import { closed, writeFailed } from './store-errors.js';
import { ProvenBlocks } from './proven.js';
import type { Remembered } from './proven-keys.js';
import { RetainedFloor } from './retained-floor.js';
import { Scrub } from './scrub.js';
import { StoredHistory } from './stored-history.js';

export interface StoreOptions {
  dir: string;
  /** The cluster's id without its generation: a recovered cluster continues the chain. */
  cluster: string;
  lane: string;
  /** The newest known generation of the cluster. */
  generation?: number;
  /** The limits of the de-duplication window (key-index.ts). */
  keepItems?: number;
  keepMs?: number;
}

const KEEP_ITEMS = 1_000_000;
const KEEP_MS = 24 * 3600 * 1000;

/** Most bytes in one transaction. A long backlog must not become one huge write. */
const TRANSACTION_BYTES = 64 * 1024 * 1024;

interface Pending {
  block: CommittedBlock;
  header: StoredHeader;
  keys: AddedKeys;
  synced: () => void;
  failed: (error: unknown) => void;
}

export class LmdbStore implements ChainStore {
  keysWholeAt: Height;
  proof: GenerationProof | undefined;
  readonly history: StoredHistory;
  private readonly genesis: string;
  private readonly keys: KeyIndex;
  private readonly floors: RetainedFloor;
  private readonly firstBlock: FirstBlock;
  /** Blocks that are appended but not synced yet, by height in order. */
  private readonly pending = new Map<Height, Pending>();
  private unsent: Pending[] = [];
  private writing: Promise<void> | null = null;
  private failure: unknown = null;
  private isClosed = false;
  private readonly proven: ProvenBlocks;
  private readonly damageListeners: ((damaged: DamagedBlock) => void)[] = [];
  private readonly keyListeners: ((height: Height, what: string) => void)[] = [];
  private readonly doubtListeners: (() => void)[] = [];
  private readonly scrubber: Scrub;
  private beginning = false;
  private scrubbing: Promise<boolean> = Promise.resolve(false);

  constructor(
    private readonly file: ChainFile,
    private readonly onClosed: () => Promise<void>,
    private readonly options: StoreOptions,
    private top: StoredHeader | undefined,
  ) {
    this.history = new StoredHistory(file);
    this.firstBlock = new FirstBlock(file, options.dir, () => this.isClosed);
    this.proven = new ProvenBlocks(file, (damaged) => this.damageListeners.forEach((tell) => tell(damaged)));
    const stored = (height: Height): CommittedBlock | undefined =>
      this.holds(height) && !this.pending.has(height) ? this.proven.read(height) : undefined;
    const chain = {
      file,
      stored,
      header: (height: Height) => this.storedHeader(height),
      storedHeight: () => this.syncedHeight(),
      inDoubt: () => this.doubtListeners.forEach((tell) => tell()),
      closed: () => this.isClosed,
    };
    this.keys = new KeyIndex(chain, {
      dedupItems: options.keepItems ?? KEEP_ITEMS,
      dedupMs: options.keepMs ?? KEEP_MS,
    });
    this.scrubber = new Scrub({
      file,
      keys: this.keys.proven,
      read: stored,
      first: () => this.first(),
      windowFrom: () => this.keys.from,
      synced: () => this.syncedHeight(),
      repaired: (height, receipts) =>
        this.tellRepaired(height, `${receipts} of its receipts ${receipts === 1 ? 'was' : 'were'} wrong`),
      rebuild: (height) => this.rebuildKeys(height),
      windowDamaged: () => [...this.proven.damaged.keys()].some((height) => height >= this.keys.from),
      closed: () => this.isClosed,
    });
    this.genesis = genesisHash(options.cluster, options.lane);
    this.keysWholeAt = readKeysWholeAt(file);
    this.floors = new RetainedFloor((height) => this.storedHeader(height).size);
  }

  head(): ReturnType<ChainStore['head']> {
    const top = this.top;
    if (top === undefined) return { height: 0, hash: this.genesis, timestamp: 0, epoch: 0 };
    return { height: top.height, hash: top.hash, timestamp: top.timestamp, epoch: top.epoch };
  }

  get lane(): string {
    return this.options.lane;
  }

  first(): Height {
    return this.firstBlock.height;
  }

  /** A key leaves the disk by the block that names it, so the block stays until then. */
  keysFrom(): Height {
    return this.keys.prunedTo + 1;
  }

  async trim(first: Height): Promise<void> {
    this.mustBeOpen();
    if (this.beginning) return;
    const moved = this.firstBlock.raise(Math.min(first, this.keysFrom(), this.syncedHeight()));
    this.proven.forgetBelow(this.first());
    await moved;
  }

  async begin(block: CommittedBlock, keysWholeAt: Height = 0): Promise<void> {
    this.beginning = true;
    await Promise.all([this.writing, this.firstBlock.moving]);
    this.mustBeOpen();
    const { height, data, ...rest } = block;
    invariant(height > this.head().height + 1, `I5: a store whose head is ${this.head().height} begins at ${height}`);
    invariant(blockHash(block) === block.hash, `I6: block ${height} does not match its hash ${block.hash}`);
    const header: StoredHeader = { ...rest, height, size: data.length, keyed: keysOf(data).length };
    const keys = this.keys.beginAt(header);
    const { root, meta, headers, blocks } = this.file;
    const transaction = root.batch(() => {
      void blocks.put(heightKey(height), asBuffer(data));
      void headers.put(heightKey(height), encodeHeader(header));
      void meta.put(META.head, Buffer.from(String(height)));
      void meta.put(META.keysWholeAt, Buffer.from(String(keysWholeAt)));
      keys.put();
      this.firstBlock.record(height);
    });
    await written(this.options.dir, transaction);
    this.top = header;
    keys.done();
    this.beginning = false;
    this.keysWholeAt = keysWholeAt;
    await Promise.all([this.trim(height), this.keys.rebuild()]);
  }

  /** The highest synced block. */
  syncedHeight(): Height {
    for (const height of this.pending.keys()) return height - 1;
    return this.top?.height ?? 0;
  }

  get(height: Height): CommittedBlock | undefined {
    if (!this.holds(height)) return undefined;
    this.mustBeOpen();
    return this.pending.get(height)?.block ?? this.proven.read(height);
  }

  get damaged(): ReadonlyMap<Height, DamagedBlock> {
    return this.proven.damaged;
  }

  onDamage(listener: (damaged: DamagedBlock) => void): void {
    this.damageListeners.push(listener);
    for (const damaged of this.proven.damaged.values()) listener(damaged);
  }

  onKeysRepaired(listener: (height: Height, what: string) => void): void {
    this.keyListeners.push(listener);
  }

  onKeyInDoubt(listener: () => void): void {
    this.doubtListeners.push(listener);
  }

  async scrub(): Promise<boolean> {
    this.mustBeOpen();
    this.scrubbing = this.scrubber.step().catch((error: unknown) => {
      throw writeFailed(this.options.dir, error);
    });
    return this.scrubbing;
  }

  /** True while the key index is being rebuilt. Until then, a missing key does not prove that the item is new. */
  get keysInDoubt(): boolean {
    return this.keys.isRebuilding;
  }

  get unprovenKeys(): number {
    return this.keys.proven.unproven.size;
  }

  async repair(block: CommittedBlock): Promise<boolean> {
    const { height, data } = block;
    if (!this.proven.damaged.has(height)) return false;
    this.mustBeOpen();
    const above = this.pending.get(height + 1)?.header ?? this.proven.header(height + 1);
    if (!this.proven.proves(block, above?.parent)) return false;
    // No hash covers the epoch. The stored epoch is kept where the rest of its header is right.
    const former = this.proven.header(height);
    const intact =
      former?.hash === block.hash && former.parent === block.parent && former.timestamp === block.timestamp;
    const { hash, parent, timestamp } = block;
    const header: StoredHeader = {
      height,
      hash,
      parent,
      timestamp,
      epoch: intact ? former.epoch : block.epoch,
      size: data.length,
      keyed: keysOf(data).length,
    };
    try {
      await this.file.root.batch(() => {
        void this.file.blocks.put(heightKey(height), asBuffer(data));
        void this.file.headers.put(heightKey(height), encodeHeader(header));
      });
    } catch (error) {
      throw writeFailed(this.options.dir, await commitReason(error));
    }
    this.proven.repaired(height);
    return true;
  }

  header(height: Height): ReturnType<ChainStore['header']> {
    if (!this.holds(height)) return undefined;
    this.mustBeOpen();
    const { keyed: _, ...header } = this.storedHeader(height);
    return header;
  }

  append(block: CommittedBlock): Promise<void> {
    if (this.isClosed) return Promise.reject(closed(this.options.dir));
    if (this.failure !== null) return Promise.reject(this.failure);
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
    invariant(blockHash(block) === block.hash, `I6: block ${block.height} does not match its hash ${block.hash}`);

    const keyed = keysOf(block.data);
    const { data } = block;
    const header = {
      height: block.height,
      hash: block.hash,
      parent: block.parent,
      timestamp: block.timestamp,
      epoch: block.epoch,
      size: data.length,
      keyed: keyed.length,
    };
    const keys = this.keys.add(header, keyed);
    return new Promise<void>((synced, failed) => {
      const pending: Pending = { block, header, keys, synced, failed };
      this.pending.set(block.height, pending);
      this.top = header;
      this.unsent.push(pending);
      // In a microtask: all appends of this turn of the event loop go into one transaction.
      this.writing ??= Promise.resolve().then(() => this.write());
    });
  }

  async checkDisk(): Promise<void> {
    this.mustBeOpen();
    try {
      await this.file.meta.put(META.checked, Buffer.from(this.options.lane));
    } catch (error) {
      throw writeFailed(this.options.dir, await commitReason(error));
    }
  }

  keptSettings(): string {
    return this.isClosed ? '' : (this.file.meta.get(META.config)?.toString() ?? '');
  }

  keepSettings(configuration: Configuration): void {
    if (this.isClosed) return;
    const kept = parseConfiguration(this.keptSettings());
    if (kept !== null && !isWorthKeeping(configuration, kept)) return;
    // A disk that fails is reported by the next append.
    this.file.meta.put(META.config, Buffer.from(configurationText(configuration))).catch(commitReason);
  }

  noteLeader(epoch: Epoch, { id, height }: { id: string; height: Height }): void {
    // A disk that fails is reported by the next append.
    if (!this.isClosed) this.file.meta.put(leaderKey(epoch), Buffer.from(`${height} ${id}`)).catch(commitReason);
  }

  leaderOf(epoch: Epoch): { id: string; height: Height } | undefined {
    this.mustBeOpen();
    const [, height, id] = /^(\d+) ([\w.-]+)$/.exec(this.file.meta.get(leaderKey(epoch))?.toString() ?? '') ?? [];
    return id === undefined ? undefined : { id, height: Number(height) };
  }

  keepKeys({ dedupMs, dedupItems }: KeyLimits): void {
    this.keys.limits = { dedupMs, dedupItems };
  }

  receipt(key: string): Remembered {
    this.mustBeOpen();
    return this.keys.receipt(key);
  }

  private tellRepaired(height: Height, what: string): void {
    for (const tell of this.keyListeners) tell(height, what);
  }

  async rebuildKeys(height: Height): Promise<void> {
    await this.keys.rebuild();
    if (!this.isClosed)
      this.tellRepaired(height, 'a key was missing, so that all of them were taken from the blocks anew');
  }

  retainedFloor(limits: { blocks: number; bytes: number }): Height {
    this.mustBeOpen();
    return this.floors.floor(this.top?.height ?? 0, limits, this.first());
  }

  /** Resolves once everything appended is synced (or has failed). */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await Promise.all([this.writing, this.history.close()]);
    await this.scrubbing.catch(() => {});
    await this.firstBlock.moving;
    await this.onClosed();
  }

  /** lmdb would crash the process on a read of a closed file. */
  private mustBeOpen(): void {
    if (this.isClosed) throw closed(this.options.dir);
  }

  private holds(height: Height): boolean {
    return Number.isSafeInteger(height) && height >= this.first() && height <= (this.top?.height ?? 0);
  }

  private storedHeader(height: Height): StoredHeader {
    const header = this.pending.get(height)?.header ?? readHeader(this.file, height);
    invariant(header !== undefined, `I6: the store has no header at height ${height}`);
    return header;
  }

  /** Writes all appended blocks, one transaction after another. */
  private async write(): Promise<void> {
    while (this.unsent.length > 0) {
      const batch = this.nextBatch();
      try {
        if (this.failure !== null) throw this.failure;
        await this.commit(batch);
      } catch (error) {
        // After a failed write, no block may be acknowledged: the chain on disk would have a hole.
        this.failure ??= writeFailed(this.options.dir, error);
        for (const pending of batch) pending.failed(this.failure);
        continue;
      }
      for (const pending of batch) {
        this.pending.delete(pending.block.height);
        pending.synced();
      }
    }
    this.writing = null;
  }

  private nextBatch(): Pending[] {
    let count = 0;
    for (let bytes = 0; count < this.unsent.length && (count === 0 || bytes < TRANSACTION_BYTES); count++)
      bytes += this.unsent[count]!.header.size;
    const batch = this.unsent.slice(0, count);
    this.unsent = this.unsent.slice(count);
    return batch;
  }

  private async commit(batch: Pending[]): Promise<void> {
    const { meta, headers, blocks, root } = this.file;
    const last = batch[batch.length - 1]!;
    const keys = this.keys.writesOf(batch.map((pending) => pending.keys));
    const release = this.file.reserve(batch.reduce((sum, { header }) => sum + header.size, 0));
    let historySynced = (): void => {};
    try {
      await root.batch(() => {
        keys.put();
        for (const { block, header } of batch) {
          const height = heightKey(block.height);
          void blocks.put(height, asBuffer(block.data));
          void headers.put(height, encodeHeader(header));
        }
        void meta.put(META.head, Buffer.from(String(last.block.height)));
        historySynced = this.history.join();
      });
    } catch (error) {
      throw await commitReason(error);
    } finally {
      release();
    }
    keys.done();
    historySynced();
  }
}

const leaderKey = (epoch: Epoch): Buffer => Buffer.from(`leader ${epoch}`);

function asBuffer(data: Uint8Array): Buffer {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}
