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

/** Returns ms since 1970. The zone is required, because the text would otherwise mean another moment on each host. */
export function tryParseTime(text: string): number | undefined {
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

/** A time, an age, or a block's `timestamp` in digits → ms since 1970. */
export function tryParseSince(text: string, nowMs: number): number | undefined {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  const ageMs = tryParseDuration(text);
  return ageMs === undefined ? tryParseTime(text) : nowMs - ageMs;
}
