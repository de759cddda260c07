// Sends one HTTP request once, with a limit on every part of it. Callers need to know whether anything may have been
// sent. A request that was "not sent" is safe to repeat. After anything was sent, the outcome is unknown. Without
// `agents` each call opens its own connection: when a kept connection dies under a request, the two cases look the
// same.
import {
  Agent as HttpAgent,
  request as httpRequest,
  type ClientRequest,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { Socket } from 'node:net';
import type { HttpAnswer } from './http-answer.js';
import { resolver } from './resolver.js';

export type { HttpAnswer };

/** How a server over TLS is trusted, and what is shown to one that asks for a certificate. All of it is PEM. */
export interface ClientTls {
  /** The authority of a server whose certificate no known authority has signed. */
  ca?: string | Buffer;
  cert?: string | Buffer;
  key?: string | Buffer;
}

export interface HttpCall {
  /** Base URL, http or https. */
  url: string;
  path: string;
  method?: 'GET' | 'POST';
  body?: Buffer;
  headers?: Record<string, string>;
  /** Sent as a bearer token. */
  token?: string;
  tls?: ClientTls;
  /** Time limit until the whole answer has arrived. */
  limitMs: number;
  connectMs: number;
  /**
   * Both limits begin anew at each step, so they bound a standstill and not the call. The system takes the last part of
   * a body long before it has arrived: allow for that with `transferMs`.
   */
  sliding?: boolean;
  onStep?: (step: CallStep) => void;
  maxReplyBytes: number;
  /** Keeps connections between calls. Without it, every call opens a new connection. */
  agents?: Agents;
  /** Called when a limit ends the call although the host took the connection, as it does for a paused process. */
  onHang?: () => void;
}

/** A call begins with `reused`, or with `connecting` (once for each of its stages) and `connected`. */
export type CallStep = 'reused' | 'connecting' | 'connected' | 'sent' | 'continued' | 'received';

/** No trusted authority has signed the certificate. Waiting does not change that. */
const UNTRUSTED = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_SIGNATURE_FAILURE',
]);
export const TRUST_IT = 'specify the CA that signed the certificate (--http-ca FILE, SEQ_HTTP_CA)';

/** A larger body is written piece by piece where its progress matters. */
const PIECE_BYTES = 64 * 1024;
/** 64 kbit/s. */
const SLOWEST_BYTES_PER_MS = 8;

/** How long these bytes take on a very slow line. */
export function transferMs(bytes: number): number {
  return Math.floor(bytes / SLOWEST_BYTES_PER_MS);
}

export class Agents {
  readonly http: HttpAgent;
  readonly https: HttpsAgent;
  /** `maxSockets`: connections to one host; a call beyond them waits for its turn, and its limits begin then. */
  constructor(tls: ClientTls = {}, maxSockets = 8) {
    this.http = new HttpAgent({ keepAlive: true, maxSockets });
    this.https = new HttpsAgent({ keepAlive: true, maxSockets, ...tls });
  }
  /** A firewall that has forgotten one idle connection has forgotten the others too. */
  dropIdle(): void {
    for (const { freeSockets } of [this.http, this.https])
      for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
  }
  close(): void {
    this.http.destroy();
    this.https.destroy();
  }
}

let lastBase: { url: string; parsed: URL } | undefined;

/** Throws for text that is not a URL. The last result is cached, because a session asks several times per request. */
export function parseBaseUrl(url: string): Readonly<URL> {
  if (lastBase?.url !== url) lastBase = { url, parsed: new URL(url) };
  return lastBase.parsed;
}

/** The URL to call, or a sentence that says what is wrong with it. */
export function targetOf(url: string, path: string): URL | string {
  let target: URL;
  try {
    const base = parseBaseUrl(url);
    target = new URL(base.pathname.replace(/\/$/, '') + path, base.href);
  } catch {
    return `${JSON.stringify(url)} is not a URL`;
  }
  return target.protocol === 'http:' || target.protocol === 'https:'
    ? target
    : `${JSON.stringify(url)} is neither http nor https`;
}

