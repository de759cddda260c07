// Retry-After and Date in all forms of RFC 9110, on a machine whose zone is not UTC.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseRetryAfterMs } from '../../../../src/core/net/http-dates.js';

const NOW = Date.UTC(2030, 0, 1);
const FORMS = [
  (second: string) => `Sun, 06 Nov 1994 08:49:${second} GMT`,
  (second: string) => `Sunday, 06-Nov-94 08:49:${second} GMT`,
  (second: string) => `Sun Nov  6 08:49:${second} 1994`,
];

beforeAll(() => void vi.stubEnv('TZ', 'Asia/Tokyo'));
afterAll(() => void vi.unstubAllEnvs());

test.each<[string | undefined, string | undefined, number]>([
  ...FORMS.flatMap((retry) => FORMS.map((date): [string, string, number] => [retry('37'), date('30'), 7000])),
  ['120', undefined, 120_000],
  ['Tue Jan  1 00:00:05 2030', undefined, 5000],
  ['Tue, 01 Jan 2030 00:00:05 GMT', '0', 5000],
  ['Tue, 01 Jan 2030 01:00:05 +0100', undefined, 5000],
  ['2030-01-01T00:00:05.000Z', undefined, 5000],
  ['Thursday, 01-Jan-60 00:00:05 GMT', 'Thu, 01 Jan 2060 00:00:00 GMT', 5000],
  ['Sat, 31 Dec 2016 23:59:60 GMT', 'Sat, 31 Dec 2016 23:59:58 GMT', 2000],
  ['Tue, 01 Jan 2030 00:00:05', undefined, NaN],
  ['in 3600', undefined, NaN],
  ['-5', undefined, NaN],
  [undefined, undefined, NaN],
])('Retry-After %s, Date %s → %d ms', (retryAfter, date, ms) => {
  expect(parseRetryAfterMs({ 'retry-after': retryAfter, date }, NOW)).toBe(ms);
});
