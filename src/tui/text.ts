// Text of an exact width on a terminal. Wide characters count two, combining characters none, and control characters
// are removed. All text from nodes and sequencers passes through here before it reaches the screen, so that no name can
// move the cursor.
import stringWidth from 'string-width';
import wrapAnsi from 'wrap-ansi';
import { SeqError } from '../core/errors/errors.js';
import { duration as durationText } from '../core/text/duration.js';
import { blanked } from '../core/text/printable.js';

const PLAIN = /^[\x20-\x7e]*$/;
const graphemes = new Intl.Segmenter('en', { granularity: 'grapheme' });

/** Removes everything that a terminal would obey. */
export function clean(text: string): string {
  return PLAIN.test(text) ? text : blanked(text);
}

/** How many cells a clean text takes. */
export function widthOf(text: string): number {
  return PLAIN.test(text) ? text.length : stringWidth(text);
}

/** Cuts to `width` cells and marks the cut. */
export function cut(text: string, width: number): string {
  const safe = clean(text);
  if (widthOf(safe) <= width) return safe;
  if (width <= 0) return '';
  if (PLAIN.test(safe)) return safe.slice(0, width - 1) + '…';
  let out = '';
  let used = 0;
  for (const { segment } of graphemes.segment(safe)) {
    const cells = stringWidth(segment);
    if (used + cells > width - 1) break;
    out += segment;
    used += cells;
  }
  return out + '…';
}

/** Splits into lines of at most `width` cells, at spaces where there are any. */
export function wrap(text: string, width: number): string[] {
  const safe = clean(text).trimStart();
  if (widthOf(safe) <= width) return [safe];
  const fold = (part: string): string[] => wrapAnsi(part, Math.max(1, width), { hard: true }).split('\n');
  // A word that is longer than a line, such as a URL, is cut first, so that it begins on a line of its own.
  return fold(safe.replace(/[^ ]+/g, (word) => (widthOf(word) > width ? fold(word).join(' ') : word)));
}

/** `0.8s`, `12s`, `2m08s`, `3h12m`, `4d03h`. */
export function age(ms: number | null): string {
  if (ms === null) return '?';
  const s = Math.max(0, ms) / 1000;
  const two = (n: number) => String(Math.floor(n)).padStart(2, '0');
  if (s < 9.95) return `${s.toFixed(1)}s`;
  if (s < 60) return `${Math.floor(s)}s`;
  if (s < 3600) return `${Math.floor(s / 60)}m${two(s % 60)}s`;
  if (s < 86_400) return `${Math.floor(s / 3600)}h${two((s % 3600) / 60)}m`;
  return `${Math.floor(s / 86_400)}d${two((s % 86_400) / 3600)}h`;
}

/** Whole units only, at most four cells: for narrow columns. */
export function shortAge(ms: number | null): string {
  if (ms === null) return '?';
  const s = Math.max(0, ms) / 1000;
  if (s < 60) return `${Math.floor(s)}s`;
  if (s < 3600) return `${Math.floor(s / 60)}m`;
  if (s < 86_400) return `${Math.floor(s / 3600)}h`;
  return s < 86_400_000 ? `${Math.floor(s / 86_400)}d` : `${Math.floor(s / 31_557_600)}y`;
}

export function clockOf(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(11, 19)}Z`;
}

export function bytes(text: string | number | undefined): string {
  const n = Number(text);
  if (text === undefined || text === '' || !Number.isFinite(n)) return '?';
  if (n < 1024) return `${n}B`;
  const units = ['K', 'M', 'G', 'T'];
  let value = n / 1024;
  let at = 0;
  while (value >= 1000 && at < units.length - 1) {
    value /= 1024;
    at += 1;
  }
  return `${value >= 100 ? value.toFixed(0) : value.toFixed(1)}${units[at]}`;
}

export function duration(ms: number | null): string {
  if (ms === null) return '?';
  if (ms < 9.95) return `${ms.toFixed(1)}ms`;
  return durationText(ms, { millisecondsBelowMs: 1000, tenthsBelowMs: Infinity, isCompact: true });
}

export function countText(value: number): string {
  if (value >= 99_999.5) return `${Math.round(value / 1000)}k`;
  return String(value < 10 ? Number(value.toFixed(1)) : Math.round(value));
}

export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** For a request of the operator that has failed, after which the screen goes on. */
export function errorText(error: unknown): string {
  return error instanceof SeqError ? `${error.message} (${error.why})` : String(error);
}

export function laneName(lane: string): string {
  return lane || '(default)';
}
