// Durations, sizes and counts as people write them. A bare number is never a duration: nobody should have to guess its
// unit.
import { advice } from '../../../core/errors/steps.js';
import { tryParseBound } from '../../../core/base/bound.js';
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import { masked } from '../../../core/text/redact.js';
import { tryParseDuration } from '../../../core/text/time-text.js';
import type { Bound } from '../../../core/ports/trimmed.js';
import { tryParseSize } from '../../../core/text/units.js';

export { formatDuration, formatSize } from '../../../core/text/units.js';

/** A value that cannot be parsed: 64 on the command line, 78 in a file. `meant`: what it may stand for. */
export function badValue(
  what: string,
  text: string,
  wanted: string,
  exit: 64 | 78 = EXIT.usage,
  meant: readonly string[] = [],
): SeqError {
  return new SeqError({
    code: 'BAD_VALUE',
    exit,
    message:
      `${what}: '${masked(text)}' is not ` +
      `${wanted}${meant.length === 0 ? '' : `; did you mean ${meant.join(' or ')}?`}`,
    why: 'the value is invalid',
    changed: 'nothing',
    next:
      meant.length === 0
        ? [advice(`give ${what} as ${wanted}`)]
        : meant.map((one, at) => advice(`${at === 0 ? '' : 'or '}${what} ${one}`)),
  });
}

/** `500ms`, `2s`, `1h30m` → ms. `0` needs no unit. */
export function parseDuration(text: string, what = 'duration'): number {
  const wanted = 'a duration like 500ms, 2s or 1h30m (a bare number has no unit)';
  if (text === '0') return 0;
  const ms = tryParseDuration(text);
  if (ms !== undefined) return ms;
  throw badValue(what, text, wanted, EXIT.usage, numberAsSeconds(text));
}

/** `90` → `90s`. A long number is a date or a Unix time, which as a duration would be months or decades. */
export function numberAsSeconds(text: string): string[] {
  return /^\d{1,7}(\.\d+)?$/.test(text) ? [`${text}s`] : [];
}

/**
 * `1000`, `256KiB`, `1.2Gi` → bytes, rounded. Without a unit: bytes. `10G` and `10gb` are refused, because Redis,
 * Docker and Kubernetes disagree on whether they are powers of 1000 or of 1024.
 */
export function parseSize(text: string, what = 'size'): number {
  const bytes = tryParseSize(text);
  if (bytes === undefined)
    throw badValue(what, text, 'a size like 1000, 256KiB or 16MiB', EXIT.usage, sizeReadings(text));
  return bytes;
}

/** `10G` → `10GB` and `10GiB`. */
function sizeReadings(text: string): string[] {
  const [, amount, prefix] = /^(\d+(?:\.\d+)?) ?([KMGT])B?$/.exec(text.toUpperCase()) ?? [];
  return amount === undefined ? [] : [`${amount}${prefix}B`, `${amount}${prefix}iB`];
}

/** `6mo` → `180d`. Months are no unit, because their length varies. */
export function monthsAsDays(text: string): string[] {
  const months = /^(\d{1,4}) ?(?:M|mo|mon|months?)$/.exec(text)?.[1];
  return months === undefined ? [] : [`${Number(months) * 30}d`];
}

/**
 * A whole number 0 … 2^53−1, digits only: heights, epochs, counts. `1e3`, `0x10`, `-1`, `+1` are refused.
 * `or`: words that are accepted instead of a number.
 */
export function parseCount(text: string, what = 'number', least = 0, or = ''): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (!Number.isSafeInteger(value) || value < least)
    throw badValue(what, text, `${or}a whole number from ${least} to 9007199254740991, digits only`);
  return value;
}

const MIN_BOUND = { blocks: 1, bytes: 1024 ** 2, ms: 1000 };

/** `30d`, `10GiB` or `100000`: an age, a size or a number of blocks. */
export function parseBound(text: string, what = 'bound'): Bound {
  const bound = tryParseBound(text);
  if (bound !== undefined && bound.amount >= MIN_BOUND[bound.unit]) return bound;
  const wanted = 'an age like 30d (1s or more), a size like 10GiB (1MiB or more), or a number of blocks';
  throw badValue(what, text, wanted, EXIT.usage, bound?.amount ? [] : [...sizeReadings(text), ...monthsAsDays(text)]);
}
