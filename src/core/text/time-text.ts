// Parses times and durations for flags, HTTP parameters and client options. Invalid text yields undefined.

const DAY_MS = 86_400_000;
/** The units of Prometheus, where a year has 365 days. */
const DURATION_UNITS: Record<string, number> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: DAY_MS,
  w: 7 * DAY_MS,
  y: 365 * DAY_MS,
};

/** RFC 3339, and the forms that PostgreSQL, GNU date, git, journalctl and Go print. */
const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(?:Z|UTC|GMT|([+-]\d\d):?(\d\d)?(?: [A-Z]{3,5})?)$/;
/** In the name of a bundle. */
const TIME_IN_FILE_NAME = /(T\d\d)-(\d\d)-(\d\d)-(\d{3})/;
/** A time that another host has just printed may be slightly ahead of this host's clock. */
const MAX_CLOCK_SKEW_MS = 300_000;

/** Returns ms since 1970. The zone is required, because the text would otherwise mean another moment on each host. */
function tryParseZonedTime(text: string): number | undefined {
  const [, day, clock = '', hours = '+00', minutes = '00'] = TIME.exec(text.toUpperCase()) ?? [];
  const ms = Date.parse(`${day}T${clock.replace(',', '.')}${hours}:${minutes}`);
  // Date.parse takes the 30th of February for a day in March.
  return day !== undefined && !Number.isNaN(ms) && new Date(day).toISOString().startsWith(day) ? ms : undefined;
}

/** `500ms`, `2s`, `1h30m` → ms. */
export function tryParseDuration(text: string): number | undefined {
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d|w|y)/gy)];
  if (parts.length === 0 || parts.map((part) => part[0]).join('') !== text) return undefined;
  const units = parts.map((part) => DURATION_UNITS[part[2]!]!);
  const isDescending = units.every((unit, at) => at === 0 || unit < units[at - 1]!);
  const ms = Math.round(parts.reduce((sum, part, at) => sum + Number(part[1]) * units[at]!, 0));
  return isDescending && Number.isSafeInteger(ms) ? ms : undefined;
}

export interface Moment {
  /** Since 1970. */
  ms: number;
  /** Says how the text was read, if it left the unit, the day or the year open. ASCII, so that a header can hold it. */
  notice?: string;
}

/** As ms, a number with ten digits would be in the first months of 1970. Undefined for any other number. */
function tryUnixSeconds(value: number): Moment | undefined {
  if (!(value >= 1e9 && value < 1e10)) return undefined;
  const ms = Math.round(value * 1000);
  return { ms, notice: `${value} is read as Unix seconds (${new Date(ms).toISOString()})` };
}

/** A time with a zone, Unix seconds (10 digits), a block's timestamp (13 digits), or a time as `seq` prints it. */
export function tryParseTime(given: string, nowMs: number): Moment | undefined {
  // `seq history` marks bounds, and the log on a terminal has brackets.
  const text = given.trim().replace(/^[≤≥] ?|^\[(.*)\]$/, '$1');
  if (/^\d{10}(\.\d+)?$/.test(text)) return tryUnixSeconds(Number(text));
  if (/^\d{13}$/.test(text)) return { ms: Number(text) };
  const ms = tryParseZonedTime(text.replace(TIME_IN_FILE_NAME, '$1:$2:$3.$4')) ?? tryParseHttpDate(text);
  return ms === undefined ? tryParseShortTime(text, nowMs) : { ms };
}

function tryParseHttpDate(text: string): number | undefined {
  const ms = Date.parse(text);
  return !Number.isNaN(ms) && new Date(ms).toUTCString() === text ? ms : undefined;
}

/** `11-29 03:36:02Z` or `03:36:02Z` → the last such time. */
function tryParseShortTime(text: string, nowMs: number): Moment | undefined {
  const [, monthAndDay, clock] = /^(?:(\d\d-\d\d)[T ])?(\d\d:\d\d:\d\d(?:\.\d{1,3})?Z)$/.exec(text) ?? [];
  if (clock === undefined) return undefined;
  const latest = new Date(nowMs + MAX_CLOCK_SKEW_MS);
  // Leap days can be eight years apart.
  for (let back = 0; back <= 8; back += 1) {
    const day =
      monthAndDay === undefined
        ? new Date(latest.getTime() - back * DAY_MS).toISOString().slice(0, 10)
        : `${latest.getUTCFullYear() - back}-${monthAndDay}`;
    const ms = tryParseZonedTime(`${day}T${clock}`);
    if (ms !== undefined && ms <= latest.getTime())
      return { ms, notice: `${text} is read as ${new Date(ms).toISOString()}` };
  }
  return undefined;
}

/** A duration, or an age as `seq` prints it, such as `5 min ago`. */
export function tryParseAge(text: string): number | undefined {
  const compact = text.replace(/ ago$/, '').replace(/^([\d.]+) ([a-z]+)$/, '$1$2');
  return tryParseDuration(compact.replace(/min$/, 'm').replace(/days?$/, 'd'));
}

/** An age or a time. */
export function tryParseMoment(text: string, nowMs: number): Moment | undefined {
  const ageMs = tryParseAge(text);
  if (ageMs === undefined) return tryParseTime(text, nowMs);
  const ms = nowMs - ageMs;
  // Ten digits with an s are more likely meant as Unix seconds than as an age.
  return /^\d{10}s$/.test(text) ? { ms, notice: `${text} is an age; for Unix seconds, omit the s` } : { ms };
}

/** A number as `since`. Every release accepts any number, so one that looks like a date or like µs gets a notice. */
export function numberAsMoment(value: number): Moment {
  const isImplausible = (value >= 1e5 && value < 1e9) || value >= 1e13;
  if (!isImplausible) return tryUnixSeconds(value) ?? { ms: value };
  return { ms: value, notice: `${value} is read as ms since 1970, a time in ${value < 1e9 ? '1970' : 'the future'}` };
}

/** `since` of the feeds and the client, where any number that is not Unix seconds is ms since 1970. */
export function tryParseSince(text: string, nowMs: number): Moment | undefined {
  if (!/^\d{1,15}$/.test(text)) return tryParseMoment(text, nowMs);
  return text.startsWith('0') ? { ms: Number(text) } : numberAsMoment(Number(text));
}

/** A value of `since` that every release reads as this time. A leading zero keeps ten digits from being seconds. */
export function formatSince(ms: number): string {
  return String(Math.max(0, ms)).replace(/^\d{10}$/, '0$&');
}
