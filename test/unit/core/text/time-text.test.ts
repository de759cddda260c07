// Every form in which `seq` prints a time, through every place that reads one.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { isoTime, renderParts } from '../../../../src/cli/present/text.js';
import { parseTime, parseTimeWindow } from '../../../../src/cli/support/flags/time-window.js';
import { parseDuration } from '../../../../src/cli/support/flags/units.js';
import { duration } from '../../../../src/core/text/duration.js';
import { formatSince, tryParseSince } from '../../../../src/core/text/time-text.js';
import { formatDuration } from '../../../../src/core/text/units.js';
import { formatFreezeEnd } from '../../../../src/core/format/node-records/describe-freeze.js';
import { clockOf } from '../../../../src/tui/text.js';

const AT = Date.UTC(2026, 11, 31, 23, 50, 2);
/** On the next day, in the next year. */
const NOW = AT + 3_600_000;

/** The time as a table shows it when the terminal is too narrow for it. */
function inNarrowTable(ms: number): string {
  const tables = [{ columns: [{ key: 'at' }], rows: [{ at: isoTime(ms) }] }];
  const style = { format: 'table', width: 20, colour: false, quiet: true, fields: [] };
  return /[\d-]+ [\d:.]+Z/.exec(renderParts({ data: null, tables }, style as never, []).body)![0];
}

const READERS: Record<string, (text: string, note: (text: string) => void) => number | undefined> = {
  '--since': (since, note) => parseTimeWindow({ since }, note)!(NOW).since,
  '--until': (until, note) => parseTimeWindow({ until }, note)!(NOW).until,
  '--to-time': (text, note) => parseTime(text, '--to-time', NOW, note),
  'since of HTTP and the client'(text, note) {
    const moment = tryParseSince(text, NOW);
    if (moment?.notice) note(moment.notice);
    return moment?.ms;
  },
};

describe.each(Object.entries(READERS))('%s', (_name, read) => {
  test.each([
    ['JSON', new Date(AT + 316).toISOString(), 316, false],
    ['a table', isoTime(AT + 316), 316, false],
    ['a bound in the history', `≤ ${isoTime(AT)}`, 0, false],
    ['the end of a freeze', formatFreezeEnd({ untilMs: AT }), 0, false],
    ["a block's timestamp", String(AT + 316), 316, false],
    ["a bundle's name", '2026-12-31T23-50-02-316Z', 316, false],
    ['the Date header', new Date(AT).toUTCString(), 0, false],
    ['Unix seconds', String(AT / 1000), 0, true],
    ['a metric', String((AT + 316) / 1000), 316, true],
    ['a narrow table', inNarrowTable(AT + 316), 0, true],
    ['the live screen', clockOf(AT), 0, true],
    ['the log on a terminal', '[23:50:02.316Z]', 316, true],
    ['a host whose clock is ahead', clockOf(NOW + 2000), NOW + 2000 - AT, true],
    ['a leap day', '02-29 00:00:00Z', Date.UTC(2024, 1, 29) - AT, true],
  ])('%s: %s → that time', (_form, text, offsetMs, isNoted) => {
    const notes: string[] = [];
    expect(read(text, (note) => notes.push(note))).toBe(AT + offsetMs);
    expect(notes).toEqual(isNoted ? [expect.stringContaining(new Date(AT + offsetMs).toISOString())] : []);
  });
});

test.each([5000, 300_000, 3 * 3_600_000, 3 * 86_400_000])('a printed age of %d ms → that long ago', (ageMs) => {
  for (const since of [`${duration(ageMs)} ago`, duration(ageMs), formatDuration(ageMs), `${ageMs} ms`]) {
    expect(parseTimeWindow({ since })!(NOW).since).toBe(NOW - ageMs);
    expect(tryParseSince(since, NOW)).toEqual({ ms: NOW - ageMs });
  }
});

test.each([
  ['90', '--since 90s'],
  ['20261231', undefined],
  ['179876100', undefined],
  ['17987610020', undefined],
  ['1798761002000000', undefined],
  ['24:50:02', undefined],
  ['25:00:00Z', undefined],
  ['02-30 00:00:00Z', undefined],
])('--since %s → refused, and the advice is %s', (since, advised) =>
  expect(() => parseTimeWindow({ since })).toThrow(
    expect.objectContaining({ code: 'BAD_VALUE', next: [advised ?? expect.stringMatching(/^give --since as /)] }),
  ),
);

test('Unix seconds as a duration → no advice to add an s, and a notice where the s was added', () => {
  expect(() => parseDuration('1798761002', '--for')).toThrow(/no unit\)$/);
  expect(tryParseSince('1798761002s', NOW)).toEqual({ ms: NOW - AT, notice: expect.stringContaining('is an age') });
});

test.each([
  ['0', undefined],
  ['20270102', 'a time in 1970'],
  ['179876100', 'a time in 1970'],
  ['20270102120000', 'a time in the future'],
])('since=%s → ms as in every release, with the notice: %s', (text, notice) =>
  expect(tryParseSince(text, NOW)).toEqual({ ms: Number(text), notice: notice && expect.stringContaining(notice) }),
);

