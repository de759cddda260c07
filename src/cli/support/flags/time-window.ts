// Parses the flags that take a time: --since, --until and --to-time. Pure.
import { EXIT, type SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { tryParseJournalTime } from '../../../core/text/journal-time.js';
import { tryParseMoment, tryParseTime, type Moment } from '../../../core/text/time-text.js';
import { usageError } from '../terminal/failure.js';
import { badValue, numberAsSeconds } from './units.js';

type WindowAt = (nowMs: number) => { since: number; until: number };
/** Tells the user how a value was read. */
type Note = (text: string) => void;

const TIME_FORMS = 'a time with a zone like 2026-03-01T12:00:00Z, or Unix seconds (10 digits) or ms (13 digits)';

/** Returns ms since 1970. */
export function parseTime(text: string, flag: string, nowMs: number, note?: Note): number {
  const moment = tryParseTime(text, nowMs);
  if (moment === undefined)
    throw badTime(flag, text, TIME_FORMS, /^\d{4}-\d\d-\d\d$/.test(text) ? [`${text}T00:00:00Z`] : []);
  return noted(moment, flag, note);
}

/** Undefined without either flag. The present is given later, because that of a bundle is the time of its export. */
export function parseTimeWindow(
  flags: { since?: string | undefined; until?: string | undefined },
  note?: Note,
): WindowAt | undefined {
  if (flags.since === undefined && flags.until === undefined) return undefined;
  const sinceAt = flags.since === undefined ? () => -Infinity : parseMoment(flags.since, '--since', note);
  const untilAt = flags.until === undefined ? () => Infinity : parseMoment(flags.until, '--until', note);
  return (nowMs) => {
    const window = { since: sinceAt(nowMs), until: untilAt(nowMs) };
    if (window.since <= window.until) return window;
    throw usageError(`--since ${flags.since} is later than --until ${flags.until}`, [advice('swap the two values')]);
  };
}

function parseMoment(text: string, flag: string, note: Note | undefined): (nowMs: number) => number {
  const read = (nowMs: number): Moment => {
    // Like any duration, an age of 0 needs no unit.
    const moment = text === '0' ? { ms: nowMs } : (tryParseMoment(text, nowMs) ?? tryParseJournalTime(text, nowMs));
    if (moment === undefined)
      throw badTime(
        flag,
        text,
        `an age like 8h, a local time like 14:00, yesterday or 2026-03-01, ${TIME_FORMS}`,
        numberAsSeconds(text),
      );
    return moment;
  };
  // A bad text is refused before any node is asked.
  read(0);
  return (nowMs) => noted(read(nowMs), flag, note);
}

function noted({ ms, notice }: Moment, flag: string, note: Note | undefined): number {
  if (notice !== undefined) note?.(`note: ${flag} ${notice}`);
  return ms;
}

function badTime(flag: string, text: string, wanted: string, meant: string[]): SeqError {
  return badValue(flag, text, wanted, EXIT.usage, meant);
}
