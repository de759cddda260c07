// Reads a response of any length, such as a block feed, on a connection of its own and at the pace of its reader.
import { Connection, type ClientTls, type RequestListener } from './http-connection.js';
import type { ResponseHead } from './http-parser.js';
import { endpointOf, formatHead, type HttpRequest } from './http-request.js';
import { resolver } from './resolver.js';

export interface StreamRequest extends Pick<HttpRequest, 'path' | 'method' | 'body' | 'headers' | 'token' | 'gateway'> {
  url: string;
  tls?: ClientTls;
  /** The longest wait for the server. The time that the reader spends between two reads does not count. */
  idleMs: number;
  signal: AbortSignal;
}

/** `open` and `read` reject with an Error that says what happened. The reader must call `close`. */
export class HttpStream {
  #connection: Connection | undefined;
  #head: ResponseHead | undefined;
  readonly #chunks: Buffer[] = [];
  #isComplete = false;
  #error: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(private readonly request: StreamRequest) {}

  async open(): Promise<ResponseHead> {
    const { url, tls, signal } = this.request;
    signal.throwIfAborted();
    const endpoint = endpointOf(url);
    if (typeof endpoint === 'string') throw new Error(endpoint);
    const head = formatHead(endpoint, this.request, false);
    this.#connection = new Connection(endpoint, tls);
    signal.addEventListener('abort', this.close, { once: true });
    this.#connection.send(head, this.request.body, this.#listen(endpoint.hostname));
    while (this.#head === undefined) await this.#awaitProgress();
    this.request.gateway?.recordResponse(endpoint.host, this.#head);
    return this.#head;
  }

  /** The next part of the body, or undefined at its end. What arrived before a failure is returned first. */
  async read(): Promise<Buffer | undefined> {
    while (this.#chunks.length === 0 && !this.#isComplete) await this.#awaitProgress();
    const chunks = this.#chunks.splice(0);
    return chunks.length > 1 ? Buffer.concat(chunks) : chunks[0];
  }

  readonly close = (): void => {
    this.request.signal.removeEventListener('abort', this.close);
    this.#connection?.close(new Error('cancelled by the caller'));
  };

  #listen(hostname: string): RequestListener {
    return {
      onStep: () => this.#wake?.(),
      onContinue: () => undefined,
      onHead: (head) => {
        this.#head = head;
        this.#wake?.();
      },
      onBody: (chunk) => {
        this.#chunks.push(chunk);
        if (this.#wake) this.#wake();
        else this.#connection!.socket.pause();
      },
      onComplete: () => {
        this.#isComplete = true;
        this.#wake?.();
      },
      onError: (error) => {
        const cause = error.message || String(error.code);
        const dnsProblem = this.#head ? undefined : resolver.problem(hostname);
        this.#error = new Error(dnsProblem === undefined ? cause : `DNS: ${dnsProblem} (${cause})`, { cause: error });
        this.#wake?.();
      },
    };
  }

  async #awaitProgress(): Promise<void> {
    if (this.#error) throw this.#error;
    const { idleMs } = this.request;
    const connection = this.#connection!;
    const timer = setTimeout(() => connection.close(new Error(`no data received for ${idleMs} ms`)), idleMs);
    connection.socket.resume();
    await new Promise<void>((resolve) => (this.#wake = resolve));
    this.#wake = undefined;
    clearTimeout(timer);
  }
}
