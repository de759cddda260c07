// The lanes of one consumer's feed: those that exist, those that are added later, and the removed ones that it has not
// finished. Each lane is being delivered, has been reported, or is complete. None is ever dropped silently.
import { hasEnded, type Lanes } from '../../../fleet/entries.js';
import type { RemovalLedger } from '../../../fleet/removal-ledger.js';
import {
  CHECKPOINT_KEY,
  DONE,
  formatPosition,
  formatWaiting,
  type LanePosition,
} from '../../../format/lane-position.js';
import { LIST_WAS_LOST } from '../../../format/process-lane.js';
import { formatCheckpoint } from '../../../format/removal-checkpoint.js';
import { unavailable, type HttpFailure } from '../../../routing/envelope.js';
import { FollowedLane, type LaneListener } from './followed-lane.js';
import { LaneSources, type SourceOptions } from './lane-sources.js';
import { acknowledgementOf, lostRegistry, outOfScope, problemLine, unverifiedCheckpoint } from './problems.js';
import type { FeedRequest } from './request.js';

export interface PatternOptions extends Omit<SourceOptions, 'listener'> {
  request: FeedRequest;
  /** Whether the lane matches the pattern, and the caller may read it. */
  fits(lane: string): boolean;
  /** It has been resumed. */
  ledger: RemovalLedger;
  /** Ends the feed, without an error if it is complete. */
  end(error?: Error): void;
}

/** Entries of the log of removals in one tick. */
const MAX_NEW_REMOVALS = 1024;

export class PatternFeed implements LaneListener {
  readonly #sources: LaneSources;
  readonly #lanes = new Map<string, FollowedLane>();
  /** The lanes whose cursor is DONE, until a checkpoint covers them. */
  readonly #finished = new Set<string>();
  /** While the checkpoint is not verified, the lanes that it may cover. */
  readonly #withheld = new Set<string>();
  /** The lanes that have been neither current, complete nor reported. */
  readonly #unsettled = new Set<FollowedLane>();
  #listed: Lanes | undefined;
  /** The cursor that acknowledges the last loss of the registry of which the consumer knows. */
  #knownLoss: string | undefined;
  #isFoldDue = true;

  constructor(private readonly options: PatternOptions) {
    this.#sources = new LaneSources({ ...options, listener: this });
  }

  start(): void {
    const { request, fits, ledger, directory, output } = this.options;
    for (const [name, position] of request.cursors) {
      if (position === DONE) {
        if (fits(name)) this.#finished.add(name);
      } else if (name === LIST_WAS_LOST) this.#knownLoss = formatPosition(position);
      else if (fits(name)) this.#add(name, position);
      else if (request.matches(name)) output.writeLine(problemLine(name, outOfScope(name), DONE));
    }
    if (!ledger.isVerified) {
      const { watermark } = ledger.checkpoint;
      // A restore may have opened a finished lane again, with its old entry.
      const old = [...(directory.entries?.()?.values() ?? [])].filter(({ atMs }) => atMs <= watermark.atMs);
      for (const name of [...old.map((entry) => entry.name), ...ledger.unfinished()])
        if (fits(name) && !request.cursors.has(name)) this.#withheld.add(name);
      const accepted = formatCheckpoint(ledger.toAccepted());
      output.writeLine(problemLine(CHECKPOINT_KEY, unverifiedCheckpoint([...this.#withheld]), accepted));
    }
    this.#addListed();
    for (const name of ledger.unfinished()) this.#add(name);
    this.tick();
  }

  tick(): void {
    const { follow, ledger, end } = this.options;
    this.#sources.retryDue();
    if (!follow && this.#unsettled.size > 0) return;
    if (follow) this.#addListed();
    const { names, hasMore } = ledger.advance(MAX_NEW_REMOVALS);
    for (const name of names) this.#add(name);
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
    this.#unsettled.delete(lane);
  }

  onComplete(lane: FollowedLane): void {
    this.#unsettled.delete(lane);
    this.#lanes.delete(lane.name);
    this.#finished.add(lane.name);
    this.options.output.writeLine({ type: 'complete', lane: lane.name, cursor: DONE });
  }

  onFailure(lane: FollowedLane, failure: HttpFailure): void {
    const { directory, fleet, output, end } = this.options;
    // A recovery may have discarded only blocks without items, and only the consumer has its last item's cursor.
    if (failure.code === 'CURSOR_LOST' && lane.hasAdvanced)
      return end(
        unavailable('STATE_NOT_READY', `a recovery has discarded blocks of lane ${lane.name}`, failure.message),
      );
    this.#unsettled.delete(lane);
    const { name, position } = lane;
    const entry = fleet.removals.get(name) ?? directory.entries?.()?.get(name);
    // An open lane outlives the outage of its group, so an acknowledgement must not give it up.
    const isOutage = failure.retryable && entry !== undefined && !hasEnded(entry);
    if (isOutage && position.isWaiting) return;
    output.writeLine(
      problemLine(name, failure, isOutage ? formatWaiting(position) : acknowledgementOf(failure, position)),
    );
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
    for (const { name, state } of listed.values())
      if (!this.#lanes.has(name) && state !== 'removed' && fits(name) && !fleet.removals.get(name)) this.#add(name);
    const mark = listed.get(LIST_WAS_LOST);
    if (mark === undefined) return;
    const acknowledge = formatPosition({ kind: 'time', sinceMs: mark.atMs });
    if (acknowledge !== this.#knownLoss) output.writeLine(problemLine(LIST_WAS_LOST, lostRegistry(), acknowledge));
    this.#knownLoss = acknowledge;
  }

  #fold(): void {
    const { ledger, output } = this.options;
    this.#isFoldDue = false;
    const folded = ledger.fold(this.#finished, (name) => this.#lanes.get(name)?.reported !== undefined, Date.now());
    if (folded === undefined) return;
    for (const name of folded.forget) this.#finished.delete(name);
    output.writeLine({ type: 'checkpoint', lane: CHECKPOINT_KEY, ...folded });
  }
}
