// Deletes the records and snapshots of purged lanes in the background (docs/LIMITS.md). It keeps no state on disk. A
// start compares what the store holds with the purge marks, so a deletion can be interrupted at any point.
import { readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { mayExist, readIfExists } from '../../core/base/missing-file.js';
import { SNAPSHOTS_FOLDER, snapshotFolderName } from '../../core/format/chain/snapshot.js';
import { written, type ChainFile } from './chain-file.js';
import { laneFile, lanesIn, type Environment } from './lmdb/environment.js';
import { decodeHeader } from './records/records.js';
import type { RegistryRecords } from './records/registry-records.js';

/** The limits of one transaction. A commit of a live lane may have to wait for it. */
const MAX_BATCH = { lanes: 16, records: 2000, bytes: 32 * 1024 * 1024 };
const RETRY_MS = 10_000;

export interface EraseWatcher {
  /** The store has deleted everything that it held of a purged lane. */
  erased?: (lane: string) => void;
  /** The deletion will be retried. */
  eraseFailed?: (lane: string, error: Error) => void;
  /** The snapshots cannot be listed, so those of a purged lane may remain until the next start. */
  snapshotsUnreadable?: (error: Error) => void;
}

interface EraserOptions {
  dir: string;
  environment: Environment;
  registry: RegistryRecords;
  watcher: EraseWatcher;
  /** The lane's chain is open or being opened, or the journal has blocks of it that a start would replay. */
  isInUse(lane: string): boolean;
}

export class LaneEraser {
  /** The purged lanes whose data has not been deleted yet. */
  readonly pending: Set<string> = new Set();
  /** Those of them that wait for the next retry. */
  private readonly failed = new Set<string>();
  private running: Promise<void> = Promise.resolve();
  private retry: NodeJS.Timeout | undefined;
  private isStopped = false;

  constructor(private readonly options: EraserOptions) {}

  /** Continues the deletions that an earlier process did not finish. */
  resume(): void {
    const { dir, environment, watcher } = this.options;
    this.check([...lanesIn(environment), ...lanesWithSnapshots(dir, watcher)]);
  }

  /** Call it when these lanes have been marked. */
  check(lanes: readonly string[]): void {
    if (this.isStopped) return;
    const found = lanes.filter((lane) => this.pending.has(lane) || this.hasPurgedData(lane));
    for (const lane of found) this.pending.add(lane);
    if (found.length > 0) this.running = this.running.then(() => this.eraseAll());
  }

  /** Call it when a lane may no longer be in use. */
  wake(lane: string): void {
    if (this.pending.has(lane)) this.check([lane]);
  }

  /** Resolves when the current step has ended. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
    clearTimeout(this.retry);
  }

  private hasPurgedData(lane: string): boolean {
    const { environment, registry, isInUse } = this.options;
    if (registry.get(lane)?.purge === undefined) return false;
    const hasRecords = isInUse(lane) || laneFile(environment, lane).meta.firstKey() !== undefined;
    return (hasRecords && registry.isPurged(lane)) || mayExist(this.snapshotsOf(lane));
  }

  private async eraseAll(): Promise<void> {
    for (let lanes = this.nextLanes(); lanes.length > 0; lanes = this.nextLanes()) {
      try {
        await this.removeRecords(lanes);
      } catch (error) {
        for (const lane of lanes) this.retryLater(lane, error as Error);
        continue;
      }
      if (this.isStopped) return;
      await Promise.all(lanes.map((lane) => this.finish(lane).catch((error: Error) => this.retryLater(lane, error))));
    }
  }

  /** Small lanes share a transaction, so that deletion keeps up with many purges a second. */
  private nextLanes(): string[] {
    const lanes: string[] = [];
    for (const lane of this.pending) {
      if (this.isStopped || lanes.length === MAX_BATCH.lanes) break;
      if (!this.failed.has(lane) && !this.options.isInUse(lane)) lanes.push(lane);
    }
    return lanes;
  }

  private async removeRecords(lanes: readonly string[]): Promise<void> {
    const { dir, environment, registry } = this.options;
    const files = lanes.filter((lane) => registry.isPurged(lane)).map((lane) => laneFile(environment, lane));
    while (!this.isStopped) {
      const removals = nextRemovals(files);
      if (removals.length === 0) return;
      const transaction = environment.root.batch(() => removals.forEach((remove) => void remove()));
      await written(dir, transaction);
    }
  }

  private async finish(lane: string): Promise<void> {
    const snapshots = this.snapshotsOf(lane);
    // A child may still be writing a snapshot that it was asked for before the lane closed.
    if (mayExist(snapshots)) await rm(snapshots, { recursive: true, force: true, maxRetries: 3 });
    this.pending.delete(lane);
    this.options.watcher.erased?.(lane);
  }

  private retryLater(lane: string, error: Error): void {
    this.failed.add(lane);
    this.options.watcher.eraseFailed?.(lane, error);
    this.retry ??= setTimeout(() => {
      this.retry = undefined;
      this.failed.clear();
      this.check([...this.pending]);
    }, RETRY_MS).unref();
  }

  private snapshotsOf(lane: string): string {
    const { dir, registry } = this.options;
    return join(dir, SNAPSHOTS_FOLDER, snapshotFolderName({ lane, cluster: registry.get(lane)!.purge! }));
  }
}

/** The table `meta` comes last, because a start finds a lane by its records there. */
function nextRemovals(files: readonly ChainFile[]): (() => Promise<boolean>)[] {
  const removals: (() => Promise<boolean>)[] = [];
  let bytes = 0;
  for (const { blocks, headers, keys, meta } of files)
    for (const table of [blocks, headers, keys, meta])
      for (const key of table.firstKeys(MAX_BATCH.records - removals.length)) {
        removals.push(() => table.remove(key));
        const header = table === blocks ? headers.get(key) : undefined;
        bytes += (header && decodeHeader(0, header)?.size) ?? 0;
        if (removals.length >= MAX_BATCH.records || bytes >= MAX_BATCH.bytes) return removals;
      }
  return removals;
}

function lanesWithSnapshots(dir: string, watcher: EraseWatcher): string[] {
  try {
    const folders = readIfExists(() => readdirSync(join(dir, SNAPSHOTS_FOLDER))) ?? [];
    return folders.map((folder) => folder.split('.')[0]!);
  } catch (error) {
    watcher.snapshotsUnreadable?.(error as Error);
    return [];
  }
}
