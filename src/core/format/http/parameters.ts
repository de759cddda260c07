// The kinds of parameters that routes take. Each kind holds its parser and its JSON Schema, so that the server and the
// OpenAPI document cannot disagree.
import { formatSince, tryParseSince, type Moment } from '../../text/time-text.js';
import type { Height } from '../../protocol/types.js';
import { parseCursor, type Cursor } from '../chain/cursor.js';
import { keyProblem } from '../chain/items.js';

export type JsonSchema = Readonly<Record<string, unknown>>;

/** What a parser returns for text that it rejects. */
export class InvalidValue {
  constructor(readonly why: string) {}
}

export interface Parameter<Value = unknown> {
  description: string;
  schema: JsonSchema;
  /** A repeated parameter arrives as the empty text. */
  parse(text: string): Value | InvalidValue;
  /** The text for another sequencer, if that one might read the caller's text differently. */
  format?(value: Value): string;
  /** The default is the query. A parameter in the path is always required. */
  in?: 'path' | 'header';
  isRequired?: true;
  /** An invalid value counts as absent. Only for parameters that were released that way. */
  isLenient?: true;
  /** It counts as absent, and is not checked, if the query has one of these. */
  overriddenBy?: readonly string[];
  /** It says where a feed starts, so a feed that continues at another sequencer drops it. */
  isFeedStart?: true;
  /** The header in which a follower forwards it to the leader. */
  forwardedAs?: string;
  /** The next steps of the error for an invalid value. */
  next?: readonly string[];
}

const STRING: JsonSchema = { type: 'string' };

export function text(description: string): Parameter<string> {
  return { description, schema: STRING, parse: (given) => given };
}

export function oneOf<const Word extends string>(words: readonly Word[], description: string): Parameter<Word> {
  const invalid = new InvalidValue(`its value must be ${words.join(' or ')}`);
  const parse = (given: string): Word | InvalidValue => words.find((word) => word === given) ?? invalid;
  return { description, schema: { type: 'string', enum: words }, parse };
}

export function flag(description: string): Parameter<boolean> {
  const invalid = new InvalidValue('its value must be true or false');
  const parse = (given: string): boolean | InvalidValue => given === 'true' || (given === 'false' ? false : invalid);
  return { description, schema: { type: 'boolean' }, parse };
}

/** Digits only, so that `1e3` and `0x10` are invalid. */
function integer(digits: RegExp, schema: JsonSchema, why: string): (description: string) => Parameter<number> {
  const invalid = new InvalidValue(why);
  const parse = (given: string): number | InvalidValue =>
    digits.test(given) && Number(given) <= Number.MAX_SAFE_INTEGER ? Number(given) : invalid;
  return (description) => ({ description, schema: { type: 'integer', ...schema }, parse });
}

export const height = integer(
  /^(?!0+$)\d{1,16}$/,
  { format: 'int64', minimum: 1, maximum: Number.MAX_SAFE_INTEGER },
  'a height is written in decimal digits, from 1 to 2^53-1',
);
export const count = integer(/^[1-9]\d{0,8}$/, { minimum: 1 }, 'its value must be a positive integer');
export const milliseconds = integer(
  /^\d{1,15}$/,
  { format: 'int64', minimum: 0 },
  'its value must be a number of milliseconds, in decimal digits',
);
export const itemIndex = integer(/^\d{1,9}$/, { minimum: 0 }, 'the items of a block are counted from 0');

export function batchName(description: string): Parameter<string> {
  const form = /^[\w.-]{1,64}$/;
  const invalid = new InvalidValue('a batch name is 1 to 64 letters, digits, dots, dashes or underscores');
  const parse = (given: string): string | InvalidValue => (form.test(given) ? given : invalid);
  const next = ['POST /v1/submit?batch=NAME', 'POST /v1/submit/after?batch=NAME&after=NAME'];
  return { description, schema: { type: 'string', pattern: form.source }, parse, next };
}

export function itemKey(description: string): Parameter<string> {
  const parse = (given: string): string | InvalidValue => {
    const problem = keyProblem(given);
    return problem === null ? given : new InvalidValue(problem);
  };
  return { description, schema: STRING, parse };
}

function cursorOr(expected: string, given: string): Cursor | InvalidValue {
  const parsed = parseCursor(given);
  return typeof parsed === 'string' ? new InvalidValue(`its value ${parsed}; it must be ${expected}`) : parsed;
}

export function cursor(description: string): Parameter<Cursor> {
  return {
    description,
    schema: STRING,
    parse: (given) => cursorOr("an item's cursor, exactly as it was received", given),
    next: ['to begin at the first block, omit the cursor'],
  };
}

export function heightOrCursor(description: string): Parameter<Height | Cursor> {
  return {
    description,
    schema: STRING,
    parse: (given) => (/^\d{1,15}$/.test(given) ? Number(given) : cursorOr('a height or a cursor', given)),
    next: ['pass the height of a receipt'],
  };
}

export function moment(description: string): Parameter<Moment> {
  const invalid = new InvalidValue(
    'its value must be a time with a zone (2026-03-01T12:00:00Z, with %2B for +), an age (8h), Unix seconds ' +
      '(10 digits), or ms since 1970',
  );
  return {
    description,
    schema: STRING,
    parse: (given) => tryParseSince(given, Date.now()) ?? invalid,
    format: ({ ms }) => formatSince(ms),
  };
}
