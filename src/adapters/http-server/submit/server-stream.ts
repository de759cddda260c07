// The sequencer's end of one submission stream. Batches are taken in the order of their arrival, and each is answered
// as soon as its outcome is known, so a lane that waits delays no other. Reading stops while the client does not read.
// While a batch is arriving or waiting, heartbeats let the client tell a slow lane from a dead connection.
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import {
  CLOSED_CLEANLY,
  MAX_MESSAGE_FRAMES,
  MessageWriter,
  readFrames,
  type ReceivedHead,
} from '../../../core/format/http/frames.js';
import { stopping, type HttpError } from '../../../core/routing/envelope.js';
import { MIB } from '../../../core/timings/config.js';
import type { Answer } from '../answer.js';
import type { ApiRequest } from '../api-request.js';
import type { ConnectionLimit } from '../limits/connections.js';
import { LARGE_ANSWER_BYTES, type UnsentAnswers } from '../limits/request-throttling.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import { StreamedBatch, type StreamedBatches } from './streamed-batches.js';

/** What all streams of a server share. */
export interface StreamServices {
  batches: StreamedBatches;
  pace: TimeSlicer;
  pendingTokens: (() => Promise<void> | undefined) | undefined;
  connections: ConnectionLimit;
  unsent: UnsentAnswers;
  /** The bytes of all messages that are not complete yet. */
  arriving: { bytes: number };
  /** A stream is in it until it has closed. */
  streams: Set<ServerStream>;
  /** A stream without batches is closed after this time. */
  idleMs: number;
}

/** How often `tick` must be called. A client that waits hears from its stream at least every second tick. */
export const TICK_MS = 200;
const MAX_ARRIVING_BYTES = 64 * MIB;
/** A small body is copied out of a message above this size, so that it does not keep all of it in memory. */
const MAX_SHARED_MESSAGE_BYTES = 16 * 1024;
const HEARTBEAT = Buffer.alloc(0);

export class ServerStream {
  readonly #socket: Socket;
  /** By id. */
  readonly #open = new Map<number, StreamedBatch>();
  readonly #answers = new MessageWriter();
  /** The messages that wait for their turn. Reading is paused while there are any. */
  readonly #backlog: Buffer[] = [];
  #arrivingBytes = 0;
  #hasReadSinceWrite = false;
  #wroteAt = 0;
  #usedAt = performance.now();
  #isFlushDue = false;
  /** Set once the stream takes no more batches. */
  #refusal: HttpError | undefined;
  #isClosed = false;
  #onDrain: (() => void) | undefined;

