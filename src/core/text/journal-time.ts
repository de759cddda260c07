// Parses the times of journalctl's --since and --until (systemd.time(7)). A time without a zone is local, so this is
// only for a command line: a server does not know its caller's zone.
import type { Moment } from './time-text.js';

const DAY_MS = 86_400_000;
const SPAN_UNITS: readonly [names: RegExp, ms: number][] = [
  [/^(usec|[uµμ]s)$/, 0.001],
  [/^(msec|ms)$/, 1],
  [/^(seconds?|sec|s)$/, 1000],
  [/^(minutes?|min|m)$/, 60_000],
  [/^(hours?|hr|h)$/, 3_600_000],
  [/^(days?|d)$/, DAY_MS],
  [/^(weeks?|w)$/, 7 * DAY_MS],
  [/^(months?|M)$/, 30.4375 * DAY_MS],
  [/^(years?|y)$/, 365.25 * DAY_MS],
];
const DAYS_FROM_TODAY: Record<string, number> = { yesterday: -1, today: 0, tomorrow: 1 };
const WEEKDAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday'];
const DATE_AND_CLOCK = new RegExp(
  String.raw`^(?:(?<weekday>[a-z]+) (?=\d+-))?(?<date>yesterday|today|tomorrow|(?:\d\d)?\d\d-\d\d-\d\d)?` +
    String.raw`(?:(?:^|[T ]|(?<= ))(?<clock>\d?\d:\d\d(?::\d\d(?:\.\d{1,9})?)?))?` +
    String.raw`(?: ?(?<zone>Z|[+-]\d\d(?::?\d\d)?)| (?<zoneName>[a-z][\w/+-]*))?$`,
  'i',
);
const MAX_LENGTH = 100;

/** The result always has a notice, which names the instant that was understood. */
export function tryParseJournalTime(given: string, nowMs: number): Moment | undefined {
  const text = given.trim();
  if (text.length > MAX_LENGTH) return undefined;
  const ms = tryParseRelative(text, nowMs) ?? tryParseCalendar(text, nowMs);
  const date = new Date(ms ?? NaN);
  return Number.isNaN(date.getTime())
    ? undefined
    : { ms: date.getTime(), notice: `${text} is read as ${date.toISOString()}` };
}

/** `now`, `@1395716396`, `-5s`, `+3h30min`, `1 hour ago` or `2 days left`. */
function tryParseRelative(text: string, nowMs: number): number | undefined {
  if (text === 'now') return nowMs;
  if (/^@\d+(\.\d+)?$/.test(text)) return 1000 * Number(text.slice(1));
  const past = /^-(.+)$|^(.+) ago$/.exec(text);
  const [, prefixed, suffixed] = past ?? /^\+(.+)$|^(.+) left$/.exec(text) ?? [];
  const spanMs = tryParseSpan(prefixed ?? suffixed ?? '');
  return spanMs === undefined ? undefined : nowMs + (past ? -spanMs : spanMs);
}

function tryParseSpan(text: string): number | undefined {
  const parts = [...text.matchAll(/ *(\d+(?:\.\d+)?) *(\p{L}+)/guy)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text) return undefined;
  const unitMs = (unit: string): number => SPAN_UNITS.find(([names]) => names.test(unit))?.[1] ?? NaN;
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitMs(unit!), 0);
}

/** A time that the clocks skip is invalid, and one that they repeat is the earlier one. */
function tryParseCalendar(text: string, nowMs: number): number | undefined {
  const { weekday, date, clock, zone, zoneName } = DATE_AND_CLOCK.exec(text)?.groups ?? {};
  if (date === undefined && clock === undefined) return undefined;
  try {
    const timeZone = zone?.toUpperCase() === 'Z' ? 'UTC' : (zone ?? zoneName ?? Temporal.Now.timeZoneId());
    const today = Temporal.Instant.fromEpochMilliseconds(Math.round(nowMs)).toZonedDateTimeISO(timeZone).toPlainDate();
    const days = DAYS_FROM_TODAY[date?.toLowerCase() ?? 'today'];
    const day = days === undefined ? Temporal.PlainDate.from(date!.padStart(10, '20')) : today.add({ days });
    const dayName = WEEKDAYS[day.dayOfWeek - 1]!;
    if (weekday !== undefined && ![dayName, dayName.slice(0, 3)].includes(weekday.toLowerCase())) return undefined;
    if (clock === undefined) return day.toZonedDateTime(timeZone).epochMilliseconds;
    const wanted = day.toPlainDateTime(clock.replace(/^\d:/, '0$&'));
    const found = wanted.toZonedDateTime(timeZone, { disambiguation: 'earlier' });
    return found.toPlainDateTime().equals(wanted) ? found.epochMilliseconds : undefined;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
