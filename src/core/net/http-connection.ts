// One HTTP/1.1 connection, which carries one request at a time. It never reconnects and never resends, and it writes
// nothing before it has reported `connected`. Timeouts belong to its users.
// docs/decisions/0020-http-client-on-sockets.md explains why it uses neither node:http nor undici.
import { connect, isIP, type Socket } from 'node:net';
import { MalformedResponse, ResponseParser, type ResponseListener } from './http-parser.js';
import type { Endpoint } from './http-request.js';
import { resolver } from './resolver.js';
import { connectTls, type ClientTls } from './tls-connect.js';

export type { ClientTls };

/** A call begins with `reused`, or with `connecting` (once for each of its stages) and `connected`. */
export type CallStep = 'reused' | 'connecting' | 'connected' | 'sent' | 'continued' | 'received';

/** The last call is either `onComplete` or `onError`. */
export interface RequestListener extends ResponseListener {
  onStep(step: CallStep): void;
  onComplete(): void;
  onError(error: NodeJS.ErrnoException): void;
}

export interface ConnectionOwner {
  onIdle(connection: Connection): void;
  onClosed(connection: Connection): void;
}

interface ActiveRequest {
  head: string;
  body: Buffer;
  listener: RequestListener;
  parser: ResponseParser;
  /** The body waits for `100 Continue`, and no byte of it has been written. */
  isWithheld: boolean;
  /** The socket has been given all of the request. */
  isWritten: boolean;
}

/** A larger body is written in chunks, so that its progress can be reported. */
const CHUNK_BYTES = 64 * 1024;
const TCP_KEEP_ALIVE_MS = 1000;
const NO_BODY = Buffer.alloc(0);

export class Connection {
  /** The host has accepted the TCP connection. The TLS handshake may still be running. */
  isAccepted = false;

  readonly socket: Socket;
  #isConnected = false;
  #isClosed = false;
  #active: ActiveRequest | undefined;

  /** Throws for a certificate or key that cannot be used. Without an owner, it closes after one response. */
  constructor(
    { hostname: host, port, isSecure }: Endpoint,
    readonly tls: ClientTls | undefined,
    private readonly owner?: ConnectionOwner,
  ) {
    const options = { host, port, lookup: resolver.lookup };
    const servername = isIP(host) === 0 ? host : undefined;
    const socket = (this.socket = isSecure ? connectTls({ ...options, servername }, tls) : connect(options));
    socket.once('lookup', () => this.#active?.listener.onStep('connecting'));
    socket.once('connect', () => {
      socket.setNoDelay(true);
      this.isAccepted = true;
      this.#active?.listener.onStep('connecting');
    });
    socket.once(isSecure ? 'secureConnect' : 'connect', () => {
      this.#isConnected = true;
      this.#write('connected');
    });
    socket.on('data', (bytes: Buffer) => this.#onData(bytes));
    socket.on('end', () => this.#onEnd());
    socket.on('error', (error) => this.close(error));
    socket.on('close', () => this.close());
  }

  /** A withheld body is written only after the listener's `onContinue`. */
  send(head: string, body: Buffer | undefined, listener: RequestListener, isWithheld = false): void {
    const parser = new ResponseParser(listener);
    this.#active = { head, body: body ?? NO_BODY, listener, parser, isWithheld, isWritten: false };
    if (!this.#isConnected) return listener.onStep('connecting');
    this.socket.ref();
    this.#write('reused');
  }

  /** A request in progress fails with the error. */
  close(error?: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const active = this.#active;
    this.#active = undefined;
    this.socket.destroy();
    active?.listener.onError(error ?? new Error('socket hang up'));
    this.owner?.onClosed(this);
  }

  #write(step: 'connected' | 'reused'): void {
    this.#active?.listener.onStep(step);
    // The listener may have closed the connection.
    const active = this.#active;
    if (active === undefined) return;
    const { head, body } = active;
    if (active.isWithheld) return void this.socket.write(head, 'latin1');
    const bodyBytes = Math.min(body.length, CHUNK_BYTES);
    const first = Buffer.allocUnsafe(head.length + bodyBytes);
    first.write(head, 'latin1');
    body.copy(first, head.length, 0, bodyBytes);
    this.#writeChunk(active, first, bodyBytes);
  }

  /** `end`: the offset in the body at which the chunk ends. */
  #writeChunk(active: ActiveRequest, chunk: Buffer, end: number): void {
    const { body, listener } = active;
    active.isWritten = end >= body.length;
    this.socket.write(chunk, (error) => {
      if (error || this.#active !== active || body.length === 0) return;
      listener.onStep('sent');
      if (!active.isWritten) this.#writeChunk(active, body.subarray(end, end + CHUNK_BYTES), end + CHUNK_BYTES);
    });
  }

  #onData(bytes: Buffer): void {
    // Some proxies send 408 on an idle connection before they close it.
    if (this.#active === undefined) return this.close();
    try {
      this.#active.parser.push(bytes);
    } catch (error) {
      if (!(error instanceof MalformedResponse)) throw error;
      return this.close(error);
    }
    this.#releaseIfWanted();
    this.#finishIfComplete();
  }

  #releaseIfWanted(): void {
    const active = this.#active;
    if (!active?.isWithheld || !active.parser.wantsBody) return;
    active.isWithheld = false;
    this.#writeChunk(active, active.body.subarray(0, CHUNK_BYTES), CHUNK_BYTES);
  }

  #onEnd(): void {
    // During the handshake, the socket follows this event with an error that says more.
    if (!this.#isConnected) return;
    this.#active?.parser.end();
    this.#finishIfComplete();
    this.close();
  }

  #finishIfComplete(): void {
    const active = this.#active;
    if (!active?.parser.isComplete) return;
    this.#active = undefined;
    active.listener.onComplete();
    // A server that has responded early would take the next request for the rest of this body.
    if (this.owner === undefined || !active.parser.keepAlive || !active.isWritten) return this.close();
    this.socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    this.socket.unref();
    this.owner.onIdle(this);
  }
}