  constructor(
    private readonly webSocket: WebSocket,
    private readonly opening: ApiRequest,
    private readonly services: StreamServices,
  ) {
    this.#socket = opening.raw.socket;
    services.streams.add(this);
    this.#socket
      .prependListener('data', (chunk: Buffer) => this.#onData(chunk.length))
      .on('drain', () => this.#onDrain?.())
      .once('close', () => this.#onClose());
    webSocket.on('message', (message: Buffer) => this.#onMessage(message)).on('error', () => this.destroy());
    // The client sends nothing before it has this proof that messages get through.
    this.#write(HEARTBEAT);
  }

  /** Refuses further batches with this error, and closes the stream once the others are answered. */
  retire(refusal: HttpError): void {
    this.#refusal ??= refusal;
    if (this.#open.size > 0 || this.#isClosed) return;
    this.#flush();
    this.#isClosed = true;
    this.webSocket.close(CLOSED_CLEANLY);
    // A client that hangs would never confirm the close.
    this.#socket.destroySoon();
  }

  destroy(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  tick(): void {
    const now = performance.now();
    if (this.#open.size === 0 && now - this.#usedAt > this.services.idleMs) {
      if (this.#socket.writableLength > 0) this.destroy();
      else this.retire(stopping());
    }
    const isAwaited = this.#open.size > 0 || this.#backlog.length > 0 || this.#hasReadSinceWrite;
    if (isAwaited && now - this.#wroteAt >= TICK_MS) this.#sendHeartbeat();
  }

  #onData(bytes: number): void {
    const { arriving } = this.services;
    this.#arrivingBytes += bytes;
    arriving.bytes += bytes;
    if (arriving.bytes > MAX_ARRIVING_BYTES && this.#arrivingBytes > bytes) return this.destroy();
    this.#hasReadSinceWrite = true;
    // This process may have been busy. Its answer to the client's probe must not arrive before a sign of life here.
    if (performance.now() - this.#wroteAt > 2 * TICK_MS) this.#sendHeartbeat();
  }

  #releaseArriving(): void {
    this.services.arriving.bytes -= this.#arrivingBytes;
    this.#arrivingBytes = 0;
  }

  #onMessage(message: Buffer): void {
    this.#releaseArriving();
    if (this.#backlog.length > 0) return void this.#backlog.push(message);
    const obstacle = this.#findObstacle();
    if (obstacle === undefined) return this.#read(message);
    this.#backlog.push(message);
    void this.#readBacklog(obstacle);
  }

  /** What the next message has to wait for. */
  #findObstacle(): Promise<void> | undefined {
    if (this.#isClosed) return undefined;
    if (this.#socket.writableNeedDrain) return new Promise((resolve) => (this.#onDrain = resolve));
    return this.services.pendingTokens?.() ?? this.services.pace.turn();
  }

  async #readBacklog(first: Promise<void>): Promise<void> {
    this.webSocket.pause();
    for (let obstacle: Promise<void> | undefined = first; ; obstacle = this.#findObstacle()) {
      await obstacle;
      this.#read(this.#backlog.shift()!);
      if (this.#backlog.length === 0) return this.webSocket.resume();
    }
  }

  #read(message: Buffer): void {
    if (this.#isClosed) return;
    const isShared = message.length > MAX_SHARED_MESSAGE_BYTES;
    const isValid = readFrames(message, MAX_MESSAGE_FRAMES, (head, body) =>
      this.#onFrame(head, isShared && 2 * body.length < message.length ? Buffer.from(body) : body),
    );
    if (!isValid) this.destroy();
  }

  #onFrame(head: ReceivedHead, body: Buffer): boolean {
    const { id } = head;
    if (head['cancel'] === true) {
      this.#open.get(id)?.disconnect();
      return true;
    }
    const batch = StreamedBatch.parse(this.opening, head);
    if (batch === undefined || this.#open.has(id)) return false;
    if (this.#open.size === 0) this.services.connections.markBusy(this.#socket);
    this.#open.set(id, batch);
    void this.services.batches.answer(batch, body, this.#refusal).then((answer) => this.#onAnswer(id, batch, answer));
    return true;
  }

  #onAnswer(id: number, batch: StreamedBatch, { status, headers, body }: Answer): void {
    this.#open.delete(id);
    if (!batch.isDisconnected) {
      const bytes = Buffer.byteLength(body);
      if (this.#refusal) headers['connection'] = 'close';
      if (!this.#answers.hasRoom(bytes)) this.#flush();
      this.#answers.add({ id, bytes, status, headers }, body);
    }
    if (this.#open.size > 0) return this.#flushAfterTurn();
    this.#usedAt = performance.now();
    this.services.connections.markIdle(this.#socket);
    this.#flush();
    if (this.#refusal) this.retire(this.#refusal);
  }

  /** Other batches may be answered in this turn of the event loop, and then share the write. */
  #flushAfterTurn(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (!this.#answers.isEmpty) this.#write(this.#answers.take());
  }

  #sendHeartbeat(): void {
    if (this.#socket.writableLength === 0) this.#write(HEARTBEAT);
  }

  #write(message: Buffer): void {
    if (this.#isClosed) return;
    this.#wroteAt = performance.now();
    this.#hasReadSinceWrite = false;
    const mayWait = message.length + this.#socket.writableLength >= LARGE_ANSWER_BYTES;
    // The answers of all lanes wait together, so they count for the stream.
    const release = mayWait ? this.services.unsent.add(this.#socket, this, message.length) : undefined;
    this.webSocket.send(message, release);
  }

  #onClose(): void {
    this.#isClosed = true;
    this.#releaseArriving();
    this.services.streams.delete(this);
    for (const batch of this.#open.values()) batch.disconnect();
    this.#onDrain?.();
  }
}
