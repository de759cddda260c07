// Reads request bodies within two bounds: one per request, one for all requests of a lane together (shares.ts). The
// second bound keeps many slow or large callers from filling the memory. A request beyond it is answered 503 at once.
// Only bytes that have arrived count: else a few callers who announce large bodies, and send nothing, would lock all
// others out.
import type { IncomingMessage } from 'node:http';
import { HttpError, malformed, unavailable } from './envelope.js';
import type { HttpLimits } from './limits.js';
import type { Pace } from './pace.js';
import { Shares } from './shares.js';

export interface BodyLane {
  lane: string;
  limits: Pick<HttpLimits, 'maxBodyBytes' | 'maxHeldBytes'>;
}

export class BodyReader {
  readonly #shares = new Shares();

  /** `pace`: many bodies may be complete at one moment, and are then used one after the other. */
  constructor(private readonly pace?: Pace) {}

  get heldBytes(): number {
    return this.#shares.total;
  }

  /** Reads the body, calls `use` with it, and releases the memory afterwards. */
  async hold<T>(request: IncomingMessage, to: BodyLane, use: (body: Buffer) => Promise<T>): Promise<T> {
    const { maxBodyBytes } = to.limits;
    const length = request.headers['content-length'];
    // NaN must not reach the sum of held bytes: the bound would never apply again.
    if (length !== undefined && !/^\d{1,15}$/.test(length))
      throw malformed('Content-Length is not a number', 'decimal digits are needed');
    const declared = length === undefined ? undefined : Number(length);
    if (declared !== undefined && declared > maxBodyBytes) throw tooLarge(maxBodyBytes);
    this.#needRoom(to, declared ?? 0);
    let mine = 0;
    try {
      const body = await arrived(request, (bytes) => {
        if (mine + bytes > maxBodyBytes) throw tooLarge(maxBodyBytes);
        this.#needRoom(to, bytes);
        this.#shares.add(to.lane, bytes);
        mine += bytes;
      });
      await this.pace?.turn();
      return await use(exactly(body, declared ?? mine));
    } finally {
      this.#shares.add(to.lane, -mine);
    }
  }

  #needRoom({ lane, limits }: BodyLane, bytes: number): void {
    if (this.#shares.hasRoom(lane, bytes, limits.maxHeldBytes)) return;
    throw unavailable(
      'BUSY',
      'too many submissions are being held',
      `request bodies waiting for their commit fill this lane's share of memory, at most ${limits.maxHeldBytes} bytes`,
    );
  }
}

/**
 * The whole body. `count` gets the size of each chunk, and throws to refuse it. Then the rest is read and dropped, so
 * that the refusal reaches a caller who is still sending.
 */
function arrived(request: IncomingMessage, count: (bytes: number) => void): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const keep = (chunk: Buffer): void => {
      try {
        count(chunk.length);
        chunks.push(chunk);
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

function tooLarge(limit: number): HttpError {
  return new HttpError({
    status: 413,
    code: 'BODY_TOO_LARGE',
    message: `the body is larger than ${limit} bytes`,
    why: 'a request is held in memory until it is committed',
    next: ['send fewer items per request'],
    retryable: false,
    facts: { limit },
  });
}
