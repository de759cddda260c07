// The client's end of one submission stream, from its handshake to its close. The batches of one turn of the event loop
// leave in one message. A batch that has not been written, or that a clean close has left unanswered, is handed back
// to be sent by POST. After any other end of the stream, the outcome of a written batch is unknown.
import type { Agent } from 'node:http';
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import {
  CLOSED_CLEANLY,
  MAX_MESSAGE_BYTES,
  MessageWriter,
  readFrames,
  type BatchHead,
  type ReceivedHead,
} from '../format/http/frames.js';
import { ownSockets } from '../net/http-agents.js';
import type { Answered, HttpAnswer } from '../net/http-answer.js';
import type { Lender } from '../net/http-pool.js';
import { headOf, requestOptionsOf, type Endpoint } from '../net/http-request.js';
import { formatTarget } from '../format/http/routes.js';
import type { SequencerAccess } from '../sequencer-api/sequencer-client.js';
import { CLIENT_ROUTES } from '../sequencer-api/sequencer-routes.js';
import { ageMsOf, type SendTime } from './attempts.js';

export type StreamAccess = Pick<SequencerAccess, 'token' | 'tls' | 'gateway' | 'agents'>;

export interface StreamRequest {
  query: BatchHead['query'];
  body: Buffer;
  /** Present if the batch repeats items that may be committed. */
  firstAttempt?: SendTime | undefined;
}

/** How long batches wait for a handshake before they are sent by POST. The handshake goes on. */
const HANDSHAKE_WAIT_MS = 250;
const HANDSHAKE_TIMEOUT_MS = 5000;
/** Further batches are sent by POST, whose queue keeps a client of many lanes within the sequencer's limits. */
const MAX_BATCHES = 256;
const MAX_DOUBT_MS = 2000;
const NO_BODY = '';

/** One batch on a stream. */
export class StreamedExchange {
  /** Never rejects. Undefined: no sequencer has accepted the batch, and it should be sent by POST. */
  readonly answer: Promise<HttpAnswer | undefined>;
  resolve!: (answer: HttpAnswer | undefined) => void;
  isWritten = false;

  constructor(
    readonly stream: ClientStream,
    readonly id: number,
    readonly lane: string | undefined,
    readonly request: StreamRequest,
  ) {
    this.answer = new Promise((resolve) => (this.resolve = resolve));
  }

  cancel(why = 'cancelled by the caller', timedOut?: true): void {
    this.stream.cancel(this, { outcome: this.isWritten ? 'unknown' : 'not-sent', why, timedOut });
  }
}

export class ClientStream {
  /** The id of the sequencer at the other end. */
  peerId: string | undefined;
  hasAnswered = false;
  /** `retired`: it takes no more batches, and ends with its last answer. */
  #state: 'opening' | 'open' | 'retired' | 'ended' = 'opening';
  #webSocket: WebSocket | undefined;
  #socket: Socket | undefined;
  /** By id. */
  readonly #exchanges = new Map<number, StreamedExchange>();
  #unwritten: StreamedExchange[] = [];
  readonly #writer = new MessageWriter();
  #lastId = 0;
  #isFlushDue = false;
  #waitTimer: NodeJS.Timeout | undefined;
  #handshakeTimer: NodeJS.Timeout | undefined;
  #silentSince = Infinity;
  /**
   * When a batch was cancelled, unless something has arrived since. Callers with short timeouts give up before a dead
   * connection is noticed, so no batch is written until the sequencer's next heartbeat.
   */
  #inDoubtSince = Infinity;

  /** `isAwaited`: batches wait for the handshake. `onRetired` is called once, when it stops taking batches. */
  constructor(
    private readonly endpoint: Endpoint,
    readonly access: StreamAccess,
    private isAwaited: boolean,
    private readonly onRetired: (stream: ClientStream) => void,
    private readonly onEnded: (stream: ClientStream) => void,
  ) {
    // The same invalid certificate or header fails the POST, which reports it.
    this.#connect().catch(() => this.end('the stream could not be opened'));
  }

  /** Since when nothing has arrived although an answer is due. A sequencer sends heartbeats while a batch waits. */
  get silentSince(): number {
    return this.#silentSince;
  }

