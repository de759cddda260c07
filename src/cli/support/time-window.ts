// Parses --since and --until. Each is an age or a time. Pure.
import { advice } from '../../core/base/steps.js';
import { usageError } from './failure.js';
import { parseDuration, parseTime } from './units.js';

type WindowAt = (nowMs: number) => { since: number; until: number };

/** Undefined without either flag. The present is given later, because that of a bundle is the time of its export. */
export function parseTimeWindow(flags: {
  since?: string | undefined;
  until?: string | undefined;
}): WindowAt | undefined {
  if (flags.since === undefined && flags.until === undefined) return undefined;
  const since = flags.since === undefined ? () => -Infinity : parseMoment(flags.since, '--since');
  const until = flags.until === undefined ? () => Infinity : parseMoment(flags.until, '--until');
  return (nowMs) => {
    if (since(nowMs) > until(nowMs))
      throw usageError(`--since ${flags.since} is later than --until ${flags.until}`, [advice('swap the two values')]);
    return { since: since(nowMs), until: until(nowMs) };
  };
}

function parseMoment(text: string, flag: string): (nowMs: number) => number {
  if (/\d[-:]/.test(text)) {
    const timeMs = parseTime(text, flag);
    return () => timeMs;
  }
  const ageMs = parseDuration(text, flag);
  return (nowMs) => nowMs - ageMs;
}
