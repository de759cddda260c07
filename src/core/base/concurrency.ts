// Bounds how much work is under way at once. p-map uses only promises, so it also runs in virtual time.
import pMap from 'p-map';

/** The results are in the order of `all`. The first failure rejects, and no further work is started. */
export function mapConcurrently<T, R>(
  all: readonly T[],
  concurrency: number,
  work: (one: T) => Promise<R>,
): Promise<R[]> {
  return pMap(all, (one) => work(one), { concurrency });
}