/** Starts a request. Whole answers and streams use the same options. */
export function openRequest(
  target: URL,
  call: Pick<HttpCall, 'method' | 'body' | 'headers' | 'token' | 'tls' | 'agents'>,
): ClientRequest {
  const { protocol, hostname, port, pathname, search, username, password } = target;
  const secure = protocol === 'https:';
  const headers: Record<string, string> = Object.assign({}, call.headers);
  if (call.body !== undefined) headers['content-length'] = String(call.body.length);
  if (call.token !== undefined) headers['authorization'] = `Bearer ${call.token}`;
  // Node copies the options several times for each request, and a URL would add a dozen of them.
  const options: RequestOptions & ClientTls = {
    host: hostname.startsWith('[') ? hostname.slice(1, -1) : hostname,
    port,
    path: pathname + search,
    method: call.method ?? 'GET',
    agent: call.agents ? (secure ? call.agents.https : call.agents.http) : false,
    lookup: resolver.lookup,
    headers,
  };
  if (username !== '' || password !== '')
    options.auth = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return (secure ? httpsRequest : httpRequest)(Object.assign(options, call.tls));
}

export async function httpCall(call: HttpCall & { signal?: AbortSignal }): Promise<HttpAnswer> {
  const { signal } = call;
  if (signal?.aborted) return { outcome: 'not-sent', why: whyCancelled(signal.reason) };
  const exchange = new HttpExchange(call);
  const cancel = (): void => exchange.cancel(signal?.reason);
  signal?.addEventListener('abort', cancel, { once: true });
  const answer = await exchange.answer;
  signal?.removeEventListener('abort', cancel);
  return answer;
}

/** A call in progress. Submissions use it directly, because an AbortSignal for each request is expensive. */
export class HttpExchange {
  /** Never rejects. */
  readonly answer: Promise<HttpAnswer>;
  #resolve!: (answer: HttpAnswer) => void;
  #target!: URL;
  #request: ClientRequest | undefined;
  #connectTimer: NodeJS.Timeout | undefined;
  #answerTimer: NodeJS.Timeout | undefined;
  #steps = 0;
  /** The host has accepted the TCP connection. The TLS handshake may still be running. */
  #isAccepted = false;
  #isConnected = false;
  #isReused = false;
  #isSettled = false;

