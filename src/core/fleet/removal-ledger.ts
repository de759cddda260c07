// Decides which removed lanes a consumer has yet to finish, and folds the finished ones into its checkpoint
// (docs/decisions/0015). The time of a removal only suggests which lanes a checkpoint covers. Its digest proves it, so
// a wrong clock or a lost name gives "unknown", and never a missed or repeated lane. Pure.
import { createHash } from 'node:crypto';
import type { Interruptible } from '../ports/interruptible.js';
import {
  MAX_HINTS,
  MAX_UNFINISHED,
  NO_NAMES,
  type Coverage,
  type LogHint,
  type NameSet,
  type RemovalKey,
} from '../format/chain/removal-checkpoint.js';
import { removalTimeOf, type LaneEntry } from './entries.js';

export interface LoggedRemoval {
  position: number;
  /** The lane's newest entry. */
  entry: LaneEntry;
  /** The name also has an earlier position. A stored entry may lack this mark. */
  isRepeat: boolean;
}

/** The removed lanes that one process knows, in the order in which it learned of them. */
export interface RemovalLog {
  /** Changes when positions change their meaning. Callers of the HTTP API never see it. */
  readonly id: string;
  after(position: number): Iterable<LoggedRemoval>;
  get(lane: string): LaneEntry | undefined;
}

export interface LedgerScope {
  log: RemovalLog;
  fits(lane: string): boolean;
  /** Differs whenever `fits` does. */
  filterId: string;
}

interface Removal extends RemovalKey {
  position: number;
}

/** Stores learn of concurrent removals in different orders, but agree on those that are this old. */
const SETTLE_MS = 5000;
/** Log entries between two chances for other work. */
const STEP_ENTRIES = 256;
/** A checkpoint is worth saving for its hint alone if that skips this many more entries. */
const MIN_HINT_GAIN = 256;
const MASK_RANGE = 2 ** 48;

export class RemovalLedger {
  /** False if the log does not contain the checkpoint's lanes. Nothing is folded then. */
  isVerified = false;
  #coverage: Coverage;
  /** The matching lanes up to `#scannedTo` that are not covered, in the order of the log. */
  #pending = new Map<string, Removal>();
  /** The covered lanes after `#hintAt`. */
  #coveredAhead: Removal[] = [];
  #hintAt = 0;
  #scannedTo = 0;
  /** After a failed verification, the lanes up to the watermark. */
  #found = NO_NAMES;

  constructor(
    private readonly scope: LedgerScope,
    coverage: Coverage,
  ) {
    this.#coverage = coverage;
  }

  get coverage(): Coverage {
    return this.#coverage;
  }

