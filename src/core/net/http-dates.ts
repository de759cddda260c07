// Reads the times in HTTP headers (RFC 9110, sections 5.6.7 and 10.2.3).
import type { Answered } from './http-answer.js';

const RFC_850 = /^[A-Za-z]+, (\d\d)-([A-Za-z]{3})-(\d\d) (.+)$/;
const ASCTIME = /^[A-Za-z]{3} [A-Za-z]{3} +\d\d? \d\d:\d\d:\d\d \d{4}$/;
/** Date.parse finds a date in almost any text, and reads one without a zone as local time. */
const TIME_WITH_ZONE = /\d\d:\d\d(\.\d+)? ?(GMT|UTC|Z|[+-]\d\d:?\d\d)$/i;
const LEAP_SECOND = '23:59:60';

/** NaN without a valid header. A date counts from the response's own Date, because the two clocks may differ. */
export function parseRetryAfterMs(headers: Answered['headers'], nowMs: number = Date.now()): number {
  const value = String(headers['retry-after']);
  if (/^\d+(\.\d+)?$/.test(value)) return 1000 * Number(value);
  return parseHttpDate(value, nowMs) - (parseHttpDate(String(headers['date']), nowMs) || nowMs);
}

/** Returns ms since 1970, or NaN. */
function parseHttpDate(text: string, nowMs: number): number {
  if (text.includes(LEAP_SECOND)) return parseHttpDate(text.replace(LEAP_SECOND, '23:59:59'), nowMs) + 1000;
  if (ASCTIME.test(text)) return Date.parse(`${text} GMT`);
  if (!TIME_WITH_ZONE.test(text)) return NaN;
  const [, day, month, shortYear, time] = RFC_850.exec(text) ?? [];
  if (shortYear === undefined) return Date.parse(text);
  // A year of two digits is the latest such year that is at most 50 years ahead.
  const maxYear = new Date(nowMs).getUTCFullYear() + 50;
  return Date.parse(`${day} ${month} ${maxYear - ((maxYear - Number(shortYear)) % 100)} ${time}`);
}
