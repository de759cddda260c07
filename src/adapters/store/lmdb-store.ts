// This sequencer's own copy of one committed chain, on disk. Keeps I10 (docs/PROTOCOL.md section 3): `append` resolves
// only once the block is synced (commits.ts). It joins the chain's parts, and reads from its tail what LMDB lacks, so
// readers here see appended blocks at once.
import { blockHash, genesisHash } from '../../core/format/chain/block.js';
import { keyNamesOf } from '../../core/format/chain/items.js';
import { invariant } from '../../core/errors/errors.js';
import type { ChainStore, CommittedBlock, DamagedBlock, KeyEviction } from '../../core/ports/ports.js';
import type { StoreBackfill } from '../../core/ports/store-backfill.js';
import type { Configuration } from '../../core/protocol/configuration.js';
import type { KeyLimits } from '../../core/protocol/key-window.js';
import type { GenerationProof } from '../../core/protocol/provenance.js';
import type { Epoch, Height, StoredLogName } from '../../core/protocol/types.js';
import { META, putBlock, readHeader, readKeysWholeAt, written, type ChainFile } from './chain-file.js';
import { noteLeader, noteSettings, readLeader, readLog, saveLog, type NotedLeader } from './records/chain-notes.js';
import { ChainTail, mustFollow } from './chain-tail.js';
import type { Commits } from './commits.js';
import { FirstBlock } from './first-block.js';
import type { Remembered } from './keys/block-keys.js';
import { IndexBuilder } from './keys/index-builder.js';
import { KeyIndex, type IndexedChain } from './keys/key-index.js';
import { ReceiptLookup } from './keys/receipt-lookup.js';
import type { MoveWatcher } from './migration/migrate.js';
import type { RecentRecords } from './records/recent-records.js';
import { headerOf, type StoredHeader } from './records/records.js';
import { closed, writeFailed } from './store-errors.js';
import { ProvenBlocks } from './integrity/proven.js';
import { RetainedFloor } from './retained-floor.js';
import { Scrub, warmBlocks } from './integrity/scrub.js';
import { StoredHistory } from './records/stored-history.js';
import type { StartCheck, StartCheckOptions } from '../../core/ports/block-check.js';
import type { OpenFiles } from './integrity/open-files.js';
import { findStartDamage } from './integrity/start-damage.js';

export interface StoreOptions {
  dir: string;
  /** The cluster's id without its generation: a recovered cluster continues the chain. */
  cluster: string;
  lane: string;
  /** The newest known generation of the cluster. */
  generation?: number;
  /** The limits of the de-duplication window (core/protocol/key-window.ts). */
  keepItems?: number;
  keepMs?: number;
  /** Absent: a kill loses the newest history records. */
  recent?: RecentRecords;
  /** Absent: only the chain's own records are checked. */
  files?: OpenFiles;
}

const KEEP_ITEMS = 1_000_000;
const KEEP_MS = 24 * 3600 * 1000;

export function keyLimitsOf({ keepItems, keepMs }: Pick<StoreOptions, 'keepItems' | 'keepMs'>): KeyLimits {
  return { dedupItems: keepItems ?? KEEP_ITEMS, dedupMs: keepMs ?? KEEP_MS };
}

