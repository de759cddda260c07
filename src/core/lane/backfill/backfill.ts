// Copies the history below a new store's first block, while its sequencer follows or leads (docs/DISK.md, "A sequencer
// that joins"). The store records the target and the progress, so a restart continues where the last process ended.
import { MIB } from '../../timings/config.js';
import type { SequencerFacts } from '../../format/heartbeat/presence.js';
import type { HistorySkipCause } from '../../ports/events.js';
import { namesText } from '../../text/names-text.js';
import { PeerBusy } from '../../ports/peer-port.js';
import type { CommittedBlock } from '../../ports/ports.js';
import { formatProgress, ProgressMeter } from '../../text/progress.js';
import { pendingFrom, type StoreBackfill } from '../../ports/store-backfill.js';
import { HOST_TIMES } from '../../timings/times.js';
import { BlockUnavailable } from '../../block-source/block-source.js';
import { sleep } from '../../base/pause.js';
import type { ProbeResult } from '../../nodes/probe.js';
import { backoffMs } from '../../protocol/backoff.js';
import type { Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { BackfillBudget, estimateStoredBytes } from '../follow/backfill-budget.js';
import { describeCause } from '../follow/describe-cause.js';
import { BackfillSources, type SourceOptions } from './backfill-sources.js';
import { ChunkReader } from './chunk-reader.js';
import { estimateKeptFrom, filledShare } from './keep-estimate.js';

/** Long enough for the restart of a peer. */
const SOURCE_TIMEOUT_MS = 30_000;
const RETRY = { active: { firstMs: 100, mostMs: 2000 }, suspended: { firstMs: 2000, mostMs: 15_000 } };
const LOG_INTERVAL_MS = 5000;
/** A store that has filled this share of its `--keep` counts as complete. */
const FULL_SHARE = 0.9;
/** A commit may have to wait for one such transaction. `keepShare` limits how far it can exceed a `--keep` size. */
const MAX_WRITE = { blocks: 1024, bytes: 2 * MIB, keepShare: 0.02 };

export type BackfillOptions = SourceOptions & Pick<SequencerOptions, 'clock' | 'keep' | 'backfillBudget'>;

export interface BackfillHooks {
  stopping: AbortSignal;
  /** A leader does not probe the nodes by itself. */
  probe(): Promise<ProbeResult>;
  /** The backfill has ended, was suspended or resumed, or waits for other sequencers than before. */
  onStateChanged(): void;
  onFailure(error: unknown): void;
}

export class Backfill {
  private readonly sources: BackfillSources;
  private readonly budget: BackfillBudget;
  private readonly reader = new ChunkReader();
  private meter = new ProgressMeter();
  private isRunning = false;
  private loggedAt = 0;
  /** Present while the next block cannot be read. */
  private outage: { since: number; attempts: number; why: string } | undefined;

  constructor(
    private readonly options: BackfillOptions,
    private readonly store: StoreBackfill,
    private readonly hooks: BackfillHooks,
  ) {
    this.sources = new BackfillSources(options, hooks.stopping);
    this.budget = options.backfillBudget ?? new BackfillBudget();
  }

  /** Completes "it is …". Empty unless blocks are on their way. */
  get progress(): string {
    if (!this.isRunning || pendingFrom(this.store.state) === undefined) return '';
    const { done, total, ...pace } = this.meter.read(this.options.clock.now());
    const text = `backfilling its store: ${formatProgress({ done, total, ...(!this.outage && pace) }, 'blocks')}`;
    return this.outage ? `${text}, waiting for a source (${this.outage.why})` : text;
  }

  facts(): SequencerFacts {
    const awaited = this.store.state === undefined ? [] : this.sources.awaitedIds;
    return { backfillAwaits: awaited.length > 0 ? awaited : undefined, shortOfKeep: this.isShortOfKeep() || undefined };
  }

  learn(seen: ProbeResult): void {
    if (this.store.state !== undefined || this.options.store.head().height === 0) this.sources.learn(seen);
  }

  /** Call it once the store has what a leader needs. It does nothing if the backfill is running or has ended. */
  start(): void {
    if (this.isRunning || this.store.state === undefined) return;
    this.isRunning = true;
    this.run().catch((error: unknown) => this.hooks.stopping.aborted || this.hooks.onFailure(error));
  }

  private async run(): Promise<void> {
    const { store, clock, emit } = this.options;
    this.meter = new ProgressMeter();
    this.loggedAt = clock.now();
    while (this.store.state !== undefined) {
      this.recordProgress();
      try {
        await this.budget.inTurn(() => this.copyChunk());
      } catch (error) {
        if (!(error instanceof BlockUnavailable)) throw error;
        await this.awaitSource(error);
      }
    }
    this.isRunning = false;
    this.outage = undefined;
    this.sources.clear();
    const height = store.first();
    emit({ type: 'store-backfill', height, to: height, why: `the backfill has ended at block ${height}` });
    this.hooks.onStateChanged();
  }

  private async copyChunk(): Promise<void> {
    const { store, keep } = this.options;
    this.hooks.stopping.throwIfAborted();
    const first = store.header(store.first())!;
    if (first.height <= this.lowestWanted() || this.isTooOld(first)) return this.store.end();
    const chunk = await this.reader.readBelow(this.sources.open(), first, this.lowestWanted());
    this.endOutage();
    this.sources.includeAll();
    if (this.estimateRemainingBytes(chunk) > this.budget.availableBytes()) return this.endWithoutSpace();
    // A search by time needs the last block before the retained period.
    chunk.splice(
      0,
      chunk.findLastIndex((block) => this.isTooOld(block)),
    );
    const maxBytes = Math.min(MAX_WRITE.bytes, keep?.unit === 'bytes' ? keep.amount * MAX_WRITE.keepShare : Infinity);
    while (chunk.length > 0 && this.store.state !== undefined) await this.write(takeNewest(chunk, maxBytes));
  }

  private async write(blocks: readonly CommittedBlock[]): Promise<void> {
    this.hooks.stopping.throwIfAborted();
    if (!(await this.awaitKeptSize())) return this.store.end();
    const bytes = storedBytesOf(blocks);
    if (bytes > this.budget.availableBytes()) return this.endWithoutSpace();
    const wasSuspended = this.store.state?.isSuspended;
    await this.budget.reserveDuring(bytes, this.store.prepend(blocks));
    if (wasSuspended) this.hooks.onStateChanged();
    this.recordProgress();
  }

  private lowestWanted(): Height {
    const { store, keep } = this.options;
    const keptFrom = keep?.unit === 'blocks' ? store.head().height - keep.amount + 1 : 1;
    return Math.max(keptFrom, this.store.state?.target ?? store.first());
  }

  /** The lowest block that it expects to copy. Only the progress depends on it. */
  private estimateEnd(): Height {
    const { store, keep } = this.options;
    const first = store.first();
    if (this.store.state === undefined) return first;
    const { lowestOffered } = this.sources;
    const keptFrom = keep ? estimateKeptFrom(keep, store, this.budget.usedBytes) : 1;
    return Math.min(first, Math.max(this.lowestWanted(), keptFrom, lowestOffered < first ? lowestOffered : 1));
  }

  /** Whether the store still begins where it joined or where its backfill ended, well within its `--keep`. */
  private isShortOfKeep(): boolean {
    const { store, keep } = this.options;
    if (keep === undefined || store.first() === 1 || store.first() > (store.keysWholeAt ?? 0)) return false;
    try {
      return filledShare(keep, store, this.budget.usedBytes) < FULL_SHARE;
    } catch {
      // A store that is closed or has a damaged header must not stop the heartbeats.
      return false;
    }
  }

  private isTooOld({ timestamp }: Pick<CommittedBlock, 'timestamp'>): boolean {
    const { store, keep } = this.options;
    return keep?.unit === 'ms' && timestamp < store.head().timestamp - keep.amount;
  }

  /**
   * A `--keep` size deletes the oldest blocks of all lanes. If those are of this lane, the trim ends the backfill, and
   * otherwise it makes space. Returns false if the backfill cannot continue.
   */
  private async awaitKeptSize(): Promise<boolean> {
    const { clock, keep } = this.options;
    const deadline = clock.now() + HOST_TIMES.overBoundMs;
    while (keep?.unit === 'bytes' && this.budget.usedBytes() > keep.amount) {
      if (this.store.state === undefined || clock.now() >= deadline) return false;
      await sleep({ clock, signal: this.hooks.stopping }, HOST_TIMES.keepMs);
    }
    return true;
  }

  /**
   * A history that cannot fit should not fill the disk first. Older blocks may be smaller than this chunk's, and a peer
   * may store other lanes, so the lower of the two estimates counts.
   */
  private estimateRemainingBytes(chunk: readonly CommittedBlock[]): number {
    const { store, keep } = this.options;
    if (keep !== undefined) return 0;
    const extrapolated = ((store.first() - this.lowestWanted()) * storedBytesOf(chunk)) / chunk.length;
    return Math.min(extrapolated, this.sources.peerStoreBytes - this.budget.usedBytes());
  }

  private async awaitSource(failure: BlockUnavailable): Promise<void> {
    const { clock, keep } = this.options;
    const shortage = this.sources.evaluate(failure);
    // With `--keep`, it is normal that every source has trimmed old blocks.
    if (shortage === 'trimmed' && keep !== undefined) return this.store.end();
    const outage = (this.outage ??= { since: clock.now(), attempts: 0, why: '' });
    outage.why = describeOutage(failure);
    // The lanes of a fleet compete for a peer's feeds, and each gets one eventually.
    if (failure.faults.some(({ error }) => error instanceof PeerBusy)) outage.since = clock.now();
    const awaitsSource = shortage === 'failing' || shortage === 'stopped';
    // A store that knows no source may have been started before its peers.
    const isTransient = shortage === 'failing' || this.sources.isEmpty(failure);
    const { state } = this.store;
    if (state?.isSuspended === false && (!isTransient || clock.now() - outage.since >= SOURCE_TIMEOUT_MS)) {
      await this.store.suspend({ awaitsSource });
      this.warn('no-source', `no source supplied them (${outage.why}). The backfill continues if one appears`);
      this.hooks.onStateChanged();
      outage.attempts = 0;
    } else if (state?.isSuspended && awaitsSource !== (state.awaitsSource ?? false))
      await this.store.suspend({ awaitsSource });
    const isSuspended = this.store.state?.isSuspended;
    if (isSuspended) this.sources.excludeExhausted(failure);
    const delayMs = backoffMs(isSuspended ? RETRY.suspended : RETRY.active, ++outage.attempts);
    await sleep({ clock, signal: this.hooks.stopping }, delayMs);
    const awaited = this.sources.awaitedIds.join();
    this.learn(await this.hooks.probe());
    if (this.sources.awaitedIds.join() !== awaited) this.hooks.onStateChanged();
  }

  /** The time without a source does not count for the rate. */
  private endOutage(): void {
    if (this.outage === undefined) return;
    this.outage = undefined;
    this.meter = new ProgressMeter();
    this.recordProgress();
  }

  private endWithoutSpace(): Promise<void> {
    this.warn('no-space', 'they do not fit on the disk. They are not copied later');
    return this.store.end();
  }

  private warn(cause: HistorySkipCause, reason: string): void {
    const height = this.options.store.first();
    const why = `the blocks below ${height} were skipped, because ${reason}, so keep any store or backup that has them`;
    this.options.emit({ type: 'store-begun', height, why, cause });
  }

  /** It counts from the head at which the store joined, so that a restart does not set it back. */
  private recordProgress(): void {
    const { store, clock, emit } = this.options;
    const height = store.first();
    const top = store.keysWholeAt || store.head().height;
    const to = this.estimateEnd();
    this.meter.update(top - height + 1, top - to + 1, clock.now());
    if (clock.now() - this.loggedAt < LOG_INTERVAL_MS || this.progress === '') return;
    this.loggedAt = clock.now();
    emit({ type: 'store-backfill', height, to, why: this.progress });
  }
}

/** A source that fails matters more than those that lack the block, because the operator can bring it back. */
function describeOutage({ faults, height }: BlockUnavailable): string {
  const failed = faults.filter(({ kind }) => kind === 'failed');
  const [first] = failed;
  const names = namesText((first ? failed : faults).map(({ copy }) => copy.name));
  if (first) return `${names} could not be read: ${describeCause(first.error)}`;
  return faults.length === 0 ? 'no peer or backup is known' : `block ${height} is not available from ${names}`;
}

function storedBytesOf(blocks: readonly CommittedBlock[]): number {
  return blocks.reduce((sum, { data }) => sum + estimateStoredBytes(data.length), 0);
}

/** Removes the blocks of one write from the end of the chunk. */
function takeNewest(chunk: CommittedBlock[], maxBytes: number): CommittedBlock[] {
  let count = 0;
  for (let bytes = 0; count < Math.min(chunk.length, MAX_WRITE.blocks) && bytes < maxBytes; count++)
    bytes += estimateStoredBytes(chunk.at(-1 - count)!.data.length);
  return chunk.splice(-count);
}
