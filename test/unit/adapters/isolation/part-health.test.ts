// What the heartbeat says about a part, from the calls to it. A tick is half a second.
import { expect, test } from 'vitest';
import { PartHealth } from '../../../../src/adapters/isolation/part-health.js';

/** A number waits for that many ticks. `ok` and an error code end the oldest call. */
test.each<[string, (number | string)[], string | undefined, string | undefined]>([
  ['a prompt call', ['call', 1, 'ok'], undefined, undefined],
  ['a call without an end', ['call', 6], 'it', undefined],
  ['a slow call, and a prompt one after it', ['call', 3, 'ok', 'call', 'ok'], undefined, 'it is slow'],
  ['a slow call long ago', ['call', 3, 'ok', 20], undefined, undefined],
  ['a failure', ['call', 'EIO'], undefined, 'it fails (EIO)'],
  ['a failure, then a success', ['call', 'EIO', 'call', 'ok'], undefined, undefined],
  ['a timeout, then a rejection', ['call', 20, 'ETIMEDOUT', 'call', 'ETIMEDOUT'], 'it', undefined],
  ['a timeout, then a success', ['call', 20, 'ETIMEDOUT', 'call', 'ok'], undefined, undefined],
])('%s', (_, steps, unresponsiveParts, degradedParts) => {
  const health = new PartHealth();
  const calls: ReturnType<PartHealth['begin']>[] = [];
  for (const step of steps) {
    if (typeof step === 'number') for (let tick = 0; tick < step; tick++) health.tick();
    else if (step === 'call') calls.push(health.begin('it'));
    else calls.shift()!(step === 'ok' ? undefined : step);
  }
  expect(health.tick()).toEqual({ unresponsiveParts, degradedParts });
});

test('a silent part that has a fallback is only degraded', () => {
  const health = new PartHealth();
  health.begin('it', { hasFallback: true });
  for (let tick = 0; tick < 10; tick++) health.tick();
  expect(health.tick()).toEqual({ unresponsiveParts: undefined, degradedParts: 'it gets no response' });
});
