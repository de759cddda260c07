// The history records of one chain. They lie in its table `meta`, under keys of their own, so they need no format
// number. They go to disk in the next transaction of blocks: no commit waits for a sync of theirs. Until then
// recent-records.ts holds them.
import { parseObject } from '../../../core/net/http-answer.js';
import type { StateHistory, HistoryMark, HistoryRecord } from '../../../core/ports/state-history.js';
import { decodeHistoryRecord, encodeHistoryRecord, readHistoryMark } from '../../../core/format/chain/state-history.js';
import type { Hash, Height } from '../../../core/protocol/types.js';
import { META, commitReason, readAboutOrDamage, readFirst, written, type ChainFile } from '../chain-file.js';
import { laneFile, type Environment } from '../lmdb/environment.js';
import { readRecentRecords, removeRecentRecords, type RecentRecords } from './recent-records.js';
import { heightKey, heightOfKey } from './records.js';

/** It sorts behind every other key of the table, so that new records fill their pages. */
const PREFIX = Buffer.from('~history ');
/** Longer than the default block time, so that only a resting lane needs a transaction for its records. */
const QUIET_MS = 1200;
/** Records that wait in memory, and that one transaction removes. */
const AT_ONCE = 4096;
/** Records of one read. It is small, because a quiet lane has few records in a range. */
const CURSOR_STEP = 64;

const keyOf = (height: Height): Buffer => Buffer.concat([PREFIX, heightKey(height)]);
const isRecordKey = (key: Buffer): boolean => PREFIX.equals(key.subarray(0, -8));

export function readMark({ meta }: ChainFile): HistoryMark {
  const bytes = meta.get(META.history);
  return readHistoryMark(bytes && parseObject(bytes));
}

/** The block at a height of the chain. A record may reach LMDB before its block does. */
export type BlockAt = (height: Height) => { height: Height; hash: Hash } | undefined;

/** `recent`: for a reader in another process, the record that LMDB may not have yet. */
export function readRecord(
  file: ChainFile,
  height: Height,
  mark: HistoryMark,
  blockAt: BlockAt,
  recent?: (height: Height) => Buffer | undefined,
): HistoryRecord | undefined {
  if (!Number.isSafeInteger(height) || height < 1 || isDisputed(height, mark)) return undefined;
  const bytes = file.meta.get(keyOf(height)) ?? (height > mark.agreed ? recent?.(height) : undefined);
  const block = bytes && height >= readFirst(file) ? blockAt(height) : undefined;
  return bytes && block && decodeHistoryRecord(block, bytes);
}

/** As `readRecord` for each height, with one cursor instead of a lookup for each. */
export function readRecords(
  file: ChainFile,
  { from, to }: { from: Height; to: Height },
  blockAt: BlockAt,
  recent: (height: Height) => Buffer | undefined,
): Map<Height, HistoryRecord> {
  const mark = readMark(file);
  const first = Math.max(from, readFirst(file));
  const stored = new Map<Height, Buffer>();
  for (let above = first - 1; above < to;) {
    const entries = file.meta.entries(keyOf(above), CURSOR_STEP).filter(({ key }) => isRecordKey(key));
    const before = above;
    for (const { key, value } of entries) stored.set((above = heightOfKey(key.subarray(-8))), value);
    if (above <= before) break;
  }
  const records = new Map<Height, HistoryRecord>();
  for (let height = first; height <= to && !isDisputed(height, mark); height++) {
    const bytes = stored.get(height) ?? (height > mark.agreed ? recent(height) : undefined);
    const block = bytes && blockAt(height);
    const record = block && decodeHistoryRecord(block, bytes);
    if (record) records.set(height, record);
  }
  return records;
}

/** Gives LMDB the records that a killed writer has left behind. Throws STORE_WRITE_FAILED. */
export async function settleRecords(environment: Environment, dir: string): Promise<void> {
  const left = [...readRecentRecords(dir)].flatMap(([lane, records]) => {
    const file = laneFile(environment, lane);
    const above = readAboutOrDamage(file, dir) === undefined ? Infinity : readMark(file).agreed;
    const lacking = [...records].filter(([height]) => height > above && file.meta.get(keyOf(height)) === undefined);
    return lacking.map(([height, bytes]) => ({ file, height, bytes }));
  });
  const put = (): void => left.forEach(({ file, height, bytes }) => void file.meta.put(keyOf(height), bytes));
  if (left.length > 0) await written(dir, environment.root.batch(put));
  removeRecentRecords(dir);
}

