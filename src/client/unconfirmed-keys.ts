// Remembers the keys of calls that failed after they may have added items. A program that repeats such a call without
// `firstSentAt` then still states its age, so that a forgotten key is not added twice.
import { SeqError } from '../core/errors/errors.js';
import type { Attempt } from '../core/submit/attempts.js';
import type { Outgoing } from '../core/submit/call.js';

/** The oldest keys go first. */
const MAX_KEYS = 100_000;

export class UnconfirmedKeys {
  /** Key → when its first call was made, in ms since 1970. */
  readonly #sentAt = new Map<string, number>();

  /** The earlier attempt that may have committed some of these items. */
  attemptsOf(items: readonly Outgoing[]): Attempt[] | undefined {
    if (this.#sentAt.size === 0) return undefined;
    let attempt: Attempt | undefined;
    for (const { key, number } of items) {
      const sentAt = this.#sentAt.get(key);
      if (sentAt !== undefined)
        attempt = { lastItem: number, sentAtWallMs: Math.min(sentAt, attempt?.sentAtWallMs ?? Infinity) };
    }
    return attempt && [attempt];
  }

  recordFailure(items: readonly Outgoing[], error: unknown, sentAtWallMs: number): void {
    if (!(error instanceof SeqError)) return;
    // The program is told to look for the items, and must then be able to submit the missing ones.
    if (error.code === 'OUTCOME_UNKNOWN' && !error.retryable) return this.forget(items);
    if (error.changed === 'nothing') return;
    for (const { key } of items) if (!this.#sentAt.has(key)) this.#sentAt.set(key, sentAtWallMs);
    for (const key of this.#sentAt.keys()) {
      if (this.#sentAt.size <= MAX_KEYS) break;
      this.#sentAt.delete(key);
    }
  }

  forget(items: readonly Outgoing[]): void {
    if (this.#sentAt.size > 0) for (const { key } of items) this.#sentAt.delete(key);
  }
}
