import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { IoProcess, NoResponse } from '../../../../src/adapters/isolation/io-process.js';
import { OptionalParts } from '../../../../src/adapters/isolation/optional-parts.js';
import { TICK_MS } from '../../../../src/adapters/isolation/part-health.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.restoreAllMocks().useRealTimers());

function observedParts() {
  const parts = new OptionalParts();
  const facts: { degradedParts?: string } = {};
  parts.report(facts);
  return { parts, facts };
}

test.each([
  ['127.0.0.1', [{ address: '127.0.0.1', family: 4 }], undefined],
  ['::1', [{ address: '::1', family: 6 }], undefined],
  ['r1.test', undefined, 'the DNS lookup of r1.test gets no response'],
])('the I/O process is silent, and %s is looked up → %j, and status says: %s', async (host, addresses, degraded) => {
  vi.spyOn(IoProcess.prototype, 'call').mockReturnValue(new Promise(() => undefined));
  const { parts, facts } = observedParts();
  let found: unknown;
  void parts.lookUp(host).then((result) => (found = result));
  await vi.advanceTimersByTimeAsync(10 * TICK_MS);
  expect([found, facts.degradedParts]).toEqual([addresses, degraded]);
});

test.each([
  [new NoResponse('its I/O process ended with SIGKILL'), 'the log fails (its I/O process ended with SIGKILL)'],
  [Object.assign(new Error('no space left'), { code: 'ENOSPC' }), 'the log fails (ENOSPC)'],
  [null, undefined],
])('a write to the log ends with %s → status says: %s', (error, degraded) => {
  const { parts, facts } = observedParts();
  parts.logOutput.beginWrite()(error);
  vi.advanceTimersByTime(TICK_MS);
  expect(facts.degradedParts).toBe(degraded);
});