  /** Undefined if the stream cannot take the batch now. */
  send(lane: string | undefined, request: StreamRequest): StreamedExchange | undefined {
    if (this.#inDoubtSince !== Infinity) {
      if (performance.now() - this.#inDoubtSince > MAX_DOUBT_MS) this.retire();
      return undefined;
    }
    const isUsable = this.#state === 'open' || (this.#state === 'opening' && this.isAwaited);
    if (!isUsable || this.#exchanges.size >= MAX_BATCHES) return undefined;
    const exchange = new StreamedExchange(this, (this.#lastId += 1), lane, request);
    if (this.#exchanges.size === 0) this.#socket?.ref();
    this.#exchanges.set(exchange.id, exchange);
    this.#unwritten.push(exchange);
    // The first batches of all lanes are cut in one run of microtasks. Later ones each have a timer of their own.
    this.#flushLater(request.query?.after === undefined ? process.nextTick : setImmediate);
    return exchange;
  }

  cancel(exchange: StreamedExchange, answer: HttpAnswer): void {
    if (!this.#exchanges.has(exchange.id)) return;
    if (exchange.isWritten) {
      this.#inDoubtSince = Math.min(this.#inDoubtSince, performance.now());
      this.#addFrame({ id: exchange.id, bytes: 0, cancel: true }, NO_BODY);
      this.#flushLater(process.nextTick);
    }
    this.#settle(exchange, answer);
  }

  retire(): void {
    if (this.#state === 'retired' || this.#state === 'ended') return;
    this.#state = 'retired';
    this.onRetired(this);
    this.#handBackUnwritten();
    if (this.#exchanges.size === 0) this.end('the stream is no longer used');
  }

  /** Without `why`, the sequencer has confirmed that it has accepted none of the unanswered batches. */
  end(why: string | undefined): void {
    if (this.#state === 'ended') return;
    if (this.#state !== 'retired') this.onRetired(this);
    this.#state = 'ended';
    this.onEnded(this);
    clearTimeout(this.#waitTimer);
    clearTimeout(this.#handshakeTimer);
    this.#webSocket?.terminate();
    for (const exchange of this.#exchanges.values())
      this.#settle(exchange, exchange.isWritten && why !== undefined ? { outcome: 'unknown', why } : undefined);
  }

  async #connect(): Promise<void> {
    // Only a program that submits pays for loading it.
    const { WebSocket } = await import('ws');
    const { endpoint, access } = this;
    const agent = access.agents && (await borrowAgent(access.agents, endpoint));
    if (this.#state !== 'opening') return;
    const options = requestOptionsOf(endpoint, { ...access, path: formatTarget('openStream', {}) }, access.tls, agent);
    const webSocket = (this.#webSocket = new WebSocket(endpoint.origin + options.path, {
      ...options,
      perMessageDeflate: false,
      maxPayload: CLIENT_ROUTES.submit.maxReplyBytes + MAX_MESSAGE_BYTES,
      finishRequest: (request) => request.once('socket', (socket) => this.#onSocket(socket)).end(),
    }));
    const lose = (cause: string): string => `the connection to ${endpoint.host} failed: ${cause}`;
    webSocket
      .on('upgrade', ({ headers }) => (this.peerId = headers['seq-id']?.toString()))
      .on('unexpected-response', (_request, response) => {
        access.gateway?.recordResponse(endpoint.host, headOf(response));
        this.end('the upgrade was refused');
      })
      .on('open', () => this.#socket!.on('data', () => this.#onData()))
      .on('message', (message: Buffer) => this.#onMessage(message))
      .on('error', ({ message }) => this.end(lose(message)))
      .on('close', (code) => this.end(code === CLOSED_CLEANLY ? undefined : lose('the stream was closed')));
    this.#handshakeTimer = setTimeout(() => this.end('the handshake timed out'), HANDSHAKE_TIMEOUT_MS).unref();
    this.#waitTimer = setTimeout(() => {
      this.isAwaited = false;
      this.#handBackUnwritten();
    }, HANDSHAKE_WAIT_MS).unref();
  }

  #onSocket(socket: Socket): void {
    // An application's mock of node:http has to see the submissions.
    if (!ownSockets.has(socket)) return this.end('node:http is mocked');
    this.#socket = socket;
    if (this.#exchanges.size === 0) socket.unref();
  }

  #onData(): void {
    this.#inDoubtSince = Infinity;
    if (this.#silentSince !== Infinity) this.#silentSince = performance.now();
  }

  #onMessage(message: Buffer): void {
    if (this.#state === 'opening') {
      this.#state = 'open';
      clearTimeout(this.#waitTimer);
      clearTimeout(this.#handshakeTimer);
      this.#flush();
    }
    if (!readFrames(message, Infinity, this.#onFrame)) this.end(`${this.endpoint.host} sent a malformed message`);
  }

  readonly #onFrame = ({ id, status, headers }: ReceivedHead, body: Buffer): boolean => {
    if (typeof status !== 'number' || typeof headers !== 'object' || headers === null) return false;
    const answer: Answered = { outcome: 'answered', status, headers: headers as Answered['headers'], body };
    const exchange = this.#exchanges.get(id);
    this.hasAnswered = true;
    if (exchange) this.#settle(exchange, answer);
    if (answer.headers['connection'] === 'close') this.retire();
    return true;
  };

  #settle(exchange: StreamedExchange, answer: HttpAnswer | undefined): void {
    if (!this.#exchanges.delete(exchange.id)) return;
    exchange.resolve(answer);
    if (this.#exchanges.size > 0) return;
    this.#silentSince = Infinity;
    this.#socket?.unref();
    if (this.#state === 'retired') this.end('the stream is no longer used');
  }

  #handBackUnwritten(): void {
    for (const exchange of this.#unwritten.splice(0)) this.#settle(exchange, undefined);
  }

  #flushLater(schedule: (flush: () => void) => unknown): void {
    if (this.#isFlushDue || this.#state === 'opening') return;
    this.#isFlushDue = true;
    schedule(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    if (this.#state === 'ended') return;
    for (const exchange of this.#unwritten) {
      const { id, lane, request } = exchange;
      if (!this.#exchanges.has(id)) continue;
      const { query, body, firstAttempt } = request;
      this.#addFrame({ id, bytes: body.length, lane, query, retryAgeMs: firstAttempt && ageMsOf(firstAttempt) }, body);
      exchange.isWritten = true;
      if (this.#silentSince === Infinity) this.#silentSince = performance.now();
    }
    this.#unwritten = [];
    if (!this.#writer.isEmpty) this.#webSocket!.send(this.#writer.take());
  };

  #addFrame(...[head, body]: Parameters<MessageWriter['add']>): void {
    if (!this.#writer.hasRoom(head.bytes)) this.#webSocket!.send(this.#writer.take());
    this.#writer.add(head, body);
  }
}

/**
 * The upgrade takes over the connection of the last status. That saves a TCP and a TLS handshake, and behind a TCP
 * balancer it reaches the sequencer that the caller has chosen.
 */
function borrowAgent(agents: Lender, endpoint: Endpoint): Promise<Agent> {
  const { promise, resolve } = Promise.withResolvers<Agent>();
  agents.lend(endpoint, { isSettled: false, answer: promise, onAgent: resolve });
  return promise;
}
