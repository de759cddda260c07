// Matches lane names against the pattern of `--lanes`, as in a shell: `*` is any text, `?` one character. Several
// patterns have commas between them. Pure.
import { LANE_NAME_RULE } from '../text/lane-name.js';
import { advice } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';

const PATTERN = /^[a-z0-9*?-]{1,64}$/;

/** Throws BAD_LANE for a pattern that no lane can fit. */
export function lanePattern(text: string): (lane: string) => boolean {
  const parts = alternativesOf(text);
  const bad = parts.find((part) => !PATTERN.test(part));
  if (bad !== undefined)
    throw new SeqError({
      code: 'BAD_LANE',
      message: `'${bad.slice(0, 80)}' is not a valid lane pattern`,
      why: `a lane name has ${LANE_NAME_RULE}; in a pattern, * matches any text and ? matches one character`,
      changed: 'nothing',
      next: [advice("--lanes 'tile-*'")],
    });
  return uncheckedPattern(text);
}

/** As `lanePattern`, but an invalid alternative matches no lane. */
export function uncheckedPattern(text: string): (lane: string) => boolean {
  const parts = alternativesOf(text);
  const names = new Set(parts);
  const wild = parts.filter((part) => /[*?]/.test(part));
  return (lane) => names.has(lane) || wild.some((part) => fits(part, lane));
}

export function alternativesOf(pattern: string): string[] {
  return pattern.split(',').map((part) => part.trim());
}

/** True only if `outer` matches every name that `inner` can match. It does not depend on which lanes exist. */
export function includesPattern(outer: string, inner: string): boolean {
  return alternativesOf(inner).every(uncheckedPattern(outer));
}

/** Only the last `*` is ever tried again. A regular expression would try all of them, for minutes. */
function fits(pattern: string, lane: string): boolean {
  let p = 0;
  let l = 0;
  let star = -1;
  let from = 0;
  while (l < lane.length) {
    if (pattern[p] === '*') {
      star = p++;
      from = l;
    } else if ((pattern[p] === '?' && lane[l] !== '*') || pattern[p] === lane[l]) {
      p = p + 1;
      l = l + 1;
    } else if (star >= 0) {
      p = star + 1;
      l = ++from;
    } else return false;
  }
  while (pattern[p] === '*') p++;
  return p === pattern.length;
}
