// Finds the paths at which two JSON documents have different values.
import { alignSequences, type DiffBudget } from './align.js';

/** The values are JSON text. Null: that side has nothing at the path. */
interface JsonDifference {
  path: string;
  base: string | null;
  other: string | null;
}

/** A parsed value takes far more memory than its text, so a larger document is compared as text. */
const MAX_VALUES = 1_000_000;
/** Each level of arrays serialises its elements again. */
const MAX_DEPTH = 32;
const MAX_NAME_CHARS = 64;

/** Yields nothing unless both texts are JSON objects or arrays of a size that can be parsed. */
export function* jsonDifferences(base: string, other: string, budget: DiffBudget): Generator<JsonDifference> {
  const baseValue = tryParse(base);
  const otherValue = baseValue && tryParse(other);
  if (otherValue !== undefined) yield* compareValues(baseValue, otherValue, '$', 0, budget);
}

function tryParse(text: string): object | undefined {
  if (!/^\s*[[{]/.test(text) || !isParsable(text)) return undefined;
  try {
    return JSON.parse(text, keepDigits) as object;
  } catch {
    return undefined;
  }
}

/** The estimate is too high for a text with brackets or commas in its strings. */
function isParsable(text: string): boolean {
  let values = 0;
  for (let at = 0; at < text.length && values <= MAX_VALUES; at += 1) {
    const character = text[at];
    if (character === ',' || character === '[' || character === '{') values += 1;
  }
  return values <= MAX_VALUES;
}

const { rawJSON, isRawJSON } = JSON as unknown as {
  rawJSON: (text: string) => object;
  isRawJSON: (value: unknown) => boolean;
};

/** Two amounts above 2^53 may round to the same double. */
function keepDigits(_name: string, value: unknown, context?: { source: string }): unknown {
  return typeof value === 'number' && String(value) !== context!.source ? rawJSON(context!.source) : value;
}

function* compareValues(
  base: unknown,
  other: unknown,
  path: string,
  depth: number,
  budget: DiffBudget,
): Generator<JsonDifference> {
  if (base === other) return;
  if (depth < MAX_DEPTH && Array.isArray(base) && Array.isArray(other)) {
    const hunks = alignSequences(base.map(serialise), other.map(serialise), budget);
    for (const { baseFrom, baseTo, otherFrom, otherTo } of hunks)
      for (let step = 0; step < Math.max(baseTo - baseFrom, otherTo - otherFrom); step += 1) {
        const isInBase = baseFrom + step < baseTo;
        const removed: unknown = isInBase ? base[baseFrom + step] : undefined;
        const added: unknown = otherFrom + step < otherTo ? other[otherFrom + step] : undefined;
        yield* compareValues(removed, added, `${path}[${(isInBase ? baseFrom : otherFrom) + step}]`, depth + 1, budget);
      }
  } else if (depth < MAX_DEPTH && isObject(base) && isObject(other)) {
    for (const name of new Set([...Object.keys(base), ...Object.keys(other)]))
      yield* compareValues(memberOf(base, name), memberOf(other, name), path + stepTo(name), depth + 1, budget);
  } else {
    const texts = { base: serialise(base), other: serialise(other) };
    if (texts.base !== texts.other) yield { path, ...texts };
  }
}

function serialise(value: unknown): string | null {
  return value === undefined ? null : JSON.stringify(value);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isRawJSON(value);
}

function memberOf(object: Record<string, unknown>, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}

function stepTo(name: string): string {
  if (name.length > MAX_NAME_CHARS) return `[${JSON.stringify(`${name.slice(0, MAX_NAME_CHARS)}…`)}]`;
  return /^[A-Za-z_]\w*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
}
