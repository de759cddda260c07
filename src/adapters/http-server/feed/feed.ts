// Writes committed blocks to a reader, in the form of its route (I10: only committed blocks). A feed holds one block
// and one short part of its text beside the buffers of its socket. The next part is made when the reader has taken the
// last one.
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { FastifyReply } from 'fastify';
import { quorumOf } from '../../../core/timings/config.js';
import type { ErrorCode } from '../../../core/errors/error-codes.js';
import type { CommittedBlock, SequencerApi, SequencerStatus } from '../../../core/ports/ports.js';
import { BlockAwaitsSource } from '../../../core/ports/store-backfill.js';
import { NDJSON } from '../../../core/format/http/routes.js';
import { asBuffer } from '../../../core/format/chain/items.js';
import { REPLICATION_HEADER } from '../../../core/sequencer-api/peer-feed.js';
import type { Height } from '../../../core/protocol/types.js';
import {
  envelope,
  failureFrom,
  HttpError,
  stopping,
  unavailable,
  type HttpFailure,
} from '../../../core/routing/envelope.js';
import { jsonLine } from '../json-line.js';
import type { BlockLease, BlockRequest, LargeBlocks } from './large-blocks.js';
import { movedFailure, movedLine, onMoved } from '../moved.js';
import type { TimeSlicer } from '../limits/time-slicer.js';

/** A reader shows that it is alive by taking this much. */
export const PIECE_BYTES: number = 64 * 1024;

/** Longer data is encoded slice by slice, because its text has up to six times its size. Base64 needs threes. */
export const SLICE_BYTES: number = 48 * 1024;

/** A feed that is behind writes for this long in one turn, so that many small blocks cost one system call. */
const BURST_MS = 1;

/** A range of stored blocks is written in batches of this size, because each write costs more than a small block. */
const BATCH_CHARACTERS = 8192;

/** Whole lines, in parts. */
export type Piece = readonly string[] | Generator<string>;

/** Where a feed continues at another sequencer. */
type FeedStart = { from: Height } | { after: string } | { since: string };

export interface FeedForm {
  type: string;
  /** Sent with the headers. */
  opening?: string;
  /** Ends a feed that is complete. */
  closing?: string;
  /** Sent at intervals. A reader who gets heartbeats relies on them: see `whyCutOff`. */
  heartbeat?: string;
  /** The status of a feed that is complete without any text, where it is not 200. */
  emptyStatus?: number;
  piecesOf(block: CommittedBlock): Iterable<Piece>;
  /** The last line of a feed that fails, whose lane has moved, and whose sequencer stops. See `endFeed`. */
  failed(failure: HttpFailure): string | undefined;
  moved(from: Height, continueAt: (start: FeedStart) => HttpFailure): string | undefined;
  stopped(isLive: boolean): string | undefined;
}

export function* slicesOf(bytes: Buffer): Iterable<Buffer> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}

export function blockLine(block: CommittedBlock): string {
  return `${beforeData(block)}${asBuffer(block.data).toString('base64')}"}`;
}

function* longBlockLine(block: CommittedBlock): Generator<string> {
  yield beforeData(block);
  for (const slice of slicesOf(asBuffer(block.data))) yield slice.toString('base64');
  yield '"}\n';
}

/** All fields are digits, hex or base64 and need no escaping. So a template is exact, and saves a copy. */
function beforeData({ height, hash, parent, timestamp, epoch }: CommittedBlock): string {
  return `{"height":${height},"hash":"${hash}","parent":"${parent}","timestamp":${timestamp},"epoch":${epoch},"data":"`;
}

/**
 * A feed of blocks is broken off for these. Released readers then reconnect, but they would take a last line to mean
 * that this address lacks the next block.
 */
const RECONNECT_CODES: ReadonlySet<ErrorCode> = new Set(['BLOCK_PENDING', 'CERTIFICATE_NEEDED', 'FORWARD_DENIED']);

