// JSON for the values of an application, whose numbers may not fit into a double. The native functions are several
// times faster than the library, so they get every value that they cannot change.
import { isInteger, LosslessNumber, parse, stringify, type NumberStringifier } from 'lossless-json';

/** 2^53 has 16 digits. Digits after a quote or a decimal point do not begin an integer. */
const LONG_INTEGER = /(?:^|[\s,:[])-?\d{16}/;
/** Any number but a short integer may be printed in another way than it was written. */
const LONG_OR_FRACTIONAL = /(?:^|[\s,:[])(?:-0|-?\d+[.eE]|-?\d{16})/;

/** Like JSON.parse, but an integer outside the safe range becomes a bigint. Throws RangeError for deep nesting. */
export function parseExact(text: string): unknown {
  return hasLongInteger(text) ? parseWith(text, toNumberOrBigInt) : JSON.parse(text);
}

/** False proves that JSON.parse keeps every integer of this text. */
export function hasLongInteger(text: string): boolean {
  return LONG_INTEGER.test(text);
}

/** JavaScript prints such a number with trailing zeros in place of its last digits, which is another integer. */
const UNSAFE_INTEGER: NumberStringifier = {
  test: (value) => typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < 1e21,
  stringify: (value) => BigInt(value as number).toString(),
};

/** Like `stringifyWithBigInts`, and `parseExact` gives every number its value back. */
export function stringifyExact(value: unknown): string | undefined {
  const text = stringifyWithBigInts(value);
  return text !== undefined && hasLongInteger(text) ? stringify(value, null, undefined, [UNSAFE_INTEGER]) : text;
}

/** Like JSON.stringify, but a bigint becomes a JSON number. */
export function stringifyWithBigInts(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    // The library has no error for a cycle, so the native function looks for one first.
    JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? null : part));
    return stringify(value);
  }
}

/** False proves that JSON.parse and JSON.stringify keep every number of this text as it is written. */
export function hasFragileNumber(text: string): boolean {
  return LONG_OR_FRACTIONAL.test(text);
}

/** For a value that is only printed again, by `stringifyVerbatim`. Each number keeps its text. */
export function parseVerbatim(text: string): unknown {
  return hasFragileNumber(text) ? parseWith(text, toNumberOrText) : JSON.parse(text);
}

export function stringifyVerbatim(value: unknown, indent?: number): string {
  return stringify(value, null, indent) ?? 'null';
}

function parseWith(text: string, parseNumber: (literal: string) => unknown): unknown {
  // Of two fields with one name the last counts, as in JSON.parse.
  return parse(text, null, { parseNumber, onDuplicateKey: ({ newValue }) => newValue });
}

function toNumberOrBigInt(literal: string): number | bigint {
  const number = Number(literal);
  return Number.isSafeInteger(number) || !isInteger(literal) ? number : BigInt(literal);
}

function toNumberOrText(literal: string): number | LosslessNumber {
  const number = Number(literal);
  return String(number) === literal ? number : new LosslessNumber(literal);
}
