// The lanes of one consumer's feed: those that exist, those that are added later, and the removed ones that it has not
// finished. Each lane is being delivered, has been reported, or is complete. None is ever dropped silently.
import type { ConsumerLedger } from '../../../core/fleet/consumer-ledger.js';
import { hasEnded, type LaneEntry, type Lanes } from '../../../core/fleet/entries.js';
import { includesPattern } from '../../../core/fleet/pattern.js';
import { generationOf } from '../../../core/format/chain/generation.js';
import {
  CHECKPOINT_KEY,
  DONE,
  formatPosition,
  formatWaiting,
  GIVEN_UP,
  type LanePosition,
} from '../../../core/format/chain/lane-position.js';
import { LIST_WAS_LOST } from '../../../core/format/heartbeat/process-lane.js';
import { formatCheckpoint } from '../../../core/format/chain/removal-checkpoint.js';
import { unavailable } from '../../../core/routing/envelope.js';
import { FollowedLane, type LaneFailure, type LaneListener } from './followed-lane.js';
import { hasEveryBlock, hasEveryItem } from './lane-end.js';
import { LaneSources, type SourceOptions } from './lane-sources.js';
import {
  acknowledgementOf,
  doubtLine,
  erasedLane,
  lostRegistry,
  outOfScope,
  problemLine,
  reopenedLane,
  scopeNotice,
  skippedNotice,
} from './problems.js';
import type { FeedRequest } from './request.js';

export interface PatternOptions extends Omit<SourceOptions, 'listener'> {
  request: FeedRequest;
  /** Whether the lane matches the pattern, and the caller may read it. */
  fits(lane: string): boolean;
  /** The pattern of the lanes that the caller may read. */
  scopes: string;
  /** It has been resumed. */
  ledger: ConsumerLedger;
  /** Ends the feed, without an error if it is complete. */
  end(error?: Error): void;
}

/** Entries of the log of removals in one tick. */
const MAX_NEW_REMOVALS = 1024;
const NO_BLOCK_HASH = '0'.repeat(64);

export class PatternFeed implements LaneListener {
  readonly #sources: LaneSources;
  readonly #lanes = new Map<string, FollowedLane>();
  /** The lanes whose cursor is DONE, until a checkpoint covers them. */
  readonly #finished = new Set<string>();
  /** The finished lanes whose `complete` line waits for the next tick, so that they share one checkpoint. */
  readonly #completed: string[] = [];
  /** While the checkpoint is not verified, the lanes that it may cover. */
  readonly #withheld = new Set<string>();
  /** The lanes that have been neither current, complete nor reported. */
  readonly #unsettled = new Set<FollowedLane>();
  /** The lanes whose posted cursor names a block that has not been found in the chain. */
  readonly #unproven = new Set<string>();
  /** The lanes whose cursor is DONE from a removal that has been undone. */
  readonly #reopened = new Set<string>();
  #listed: Lanes | undefined;
  /** The cursor that acknowledges the last loss of the registry of which the consumer knows. */
  #knownLoss: string | undefined;
  #isFoldDue = true;

  constructor(private readonly options: PatternOptions) {
    this.#sources = new LaneSources({ ...options, listener: this });
  }

