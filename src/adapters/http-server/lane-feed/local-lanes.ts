// Copies lanes from this process's store into a feed of many: those that run here, and removed ones. A lane at its head
// costs one waiting promise, and no timer.
import type { CommittedBlock, SequencerApi } from '../../../core/ports/ports.js';
import { hasEnded } from '../../../core/fleet/entries.js';
import type { Cursor } from '../../../core/format/chain/cursor.js';
import { nextHeightOf } from '../../../core/format/chain/lane-position.js';
import type { LaneDirectory, StoredLane } from '../../../core/host/directory.js';
import type { Height } from '../../../core/protocol/types.js';
import { failureFrom, HttpError, stopping, unavailable } from '../../../core/routing/envelope.js';
import type { ReadIndex } from '../../../core/routing/read-index.js';
import { whyCutOff, type FeedProgress, type FeedSource } from '../feed/feed.js';
import { findFeedStart } from '../feed/feed-since.js';
import { requireOnStoredChain, storedSource } from '../feed/stored-feed.js';
import type { FollowedLane, LaneFailure, LaneListener } from './followed-lane.js';
import { TurnQueue, type FeedOutput } from './output.js';
import { findResumePoint, type ResumableChain } from './resume-point.js';
import type { StatusSamples } from './status-samples.js';

export interface LocalOptions {
  directory: LaneDirectory;
  indexOf(api: SequencerApi): ReadIndex;
  /** Reports the consumer's lag in a lane, until the returned function is called. */
  watchLag(lane: string, progress: () => FeedProgress): () => void;
  samples: Record<'lag' | 'cutOff', StatusSamples>;
  /** The `generation` of the consumer's checkpoint. */
  cursorGeneration: number;
  output: FeedOutput;
  listener: LaneListener;
  asBlocks: boolean;
  /** False: a lane ends at its confirmed head. */
  follow: boolean;
}

interface Reading {
  stop: AbortController;
  /** Set while the lane waits for its next block. */
  idleAt?: SequencerApi | undefined;
  /** The store's height at the last check, if the sequencer was cut off then. */
  cutOffAt?: Height | undefined;
}

/** A lane's turn ends after this much data. */
const TURN_BYTES = 16 * 1024;
/** What a block adds to its data in the feed. */
const BLOCK_OVERHEAD_BYTES = 256;

export class LocalLanes {
  readonly #readings = new Map<FollowedLane, Reading>();
  /** The local lanes queue here first, so that together they count as one writer beside each relayed process. */
  readonly #turns = new TurnQueue();
  /** A reader of the backup holds a file of it in memory. */
  readonly #backupTurns = new TurnQueue();

  constructor(private readonly options: LocalOptions) {}

