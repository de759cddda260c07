// How a test waits for something that must happen.
import { setTimeout as delay } from 'node:timers/promises';
import { StagingError } from './staging.js';

/**
 * A busy machine may be ten times slower than an idle one, so only a standstill reaches this timeout. bench/ measures
 * how fast things are.
 */
export const STANDSTILL_MS = 120_000;
const MIN_INTERVAL_MS = 5;
const MAX_INTERVAL_MS = 50;

type Pending = undefined | null | false;
type Probe<T> = () => T | Pending | Promise<T | Pending>;

/** Polls until the probe returns a value. Returns undefined at the timeout, for something that need not happen. */
export async function soon<T>(timeoutMs: number, probe: Probe<T>): Promise<T | undefined> {
  const startedAt = performance.now();
  for (;;) {
    const found = await probe();
    if (found !== undefined && found !== null && found !== false) return found;
    const waitedMs = performance.now() - startedAt;
    if (waitedMs > timeoutMs) return undefined;
    // A long wait polls less often, which leaves the CPU to the processes under test.
    await delay(Math.min(MAX_INTERVAL_MS, MIN_INTERVAL_MS + waitedMs / 50));
  }
}

/** Polls until the probe returns a value. An error of the probe fails the test immediately. */
export async function until<T>(what: string, probe: Probe<T>, timeoutMs = STANDSTILL_MS): Promise<T> {
  const found = await soon(timeoutMs, probe);
  if (found === undefined) throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`);
  return found;
}

/** Repeats assertions until they pass. At the timeout, the test fails with their last error. */
export async function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  let lastError: unknown;
  const passed = await soon(STANDSTILL_MS, async () => {
    try {
      return { value: await check() };
    } catch (error) {
      if (error instanceof StagingError) throw error;
      lastError = error;
      return undefined;
    }
  });
  if (passed === undefined) throw lastError;
  return passed.value;
}
