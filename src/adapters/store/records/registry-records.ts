// The store's copy of the lane registry, and its tombstones, both in the default lane's table `meta`. The tombstones
// form a log with an index by name, so that neither a change, a start nor a backup round reads the earlier ones.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { parseObject } from '../../../core/net/http-answer.js';
import type { RegistryCopy } from '../../../core/ports/ports.js';
import { withTombstones, type Tombstone, type TombstoneReader } from '../../../core/ports/tombstones.js';
import { META, TOMBSTONE_LOG, readCount, written, type ChainFile, type Table } from '../chain-file.js';
import { laneFile, type Environment } from '../lmdb/environment.js';
import { heightKey, heightOfKey } from './records.js';

/** Tombstones in one transaction or read. A commit may have to wait for one batch. */
const BATCH_SIZE = 250;

interface LogEntry {
  position: number;
  tombstone: Tombstone;
  isRepeat?: true;
}

type BatchListener = (changed: readonly Tombstone[]) => void;

const indexKey = (name: string): string => `tombstone ${name}`;
const logKey = (position: number): Buffer => Buffer.concat([TOMBSTONE_LOG, heightKey(position)]);

function readObject(table: Table, key: Buffer | string): Record<string, unknown> {
  const bytes = table.get(key);
  return (bytes && parseObject(bytes)) ?? {};
}

/** Undefined for a log entry that a later one has replaced. Such an entry keeps its name and `isRepeat`. */
function asTombstone({ name, text, purge }: Record<string, unknown>): Tombstone | undefined {
  if (typeof name !== 'string' || typeof text !== 'string') return undefined;
  return typeof purge === 'string' ? { name, text, purge } : { name, text };
}

function repeatMarkOf({ isRepeat }: Record<string, unknown>): Pick<LogEntry, 'isRepeat'> {
  return isRepeat === true ? { isRepeat } : {};
}

export class RegistryRecords implements TombstoneReader {
  private readonly file: ChainFile;
  private writing: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly environment: Environment,
    private readonly dir: string,
  ) {
    this.file = laneFile(environment, DEFAULT_LANE);
  }

  get(name: string): Tombstone | undefined {
    return this.find(name)?.tombstone;
  }

  *after(start: number): Generator<LogEntry> {
    for (let position = start, length = this.logLength(); position < length;) {
      const batch = this.file.meta
        .entries(logKey(position), Math.min(BATCH_SIZE, length - position))
        .filter(({ key }) => TOMBSTONE_LOG.equals(key.subarray(0, -8)));
      if (batch.length === 0) return;
      for (const { key, value } of batch) {
        position = heightOfKey(key.subarray(-8));
        const entry = parseObject(value) ?? {};
        const tombstone = asTombstone(entry) ?? this.get(String(entry['name']));
        if (tombstone) yield { position, tombstone, ...repeatMarkOf(entry) };
      }
    }
  }

  newest(count: number): Tombstone[] {
    const logged = [...this.after(Math.max(0, this.logLength() - count))];
    return [...new Map(logged.map(({ tombstone }) => [tombstone.name, tombstone])).values()];
  }

  namesAfter(name: string, count: number): string[] {
    const prefix = indexKey('');
    const keys = this.file.meta.entries(Buffer.from(indexKey(name)), count).map(({ key }) => String(key));
    return keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  }

  /** Whether a purge mark covers the store's records of this lane. It does not cover another chain of the same name. */
  isPurged(lane: string): boolean {
    const purge = lane === DEFAULT_LANE ? undefined : this.get(lane)?.purge;
    if (purge === undefined) return false;
    const { meta } = laneFile(this.environment, lane);
    // An interrupted deletion may have removed `about` already.
    return meta.get(META.about) === undefined || readObject(meta, META.about)['cluster'] === purge;
  }

  /** The copy, with the tombstones of `lanes`. A damaged copy counts as none, because no chain depends on it. */
  read(lanes: readonly string[]): RegistryCopy | undefined {
    const copy = readObject(this.file.meta, META.registry) as Partial<RegistryCopy>;
    if (typeof copy.cluster !== 'string' || !Array.isArray(copy.entries)) return undefined;
    const entries = copy.entries.filter((one) => typeof one?.name === 'string' && typeof one.text === 'string');
    const names = this.logLength() === 0 ? [] : lanes;
    return withTombstones(
      { ...copy, cluster: copy.cluster, entries },
      names.flatMap((name) => this.get(name) ?? []),
    );
  }

  /** Adds the tombstones, and then replaces the copy. Resolves when both are synced. Throws STORE_WRITE_FAILED. */
  write(copy: RegistryCopy, tombstones: readonly Tombstone[], onSynced: BatchListener): Promise<void> {
    // A write reads the log's length, which it can see only after the previous write has been committed.
    const write = this.writing.then(() => this.writeBatches(copy, tombstones, onSynced));
    this.writing = write.catch(() => undefined);
    return write;
  }

  /** Resolves when the writes that were requested so far have ended. */
  async settle(): Promise<void> {
    await this.writing;
  }

  private async writeBatches(
    copy: RegistryCopy,
    tombstones: readonly Tombstone[],
    onSynced: BatchListener,
  ): Promise<void> {
    const { root, meta } = this.file;
    for (let from = 0, isLast = false; !isLast; from += BATCH_SIZE) {
      isLast = from + BATCH_SIZE >= tombstones.length;
      const batch = new Map(tombstones.slice(from, from + BATCH_SIZE).map((one) => [one.name, one]));
      const changed = [...batch.values()].filter((tombstone) => this.isNew(tombstone));
      let length = this.logLength();
      const transaction = root.batch(() => {
        for (const { name, text, purge } of changed) {
          const replaced = this.find(name)?.position;
          if (replaced !== undefined) {
            const stub = { name, ...repeatMarkOf(readObject(meta, logKey(replaced))) };
            void meta.put(logKey(replaced), Buffer.from(JSON.stringify(stub)));
          }
          const isRepeat = replaced !== undefined || undefined;
          void meta.put(logKey(++length), Buffer.from(JSON.stringify({ name, text, purge, isRepeat })));
          void meta.put(indexKey(name), heightKey(length));
        }
        if (changed.length > 0) void meta.put(META.tombstoneCount, Buffer.from(String(length)));
        if (isLast) void meta.put(META.registry, Buffer.from(JSON.stringify(copy)));
      });
      await written(this.dir, transaction);
      onSynced(changed);
    }
  }

  private isNew({ name, text, purge }: Tombstone): boolean {
    const stored = this.get(name);
    if (stored?.purge !== undefined && purge === undefined) return false;
    return stored?.text !== text || stored.purge !== purge;
  }

  /** A damaged index must neither hide a tombstone nor return that of another lane, so the log is searched then. */
  private find(name: string): LogEntry | undefined {
    const { meta } = this.file;
    const index = meta.get(indexKey(name));
    if (index === undefined) return undefined;
    const entryAt = (position: number): LogEntry | undefined => {
      const tombstone = asTombstone(readObject(meta, logKey(position)));
      return tombstone?.name === name ? { position, tombstone } : undefined;
    };
    let entry = index.length === 8 ? entryAt(heightOfKey(index)) : undefined;
    if (entry) return entry;
    meta.report(indexKey(name), 'damaged');
    for (let position = this.logLength(); position > 0 && !entry; position--) entry = entryAt(position);
    return entry;
  }

  private logLength(): number {
    let length = readCount(this.file, META.tombstoneCount) ?? 0;
    // A damaged count must not let a new entry overwrite an old one.
    while (this.file.meta.get(logKey(length + 1)) !== undefined) length++;
    return length;
  }
}