test.each([0, 999_999_999, 1_000_000_000, 9_999_999_999, 10_000_000_000, AT])('%d ms, passed on → unchanged', (ms) => {
  expect(tryParseSince(formatSince(ms), NOW)?.ms).toBe(ms);
  // Release 0.6.0 reads it like this.
  expect(Number(/^\d{1,15}$/.exec(formatSince(ms)))).toBe(ms);
});

describe('a time as journalctl takes it', () => {
  afterEach(() => void vi.unstubAllEnvs());
  const since = (zone: string, now: string, text: string): string => {
    vi.stubEnv('TZ', zone);
    return new Date(parseTimeWindow({ since: text })!(Date.parse(now)).since).toISOString();
  };

  test.each([
    ['UTC', '2026-03-01T10:00Z', '14:00', '2026-03-01T14:00:00.000Z'],
    ['Europe/Berlin', '2026-07-01T15:00Z', '9:30:15', '2026-07-01T07:30:15.000Z'],
    ['Asia/Tokyo', '2026-03-01T20:00Z', '00:00', '2026-03-01T15:00:00.000Z'],
    ['Asia/Tokyo', '2026-03-01T20:00Z', '14:00Z', '2026-03-01T14:00:00.000Z'],
    ['Europe/Berlin', '2026-10-25T12:00Z', '02:30', '2026-10-25T00:30:00.000Z'],
    ['Asia/Tokyo', '2026-03-01T20:00Z', 'today', '2026-03-01T15:00:00.000Z'],
    ['Asia/Tokyo', '2026-03-01T20:00Z', 'yesterday UTC', '2026-02-28T00:00:00.000Z'],
    ['Europe/Berlin', '2026-03-30T12:00Z', 'yesterday', '2026-03-28T23:00:00.000Z'],
    ['America/Santiago', '2026-09-07T12:00Z', '2026-09-06', '2026-09-06T04:00:00.000Z'],
    ['Europe/Berlin', '2026-07-01T15:00Z', '2026-01-02', '2026-01-01T23:00:00.000Z'],
    ['Europe/Berlin', '2026-07-01T15:00Z', '26-01-02 03:04', '2026-01-02T02:04:00.000Z'],
    ['Europe/Berlin', '2026-07-01T15:00Z', 'Fri 2026-01-02T03:04:05.678', '2026-01-02T02:04:05.678Z'],
    ['Europe/Berlin', '2026-07-01T15:00Z', '2026-01-02 03:04 Asia/Tokyo', '2026-01-01T18:04:00.000Z'],
    ['UTC', '2026-07-01T15:00Z', 'now', '2026-07-01T15:00:00.000Z'],
    ['UTC', '2026-07-01T15:00Z', '1 hour ago', '2026-07-01T14:00:00.000Z'],
    ['UTC', '2026-07-01T15:00Z', '2 weeks 15 minutes ago', '2026-06-17T14:45:00.000Z'],
    ['UTC', '2026-07-01T15:00Z', '-3h30min', '2026-07-01T11:30:00.000Z'],
    ['UTC', '2026-07-01T15:00Z', '+5s', '2026-07-01T15:00:05.000Z'],
    ['UTC', '2026-07-01T15:00Z', '@1395716396', '2014-03-25T02:59:56.000Z'],
  ])('in %s at %s, %s is %s', (zone, now, text, expected) => {
    expect(since(zone, now, text)).toBe(expected);
  });

  test.each(['24:00', '14:60', '14:0', '2:00pm', '02:30'])('%s is refused when the clocks skip 02:00', (text) => {
    expect(() => since('Europe/Berlin', '2026-03-29T12:00Z', text)).toThrow(expect.objectContaining({ exit: 64 }));
  });

  test.each([
    '2026-02-30',
    'Mon 2026-01-02',
    '2026-01-02 Mars/Base',
    '3 fortnights ago',
    '1 hour',
    '9'.repeat(30) + 'y ago',
  ])('%s is refused', (text) =>
    expect(() => since('UTC', '2026-07-01T15:00Z', text)).toThrow(expect.objectContaining({ exit: 64 })),
  );

  test('the instant that was understood is shown', () => {
    vi.stubEnv('TZ', 'Asia/Tokyo');
    const notes: string[] = [];
    parseTimeWindow({ since: '2026-03-01' }, (note) => notes.push(note))!(NOW);
    expect(notes).toEqual([expect.stringContaining('2026-02-28T15:00:00.000Z')]);
  });

  test.each(['14:00', 'yesterday', '2026-03-01 14:00'])(
    'HTTP and --to-time do not read %s in their own zone',
    (text) => {
      expect(tryParseSince(text, AT)).toBeUndefined();
      expect(() => parseTime(text, '--to-time', AT)).toThrow(expect.objectContaining({ exit: 64 }));
    },
  );
});
