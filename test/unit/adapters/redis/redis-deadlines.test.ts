// The deadlines of a Redis connection, in virtual time.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Deadlines } from '../../../../src/adapters/redis/deadline.js';

/** Time that has passed without any timer running. */
let stalledMs: number;
let deadlines: Deadlines;

beforeEach(() => {
  stalledMs = 0;
  vi.useFakeTimers({ now: 0, toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'Date'] });
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + stalledMs);
  deadlines = new Deadlines();
});
afterEach(() => {
  // In the other order, restoring a spy on setTimeout would put the fake one back for later files.
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** The fake clock runs an immediate that a timer has set one millisecond later. */
const near = (ms: number): unknown => expect.toSatisfy((at: number) => at >= ms && at <= ms + 2);

test('deadlines: added in any order, some cancelled → each of the others is due once, at its time', () => {
  const due: [number, number][] = [];
  const cancels = [300, 50, 100, 20, 100, 2 ** 32].map((ms) => deadlines.after(ms, () => due.push([ms, Date.now()])));
  cancels[1]!();
  cancels[3]!();
  vi.runAllTimers();
  expect(due).toEqual([100, 100, 300, 2 ** 32].map((ms) => [ms, near(ms)]));
});

test('deadlines: a thousand calls that are answered in time → a timer for each timeout period, and none is due', () => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const due = vi.fn();
  for (let call = 0; call < 1000; call += 1) {
    const cancel = deadlines.after(100, due);
    vi.advanceTimersByTime(1);
    cancel();
  }
  vi.runAllTimers();
  expect(due).not.toHaveBeenCalled();
  expect(timers.mock.calls.length).toBeLessThanOrEqual(11);
  timers.mockRestore();
});

test.each([
  [4, 100],
  [30, 130],
  [500, 200],
])('deadlines: the process stalls for %d ms of a 100 ms limit → due after %d ms of running', (stallMs, dueMs) => {
  const due: number[] = [];
  deadlines.after(100, () => due.push(Date.now()));
  stalledMs = stallMs;
  vi.runAllTimers();
  expect(due).toEqual([near(dueMs)]);
});

test('deadlines: the answer is read in the turn of the timer → not due', () => {
  const due = vi.fn();
  const cancel = deadlines.after(100, due);
  setTimeout(cancel, 100);
  vi.runAllTimers();
  expect(due).not.toHaveBeenCalled();
});

test('deadlines: bytes arrive during two periods → the silence is due after the third', () => {
  const due: number[] = [];
  deadlines.afterSilence(
    100,
    () => Math.min(Date.now(), 150),
    () => due.push(Date.now()),
  );
  vi.runAllTimers();
  expect(due).toEqual([expect.toSatisfy((at: number) => at >= 300 && at <= 306)]);
});
