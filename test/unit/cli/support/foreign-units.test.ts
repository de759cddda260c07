// Sizes, ages and times as other tools print them are accepted wherever they have one meaning.
import { expect, test } from 'vitest';
import { asAge } from '../../../../src/cli/support/flags/setting-types.js';
import { parseTime } from '../../../../src/cli/support/flags/time-window.js';
import { parseBound, parseSize } from '../../../../src/cli/support/flags/units.js';

const DAY_MS = 86_400_000;

test.each([
  ['1TiB', 'bytes', 2 ** 40],
  ['2TB', 'bytes', 2e12],
  ['1.2GiB', 'bytes', 1_288_490_189],
  ['75Gi', 'bytes', 75 * 2 ** 30],
  ['512Mi', 'bytes', 2 ** 29],
  ['10 GiB', 'bytes', 10 * 2 ** 30],
  ['10gib', 'bytes', 10 * 2 ** 30],
  ['2TIB', 'bytes', 2 ** 41],
  ['4w', 'ms', 28 * DAY_MS],
  ['1w2d', 'ms', 9 * DAY_MS],
  ['1y', 'ms', 365 * DAY_MS],
])('--keep %s → %s %d', (text, unit, amount) => {
  expect(parseBound(text)).toEqual({ unit, amount, text });
  expect(unit === 'ms' ? asAge(text, '--backup-keep') : parseSize(text)).toBe(amount);
});

test.each(['10G', '10M', '10gb', '10Gb', '1.5B', '10 ', 'Gi', '9999TiB'])('size %j → refused', (text) =>
  expect(() => parseSize(text)).toThrow(expect.objectContaining({ code: 'BAD_VALUE' })),
);

test.each([
  [parseBound, '500G', 'did you mean 500GB or 500GiB?'],
  [parseBound, '10gb', 'did you mean 10GB or 10GiB?'],
  [parseBound, '6M', 'did you mean 6MB or 6MiB or 180d?'],
  [parseSize, '16mb', 'did you mean 16MB or 16MiB?'],
  [asAge, '6mo', '90d, 26w or 1y, or all; did you mean 180d?'],
  [asAge, '90', '90d, 26w or 1y, or all'],
])('%o of %s → refused, with its readings', (parse, text, said) => expect(() => parse(text, '--keep')).toThrow(said));

test.each([
  ['2026-03-01T12:00:00Z', 0],
  ['2026-03-01t12:00z', 0],
  ['2026-03-01 12:00:00+00', 0],
  ['2026-03-01 13:00:00.250123+01', 250],
  ['2026-03-01 12:00:00 UTC', 0],
  ['2026-03-01 12:00:00 GMT', 0],
  ['2026-03-01 17:30:00 +0530', 0],
  ['2026-03-01 04:00:00 -0800 PST', 0],
  ['2026-03-01T13:00:00,5+01:00', 500],
])('time %s → noon UTC and %d ms', (text, ms) =>
  expect(parseTime(text, '--to-time', 0)).toBe(Date.UTC(2026, 2, 1, 12) + ms),
);

test.each([
  '2026-03-01 12:00:00',
  '2026-03-01 12:00:00 CST',
  '2026-03-01 12:00 UTC+1',
  '2026-02-30 12:00 UTC',
  '2026-03-01',
])('time %s → refused', (text) =>
  expect(() => parseTime(text, '--to-time', 0)).toThrow(expect.objectContaining({ code: 'BAD_VALUE' })),
);