  /** After `resume`, the lanes that the consumer has not finished. */
  unfinished(): string[] {
    return [...this.#coverage.unfinished.filter(this.scope.fits), ...this.#pending.keys()];
  }

  /** Whether a lane that was in the log at `resume` counts as finished, or would after `toAccepted`. */
  covers(name: string): boolean {
    return this.scope.fits(name) && !this.#pending.has(name) && !this.#coverage.unfinished.includes(name);
  }

  /** After a failed verification, the lanes that `toAccepted` counts as finished. */
  unproven(): string[] {
    return this.#coveredAhead.map(({ name }) => name).filter((name) => this.covers(name));
  }

  /** Returns false, and changes nothing, if a lane up to `watermark` is not covered yet. */
  raiseWatermark(watermark: RemovalKey): boolean {
    for (const removal of this.#pending.values()) if (compareKeys(removal, watermark) <= 0) return false;
    if (compareKeys(watermark, this.#coverage.watermark) > 0) this.#coverage = { ...this.#coverage, watermark };
    return true;
  }

  /** Reads the log from this store's hint, or else from its start. */
  *resume(): Interruptible<void> {
    const [best] = this.#coverage.hints
      .flatMap((hint) => this.#locate(hint) ?? [])
      .sort((a, b) => b.position - a.position);
    this.isVerified = (best && (yield* this.#scan(best.position, best.hint))) || (yield* this.#scan(0, NO_NAMES));
  }

  /** Reads up to `limit` new entries. Returns the matching lanes, and whether the log has more. */
  advance(limit: number): { names: string[]; hasMore: boolean } {
    const names: string[] = [];
    const end = this.#scannedTo + limit;
    for (const { position, entry, isRepeat } of this.scope.log.after(this.#scannedTo)) {
      this.#scannedTo = position;
      const known = this.#pending.get(entry.name);
      if (known) known.atMs = removalTimeOf(entry);
      else if (!isRepeat && this.scope.fits(entry.name)) {
        this.#pending.set(entry.name, toRemoval(entry, position));
        names.push(entry.name);
      }
      if (position >= end) return { names, hasMore: true };
    }
    return { names, hasMore: false };
  }

  /**
   * Call it right after `advance` has reached the end of the log. Returns a new coverage, if there is one, with those
   * of `finished` that it covers. A lane that `isStuck` does not hold up those that were removed after it.
   */
  fold(
    finished: ReadonlySet<string>,
    isStuck: (lane: string) => boolean,
    nowMs: number,
  ): { coverage: Coverage; forget: string[] } | undefined {
    if (!this.isVerified) return undefined;
    let { watermark, covered } = this.#coverage;
    const unfinished = this.#coverage.unfinished.filter((name) => !finished.has(name));
    for (const removal of this.#inFoldOrder()) {
      const { name, atMs } = removal;
      if (atMs > nowMs - SETTLE_MS) break;
      if (!finished.has(name)) {
        if (!isStuck(name) || unfinished.length >= MAX_UNFINISHED) break;
        unfinished.push(name);
      }
      if (compareKeys(removal, watermark) > 0) watermark = { atMs, name };
      covered = toggle(covered, name, 1);
      this.#pending.delete(name);
      this.#coveredAhead.push(removal);
    }
    const forget = [...finished].filter((name) => !this.#pending.has(name) && this.scope.log.get(name));
    const [firstPending] = this.#pending.values();
    const hintAt = firstPending ? firstPending.position - 1 : this.#scannedTo;
    const hasChanged = covered !== this.#coverage.covered || forget.length > 0;
    if (!hasChanged && hintAt - this.#hintAt < MIN_HINT_GAIN) return undefined;
    const hints = this.#moveHint(hintAt, covered);
    this.#coverage = { ...this.#coverage, watermark, covered, unfinished, hints };
    return { coverage: this.#coverage, forget };
  }

  /** The coverage with which a consumer accepts that every lane up to the watermark counts as finished. */
  toAccepted(): Coverage {
    return this.isVerified ? this.#coverage : { ...this.#coverage, covered: this.#found, hints: [] };
  }

  /** `skipped`: the covered lanes up to `from`. Returns whether the checkpoint is verified. */
  *#scan(from: number, skipped: NameSet): Interruptible<boolean> {
    const { watermark, covered } = this.#coverage;
    const seen = new Map<string, Removal>();
    const candidates: Removal[] = [];
    let found = skipped;
    /** The first candidates, as many as the checkpoint covers. A removal that arrived late follows them. */
    let prefix = skipped;
    this.#hintAt = this.#scannedTo = from;
    for (const { position, entry, isRepeat } of this.scope.log.after(from)) {
      this.#scannedTo = position;
      if (position % STEP_ENTRIES === 0) yield;
      if (!this.scope.fits(entry.name) || seen.has(entry.name)) continue;
      if (isRepeat && from > 0) {
        // Unless it is a purge, the lane may have been open again since the hint was made.
        if (entry.purge === undefined) return false;
        continue;
      }
      const removal = toRemoval(entry, position);
      seen.set(entry.name, removal);
      if (compareKeys(removal, watermark) > 0) continue;
      candidates.push(removal);
      found = toggle(found, entry.name, 1);
      if (found.count <= covered.count) prefix = found;
    }
    this.#found = found;
    let members: Removal[] | undefined;
    if (isSameSet(found, covered)) members = candidates;
    // After a hint, an extra candidate may also be an unmarked repeat of a skipped lane.
    else if (from > 0) return false;
    else if (isSameSet(prefix, covered)) members = candidates.slice(0, covered.count);
    else if (found.count === covered.count + 1) members = yield* withoutExtra(candidates, found, covered);
    this.#coveredAhead = members ?? candidates;
    for (const { name } of this.#coveredAhead) seen.delete(name);
    this.#pending = seen;
    return members !== undefined;
  }

  /** Late removals come first and in the order of the log, because that is how `#scan` tells them apart. */
  #inFoldOrder(): Removal[] {
    const pending = [...this.#pending.values()];
    const isLate = (removal: Removal): boolean => compareKeys(removal, this.#coverage.watermark) <= 0;
    return [...pending.filter(isLate), ...pending.filter((removal) => !isLate(removal)).sort(compareKeys)];
  }

  #moveHint(position: number, covered: NameSet): LogHint[] {
    const { hints } = this.#coverage;
    const tag = this.#tagAt(position);
    this.#hintAt = position;
    if (tag === undefined) return hints;
    this.#coveredAhead = this.#coveredAhead.filter((removal) => removal.position > position);
    const skipped = this.#coveredAhead.reduce((set, { name }) => toggle(set, name, -1), covered);
    const hint = { ...skipped, tag, maskedPosition: (position + this.#maskOf(tag)) % MASK_RANGE };
    return [hint, ...hints.filter((other) => this.#locate(other) === undefined)].slice(0, MAX_HINTS);
  }

  /** Undefined for the hint of another store, pattern or scope. */
  #locate(hint: LogHint): { hint: LogHint; position: number } | undefined {
    const position = (hint.maskedPosition + MASK_RANGE - this.#maskOf(hint.tag)) % MASK_RANGE;
    return this.#tagAt(position) === hint.tag ? { hint, position } : undefined;
  }

  /** It includes the name at that position, because a copy of a store keeps the id and may continue differently. */
  #tagAt(position: number): string | undefined {
    const { log, filterId } = this.scope;
    const [last] = position > 0 ? log.after(position - 1) : [];
    if (last?.position !== position) return undefined;
    return sha256(`tag ${log.id} ${filterId} ${position} ${last.entry.name}`).slice(0, 16);
  }

  #maskOf(tag: string): number {
    return parseInt(sha256(`mask ${this.scope.log.id} ${tag}`).slice(0, 12), 16);
  }
}

function* withoutExtra(candidates: Removal[], found: NameSet, covered: NameSet): Interruptible<Removal[] | undefined> {
  for (const [at, { name }] of candidates.entries()) {
    if (isSameSet(toggle(found, name, -1), covered)) return candidates.filter((_, index) => index !== at);
    if (at % STEP_ENTRIES === 0) yield;
  }
  return undefined;
}

function toRemoval(entry: LaneEntry, position: number): Removal {
  return { name: entry.name, atMs: removalTimeOf(entry), position };
}

export function compareKeys(a: RemovalKey, b: RemovalKey): number {
  return a.atMs - b.atMs || Number(a.name > b.name) - Number(a.name < b.name);
}

/** Adds a name to the set, or takes it out. */
function toggle({ count, digest }: NameSet, name: string, change: 1 | -1): NameSet {
  return { count: count + change, digest: digest ^ BigInt(`0x${sha256(name).slice(0, 32)}`) };
}

function isSameSet(a: NameSet, b: NameSet): boolean {
  return a.count === b.count && a.digest === b.digest;
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
