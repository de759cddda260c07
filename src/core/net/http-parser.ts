// Reads one response with http-parser-js. That library tolerates invalid lengths and does not bound every line, so
// this wrapper adds both checks. Otherwise the remainder of a response could pass for the response to the next request.
import { HTTPParser, type OnHeadersCompleteParser } from 'http-parser-js';

export interface ResponseHead {
  status: number;
  /** Names are in lower case. The values of a repeated header are joined with commas. */
  headers: Record<string, string | undefined>;
}

export interface ResponseListener {
  onContinue(): void;
  onHead(head: ResponseHead): void;
  onBody(chunk: Buffer): void;
}

export class MalformedResponse extends Error {
  constructor(problem: string) {
    super(`the response is not valid HTTP (${problem})`);
  }
}

/** With the fields that the library's types leave out. */
type Parser = InstanceType<typeof HTTPParser> & { offset: number; end: number; body_bytes: number | null };

/** Bounds the headers, interim responses and trailers between two parts of the body. */
const MAX_METADATA_BYTES = 64 * 1024;
/** What the handler of a head returns to the library. */
const READ_BODY = 0;
const SKIP_BODY = 1;

// The default, ASCII, would turn some bytes into line breaks.
HTTPParser.encoding = 'latin1';

export class ResponseParser {
  isComplete = false;
  /** Whether the connection can carry another request once this response is complete. */
  keepAlive = false;
  /** `100 Continue` has arrived, and no final response behind it. */
  wantsBody = false;
  readonly #parser = new HTTPParser(HTTPParser.RESPONSE) as Parser;
  #hasHead = false;
  #metadataBytes = 0;

  constructor(private readonly listener: ResponseListener) {
    this.#parser[HTTPParser.kOnHeadersComplete] = (info) => this.#onHead(info);
    this.#parser[HTTPParser.kOnBody] = (chunk, _offset, length) => this.#onBody(chunk, length);
    this.#parser[HTTPParser.kOnMessageComplete] = () => this.#onMessageEnd();
  }

  /** Throws MalformedResponse. */
  push(bytes: Buffer): void {
    this.#metadataBytes += bytes.length;
    const result: number | NodeJS.ErrnoException = this.#parser.execute(bytes);
    if (this.isComplete) return;
    if (typeof result !== 'number') throw new MalformedResponse(result.code ?? result.message);
    if (this.#metadataBytes > MAX_METADATA_BYTES) throw new MalformedResponse('oversized headers');
  }

  /** The server has closed the connection, which completes a response that has no length. */
  end(): void {
    this.#parser.finish();
  }

  #onHead({ statusCode: status, headers: list, shouldKeepAlive }: Parameters<OnHeadersCompleteParser>[0]): number {
    if (this.isComplete) return SKIP_BODY;
    if (status === 100) {
      this.wantsBody = true;
      this.listener.onContinue();
    }
    if (status < 200) return SKIP_BODY;
    this.wantsBody = false;
    const headers = indexHeaders(list);
    if (!/^\d{1,15}$/.test(headers['content-length'] ?? '0')) throw new MalformedResponse('invalid Content-Length');
    const hasBody = status !== 204 && status !== 304;
    const coding = headers['transfer-encoding'];
    if (hasBody && coding !== undefined && !/^(chunked|identity)$/i.test(coding))
      throw new MalformedResponse('unsupported Transfer-Encoding');
    // The coding overrides the length, and the next response cannot be trusted (RFC 9112, section 6.3).
    const isAmbiguous = coding !== undefined && 'content-length' in headers;
    if (isAmbiguous) delete headers['content-length'];
    this.#hasHead = true;
    this.keepAlive = shouldKeepAlive && !isAmbiguous;
    this.listener.onHead({ status, headers });
    return hasBody ? READ_BODY : SKIP_BODY;
  }

  #onBody(chunk: Buffer, length: number): void {
    // The library would step backwards, possibly forever.
    if (length < 0) throw new MalformedResponse('invalid chunk size');
    this.#metadataBytes = 0;
    this.listener.onBody(chunk);
  }

  #onMessageEnd(): void {
    if (!this.#hasHead || this.isComplete) return;
    const { offset, end, body_bytes: lastChunkSize } = this.#parser;
    if (Number.isNaN(lastChunkSize)) throw new MalformedResponse('invalid chunk size');
    if (offset < end) this.keepAlive = false;
    this.isComplete = true;
  }
}

/** Names and values alternate in the list. */
function indexHeaders(list: readonly string[]): ResponseHead['headers'] {
  const headers: ResponseHead['headers'] = {};
  for (let index = 0; index < list.length; index += 2) {
    const name = list[index]!.toLowerCase();
    const earlier = headers[name];
    headers[name] = typeof earlier === 'string' ? `${earlier}, ${list[index + 1]}` : list[index + 1];
  }
  return headers;
}