  add(lane: FollowedLane): void {
    const { listener } = this.options;
    const reading: Reading = { stop: new AbortController() };
    this.#readings.set(lane, reading);
    void this.#read(lane, reading)
      .finally(() => this.#readings.delete(lane))
      .then(
        (isComplete) => (isComplete ? listener.onComplete(lane) : listener.onCurrent(lane)),
        (error: unknown) => listener.onFailure(lane, failureFrom(error)),
      );
  }

  /** Fails the lanes whose sequencer cannot know that they rest, at this call and at the previous one. */
  failCutOff(): void {
    for (const reading of this.#readings.values()) {
      const status = reading.idleAt && this.options.samples.cutOff.get(reading.idleAt);
      const why = status && whyCutOff(status);
      if (why !== undefined && reading.cutOffAt === status!.height)
        reading.stop.abort(unavailable('STATE_NOT_READY', `${status!.id} is behind`, why));
      reading.cutOffAt = why === undefined ? undefined : status!.height;
    }
  }

  close(): void {
    const reason = stopping();
    for (const { stop } of this.#readings.values()) stop.abort(reason);
  }

  /** Resolves with whether the lane is complete. */
  async #read(lane: FollowedLane, reading: Reading): Promise<boolean> {
    const { directory, watchLag, samples } = this.options;
    const api = findRunning(directory, lane.name);
    if (api) {
      const progress = (): FeedProgress => progressOf(lane, samples.lag.get(api).height);
      await this.#readRunning(lane, api, reading).finally(watchLag(lane.name, progress));
      return false;
    }
    const stored = await directory.openStored?.(lane.name);
    if (!stored || !hasEnded(stored.entry))
      throw unavailable('LANE_NOT_FOUND', `${directory.status().id} does not have the lane`, 'it does not run there');
    try {
      requireOnStoredChain(stored, anchorOf(lane));
    } catch (error) {
      throw this.#addResumePoint(error, lane, {
        config: stored.config,
        block: (height) => storedBlock(stored, height),
      });
    }
    const { signal } = reading.stop;
    const source = storedSource(stored);
    const finalHeight = stored.entry?.finalBlock?.height ?? Infinity;
    const from = await this.#findStart(lane, source, signal);
    const range = { from, to: Math.min(stored.height, finalHeight), cluster: stored.cluster, signal };
    const next = await this.#copy(lane, range, (height) => stored.read(height));
    // The source throws the reason why this copy is incomplete.
    if (next <= finalHeight)
      await source
        .follow(Math.max(next, stored.height + 1), signal)
        [Symbol.asyncIterator]()
        .next();
    return true;
  }

  async #readRunning(lane: FollowedLane, api: SequencerApi, reading: Reading): Promise<void> {
    const { indexOf, listener, follow } = this.options;
    const { signal } = reading.stop;
    const anchor = anchorOf(lane);
    if (anchor && api.block(anchor.height)?.hash !== anchor.hash)
      await indexOf(api)
        .requireCursor(anchor)
        .catch((error: unknown) => {
          throw this.#addResumePoint(error, lane, {
            config: api.status().config,
            block: (height) => api.block(height),
          });
        });
    const { cluster } = api.status();
    const copy = async (start: Height): Promise<Height> => {
      for (let from = start; ;) {
        from = await this.#copy(lane, { from, to: Infinity, cluster, signal }, (height) => blocksOf(api, height));
        if (from > api.status().height) return from;
        if (!api.block(from)) from = await this.#backupTurns.run(() => this.#copyOlder(lane, api, from, signal));
      }
    };
    let next = await copy(await this.#findStart(lane, api, signal));
    if (!follow) {
      await indexOf(api).sync();
      return void (await copy(next));
    }
    const status = api.status();
    const whyBehind = lane.reported === undefined ? undefined : whyCutOff(status);
    if (whyBehind !== undefined) throw unavailable('STATE_NOT_READY', `${status.id} is behind`, whyBehind);
    listener.onCurrent(lane);
    for (;;) {
      reading.idleAt = api;
      lane.timestamp = await awaitBlock(api, next, signal);
      reading.idleAt = undefined;
      const from = next;
      next = await this.#copy(lane, { from, to: Infinity, cluster, signal }, (height) => blocksOf(api, height));
      // The store has trimmed the block while the reader was slow.
      if (next === from) next = await copy(next);
    }
  }

  #addResumePoint(error: unknown, lane: FollowedLane, chain: ResumableChain): unknown {
    const failure: LaneFailure = { ...failureFrom(error) };
    if (failure.code !== 'CURSOR_LOST') return error;
    failure.resume = findResumePoint(chain, anchorOf(lane)!.height, this.options.cursorGeneration);
    return new HttpError(failure);
  }

  async #findStart({ position }: FollowedLane, source: FeedSource, signal: AbortSignal): Promise<Height> {
    if (position.kind !== 'time') return nextHeightOf(position);
    return this.#backupTurns.run(() => findFeedStart(source, position.sinceMs, { signal, beforeRead() {} }));
  }

  /** Copies until `read` has no more blocks. Returns the next height. */
  async #copy(
    lane: FollowedLane,
    { from, to, cluster, signal }: { from: Height; to: Height; cluster: string; signal: AbortSignal },
    read: (from: Height) => Iterable<CommittedBlock>,
  ): Promise<Height> {
    const { output, asBlocks } = this.options;
    let next = from;
    let hasMore = next <= to;
    const takeTurn = async (): Promise<void> => {
      let bytes = 0;
      for (const block of read(next)) {
        await output.write(lane.piecesOf(block, cluster, asBlocks));
        if (++next > to) break;
        if ((bytes += block.data.length + BLOCK_OVERHEAD_BYTES) >= TURN_BYTES) return;
      }
      hasMore = false;
    };
    while (hasMore) {
      await this.#turns.run(() => output.inTurn(takeTurn));
      signal.throwIfAborted();
    }
    return next;
  }

  /** Copies the blocks that only the backup has. Throws BLOCK_TRIMMED. Returns the next height. */
  async #copyOlder(lane: FollowedLane, api: SequencerApi, from: Height, signal: AbortSignal): Promise<Height> {
    const { cluster, firstHeight = 1 } = api.status();
    for await (const block of api.follow(from, signal)) {
      const next = await this.#copy(lane, { from: block.height, to: block.height, cluster, signal }, () => [block]);
      if (next >= firstHeight) return next;
    }
    throw signal.reason ?? laneStopped(api);
  }
}

/** Undefined also for a copy that is arriving or leaving. */
export function findRunning(directory: LaneDirectory, lane: string): SequencerApi | undefined {
  const api = directory.get(lane);
  return api && !directory.isClosed(lane) && directory.groups?.servesLocally(lane) !== false ? api : undefined;
}

function progressOf({ position, timestamp }: FollowedLane, head: Height): FeedProgress {
  const end = head + 1;
  const nextHeight = position.kind === 'time' ? end : nextHeightOf(position);
  return { nextHeight, nextTimestamp: timestamp, lagBlocks: Math.max(0, end - nextHeight) };
}

function anchorOf({ position }: FollowedLane): Cursor | undefined {
  return 'hash' in position ? { index: 0, ...position } : undefined;
}

function storedBlock(stored: StoredLane, height: Height): CommittedBlock | undefined {
  const [block] = height < stored.firstHeight ? [] : stored.read(height);
  return block;
}

function* blocksOf(api: SequencerApi, from: Height): Generator<CommittedBlock> {
  for (let block = api.block(from); block; block = api.block(block.height + 1)) yield block;
}

/** Resolves with the block's time. It drops the block, because a thousand lanes may wait for their turn. */
async function awaitBlock(api: SequencerApi, height: Height, signal: AbortSignal): Promise<number> {
  const blocks = api.follow(height, signal)[Symbol.asyncIterator]();
  const next = await blocks.next();
  if (next.done) throw signal.reason ?? laneStopped(api);
  void blocks.return?.();
  return next.value.timestamp;
}

function laneStopped(api: SequencerApi): Error {
  return unavailable('STATE_NOT_READY', `the lane has stopped at ${api.status().id}`, 'it has moved, closed or failed');
}
