// The machine's clock: a wait ends at the very moment that was asked for.
import { expect, onTestFinished, test, vi } from 'vitest';
import { Deadline } from '../../../../src/cli/command/deadline.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';

test.each([0, 0.3, 1.5, 6.2])('clock: a moment %f ms ahead → called back once, not before it', async (ms) => {
  const time = systemClock.now() + ms;
  let calls = 0;
  const at = await new Promise<number>((resolve) =>
    systemClock.at!(time, () => {
      calls++;
      resolve(systemClock.now());
    }),
  );
  expect(at).toBeGreaterThanOrEqual(time);
  expect(calls).toBe(1);
});

test.each([0, 1.5, 6.2])('clock: a moment %f ms ahead, given up at once → not called back', async (ms) => {
  let calls = 0;
  systemClock.at!(systemClock.now() + ms, () => calls++)();
  await new Promise<void>((resolve) => systemClock.at!(systemClock.now() + ms + 1, resolve));
  expect(calls).toBe(0);
});

test.each([25, 30, 365])('clock: a wait and a --timeout of %d days → they end then, and not before', (days) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const ms = days * 86_400_000;
  const deadline = new Deadline(() => 0);
  const kept = vi.fn();
  const dropped = vi.fn();
  deadline.limit(ms);
  systemClock.after(ms, kept);
  const cancel = systemClock.after(ms, dropped);
  const ended = () => [deadline.signal.aborted, kept.mock.calls.length, dropped.mock.calls.length];
  vi.advanceTimersByTime(ms - 1);
  expect(ended()).toEqual([false, 0, 0]);
  cancel();
  vi.advanceTimersByTime(1);
  expect(ended()).toEqual([true, 1, 0]);
});
