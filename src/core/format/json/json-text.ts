// Cuts values out of JSON text without parsing them, because JSON.parse rounds whole numbers above 2^53.
// The text must be valid JSON, except for `excessOf`, which is asked before the text is parsed.
import { runToCompletion, type Interruptible } from '../../ports/interruptible.js';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const ZERO = 0x30;
const NINE = 0x39;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const CHARACTERS_AT_ONCE = 256 * 1024;

/** The elements of an array. Of an object: its names and values in turns. It stops after `most` of them. */
export function partsOf(text: string, most = Infinity): string[] {
  return runToCompletion(cutIntoParts(text, most));
}

/** `partsOf` for a text that may be very long. */
export function* cutIntoParts(text: string, most: number): Interruptible<string[]> {
  const parts: string[] = [];
  let depth = 0;
  let from = 0;
  let pauseAt = CHARACTERS_AT_ONCE;
  for (let at = 0; at < text.length && parts.length < most; at++) {
    if (at >= pauseAt) {
      pauseAt = at + CHARACTERS_AT_ONCE;
      yield;
    }
    const code = text.charCodeAt(at);
    if (code === QUOTE) {
      at = endOfString(text, at);
    } else if (code === OPEN_LIST || code === OPEN_OBJECT) {
      if (++depth === 1) from = at + 1;
    } else if (code === CLOSE_LIST || code === CLOSE_OBJECT ? --depth === 0 : depth === 1 && isSeparator(code)) {
      const part = text.slice(from, at).trim();
      if (part !== '') parts.push(part);
      from = at + 1;
    }
  }
  return parts;
}

/** The value of an object's field. Of two fields with one name the last counts, as in JSON.parse. */
export function fieldOf(text: string, name: string): string | undefined {
  const parts = partsOf(text);
  for (let at = parts.length - 2; at >= 0; at -= 2) if (JSON.parse(parts[at]!) === name) return parts[at + 1];
  return undefined;
}

/** The longest run of digits in its numbers. */
export function mostDigitsOf(text: string): number {
  let most = 0;
  for (let at = 0, digits = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    digits = code >= ZERO && code <= NINE ? digits + 1 : 0;
    if (code === QUOTE) at = endOfString(text, at);
    else most = Math.max(most, digits);
  }
  return most;
}

/**
 * The first bound that a text exceeds: on the nesting of its arrays and objects, or on the number of their values.
 * JSON.parse blocks the process for long on such a text. This allocates nothing, and stops at the first excess. The
 * text may be anything.
 */
export function excessOf(text: string, most: { depth: number; values?: number }): 'depth' | 'values' | undefined {
  const mostValues = most.values ?? Infinity;
  let depth = 0;
  let values = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    const opens = code === OPEN_LIST || code === OPEN_OBJECT;
    if (opens && ++depth > most.depth) return 'depth';
    if ((opens || code === COMMA) && ++values > mostValues) return 'values';
    if (code === CLOSE_LIST || code === CLOSE_OBJECT) depth--;
    if (code === QUOTE) at = endOfString(text, at);
  }
  return undefined;
}

/** From the index of a string's opening quote to that of its closing one. */
function endOfString(text: string, from: number): number {
  let at = from + 1;
  for (; at < text.length && text.charCodeAt(at) !== QUOTE; at++) if (text.charCodeAt(at) === BACKSLASH) at++;
  return at;
}

function isSeparator(code: number): boolean {
  return code === COMMA || code === COLON;
}
