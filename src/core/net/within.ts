// Bounds the wait for a lookup or a read that cannot be cancelled.

/** Undefined when the time runs out or the signal is aborted first. The promise must not reject. */
export function within<T>(timeoutMs: number, promise: Promise<T>, signal?: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve) => {
    const finish = (value?: T): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', giveUp);
      resolve(value);
    };
    const giveUp = (): void => finish();
    const timer = setTimeout(giveUp, signal?.aborted ? 0 : Math.max(0, timeoutMs));
    signal?.addEventListener('abort', giveUp);
    void promise.then(finish);
  });
}
