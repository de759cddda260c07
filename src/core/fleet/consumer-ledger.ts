// A consumer's checkpoint across changes of its pattern and scopes (docs/decisions/0015). Each coverage is verified
// with the filter that it was made with. A removed lane is then finished, is delivered, or is named as in doubt. Pure.
import { createHash } from 'node:crypto';
import type { Interruptible } from '../ports/interruptible.js';
import {
  formatCheckpoint,
  isStorableFilter,
  KEPT_EARLIER,
  MAX_EARLIER,
  MAX_RECENT,
  NO_COVERAGE,
  type Coverage,
  type FinishedLane,
  type RemovalCheckpoint,
  type RemovalKey,
} from '../format/chain/removal-checkpoint.js';
import { LIST_WAS_LOST } from '../format/heartbeat/process-lane.js';
import type { Lanes } from './entries.js';
import { alternativesOf, includesPattern, uncheckedPattern } from './pattern.js';
import { compareKeys, RemovalLedger, type RemovalLog } from './removal-ledger.js';

type Filter = Coverage['filter'];

interface ConsumerContext {
  log: RemovalLog;
  listed: Lanes | undefined;
  pattern: string;
  /** The pattern of the lanes that the token may read. */
  scopes: string;
  hasCursor(lane: string): boolean;
}

/** The lanes without a cursor of which it is unknown whether the consumer has read them. None of them is delivered. */
export interface CheckpointDoubt {
  /** With the checkpoint `accepted`, these count as finished. */
  skips: string[];
  /** With the checkpoint `accepted`, these start over. */
  restarts: string[];
  accepted: RemovalCheckpoint;
}

interface ConsumerProgress {
  /** The lanes whose cursor is `done`. */
  finished: ReadonlySet<string>;
  isStuck(lane: string): boolean;
  /** Whether this feed has completed the lane. A posted `done` may also mean that the consumer has given it up. */
  wasDelivered(lane: string): boolean;
  /** The cluster's generation, once all cursors are known to be on its chains. */
  generation: number | undefined;
}

export class ConsumerLedger {
  /** Set by `resume`. Nothing is folded while there is a doubt. */
  doubt: CheckpointDoubt | undefined;
  /** What the consumer has posted, or was last sent. */
  #saved: RemovalCheckpoint;
  readonly #filter: Filter;
  /** For `#filter`. After a change of the filter it starts empty. */
  readonly #ledger: RemovalLedger;
  /** True from a change of the filter until `#ledger` covers all that `#saved` does. Only then may it replace that. */
  #isMerging: boolean;
  /** While merging, the lanes that were finished with other filters. */
  #inherited = new Set<string>();

  constructor(
    private readonly context: ConsumerContext,
    checkpoint: RemovalCheckpoint,
  ) {
    this.#saved = checkpoint;
    this.#filter = [context.pattern, context.scopes];
    const { filter, earlier } = checkpoint;
    this.#isMerging = filter.length > 0 ? filter.join(' ') !== this.#filter.join(' ') : earlier.length > 0;
    this.#ledger = this.#createLedger(this.#isMerging ? NO_COVERAGE : coverageOf(checkpoint), this.#filter);
  }