/** It has no heartbeat, because released readers take every line for a block. */
export const BLOCK_FEED: FeedForm = {
  type: NDJSON,
  piecesOf: (block) => [block.data.length > SLICE_BYTES ? longBlockLine(block) : [`${blockLine(block)}\n`]],
  failed: (failure) => (RECONNECT_CODES.has(failure.code) ? undefined : `${jsonLine(envelope(failure))}\n`),
  moved: (from, continueAt) => movedLine(continueAt({ from }), from),
  // A live feed is never complete, so its clean end misleads nobody.
  stopped: (isLive) => (isLive ? '' : undefined),
};

/** Without a last text, the response is broken off after what was written, so that it does not look complete. */
export function endFeed(response: ServerResponse, lastText: string | undefined, stallMs: number): void {
  const { socket } = response.req;
  response.setTimeout(stallMs, () => socket.destroy());
  if (lastText === undefined) socket.destroySoon();
  else response.end(lastText);
}

export interface FeedSource extends Pick<SequencerApi, 'follow'> {
  status(): Pick<SequencerStatus, 'lane' | 'height' | 'firstHeight'>;
}

export interface FeedOptions {
  /** The source, if it is a running lane. */
  sequencer: SequencerApi | undefined;
  from: Height;
  /** Ends after this height. Infinity: the feed is live. */
  to: Height;
  /** A reader that takes nothing for this long is dropped. */
  stallMs: number;
  heartbeatMs: number;
  pace: TimeSlicer;
  /** For a consumer. Other feeds are few, so each may hold a block of its own. */
  memory?: { blocks: LargeBlocks; lane: string; maxBytes: number } | undefined;
  /** The first height that comes from the store, and not from the backup. */
  firstStored: Height;
  /** Called when a feed that began below `firstStored` gets there. */
  onStoreReached(): void;
  /** Throws when the reader's credentials do not allow the feed any more. */
  authorize(): void;
  /** The path and the query of the request. */
  target(): string;
  /** The path and the query of the same request with another start. */
  resumedTarget(start: FeedStart): string;
  /** Aborted when the server closes. */
  closing: AbortSignal;
  /** Aborted when the process is drained. The feed ends when its lane has moved. */
  draining: AbortSignal | undefined;
}

export function feedHeaders({ type }: Pick<FeedForm, 'type'>): Record<string, string> {
  // Without the last one, nginx holds lines back until its buffer is full.
  return { 'content-type': type, 'cache-control': 'no-store', 'x-accel-buffering': 'no' };
}

export interface FeedProgress {
  /** The first block that is not completely written, and its time once it has been read. */
  nextHeight: Height;
  nextTimestamp: number | undefined;
  /** The stored blocks that remain to be written. */
  lagBlocks: number;
}

type Outcome = 'copied' | 'ended' | BlockRequest;

export class Feed {
  readonly #over = new AbortController();
  readonly #response: ServerResponse;
  /** The first height that is not written whole. */
  #next: Height;
  #nextTimestamp: number | undefined;
  #moved: SequencerStatus | undefined;
  #failure: { error: unknown } | undefined;
  #isWriting = false;
  /** Text of the blocks below `#next` that is not written yet. Always empty in a live feed or one with heartbeats. */
  #batch = '';
  #source: AsyncIterator<CommittedBlock> | undefined;
  /** For the block at `#next`, if it is large. */
  #lease: BlockLease | undefined;
  #burstEndsAt = 0;
  /** Heartbeats that have passed since the reader last took data, while the feed waits for it. */
  #blockedBeats: number | undefined;
  /** The store's height at the last heartbeat, if the sequencer was cut off then. */
  #cutOffAt: Height | undefined;

  constructor(
    private readonly api: FeedSource,
    private readonly reply: FastifyReply,
    private readonly form: FeedForm,
    private readonly options: FeedOptions,
  ) {
    this.#response = reply.raw;
    this.#next = options.from;
  }

  /** Resolves at the end of the feed, of the reader or of the server. Rejects only before its first byte. */
  async run(): Promise<void> {
    const { sequencer, closing, draining, heartbeatMs } = this.options;
    const stop = (): void => this.#over.abort();
    this.#response.once('close', stop);
    closing.addEventListener('abort', stop, { once: true });
    if (closing.aborted || this.reply.request.raw.socket.destroyed) stop();
    const unwatch =
      draining &&
      sequencer &&
      onMoved(sequencer, draining, (status) => {
        this.#moved = status;
        stop();
      });
    const beats = setInterval(() => this.#beat(), heartbeatMs);
    await this.#copy().catch((error: unknown) => {
      if (!this.#over.signal.aborted) this.#fail(error);
    });
    clearInterval(beats);
    unwatch?.();
    closing.removeEventListener('abort', stop);
    stop();
    this.#end();
  }

