import { getEventListeners } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import { settledWithin } from '../../../../src/core/base/pause.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';

afterEach(() => void vi.useRealTimers());

test.each([
  { first: 'result', expected: 'value' },
  { first: 'error', expected: 'failed' },
  { first: 'timeout', expected: undefined },
  { first: 'abort', expected: undefined },
] as const)('a bounded wait that ends by $first leaves no timer and no listener', async ({ first, expected }) => {
  vi.useFakeTimers();
  const stop = new AbortController();
  const work = new Promise<string>((resolve, reject) => {
    if (first === 'result') resolve('value');
    if (first === 'error') reject(new Error('failed'));
  });
  const waiting = settledWithin(systemClock, 100, work, stop.signal).catch((error: Error) => error.message);
  if (first === 'abort') stop.abort();
  await vi.advanceTimersByTimeAsync(first === 'timeout' ? 100 : 0);
  expect(await waiting).toBe(expected);
  expect([vi.getTimerCount(), getEventListeners(stop.signal, 'abort').length]).toEqual([0, 0]);
});