/** The keys of the lowest records above one height and below another. */
export function recordKeys({ meta }: ChainFile, range: { above: Height; below: Height; limit: number }): Buffer[] {
  const isInside = (key: Buffer): boolean => isRecordKey(key) && heightOfKey(key.subarray(-8)) < range.below;
  const keys = (limit: number): Buffer[] => meta.entries(keyOf(range.above), limit).map(({ key }) => key);
  return keys(1).some(isInside) ? keys(range.limit).filter(isInside) : [];
}

const isDisputed = (height: Height, { disputed, agreed }: HistoryMark): boolean => disputed && height > agreed;

export class StoredHistory implements StateHistory {
  private current: HistoryMark;
  private synced: HistoryMark;
  private readonly unsynced = new Map<Height, { record: HistoryRecord; bytes: Buffer }>();
  /** The records on disk above this height are being removed. Nothing is written until they are gone. */
  private voidAbove = Infinity;
  /** No block above this one has a record. So a new block costs no search in LMDB. */
  private highest: Height;
  private flushing: Promise<void> = Promise.resolve();
  private isFlushDue = false;
  private quiet: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(
    private readonly file: ChainFile,
    private readonly blockAt: BlockAt,
    private readonly options: { lane: string; recent?: RecentRecords | undefined },
  ) {
    this.current = readMark(file);
    this.synced = this.current;
    const last = file.meta.lastKey();
    this.highest = last !== undefined && isRecordKey(last) ? heightOfKey(last.subarray(-8)) : 0;
  }

  get(height: Height): HistoryRecord | undefined {
    if (this.isClosed || height > this.highest || isDisputed(height, this.current)) return undefined;
    const unsynced = this.unsynced.get(height)?.record;
    return (
      unsynced ?? (height > this.voidAbove ? undefined : readRecord(this.file, height, this.current, this.blockAt))
    );
  }

  mark(): HistoryMark {
    return this.current;
  }

  keep(record: HistoryRecord): void {
    if (this.isClosed) return;
    const bytes = encodeHistoryRecord(record);
    this.highest = Math.max(this.highest, record.height);
    this.options.recent?.keep(this.options.lane, record.height, bytes);
    this.unsynced.set(record.height, { record, bytes });
    if (this.unsynced.size >= AT_ONCE) void this.flush();
    else this.flushWhenQuiet();
  }

  note(mark: HistoryMark): void {
    this.current = mark;
    this.flushWhenQuiet();
  }

  forgetAbove(height: Height): void {
    for (const at of this.unsynced.keys()) if (at > height) this.unsynced.delete(at);
    this.options.recent?.forgetAbove(this.options.lane, height);
    this.voidAbove = Math.min(this.voidAbove, height);
    void this.flush();
  }

  flush(): Promise<void> {
    if (this.isFlushDue || this.isClosed) return this.flushing;
    this.isFlushDue = true;
    this.flushing = this.flushing.then(() => this.writeAlone()).catch((error) => commitReason(error).then(() => {}));
    return this.flushing;
  }

  /** Puts what is not synced into the transaction under way. Returns what to call once that is synced. */
  join(): () => void {
    if (this.voidAbove !== Infinity || !this.hasChanges) return () => {};
    const { meta } = this.file;
    const records = [...this.unsynced];
    const mark = this.current;
    clearTimeout(this.quiet);
    this.quiet = undefined;
    for (const [height, { bytes }] of records) void meta.put(keyOf(height), bytes);
    if (mark !== this.synced) void meta.put(META.history, Buffer.from(JSON.stringify(mark)));
    return () => {
      this.synced = mark;
      for (const [height, entry] of records) if (this.unsynced.get(height) === entry) this.unsynced.delete(height);
    };
  }

  async close(): Promise<void> {
    const flushed = this.flush();
    this.isClosed = true;
    clearTimeout(this.quiet);
    await flushed;
  }

  private get hasChanges(): boolean {
    return this.unsynced.size > 0 || this.current !== this.synced;
  }

  private flushWhenQuiet(): void {
    this.quiet ??= setTimeout(() => void this.flush(), QUIET_MS).unref();
  }

  private async writeAlone(): Promise<void> {
    const { root, meta } = this.file;
    this.isFlushDue = false;
    clearTimeout(this.quiet);
    this.quiet = undefined;
    // A block's transaction that is under way may hold records that are void now.
    if (this.voidAbove !== Infinity) await meta.put(META.checked, Buffer.alloc(0));
    while (this.voidAbove !== Infinity) {
      const keys = recordKeys(this.file, { above: this.voidAbove, below: Infinity, limit: AT_ONCE });
      if (keys.length === 0) this.voidAbove = Infinity;
      else await root.batch(() => keys.forEach((key) => void meta.remove(key)));
    }
    if (!this.hasChanges) return;
    let synced = (): void => {};
    await root.batch(() => (synced = this.join()));
    synced();
  }
}
