// The one way to wait for a while. It uses the clock of the port, so that the simulator decides how long it takes.
import type { Clock } from '../ports/ports.js';

/**
 * Resolves after `ms`, or as soon as one of the signals is aborted. It never rejects: the caller checks the signals.
 */
export function pause(clock: Clock, ms: number, ...signals: (AbortSignal | undefined)[]): Promise<void> {
  return new Promise((resolve) => {
    if (signals.some((signal) => signal?.aborted)) return resolve();
    const done = (): void => {
      cancel();
      for (const signal of signals) signal?.removeEventListener('abort', done);
      resolve();
    };
    const cancel = clock.after(ms, done);
    for (const signal of signals) signal?.addEventListener('abort', done, { once: true });
  });
}

/**
 * The outcome of `work`, or undefined if it has none after `ms` or when `signal` is aborted. The work is not cancelled.
 */
export function settledWithin<T>(
  clock: Clock,
  ms: number,
  work: Promise<T>,
  signal?: AbortSignal,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve(undefined);
    };
    const cancel = clock.after(signal?.aborted ? 0 : ms, end);
    signal?.addEventListener('abort', end);
    void work.then(resolve, reject).then(end);
  });
}

/** Somebody who waits, and may be interrupted. */
export interface Waiter {
  clock: Clock;
  signal?: AbortSignal | undefined;
}

/** As `pause`, but it rejects with the signal's reason. */
export async function sleep({ clock, signal }: Waiter, ms: number): Promise<void> {
  await pause(clock, ms, signal);
  signal?.throwIfAborted();
}

/**
 * Calls `look` until it returns a result, with `everyMs` between two calls. Undefined: a call that ended at `endAt` or
 * later had none. It looks at least once.
 */
export async function poll<Result>(
  waiter: Waiter,
  { everyMs, endAt }: { everyMs: number; endAt: number },
  look: () => Promise<Result | undefined>,
): Promise<Result | undefined> {
  for (;;) {
    const result = await look();
    if (result !== undefined || waiter.clock.now() >= endAt) return result;
    await sleep(waiter, everyMs);
  }
}

/** Resolves as soon as `signal` is aborted. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