  /** Call it once, before anything else. */
  *resume(): Interruptible<void> {
    yield* this.#ledger.resume();
    if (this.#isMerging) return yield* this.#inherit();
    if (this.#ledger.isVerified) return;
    // A coverage of an unknown filter may also have lanes outside the current one.
    const others = this.#saved.filter.length > 0 ? this.#saved.earlier : this.#coverages();
    const accepted = this.#withCoverage(this.#ledger.toAccepted(), others);
    this.doubt = this.#describeDoubt([this.#ledger], accepted);
  }

  /** The removed lanes that the consumer is not known to have finished. */
  unfinished(): string[] {
    return this.#ledger.unfinished().filter((name) => !this.#inherited.has(name));
  }

  advance(limit: number): { names: string[]; hasMore: boolean } {
    return this.#ledger.advance(limit);
  }

  /** As `RemovalLedger.fold`. Returns the next checkpoint, if it is worth saving. */
  fold(progress: ConsumerProgress, nowMs: number): { cursor: string; forget: string[] } | undefined {
    if (this.doubt) return undefined;
    const { finished, isStuck, generation = this.#saved.generation } = progress;
    const before = formatCheckpoint(this.#saved);
    const folded = this.#ledger.fold(new Set([...finished, ...this.#inherited]), isStuck, nowMs);
    let forget: string[] = [];
    if (this.#isMerging ? this.#ledger.raiseWatermark(maxWatermarkOf(this.#coverages())) : folded) {
      this.#saved = this.#withCoverage(
        this.#ledger.coverage,
        this.#isMerging ? this.#coverages() : this.#saved.earlier,
      );
      this.#isMerging = false;
      this.#inherited.clear();
      forget = folded?.forget.filter((name) => finished.has(name)) ?? [];
    }
    const posted = this.#saved.recent.filter(({ name }) => this.context.hasCursor(name));
    this.#saved = { ...this.#saved, recent: this.#listRecent(posted, progress, new Set(forget)), generation };
    const cursor = formatCheckpoint(this.#saved);
    return cursor === before && forget.length === 0 ? undefined : { cursor, forget };
  }

  /**
   * Lists the removed ones of `lanes` before their cursor is `done`, also in the checkpoint that accepts a doubt.
   * Returns the next checkpoint, unless nothing changes.
   */
  listInAdvance(lanes: readonly string[], { wasDelivered }: { wasDelivered: boolean }): string | undefined {
    const before = formatCheckpoint(this.#saved);
    const progress = { finished: new Set(lanes), wasDelivered: () => wasDelivered };
    const recent = this.#listRecent(this.#saved.recent, progress, new Set());
    this.#saved = { ...this.#saved, recent };
    if (this.doubt) this.doubt.accepted = { ...this.doubt.accepted, recent };
    const cursor = formatCheckpoint(this.#saved);
    return cursor === before ? undefined : cursor;
  }

  *#inherit(): Interruptible<void> {
    const ledgers: RemovalLedger[] = [];
    for (const coverage of this.#coverages()) ledgers.push(yield* this.#verify(coverage));
    const verified = ledgers.filter(({ isVerified }) => isVerified);
    const failed = new Set(ledgers.filter(({ isVerified }) => !isVerified));
    for (const ledger of verified) {
      for (const other of failed) if (supersedes(ledger.coverage, other.coverage)) failed.delete(other);
      for (const name of this.#ledger.unfinished()) {
        if (ledger.covers(name)) this.#inherited.add(name);
        yield;
      }
    }
    const accepted = [...failed].map((ledger) => ledger.toAccepted());
    const earlier = limitEarlier([...accepted, ...this.#saved.earlier], MAX_EARLIER);
    const doubt = this.#describeDoubt([...failed], { ...this.#saved, earlier });
    if (doubt.skips.length + doubt.restarts.length > 0) this.doubt = doubt;
  }

  /** A ledger that is not verified has only lanes of the current filter, so it may name them. */
  *#verify(coverage: Coverage): Interruptible<RemovalLedger> {
    const { filter, seal } = coverage;
    // A forged filter would otherwise tell a tenant whether a lane outside its scopes was removed.
    const isReadable = ['*', ...filter].some((pattern) => includesPattern(this.context.scopes, pattern));
    if (isReadable || seal === this.#sealOf(coverage)) {
      const ledger = this.#createLedger(coverage, filter);
      yield* ledger.resume();
      if (ledger.isVerified) return ledger;
    }
    const common = [...new Set([...filter, ...this.#filter])];
    const ledger = this.#createLedger(coverage, isStorableFilter(common) ? common : this.#filter);
    yield* ledger.resume();
    return ledger;
  }

  #describeDoubt(failed: readonly RemovalLedger[], accepted: RemovalCheckpoint): CheckpointDoubt {
    const { listed, log, hasCursor } = this.context;
    const isInDoubt = (name: string): boolean => !hasCursor(name) && !this.#inherited.has(name);
    const skips = new Set(failed.flatMap((ledger) => ledger.unproven()).filter(isInDoubt));
    const others = failed.flatMap((ledger) => {
      const { filter, watermark } = ledger.coverage;
      // A restore may have opened a finished lane again, with its old entry.
      const old = [...(listed?.values() ?? [])].filter(({ name, atMs }) => atMs <= watermark.atMs && !log.get(name));
      return [...old.map(({ name }) => name).filter(matcherOf(filter)), ...ledger.unfinished()];
    });
    const restarts = new Set(others.filter((name) => isInDoubt(name) && !skips.has(name)));
    return { skips: [...skips].sort(), restarts: [...restarts].sort(), accepted };
  }

  #listRecent(
    listed: readonly FinishedLane[],
    { finished, wasDelivered }: Pick<ConsumerProgress, 'finished' | 'wasDelivered'>,
    forgotten: ReadonlySet<string>,
  ): FinishedLane[] {
    const { log } = this.context;
    const recent = new Map(listed.map((lane) => [lane.name, lane]));
    for (const name of finished) {
      const entry = log.get(name);
      const { height = 0, hashPrefix = '' } = entry?.finalBlock ?? {};
      if (entry && !recent.has(name)) recent.set(name, { name, height: wasDelivered(name) ? height : 0, hashPrefix });
    }
    return [...recent.values()].filter(({ name }) => !forgotten.has(name)).slice(-MAX_RECENT);
  }

  #coverages(): Coverage[] {
    return [coverageOf(this.#saved), ...this.#saved.earlier];
  }

  #withCoverage(coverage: Coverage, others: readonly Coverage[]): RemovalCheckpoint {
    const needed = others.filter((other) => !supersedes(coverage, other));
    return { ...this.#saved, ...coverage, seal: this.#sealOf(coverage), earlier: limitEarlier(needed, KEPT_EARLIER) };
  }

  #createLedger(coverage: Coverage, filter: Filter): RemovalLedger {
    const scope = { log: this.context.log, fits: matcherOf(filter), filterId: filter.join(' ') };
    return new RemovalLedger(scope, { ...coverage, filter });
  }

  #sealOf({ filter, watermark, covered }: Coverage): string {
    const parts = [this.context.log.id, filter, watermark.atMs, watermark.name, covered.count, String(covered.digest)];
    return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
  }
}

function coverageOf({ filter, seal, watermark, covered, unfinished, hints }: Coverage): Coverage {
  return { filter, seal, watermark, covered, unfinished, hints };
}

function matcherOf(filter: Filter): (lane: string) => boolean {
  const patterns = filter.map(uncheckedPattern);
  return (lane) => lane !== LIST_WAS_LOST && patterns.every((matches) => matches(lane));
}

/** Whether `outer` accounts for every lane of `inner`. Both come from the caller, so it only compares alternatives. */
function supersedes(outer: Coverage, inner: Coverage): boolean {
  const includesInner = (pattern: string): boolean => {
    const parts = new Set(alternativesOf(pattern));
    return parts.has('*') || inner.filter.some((other) => alternativesOf(other).every((part) => parts.has(part)));
  };
  return compareKeys(outer.watermark, inner.watermark) >= 0 && outer.filter.every(includesInner);
}

/** The oldest are replaced by a coverage that no log verifies, so their lanes are in doubt instead of repeated. */
function limitEarlier(coverages: Coverage[], max: number): Coverage[] {
  if (coverages.length <= max) return coverages;
  const watermark = maxWatermarkOf(coverages.slice(max - 1));
  return [...coverages.slice(0, max - 1), { ...NO_COVERAGE, watermark, covered: { count: 0, digest: 1n } }];
}

function maxWatermarkOf(coverages: readonly Coverage[]): RemovalKey {
  return coverages.map(({ watermark }) => watermark).reduce((a, b) => (compareKeys(a, b) >= 0 ? a : b));
}