  readonly progress = (): FeedProgress => ({
    nextHeight: this.#next,
    nextTimestamp: this.#nextTimestamp,
    lagBlocks: Math.max(0, Math.min(this.api.status().height, this.options.to) + 1 - this.#next),
  });

  async #copy(): Promise<void> {
    const { from, to, memory, firstStored, onStoreReached } = this.options;
    const { signal } = this.#over;
    const { height } = this.api.status();
    const copyNext = (next: IteratorResult<CommittedBlock>): Outcome | Promise<Outcome> =>
      next.done ? 'ended' : this.#copyNext(next.value, to > height);
    try {
      // The first block may be refused (below the store), and that must become a status. So the headers wait for it,
      // unless it does not exist yet.
      if (from > height) this.#start();
      while (this.#next <= to && !signal.aborted) {
        if (this.#next === firstStored) onStoreReached();
        this.#source ??= this.api.follow(this.#next, signal)[Symbol.asyncIterator]();
        // A live feed spends its time here. What it holds meanwhile reaches the old generation of the heap.
        const outcome = await this.#source.next().then(copyNext);
        if (outcome === 'ended') return;
        if (outcome === 'copied') continue;
        this.#start();
        this.#lease = await memory!.blocks.lease(outcome, signal);
      }
    } finally {
      this.#closeSource();
      this.#lease?.release();
    }
  }

  /** Returns a request for memory if the block does not fit now. The block is read again when it does. */
  #copyNext(read: CommittedBlock, isLive: boolean): Outcome | Promise<Outcome> {
    if (this.#over.signal.aborted) return 'ended';
    this.#nextTimestamp = read.timestamp;
    const block = this.#held(read);
    if ('maxBytes' in block) return block;
    if (isLive) this.#start();
    // Neither a stored block nor one without items lets the event loop turn by itself.
    return this.#turn()?.then(() => this.#writeBlock(block, isLive)) ?? this.#writeBlock(block, isLive);
  }

  /** A piece is written whole also when the feed ends meanwhile, so that the last line begins on a line of its own. */
  async #writeBlock(block: CommittedBlock, isLive: boolean): Promise<Outcome> {
    const mayBatch = !isLive && this.form.heartbeat === undefined && block.height >= this.options.firstStored;
    for (const piece of this.form.piecesOf(block)) {
      this.options.authorize();
      if (this.#over.signal.aborted) return 'ended';
      this.#start();
      this.#isWriting = true;
      for (const part of piece) {
        if (this.#response.destroyed) break;
        this.#batch += part;
        if (mayBatch && this.#batch.length < BATCH_CHARACTERS) continue;
        const bytes = Buffer.from(this.#batch);
        this.#batch = '';
        for (let at = 0; at < bytes.length; at += PIECE_BYTES)
          if (!this.#response.write(bytes.subarray(at, at + PIECE_BYTES))) await this.#drained();
        const turn = this.#turn();
        if (turn !== undefined) await turn;
      }
      this.#isWriting = false;
    }
    this.#next = block.height + 1;
    this.#nextTimestamp = undefined;
    this.#lease?.release();
    this.#lease = undefined;
    return 'copied';
  }

  /** The copy of a large block that all consumers share, or the request for its memory. */
  #held(block: CommittedBlock): CommittedBlock | BlockRequest {
    const { memory, firstStored } = this.options;
    if (memory === undefined || block.data.length <= PIECE_BYTES || block.height < firstStored) return block;
    // The suspended source would keep its own copy of the block alive.
    this.#closeSource();
    const request = { lane: memory.lane, maxBytes: memory.maxBytes, hash: block.hash, bytes: block.data.length };
    this.#lease ??= memory.blocks.tryLease(request);
    return this.#lease?.share(block) ?? request;
  }

  #closeSource(): void {
    // Not awaited: a source that hangs while it cleans up must not keep the response open.
    void Promise.resolve(this.#source?.return?.()).catch(() => {});
    this.#source = undefined;
  }

  /** Undefined: the feed may go on now. */
  #turn(): Promise<void> | undefined {
    if (performance.now() < this.#burstEndsAt) return undefined;
    return this.options.pace.turn()?.then(this.#beginBurst) ?? this.#beginBurst();
  }

  readonly #beginBurst = (): undefined => void (this.#burstEndsAt = performance.now() + BURST_MS);

  #start(status = 200): void {
    if (this.#response.headersSent) return;
    this.reply.headers(feedHeaders(this.form)).hijack();
    this.#response.writeHead(status, this.reply.getHeaders() as Record<string, string>).flushHeaders();
    this.#response.socket?.setKeepAlive(true, 30_000);
    if (this.form.opening !== undefined) this.#response.write(this.form.opening);
  }

  async #drained(): Promise<void> {
    // The reader takes no data, so a clean end would not reach it either. Its connection's end aborts the signal.
    const stalled = setTimeout(() => this.#drop(), this.options.stallMs);
    this.#blockedBeats = 0;
    await once(this.#response, 'drain', { signal: this.#over.signal }).catch(() => undefined);
    this.#blockedBeats = undefined;
    clearTimeout(stalled);
  }

  #beat(): void {
    const { heartbeat } = this.form;
    const { memory, sequencer } = this.options;
    // A reader that took nothing for a whole interval must not keep memory that other consumers wait for.
    const isStalled = this.#blockedBeats !== undefined && ++this.#blockedBeats > 1;
    if (isStalled && this.#lease && memory?.blocks.hasWaiters(memory.lane)) return this.#drop();
    try {
      this.options.authorize();
      if (heartbeat === undefined || this.#isWriting || this.#response.writableNeedDrain) return;
      if (sequencer) this.#rejectIfCutOff(sequencer.status());
      this.#start();
      this.#response.write(heartbeat);
    } catch (error) {
      this.#fail(error);
    }
  }

  #rejectIfCutOff(status: SequencerStatus): void {
    const why = this.#next > status.height ? whyCutOff(status) : undefined;
    if (why !== undefined && this.#cutOffAt === status.height)
      throw unavailable('STATE_NOT_READY', `${status.id} is behind`, why);
    this.#cutOffAt = why === undefined ? undefined : status.height;
  }

  #fail(error: unknown): void {
    const isFinal = error instanceof BlockAwaitsSource && REPLICATION_HEADER in this.reply.request.headers;
    this.#failure ??= { error: isFinal ? error.trimmed : error };
    this.#over.abort();
  }

  #end(): void {
    if (this.#failure && !this.#response.headersSent) throw this.#failure.error;
    const isComplete = this.#next > this.options.to;
    // While the status is still open, a feed that has delivered nothing must not look like a success.
    if (!isComplete && !this.#response.headersSent && !this.reply.request.raw.socket.destroyed) {
      const { target } = this.options;
      throw this.#moved ? new HttpError(movedFailure(this.#moved, target())) : stopping();
    }
    this.#start(isComplete ? this.form.emptyStatus : undefined);
    if (this.#batch !== '') this.#response.write(this.#batch);
    endFeed(this.#response, isComplete ? (this.form.closing ?? '') : this.#lastLine(), this.options.stallMs);
  }

  #lastLine(): string | undefined {
    if (this.#failure) return this.form.failed(failureFrom(this.#failure.error));
    const status = this.#moved;
    if (status === undefined) return this.form.stopped(this.options.to === Infinity);
    return this.form.moved(this.#next, (start) => movedFailure(status, this.options.resumedTarget(start)));
  }

  #drop(): void {
    this.reply.request.raw.socket.destroy();
  }
}

/** A heartbeat says that the lane rests. A sequencer that cannot know this sends its readers to another one. */
export function whyCutOff({ nodes, height, seenHeight }: SequencerStatus): string | undefined {
  if (seenHeight > height)
    return `this sequencer's store is stuck at block ${height}, but the nodes have block ${seenHeight}`;
  const answering = nodes.filter(({ state }) => state !== 'unknown' && state !== 'refused').length;
  return answering < quorumOf(nodes.length)
    ? `this sequencer can reach only ${answering} of ${nodes.length} nodes`
    : undefined;
}
