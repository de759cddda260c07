// Reads request bodies within two bounds: one per request, one for all requests of a lane together (shares.ts). The
// second bound keeps many slow or large callers from filling the memory. A request beyond it is answered 503 at once.
// Only bytes that have arrived count: else a few callers who announce large bodies, and send nothing, would lock all
// others out.
import type { IncomingMessage } from 'node:http';
import { HttpError, malformed, unavailable } from '../../../core/routing/envelope.js';
import type { HttpLimits } from './limits.js';
import type { TimeSlicer } from './time-slicer.js';
import { Shares } from './shares.js';

/** A request whose body is still to be read, or a body that has arrived. */
export type BodySource = IncomingMessage | Buffer;

export interface BodyLane {
  lane: string;
  limits: Pick<HttpLimits, 'maxBodyBytes' | 'maxHeldBytes'>;
}

/** What the refusals say about each kind of body. */
const WORDS = {
  submissions: { held: 'a request is held in memory until it is committed', less: 'send fewer items per request' },
  queries: { held: 'a query is held in memory until it is answered', less: 'send a smaller query' },
  cursors: { held: 'the cursors of a feed are held in memory', less: 'divide the lanes among several patterns' },
};
/** A chunk costs far more memory and time than its bytes, and a caller may send each byte as a chunk of its own. */
const CHUNKS_AT_ONCE = 1024;

export class BodyReader {
  readonly #shares = new Shares();

  /** `pace`: many bodies may be complete at one moment, and are then used one after the other. */
  constructor(
    private readonly pace?: TimeSlicer,
    private readonly kind: keyof typeof WORDS = 'submissions',
  ) {}

  get heldBytes(): number {
    return this.#shares.total;
  }

  /** Reads the body unless it has arrived, calls `use` with it, and releases the memory afterwards. */
  async hold<T>(source: BodySource, to: BodyLane, use: (body: Buffer) => Promise<T>): Promise<T> {
    const { maxBodyBytes } = to.limits;
    const declared = Buffer.isBuffer(source) ? source.length : declaredLengthOf(source);
    if (declared !== undefined && declared > maxBodyBytes) throw this.tooLarge(maxBodyBytes);
    this.#needRoom(to, declared ?? 0);
    let mine = 0;
    try {
      let body: Buffer;
      if (Buffer.isBuffer(source)) {
        body = source;
        mine = body.length;
        this.#shares.add(to.lane, mine);
      } else {
        if (this.pace) paceChunks(source, this.pace);
        body = await arrived(source, (bytes) => {
          if (mine + bytes > maxBodyBytes) throw this.tooLarge(maxBodyBytes);
          this.#needRoom(to, bytes);
          this.#shares.add(to.lane, bytes);
          mine += bytes;
        });
      }
      const turn = this.pace?.turn();
      if (turn !== undefined) await turn;
      return await use(exactly(body, declared ?? mine));
    } finally {
      this.#shares.add(to.lane, -mine);
    }
  }

  #needRoom({ lane, limits }: BodyLane, bytes: number): void {
    if (this.#shares.hasRoom(lane, bytes, limits.maxHeldBytes)) return;
    throw unavailable(
      'BUSY',
      `too many ${this.kind} are waiting`,
      'the bodies of pending requests have filled the memory that this process allows for the lane (' +
        `${limits.maxHeldBytes} bytes)`,
    );
  }

  tooLarge(limit: number): HttpError {
    return new HttpError({
      status: 413,
      code: 'BODY_TOO_LARGE',
      message: `the body is larger than ${limit} bytes`,
      why: WORDS[this.kind].held,
      next: [WORDS[this.kind].less],
      retryable: false,
      facts: { limit },
    });
  }
}

function declaredLengthOf({ headers }: IncomingMessage): number | undefined {
  const length = headers['content-length'];
  // NaN must not reach the sum of held bytes: the bound would never apply again.
  if (length !== undefined && !/^\d{1,15}$/.test(length))
    throw malformed('Content-Length is not a number', 'a number in decimal digits is needed');
  return length === undefined ? undefined : Number(length);
}

/** Lets a body of many small chunks take turns with other work. It starts the reading of that body. */
export function paceChunks(request: IncomingMessage, pace: TimeSlicer): void {
  if (request.headers['transfer-encoding'] === undefined) return;
  let chunks = 0;
  request.on('data', () => {
    const turn = ++chunks % CHUNKS_AT_ONCE === 0 ? pace.turn() : undefined;
    if (turn === undefined) return;
    request.pause();
    void turn.then(() => request.resume());
  });
}

/**
 * The whole body. `count` gets the size of each chunk, and throws to refuse it. Then the rest is read and dropped, so
 * that the refusal reaches a caller who is still sending.
 */
function arrived(request: IncomingMessage, count: (bytes: number) => void): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let merged = 0;
    const keep = (chunk: Buffer): void => {
      try {
        count(chunk.length);
        chunks.push(chunk);
        if (chunks.length - merged === CHUNKS_AT_ONCE) merged = chunks.push(joined(chunks.splice(merged)));
      } catch (error) {
        fail(error as Error);
      }
    };
    const fail = (error: Error): void => {
      request.off('data', keep);
      chunks.length = 0;
      reject(error);
    };
    request.on('data', keep);
    request.on('end', () => resolve(joined(chunks.splice(0))));
    request.once('error', fail);
    request.once('close', () => {
      if (!request.readableEnded) fail(new Error('the connection was closed'));
    });
  });
}

function joined(chunks: Buffer[]): Buffer {
  return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
}

function exactly(body: Buffer, declared: number): Buffer {
  if (body.length !== declared) throw malformed('the body ended early', `${body.length} of ${declared} bytes arrived`);
  return body;
}
