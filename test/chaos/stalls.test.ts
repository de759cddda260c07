// Which time without a commit counts as a stall of a healthy cluster?
import { devNull } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LoopLag } from '../../src/lab/chaos/loop-lag.js';
import { Recorder } from '../../src/lab/chaos/recorder.js';
import { Stalls } from '../../src/lab/chaos/stalls.js';

test.each<[string, string[], number, string]>([
  ['nothing', [], 900, 'a'],
  ['one sequencer and one node', ['a', 'r1'], 900, 'b'],
  ['a node, and the link of one sequencer to another node', ['r1', 'a/r2'], 900, 'b'],
  ['two nodes of three', ['r1', 'r2'], 300, 'a'],
  ['every sequencer', ['a', 'b'], 300, 'a'],
])('stalls: %s under a fault until 600, a commit at 1000', (_what, struck, ms, able) => {
  const stalls = new Stalls(['a', 'b'], ['r1', 'r2', 'r3']);
  const ended = [0, 300, 600, 900, 1000].flatMap(
    (now) => stalls.sample(now, now < 1000 ? 0 : now, (part) => now >= 600 || !struck.includes(part)) ?? [],
  );
  expect(ended).toEqual([{ ms, able }]);
});

test.each([
  [1000, 'follower: behind'],
  [300, 'promoting'],
  [50, 'leader'],
])('stalls: the longest state of the last %d ms → %s', async (ms, state) => {
  const record = Recorder.open(devNull, () => {});
  const now = vi.spyOn(record, 'now');
  const reports = { 0: 'follower: behind', 400: 'follower: behind', 750: 'promoting', 950: 'leader' };
  for (const [at, text] of Object.entries(reports)) {
    now.mockReturnValue(Number(at));
    record.reported('a', text);
  }
  now.mockReturnValue(1000);
  expect([record.longestState('a', ms), record.longestState('b', ms)]).toEqual([state, undefined]);
  await record.close();
});

test.each([
  [Infinity, 500],
  [240, 200],
  [40, 0],
])('stalls: the proxies were blocked from 20 to 520 ms, and the last %d ms end at 560 → %d', (periodMs, slowMs) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => {
    now.mockRestore();
    vi.useRealTimers();
  });
  const lag = new LoopLag(100);
  for (const at of [20, 520, 540, 560]) {
    now.mockReturnValue(at);
    vi.advanceTimersToNextTimer();
  }
  expect(lag.slowMs(periodMs)).toBe(slowMs);
});
