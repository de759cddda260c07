// The replicas of a lane take their snapshots at different times, and none later than the interval.
import { expect, test } from 'vitest';
import { dueHeight, dueTimeMs } from '../../../../../src/core/lane/app-state/snapshot-schedule.js';

const HOUR = 3_600_000;
const THREE = [0, 1, 2].map((index) => ({ index, count: 3 }));

test.each([0, 17, 999, 123_456])('three replicas that all took one at %i → a third of the interval apart', (start) => {
  const ends = THREE.map((rank) => {
    let height = start;
    let timeMs = start * 1000;
    for (let step = 0; step < 3; step++) {
      const next = dueHeight(height, 900, rank);
      const nextMs = dueTimeMs({ lastMs: timeMs, nowMs: timeMs, everyMs: HOUR }, 'a', rank);
      for (const share of [(next - height) / 900, (nextMs - timeMs) / HOUR]) {
        expect(share).toBeGreaterThanOrEqual(step === 2 ? 1 : 0.5);
        expect(share).toBeLessThanOrEqual(1);
      }
      height = next;
      timeMs = nextMs;
    }
    return { height, timeMs };
  });
  expect(ends.map(({ height }) => height % 900)).toEqual([0, 300, 600]);
  const minutes = ends.map(({ timeMs }) => Math.round(((timeMs - ends[0]!.timeMs + 3 * HOUR) % HOUR) / 60_000));
  expect(minutes).toEqual([0, 20, 40]);
});

test('all are overdue after a quiet time → 10 s apart; a lone replica → every so many blocks', () => {
  const times = { lastMs: 0, nowMs: 5 * HOUR, everyMs: HOUR };
  expect(THREE.map((rank) => dueTimeMs(times, 'a', rank) - times.nowMs)).toEqual([0, 10_000, 20_000]);
  expect([dueHeight(7, 100, { index: 0, count: 1 }), dueHeight(7, Infinity, THREE[1]!)]).toEqual([107, Infinity]);
});
