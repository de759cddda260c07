// JSON for the values of an application, whose numbers may not fit into a double. A reviver or a replacer makes the
// native functions several times slower, so only values that need one get one.

/** 2^53 has 16 digits. Digits after a quote or a decimal point do not begin an integer. */
const LONG_INTEGER = /(?:^|[\s,:[])-?\d{16}/;
/** Any number but a short integer may be printed in another way than it was written. */
const LONG_OR_FRACTIONAL = /(?:^|[\s,:[])(?:-0|-?\d+[.eE]|-?\d{16})/;
const INTEGER = /^-?\d+$/;

/** Like JSON.parse, but an integer outside the safe range becomes a bigint. Throws RangeError for deep nesting. */
export function parseExact(text: string): unknown {
  if (!hasLongInteger(text)) return JSON.parse(text);
  return parseNumbers(text, (number, literal) =>
    Number.isSafeInteger(number) || !INTEGER.test(literal) ? number : BigInt(literal),
  );
}

/** False proves that JSON.parse keeps every integer of this text. */
export function hasLongInteger(text: string): boolean {
  return LONG_INTEGER.test(text);
}

/** Like `stringifyWithBigInts`, and `parseExact` gives every number its value back. */
export function stringifyExact(value: unknown): string | undefined {
  const text = stringifyWithBigInts(value);
  if (text === undefined || !hasLongInteger(text)) return text;
  return JSON.stringify(value, (_, part: unknown) => withAllDigits(isPrintedRounded(part) ? BigInt(part) : part));
}

/** Like JSON.stringify, but a bigint becomes a JSON number. */
export function stringifyWithBigInts(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return JSON.stringify(value, (_, part: unknown) => withAllDigits(part));
  }
}

/** False proves that JSON.parse and JSON.stringify keep every number of this text as it is written. */
export function hasFragileNumber(text: string): boolean {
  return LONG_OR_FRACTIONAL.test(text);
}

/** For a value that is only printed again. JSON.stringify gives each of its numbers its original text. */
export function parseVerbatim(text: string): unknown {
  if (!hasFragileNumber(text)) return JSON.parse(text);
  return parseNumbers(text, (number, literal) => (String(number) === literal ? number : JSON.rawJSON(literal)));
}

function parseNumbers(text: string, convert: (number: number, literal: string) => unknown): unknown {
  return JSON.parse(text, (_, value: unknown, { source }: { source?: string }) =>
    typeof value === 'number' ? convert(value, source!) : value,
  );
}

/** JavaScript prints such a number with trailing zeros in place of its last digits, which is another integer. */
function isPrintedRounded(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < 1e21;
}

function withAllDigits(value: unknown): unknown {
  return typeof value === 'bigint' ? JSON.rawJSON(String(value)) : value;
}
