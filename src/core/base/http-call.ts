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
  signal?: AbortSignal;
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

/** The URL to call, or a sentence that says what is wrong with it. */
export function targetOf(url: string, path: string): URL | string {
  let target: URL;
  try {
    const base = new URL(url);
    target = new URL(base.pathname.replace(/\/$/, '') + path, base);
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
) {
  const secure = target.protocol === 'https:';
  const options: RequestOptions & ClientTls = {
    method: call.method ?? 'GET',
    agent: call.agents ? (secure ? call.agents.https : call.agents.http) : false,
    lookup: resolver.lookup,
    ...call.tls,
    headers: {
      ...call.headers,
      ...(call.body === undefined ? {} : { 'content-length': String(call.body.length) }),
      ...(call.token === undefined ? {} : { authorization: `Bearer ${call.token}` }),
    },
  };
  return (secure ? httpsRequest : httpRequest)(target, options);
}

export function httpCall(call: HttpCall): Promise<HttpAnswer> {
  return new Promise((resolve) => {
    const target = targetOf(call.url, call.path);
    if (typeof target === 'string') return resolve({ outcome: 'not-sent', why: target });
    if (call.signal?.aborted) return resolve({ outcome: 'not-sent', why: whyAborted(call.signal) });
    let request: ClientRequest;
    try {
      request = openRequest(target, call);
    } catch (error) {
      // Node refuses a header or a certificate by throwing.
      return resolve({
        outcome: 'not-sent',
        why: `no request to ${target.host} can be made: ${(error as Error).message}`,
      });
    }
    let connecting: NodeJS.Timeout | undefined;
    let deadline: NodeJS.Timeout | undefined;
    let connected = false;
    let taken = false;
    let isReused = false;
    let settled = false;
    const settle = (answer: HttpAnswer) => {
      if (settled) return;
      settled = true;
      const dnsProblem = answer.outcome === 'not-sent' && !taken ? resolver.problem(target.hostname) : undefined;
      if (answer.outcome === 'not-sent' && dnsProblem !== undefined) answer.why += ` (DNS: ${dnsProblem})`;
      clearTimeout(connecting);
      clearTimeout(deadline);
      call.signal?.removeEventListener('abort', aborted);
      resolve(answer);
      if (answer.outcome !== 'answered') request.destroy();
    };
    const failed = (why: string) => settle({ outcome: connected ? 'unknown' : 'not-sent', why });
    let steps = 0;
    const stepped = (step: CallStep) => {
      if (settled) return;
      call.onStep?.(step);
      if (!call.sliding) return;
      steps += 1;
      deadline?.refresh();
      if (!connected) connecting?.refresh();
    };
    const aborted = () => failed(whyAborted(call.signal!));
    // Timers run before sockets are read. After this process was busy, what has arrived meanwhile is read first.
    const late = (why: string, isOver: () => boolean) => {
      const stepsBefore = steps;
      setImmediate(() => {
        if (settled || isOver() || steps > stepsBefore) return;
        if (taken) call.onHang?.();
        if (isReused) call.agents?.dropIdle();
        settle({ outcome: connected ? 'unknown' : 'not-sent', why, timedOut: true });
      });
    };
    // The limits begin when the request has its socket: the wait behind this process's other calls is not the host's.
    request.on('socket', (socket) => {
      if (settled) return;
      deadline = setTimeout(
        () => late(`${target.host} did not answer within ${call.limitMs} ms`, () => false),
        call.limitMs,
      );
      // A socket that another request has just left is not marked as reused.
      isReused = request.reusedSocket || socket.bytesRead > 0;
      connected = isReused;
      stepped(isReused ? 'reused' : 'connecting');
      if (connected) return;
      connecting = setTimeout(
        () => late(`connecting to ${target.host} took longer than ${call.connectMs} ms`, () => connected),
        call.connectMs,
      );
      socket.once('lookup', () => stepped('connecting'));
      socket.once('connect', () => {
        taken = true;
        stepped('connecting');
      });
      socket.once(target.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
        connected = true;
        stepped('connected');
      });
    });
    request.on('continue', () => stepped('continued'));
    request.on('error', (error: Error & { code?: string }) => {
      const why = `the connection to ${target.host} failed: ${error.message || error.code}`;
      if (UNTRUSTED.has(error.code ?? '')) settle({ outcome: 'not-sent', why: `${why}: ${TRUST_IT}`, untrusted: true });
      else failed(why);
    });
    request.on('response', (response: IncomingMessage) => {
      const chunks: Buffer[] = [];
      let size = 0;
      stepped('received');
      response.on('data', (chunk: Buffer) => {
        stepped('received');
        size += chunk.length;
        if (size > call.maxReplyBytes)
          failed(`the response from ${target.host} is larger than ${call.maxReplyBytes} bytes`);
        else chunks.push(chunk);
      });
      response.on('error', (error) => failed(`the response from ${target.host} was interrupted: ${error.message}`));
      response.on('end', () =>
        settle({
          outcome: 'answered',
          status: response.statusCode ?? 0,
          headers: response.headers,
          body: Buffer.concat(chunks, size),
        }),
      );
    });
    call.signal?.addEventListener('abort', aborted, { once: true });
    if (call.sliding && call.body) writeInPieces(request, call.body, () => stepped('sent'));
    else request.end(call.body);
  });
}

function writeInPieces(request: ClientRequest, body: Buffer, onSent: () => void): void {
  if (body.length <= PIECE_BYTES) return void request.end(body, onSent);
  request.write(body.subarray(0, PIECE_BYTES), (error) => {
    if (error || request.destroyed) return;
    onSent();
    writeInPieces(request, body.subarray(PIECE_BYTES), onSent);
  });
}

function whyAborted({ reason }: AbortSignal): string {
  return typeof reason === 'string' ? reason : 'cancelled by the caller';
}
