import { expect, test } from 'vitest';
import { duration, type DurationStyle } from '../../../../src/core/text/duration.js';

const PRECISE: DurationStyle = { millisecondsBelowMs: 1000, tenthsBelowMs: 60_000 };

test.each<[number, DurationStyle, string]>([
  [400, {}, '0 s'],
  [-2000, {}, '-2 s'],
  [119_400, {}, '119 s'],
  [120_000, {}, '2 min'],
  [7_200_000, {}, '2 h'],
  [172_800_000, {}, '2 days'],
  [999.4, PRECISE, '999 ms'],
  [1000, PRECISE, '1.0 s'],
  [59_940, PRECISE, '59.9 s'],
  [60_000, PRECISE, '60 s'],
  [10_000, { millisecondsBelowMs: 10_000 }, '10 s'],
  [12, { ...PRECISE, isCompact: true }, '12ms'],
  [600_000, { tenthsBelowMs: Infinity, isCompact: true }, '600.0s'],
])('%d ms in the style %j is %s', (ms, style, text) => {
  expect(duration(ms, style)).toBe(text);
});
