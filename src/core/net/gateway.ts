// What one caller owes to the API gateways in front of the sequencers: its own headers on each request, and no request
// until a 429's Retry-After has passed. The transport applies both, so they hold for every kind of call.
import { SeqError } from '../errors/errors.js';
import type { Answered } from './http-answer.js';
import { parseRetryAfterMs } from './http-dates.js';

export const TOO_MANY_REQUESTS = 429;
/** One wrong header must not disable an address until the program restarts. */
const MAX_RETRY_AFTER_MS = 600_000;

/** Returns valid headers with lower-case names, or throws SeqError. */
export type HeaderSource = () => Readonly<Record<string, string>>;

export class Gateway {
  /** Why the latest request had no headers and was not sent. */
  headerError: SeqError | undefined;
  /** The hosts whose latest response was a 429 with Retry-After, and when that expires. */
  readonly #retryAt = new Map<string, number>();

  constructor(private readonly headers: HeaderSource | undefined) {}

  get hasHeaders(): boolean {
    return this.headers !== undefined;
  }

  readHeaders(): ReturnType<HeaderSource> | undefined {
    try {
      this.headerError = undefined;
      return this.headers?.();
    } catch (error) {
      if (error instanceof SeqError) this.headerError = error;
      throw error;
    }
  }

  recordResponse(host: string, { status, headers }: Pick<Answered, 'status' | 'headers'>): void {
    const waitMs = status === TOO_MANY_REQUESTS ? parseRetryAfterMs(headers) : 0;
    if (waitMs > 0) {
      const retryAt = performance.now() + Math.min(waitMs, MAX_RETRY_AFTER_MS);
      this.#retryAt.set(host, Math.max(retryAt, this.#retryAt.get(host) ?? 0));
    } else if (this.isRetryDue(host)) this.#retryAt.delete(host);
  }

  /** The 429 that stands in for a request to this host. Undefined: the request may be sent. */
  findRefusal(host: string): Answered | undefined {
    const leftMs = (this.#retryAt.get(host) ?? 0) - performance.now();
    if (leftMs <= 0) return undefined;
    const body = Buffer.from(`Retry-After: ${Math.ceil(leftMs / 1000)}`);
    return { outcome: 'answered', status: TOO_MANY_REQUESTS, headers: {}, body };
  }

  /** The host's latest response was a 429 with Retry-After. */
  isThrottling(host: string): boolean {
    return this.#retryAt.has(host);
  }

  /** The wait has just ended. The host may allow only one request now, which a status probe should not use up. */
  isRetryDue(host: string): boolean {
    return (this.#retryAt.get(host) ?? Infinity) <= performance.now();
  }
}
