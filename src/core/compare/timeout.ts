import type { Clock } from '../ports/ports.js';

/** A signal that aborts with the caller's, or after `timeoutMs` on the clock. Disposal cancels the timer. */
export function withTimeout(
  timeoutMs: number,
  { clock, signal }: { clock: Clock; signal?: AbortSignal | undefined },
): Disposable & { signal: AbortSignal } {
  const expiry = new AbortController();
  return {
    signal: signal ? AbortSignal.any([signal, expiry.signal]) : expiry.signal,
    [Symbol.dispose]: clock.after(timeoutMs, () => expiry.abort()),
  };
}
