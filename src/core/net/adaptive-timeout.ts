// A time limit that doubles when it was missed, so that a slow line locks nobody out. It is back at its least value as
// soon as the line is quick again.
import { originOf } from './http-request.js';

const MOST_STRETCH = 4;

export class AdaptiveTimeout {
  #ms: number;

  constructor(private readonly leastMs: number) {
    this.#ms = leastMs;
  }

  get ms(): number {
    return this.#ms;
  }

  /** `limitMs`: the value with which that attempt began. Attempts that miss together double the limit once. */
  missed(limitMs: number): void {
    this.#ms = Math.max(this.#ms, Math.min(2 * limitMs, MOST_STRETCH * this.leastMs));
  }

  answeredAfter(ms: number): void {
    if (ms < this.leastMs) this.#ms = this.leastMs;
  }
}

/** One limit for each origin: the lanes of one process are behind the same line. */
export function timeoutsByOrigin(leastMs: number): (url: string) => AdaptiveTimeout {
  const limits = new Map<string, AdaptiveTimeout>();
  return (url) => {
    const origin = originOf(url);
    return limits.getOrInsertComputed(origin, () => new AdaptiveTimeout(leastMs));
  };
}