  constructor(private readonly call: HttpCall) {
    this.answer = new Promise((resolve) => (this.#resolve = resolve));
    const target = targetOf(call.url, call.path);
    if (typeof target === 'string') this.#refuse(target);
    else this.#send(target);
  }

  /** A `reason` that is a string becomes the `why` of the answer. */
  cancel(reason?: unknown): void {
    this.#fail(whyCancelled(reason));
  }

  #send(target: URL): void {
    const { call } = this;
    this.#target = target;
    try {
      this.#request = openRequest(target, call);
    } catch (error) {
      // Node refuses a header or a certificate by throwing.
      return this.#refuse(`no request to ${target.host} can be made: ${(error as Error).message}`);
    }
    const request = this.#request;
    request.on('socket', (socket) => this.#onSocket(socket, request.reusedSocket));
    request.on('continue', () => this.#onStep('continued'));
    request.on('error', (error) => this.#onError(error));
    request.on('response', (response) => this.#onResponse(response));
    if (call.sliding && call.body) writeInPieces(request, call.body, () => this.#onStep('sent'));
    else request.end(call.body);
  }

  /** The timeouts begin here, because the wait behind this process's other calls is not the host's fault. */
  #onSocket(socket: Socket, isMarkedReused: boolean): void {
    if (this.#isSettled) return;
    const { limitMs, connectMs } = this.call;
    const target = this.#target;
    this.#answerTimer = setTimeout(
      () => this.#onTimeout(`${target.host} did not answer within ${limitMs} ms`, () => false),
      limitMs,
    );
    // A socket that another request has just left is not marked as reused.
    this.#isReused = isMarkedReused || socket.bytesRead > 0;
    this.#isConnected = this.#isReused;
    this.#onStep(this.#isReused ? 'reused' : 'connecting');
    if (this.#isConnected) return;
    this.#connectTimer = setTimeout(
      () => this.#onTimeout(`connecting to ${target.host} took longer than ${connectMs} ms`, () => this.#isConnected),
      connectMs,
    );
    socket.once('lookup', () => this.#onStep('connecting'));
    socket.once('connect', () => {
      this.#isAccepted = true;
      this.#onStep('connecting');
    });
    socket.once(target.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
      this.#isConnected = true;
      this.#onStep('connected');
    });
  }

  #onResponse(response: IncomingMessage): void {
    const { maxReplyBytes } = this.call;
    const target = this.#target;
    const chunks: Buffer[] = [];
    let size = 0;
    this.#onStep('received');
    response.on('data', (chunk: Buffer) => {
      this.#onStep('received');
      size += chunk.length;
      if (size > maxReplyBytes) this.#fail(`the response from ${target.host} is larger than ${maxReplyBytes} bytes`);
      else chunks.push(chunk);
    });
    response.on('error', (error) => this.#fail(`the response from ${target.host} was interrupted: ${error.message}`));
    response.on('end', () => {
      if (this.#isSettled) return;
      const body = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks, size);
      this.#settle({ outcome: 'answered', status: response.statusCode ?? 0, headers: response.headers, body });
    });
  }

  #onStep(step: CallStep): void {
    if (this.#isSettled) return;
    this.call.onStep?.(step);
    if (!this.call.sliding) return;
    this.#steps += 1;
    this.#answerTimer?.refresh();
    if (!this.#isConnected) this.#connectTimer?.refresh();
  }

  #onError(error: Error & { code?: string }): void {
    const why = `the connection to ${this.#target.host} failed: ${error.message || error.code}`;
    if (!UNTRUSTED.has(error.code ?? '')) return this.#fail(why);
    this.#settle({ outcome: 'not-sent', why: `${why}: ${TRUST_IT}`, untrusted: true });
  }

  /** Timers run before sockets are read. After this process was busy, what has arrived meanwhile is read first. */
  #onTimeout(why: string, isObsolete: () => boolean): void {
    const stepsBefore = this.#steps;
    setImmediate(() => {
      if (this.#isSettled || isObsolete() || this.#steps > stepsBefore) return;
      if (this.#isAccepted) this.call.onHang?.();
      if (this.#isReused) this.call.agents?.dropIdle();
      this.#settle({ outcome: this.#isConnected ? 'unknown' : 'not-sent', why, timedOut: true });
    });
  }

  #refuse(why: string): void {
    this.#isSettled = true;
    this.#resolve({ outcome: 'not-sent', why });
  }

  #fail(why: string): void {
    this.#settle({ outcome: this.#isConnected ? 'unknown' : 'not-sent', why });
  }

  #settle(answer: HttpAnswer): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    if (answer.outcome === 'not-sent' && !this.#isAccepted) {
      const dnsProblem = resolver.problem(this.#target.hostname);
      if (dnsProblem !== undefined) answer.why += ` (DNS: ${dnsProblem})`;
    }
    clearTimeout(this.#connectTimer);
    clearTimeout(this.#answerTimer);
    this.#resolve(answer);
    if (answer.outcome !== 'answered') this.#request?.destroy();
  }
}

function writeInPieces(request: ClientRequest, body: Buffer, onSent: () => void): void {
  if (body.length <= PIECE_BYTES) return void request.end(body, onSent);
  request.write(body.subarray(0, PIECE_BYTES), (error) => {
    if (error || request.destroyed) return;
    onSent();
    writeInPieces(request, body.subarray(PIECE_BYTES), onSent);
  });
}

function whyCancelled(reason: unknown): string {
  return typeof reason === 'string' ? reason : 'cancelled by the caller';
}