export class LmdbStore implements ChainStore {
  keysWholeAt: Height;
  proof: GenerationProof | undefined;
  readonly history: StoredHistory;
  private readonly genesis: string;
  private readonly keys: KeyIndex;
  private readonly receipts: ReceiptLookup;
  /** Absent until `loadKeys`, because the replay of a journal only appends. */
  private builder: IndexBuilder | undefined;
  private readonly floors: RetainedFloor;
  private readonly firstBlock: FirstBlock;
  private readonly tail: ChainTail;
  /** The headers that `load` is writing, in order. */
  private loading: StoredHeader[] = [];
  private closing: Promise<void> | undefined;
  private isClosed = false;
  private readonly proven: ProvenBlocks;
  private readonly damageListeners: ((damaged: DamagedBlock) => void)[] = [];
  private readonly keyListeners: ((height: Height, what: string) => void)[] = [];
  /** Damage to the key index that no listener has heard of yet. */
  private hasUnreportedKeyDamage = false;
  private readonly scrubber: Scrub;
  private beginning = false;
  private scrubbing: Promise<boolean> = Promise.resolve(false);
  private warming: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly file: ChainFile,
    private readonly commits: Commits,
    private readonly onClosed: () => Promise<void>,
    private readonly options: StoreOptions,
    private top: StoredHeader | undefined,
  ) {
    this.history = new StoredHistory(
      file,
      (height) => this.tail.at(height)?.header ?? readHeader(file, height),
      options,
    );
    this.firstBlock = new FirstBlock(file, options.dir, {
      isClosed: () => this.isClosed,
      reserve: (bytes) => commits.reserve(bytes),
      onPrepended: () => this.keys.searchEviction(),
    });
    this.proven = new ProvenBlocks(file, (damaged) => this.damageListeners.forEach((tell) => tell(damaged)));
    const chain: IndexedChain = {
      file,
      head: () => this.head(),
      block: (height) => this.get(height),
      header: (height) => this.headerAt(height),
      storedHeight: () => this.storedHeight(),
      onBacklog: (cause) => {
        if (cause === 'damage') this.hasUnreportedKeyDamage = true;
        this.buildKeysInBackground();
      },
    };
    this.keys = new KeyIndex(chain, top, keyLimitsOf(options));
    this.receipts = new ReceiptLookup(chain, this.keys);
    this.tail = new ChainTail(file, commits, this.keys, this.history);
    this.scrubber = new Scrub({
      file,
      keys: this.keys,
      read: chain.block,
      first: () => this.first(),
      synced: chain.storedHeight,
      closed: () => this.isClosed,
    });
    this.genesis = genesisHash(options.cluster, options.lane);
    this.keysWholeAt = readKeysWholeAt(file);
    this.floors = new RetainedFloor((height) => this.headerAt(height).size);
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

  get backfill(): StoreBackfill {
    return this.firstBlock;
  }

  keysFrom(): Height {
    return this.keys.savedFrom;
  }

  keysFromWithoutFloor(): Height {
    this.mustBeOpen();
    return this.keys.fromWithoutFloor();
  }

  async yieldKeyFloor(maxFrom: Height): Promise<void> {
    this.mustBeOpen();
    if (this.beginning) return;
    this.keys.yieldFloor(maxFrom);
    if (this.keys.from > this.keysFrom()) await this.builder?.save();
  }

  keysInWindow(): number {
    return this.keys.size;
  }

  lastEviction(): KeyEviction | undefined {
    return this.keys.lastEviction;
  }

  /**
   * Must precede the first lookup. It waits for the rebuild of a missing or damaged key log, and reports the progress
   * in blocks. Throws STORE_WRITE_FAILED.
   */
  async loadKeys(progress?: MoveWatcher['progress']): Promise<void> {
    const isClosed = (): boolean => this.isClosed;
    await this.keys.log.load(isClosed);
    this.keys.replaceDamagedLog();
    this.builder = new IndexBuilder({
      dir: this.options.dir,
      file: this.file,
      index: this.keys,
      inBackground: (step) => this.commits.inBackground(step),
      flush: () => this.flush(),
      hasPendingBlocks: () => this.beginning || this.tail.lowest !== undefined,
      isClosed,
    });
    const total = this.keys.backlogBlocks;
    await this.builder.build(() => progress?.({ lane: this.lane, done: total - this.keys.backlogBlocks, total }));
    this.buildKeysInBackground();
  }

  /** Resolves when the key index has no background work left. Throws STORE_WRITE_FAILED. */
  async buildKeys(): Promise<void> {
    await this.builder?.run();
    this.reportKeyRepair();
  }

  async trim(first: Height): Promise<void> {
    if (first > this.keysFrom() && this.tail.lowest !== undefined) await this.flush();
    this.mustBeOpen();
    if (this.beginning) return;
    const moved = this.firstBlock.raise(Math.min(first, this.keysFrom(), this.storedHeight()));
    this.proven.forgetBelow(this.first());
    await moved;
  }

  async begin(block: CommittedBlock, keysWholeAt: Height = 0, backfillTo?: Height): Promise<void> {
    // The builder would take the pages of the new key log for garbage.
    await this.buildKeys();
    this.beginning = true;
    await Promise.all([this.flush(), this.firstBlock.end()]);
    this.mustBeOpen();
    // After a write error, the gap below this block may consist of appends that the store rejected.
    if (this.commits.failure !== undefined) return Promise.reject(this.commits.failure);
    const { height, data } = block;
    invariant(height > this.head().height + 1, `I5: a store whose head is ${this.head().height} begins at ${height}`);
    invariant(blockHash(block) === block.hash, `I6: block ${height} does not match its hash ${block.hash}`);
    const names = keyNamesOf(data);
    const header = headerOf(block, names.length);
    const keys = this.keys.beginAt(header, names);
    const first = this.firstBlock.beginAt(height, backfillTo);
    const { root, meta } = this.file;
    const transaction = root.batch(() => {
      putBlock(this.file, header, data);
      void meta.put(META.head, Buffer.from(String(height)));
      void meta.put(META.keysWholeAt, Buffer.from(String(keysWholeAt)));
      keys.put();
      first.put();
    });
    await written(this.options.dir, transaction);
    this.top = header;
    keys.done();
    first.done();
    this.beginning = false;
    this.keysWholeAt = keysWholeAt;
    await Promise.all([this.trim(height), this.buildKeys()]);
  }

  /** The highest block that LMDB has. */
  storedHeight(): Height {
    const lowest = this.loading[0]?.height ?? this.tail.lowest;
    return lowest === undefined ? this.head().height : lowest - 1;
  }

  get(height: Height): CommittedBlock | undefined {
    if (!this.holds(height)) return undefined;
    this.mustBeOpen();
    return this.tail.at(height)?.block ?? this.proven.read(height);
  }

  async warm(from: Height, limits: { blocks: number; bytes: number }): Promise<void> {
    this.mustBeOpen();
    const blocks = Math.min(limits.blocks, this.storedHeight() - from + 1);
    if (blocks <= 0) return;
    // A page that cannot be read is reported by `get`.
    const read = warmBlocks(this.file, from, { ...limits, blocks }, () => this.isClosed).catch(() => {});
    this.warming = this.warming.then(() => read);
    await read;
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
    this.reportKeyRepair();
  }

  async scrub(): Promise<boolean> {
    this.mustBeOpen();
    // A build that a write error has ended is retried here.
    if (this.keys.isRebuilding) await this.buildKeys();
    if (this.isClosed) return false;
    this.scrubbing = this.scrubber.step().catch((error: unknown) => {
      throw writeFailed(this.options.dir, error);
    });
    return this.scrubbing;
  }

  async checkFiles(options: StartCheckOptions): Promise<Pick<StartCheck, 'bytes' | 'faults'>> {
    const { dir, files } = this.options;
    const shared = (await files?.check(options)) ?? { bytes: 0, faults: [] };
    if (shared.faults.length > 0) return shared;
    await this.warm(Math.max(1, this.storedHeight()), { blocks: 1, bytes: Infinity });
    this.mustBeOpen();
    const block = [...this.damaged.values()].find(({ isUnrepairable }) => isUnrepairable);
    const isIntact = (height: Height): boolean => this.get(height) !== undefined;
    const why = block
      ? `block ${block.height} cannot be repaired, because the structure of the database file is damaged`
      : findStartDamage({ file: this.file, dir, storedHeight: this.storedHeight(), isIntact });
    if (why === undefined) return shared;
    return { ...shared, faults: [{ code: 'STORE_UNREADABLE', height: block?.height ?? null, why }] };
  }

  /** True while the key index is being rebuilt. Until then, a missing key does not prove that the item is new. */
  get keysInDoubt(): boolean {
    return this.keys.isRebuilding;
  }

  async repair(block: CommittedBlock): Promise<boolean> {
    const { height } = block;
    if (!this.proven.damaged.has(height)) return false;
    this.mustBeOpen();
    const above = this.tail.at(height + 1)?.header ?? this.proven.header(height + 1);
    if (!this.proven.proves(block, above?.parent)) return false;
    await written(this.options.dir, this.proven.repair(block));
    this.keys.unblock();
    return true;
  }

  header(height: Height): ReturnType<ChainStore['header']> {
    if (!this.holds(height)) return undefined;
    this.mustBeOpen();
    const { hash, parent, timestamp, epoch, size } = this.headerAt(height);
    return { height, hash, parent, timestamp, epoch, size };
  }

  append(block: CommittedBlock): Promise<void> {
    if (this.isClosed) return Promise.reject(closed(this.options.dir));
    if (this.commits.failure !== undefined) return Promise.reject(this.commits.failure);
    mustFollow(this.head(), block);
    const names = keyNamesOf(block.data);
    const header = headerOf(block, names.length);
    const keys = this.keys.add(header, names);
    this.top = header;
    return this.tail.append({ lane: this.lane, block, header, keys });
  }

  /**
   * For a restore: writes consecutive blocks, whose hashes the caller has computed, straight to LMDB. Nothing else may
   * use the lane until this resolves, and after a failure it must be closed. Throws STORE_WRITE_FAILED.
   */
  async load(blocks: readonly CommittedBlock[]): Promise<void> {
    this.mustBeOpen();
    const { file } = this;
    let bytes = 0;
    for (const block of blocks) {
      const { height, hash } = this.head();
      invariant(block.height === height + 1 && block.parent === hash, 'I5: a loaded block does not follow the head');
      const names = keyNamesOf(block.data);
      this.top = headerOf(block, names.length);
      this.loading.push(this.top);
      this.keys.add(this.top, names);
      bytes += block.data.length;
    }
    const keys = this.keys.writesOf(this.keys.snapshot());
    const release = this.commits.reserve(bytes);
    // Unlike `batch`, it does not queue each record for another thread.
    const transaction = file.root.transaction(() => {
      keys.put();
      this.loading.forEach((header, at) => putBlock(file, header, blocks[at]!.data));
      void file.meta.put(META.head, Buffer.from(String(this.head().height)));
    });
    await written(this.options.dir, transaction).finally(release);
    this.loading = [];
    keys.done();
  }

  /** Resolves when LMDB has every block that was appended so far. Throws STORE_WRITE_FAILED. */
  flush(): Promise<void> {
    return this.tail.flush();
  }

  async checkDisk(): Promise<void> {
    this.mustBeOpen();
    await written(this.options.dir, this.file.meta.put(META.checked, Buffer.from(this.options.lane)));
  }

  keptSettings(): string {
    return this.isClosed ? '' : (this.file.meta.get(META.config)?.toString() ?? '');
  }

  keepSettings(configuration: Configuration): void {
    // A recovery must not find blocks that were made under settings that the store lacks.
    if (!this.isClosed && noteSettings(this.file, configuration)) this.commits.bypassOnce();
  }

  noteLeader(epoch: Epoch, leader: NotedLeader): void {
    if (!this.isClosed) noteLeader(this.file, epoch, leader);
  }

  leaderOf(epoch: Epoch): NotedLeader | undefined {
    this.mustBeOpen();
    return readLeader(this.file, epoch);
  }

  saveLog(log: StoredLogName, text: string): void {
    if (!this.isClosed) saveLog(this.file, log, text);
  }

  savedLog(log: StoredLogName): string {
    return this.isClosed ? '' : readLog(this.file, log);
  }

  keepKeys({ dedupMs, dedupItems }: KeyLimits): void {
    this.keys.limits = { dedupMs, dedupItems };
  }

  receipt(key: string): Remembered {
    this.mustBeOpen();
    return this.receipts.receipt(key);
  }

  receiptSoon(key: string): Remembered | Promise<Remembered> {
    this.mustBeOpen();
    return this.receipts.receiptSoon(key);
  }

  /** A disk that fails is reported by the next append. */
  private buildKeysInBackground(): void {
    this.buildKeys().catch(() => {});
  }

  private reportKeyRepair(): void {
    if (!this.hasUnreportedKeyDamage || !this.keys.isLogComplete || this.keyListeners.length === 0) return;
    this.hasUnreportedKeyDamage = false;
    for (const tell of this.keyListeners) tell(this.keys.from, 'one of its pages was missing or damaged');
  }

  retainedFloor(limits: { blocks: number; bytes: number }): Height {
    this.mustBeOpen();
    return this.floors.floor(this.top?.height ?? 0, limits, this.first());
  }

  /** Resolves once LMDB has everything that was appended, or the disk has failed. */
  close(): Promise<void> {
    this.isClosed = true;
    this.closing ??= this.finish();
    return this.closing;
  }

  private async finish(): Promise<void> {
    await Promise.all([this.flush().catch(() => {}), this.history.close()]);
    await this.scrubbing.catch(() => {});
    await this.warming;
    await this.builder?.stopped();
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

  private headerAt(height: Height): StoredHeader {
    const loaded = this.loading[height - (this.loading[0]?.height ?? 0)];
    const header = loaded ?? this.tail.at(height)?.header ?? readHeader(this.file, height);
    invariant(header !== undefined, `I6: the store has no header at height ${height}`);
    return header;
  }
}