  start(): void {
    const { request, fits, scopes, ledger, output } = this.options;
    if (!includesPattern(scopes, request.pattern)) output.writeLine(scopeNotice(scopes));
    // This must precede any new DONE, which the next feed would otherwise take for the one that a restore has undone.
    if (request.isCheckpointStale) this.#writeCheckpoint({ cursor: formatCheckpoint(request.checkpoint), forget: [] });
    for (const [name, position] of request.cursors) {
      if (position !== DONE && 'hash' in position) this.#unproven.add(name);
      if (position === DONE) {
        if (fits(name)) this.#finished.add(name);
      } else if (name === LIST_WAS_LOST) this.#knownLoss = formatPosition(position);
      else if (fits(name)) this.#add(name, position);
      else if (request.matches(name)) output.writeLine(problemLine(name, outOfScope(name), DONE));
    }
    if (ledger.doubt) {
      // A consumer undoes the lanes that start over, and may have the last copy of a purged one.
      const restarts = ledger.doubt.restarts.filter((name) => this.#canStartOver(name));
      for (const name of [...ledger.doubt.skips, ...restarts]) this.#withheld.add(name);
      // A checkpoint after the problem would overwrite its acknowledgement.
      const lanes = [...this.#finished, ...this.#lanes.keys(), ...ledger.unfinished()];
      const followed = lanes.filter((name) => !this.#withheld.has(name));
      const cursor = ledger.listInAdvance(followed, { wasDelivered: false });
      if (cursor !== undefined) this.#writeCheckpoint({ cursor, forget: [] });
      output.writeLine(doubtLine({ ...ledger.doubt, restarts }));
    }
    this.#addListed();
    for (const { name } of request.checkpoint.recent)
      if (fits(name) && !this.#entryOf(name)) output.writeLine(problemLine(name, erasedLane(name), GIVEN_UP));
    const skipped = [...this.#finished].filter((name) => this.#entryOf(name)?.state === 'open');
    if (skipped.length > 0) output.writeLine(skippedNotice(skipped));
    for (const name of ledger.unfinished()) this.#add(name);
    this.tick();
  }

  tick(): void {
    const { follow, ledger, end } = this.options;
    this.#sources.retryDue();
    this.#writeCompleted();
    if (!follow && this.#unsettled.size > 0) return;
    if (follow) this.#addListed();
    const { names, hasMore } = ledger.advance(MAX_NEW_REMOVALS);
    for (const name of names) this.#add(name);
    this.#writeCompleted();
    if (hasMore || (!follow && this.#unsettled.size > 0)) return;
    if (this.#isFoldDue || !follow) this.#fold();
    if (!follow) end();
  }

  /** Runs much less often than `tick`, because its cost grows with the lanes. */
  sweep(): void {
    this.#sources.failCutOff();
    this.#isFoldDue = true;
  }

  close(): void {
    this.#sources.close();
  }

  onCurrent(lane: FollowedLane): void {
    this.#settle(lane);
  }

  onComplete(lane: FollowedLane): void {
    this.#settle(lane);
    if (this.#unsettled.size === 0) this.#isFoldDue = true;
    this.#lanes.delete(lane.name);
    this.#finished.add(lane.name);
    this.#completed.push(lane.name);
  }

  onFailure(lane: FollowedLane, failure: LaneFailure): void {
    const { output, end } = this.options;
    // A recovery may have discarded only blocks without items, and only the consumer has its last item's cursor.
    if (failure.code === 'CURSOR_LOST' && lane.hasAdvanced)
      return end(
        unavailable('STATE_NOT_READY', `a recovery has discarded blocks of lane ${lane.name}`, failure.message),
      );
    this.#unsettled.delete(lane);
    const { name, position } = lane;
    const entry = this.#entryOf(name);
    // An open lane outlives the outage of its group, so an acknowledgement must not give it up.
    const isOutage = failure.retryable && entry !== undefined && !hasEnded(entry);
    if (isOutage && position.isWaiting) return;
    const acknowledge = isOutage ? formatWaiting(position) : acknowledgementOf(failure, position);
    const isReopened = this.#reopened.has(name);
    const reported = isReopened && failure.code === 'CURSOR_LOST' ? { ...failure, ...reopenedLane(lane) } : failure;
    output.writeLine(problemLine(name, reported, isReopened && acknowledge === DONE ? GIVEN_UP : acknowledge));
  }

  /** The lane is delivered up to its head, so its cursor is on the chain. */
  #settle(lane: FollowedLane): void {
    this.#unsettled.delete(lane);
    if (this.#unproven.delete(lane.name) && this.#unproven.size === 0) this.#isFoldDue = true;
  }

  #entryOf(name: string): LaneEntry | undefined {
    const { directory, fleet } = this.options;
    return fleet.removals.get(name) ?? directory.entries?.()?.get(name);
  }

  /** False if a purge has deleted items that the feed would have to deliver. */
  #canStartOver(name: string): boolean {
    const entry = this.#entryOf(name);
    const lane = new FollowedLane(name, this.options.request.start);
    return entry?.purge === undefined || hasEveryBlock(lane, entry) || hasEveryItem(lane, entry);
  }

  /** An undone removal counts as a lost block after the final one, so the lane's source offers a resume point. */
  #addReopened(): void {
    for (const { name, height, hashPrefix } of this.options.request.checkpoint.recent) {
      const entry = this.#entryOf(name);
      if (entry === undefined) continue;
      const hasSameEnd = entry.state === 'removed' && (entry.finalBlock?.hashPrefix.startsWith(hashPrefix) ?? true);
      if (hasSameEnd || !this.#finished.delete(name)) continue;
      this.#reopened.add(name);
      this.#unproven.add(name);
      this.#add(name, { kind: 'block', height: height + 1, hash: NO_BLOCK_HASH });
    }
  }

  #add(name: string, position: LanePosition = this.options.request.start): void {
    if (this.#lanes.has(name) || this.#finished.has(name) || this.#withheld.has(name)) return;
    const lane = new FollowedLane(name, position);
    this.#lanes.set(name, lane);
    this.#unsettled.add(lane);
    this.#sources.add(lane);
  }

  /** Only the ledger adds a lane that is in the log of removals, because only it knows whether that is finished. */
  #addListed(): void {
    const { directory, fleet, fits, output } = this.options;
    const listed = directory.entries?.();
    if (listed === undefined || listed === this.#listed) return;
    this.#listed = listed;
    this.#addReopened();
    for (const { name, state } of listed.values())
      if (!this.#lanes.has(name) && state !== 'removed' && fits(name) && !fleet.removals.get(name)) this.#add(name);
    const mark = listed.get(LIST_WAS_LOST);
    if (mark === undefined) return;
    const acknowledge = formatPosition({ kind: 'time', sinceMs: mark.atMs });
    if (acknowledge !== this.#knownLoss) output.writeLine(problemLine(LIST_WAS_LOST, lostRegistry(), acknowledge));
    this.#knownLoss = acknowledge;
  }

  /** DONE does not say where a lane ended, so a checkpoint says it first. The consumer may stop after any line. */
  #writeCompleted(): void {
    const { ledger, output } = this.options;
    const lanes = this.#completed.splice(0);
    if (lanes.length === 0) return;
    const cursor = ledger.doubt ? undefined : ledger.listInAdvance(lanes, { wasDelivered: true });
    if (cursor !== undefined) this.#writeCheckpoint({ cursor, forget: [] });
    for (const lane of lanes) output.writeLine({ type: 'complete', lane, cursor: DONE });
  }

  #fold(): void {
    const { directory, ledger, request } = this.options;
    this.#isFoldDue = false;
    const isStuck = (name: string): boolean => this.#lanes.get(name)?.reported !== undefined;
    const wasDelivered = (name: string): boolean => request.cursors.get(name) !== DONE;
    const isProven = this.#lanes.size > 0 && this.#unproven.size === 0;
    const generation = isProven ? generationOf(directory.status().cluster) : undefined;
    const folded = ledger.fold({ finished: this.#finished, isStuck, wasDelivered, generation }, Date.now());
    if (folded === undefined) return;
    for (const name of folded.forget) this.#finished.delete(name);
    this.#writeCheckpoint(folded);
  }

  #writeCheckpoint(checkpoint: { cursor: string; forget: string[] }): void {
    this.options.output.writeLine({ type: 'checkpoint', lane: CHECKPOINT_KEY, ...checkpoint });
  }
}
