// Finds the values that YAML does not read as they were typed: `id: 007` is the number 7, and `keep: 10.000` is 10.
// They are refused instead of being taken as text, because a default store may already be named after the number.
import { isAlias, isPair, isScalar, visit, type Document, type Scalar } from 'yaml';
import { SeqError } from '../../core/errors/errors.js';
import type { Parser } from '../support/flags/setting-types.js';

/** Describes the first such value. `parsers` has the settings by their keys. */
export function findMisreadValue(
  document: Document,
  parsers: ReadonlyMap<string, Parser<unknown>>,
): string | undefined {
  let found: string | undefined;
  visit(document, {
    Pair(_, { key, value }, ancestors) {
      if (!isScalar(key)) return undefined;
      const keys = [...ancestors.filter(isPair).map((pair) => pair.key), key].filter(isScalar).map(typedText);
      const node = isAlias(value) ? value.resolve(document) : value;
      const parse = keys.at(-2) === 'settings' ? parsers.get(typedText(key)) : undefined;
      const problem =
        misreading(key, (text) => text) ?? (parse && isScalar(node) ? misreading(node, parse) : undefined);
      if (problem === undefined) return undefined;
      found = `${keys.join('.')}: ${problem}`;
      return visit.BREAK;
    },
  });
  return found;
}

function typedText(scalar: Scalar): string {
  return scalar.source ?? String(scalar.value);
}

function misreading(scalar: Scalar, parse: Parser<unknown>): string | undefined {
  const { value } = scalar;
  if (typeof value === 'string')
    return value.includes('\ufffd') ? 'it is not UTF-8; save the file as UTF-8' : undefined;
  const typed = typedText(scalar);
  const read = String(value);
  if (typed === read || isSameValue(typed, read, parse)) return undefined;
  return `YAML reads ${typed} as ${read}; write ${read} to keep that value, or put the intended value in quotes`;
}

function isSameValue(typed: string, read: string, parse: Parser<unknown>): boolean {
  // The dot may be a thousands separator.
  if (/\.\d{3}$/.test(typed)) return false;
  try {
    return JSON.stringify(parse(typed, '')) === JSON.stringify(parse(read, ''));
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    // A count may be written as 1e6.
    return Number(typed) === Number(read);
  }
}
