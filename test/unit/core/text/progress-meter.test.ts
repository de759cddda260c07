import { expect, test } from 'vitest';
import { formatProgress, ProgressMeter } from '../../../../src/core/text/progress.js';
import { ProgressLog } from '../../../../src/core/base/progress-log.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';

const slowingDown = Array.from({ length: 100 }, (_, second) => Math.min(100 * second, 4950 + second));

const pause = (done: number) => Array.from({ length: 40 }, () => done);

test.each([
  ['the first second', [50], 0.5, '50 of 10000 blocks (0 %)'],
  ['steady work', [0, 100, 200], 2, '200 of 10000 blocks (2 %), 100/s, 98 s left'],
  ['resumed work', [9000, 9100], 1, '9100 of 10000 blocks (91 %), 100/s, 9 s left'],
  ['a repeated part', [0, 400, 10], 2, '400 of 10000 blocks (4 %), 200/s, 48 s left'],
  ['no advance', [70, 70, 70], 2, '70 of 10000 blocks (0 %), 0/s'],
  ['a stall without updates', [0, 100], 200, '100 of 10000 blocks (1 %), 0.5/s, 6 h left'],
  ['a change of speed', slowingDown, 99, '5049 of 10000 blocks (50 %), 1/s, 83 min left'],
  ['work after a pause', [0, ...pause(100), 101, 201], 42, '201 of 10000 blocks (2 %), 100/s, 98 s left'],
  ['the first step after a pause', [...pause(100), 101], 40, '101 of 10000 blocks (1 %)'],
  ['work in long steps', [...pause(0), ...pause(290), 580], 80, '580 of 10000 blocks (5 %), 10/s, 16 min left'],
  ['more than the total', [0, 12_000], 1, '12000 of 12000 blocks (100 %), 12000/s'],
])('progress: %s', (_name, doneBySecond, readAtS, text) => {
  const meter = new ProgressMeter();
  doneBySecond.forEach((done, second) => meter.update(done, 10_000, 1000 * second));
  expect(formatProgress(meter.read(1000 * readAtS), 'blocks')).toBe(text);
});

test('log: only long work gets lines, a stall lowers its rate, and its end clears the status', async () => {
  const clock = new ManualClock();
  const lines: string[] = [];
  const log = new ProgressLog('backup', { clock, log: { line: (_level, message) => void lines.push(message) } });
  log.beginPhase('saved', 'blocks')(5, 5);
  await clock.advance(60_000);
  const report = log.beginPhase('saved', 'blocks');
  report(0, 1000);
  report(200, 1000);
  await clock.advance(20_000);
  expect(log.latest).toBe('saved 200 of 1000 blocks (20 %), 10/s, 80 s left');
  log.end();
  await clock.advance(60_000);
  expect([log.latest, lines.length, lines[0]]).toEqual([
    undefined,
    2,
    'backup: saved 200 of 1000 blocks (20 %), 20/s, 40 s left',
  ]);
});
