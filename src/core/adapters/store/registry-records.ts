// The store's copy of the lane registry, and its tombstones, both in the default lane's table `meta`. The tombstones
// form a log with an index by name, so that neither a change, a start nor a backup round reads the earlier ones.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { parseObject } from '../../base/http-answer.js';
import type { RegistryCopy } from '../../base/ports.js';
import { withTombstones, type Tombstone, type TombstoneReader } from '../../base/tombstones.js';
import { META, written, type ChainFile, type Table } from './chain-file.js';
import { laneFile, type Environment } from './environment.js';
import { heightKey, heightOfKey } from './records.js';

const LOG_PREFIX = Buffer.from('tombstone-log ');
const LOG_LENGTH = 'tombstone-count';
/** Tombstones in one transaction or read. A commit may have to wait for one batch. */
const BATCH_SIZE = 250;

type BatchListener = (changed: readonly Tombstone[]) => void;

const indexKey = (name: string): string => `tombstone ${name}`;
const logKey = (position: number): Buffer => Buffer.concat([LOG_PREFIX, heightKey(position)]);

function readObject(table: Table, key: Buffer | string): Record<string, unknown> {
  const bytes = table.get(key);
  return (bytes && parseObject(bytes)) ?? {};
}

/** Undefined for a log entry that a later one has replaced. Such an entry keeps only its name. */
function asTombstone({ name, text, purge }: Record<string, unknown>): Tombstone | undefined {
  if (typeof name !== 'string' || typeof text !== 'string') return undefined;
  return typeof purge === 'string' ? { name, text, purge } : { name, text };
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
    const position = this.positionOf(name);
    const tombstone = position === undefined ? undefined : asTombstone(readObject(this.file.meta, logKey(position)));
    // A damaged index must not give one lane the purge mark of another.
    return tombstone?.name === name ? tombstone : undefined;
  }

  *after(start: number): Generator<{ position: number; tombstone: Tombstone }> {
    for (let position = start, length = this.logLength(); position < length;) {
      const batch = this.file.meta
        .entries(logKey(position), Math.min(BATCH_SIZE, length - position))
        .filter(({ key }) => LOG_PREFIX.equals(key.subarray(0, -8)));
      if (batch.length === 0) return;
      for (const { key, value } of batch) {
        position = heightOfKey(key.subarray(-8));
        const entry = parseObject(value) ?? {};
        const tombstone = asTombstone(entry) ?? this.get(String(entry['name']));
        if (tombstone) yield { position, tombstone };
      }
    }
  }

  newest(count: number): Tombstone[] {
    const logged = [...this.after(Math.max(0, this.logLength() - count))];
    return [...new Map(logged.map(({ tombstone }) => [tombstone.name, tombstone])).values()];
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
          const replaced = this.get(name) && this.positionOf(name);
          if (replaced !== undefined) void meta.put(logKey(replaced), Buffer.from(JSON.stringify({ name })));
          void meta.put(logKey(++length), Buffer.from(JSON.stringify({ name, text, purge })));
          void meta.put(indexKey(name), heightKey(length));
        }
        if (changed.length > 0) void meta.put(LOG_LENGTH, Buffer.from(String(length)));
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

  private positionOf(name: string): number | undefined {
    const bytes = this.file.meta.get(indexKey(name));
    return bytes?.length === 8 ? heightOfKey(bytes) : undefined;
  }

  private logLength(): number {
    return Number(this.file.meta.get(LOG_LENGTH)?.toString()) || 0;
  }
}
