// The vocabulary in which the outputs of commands and the HTTP bodies are declared. A declaration has two types. zod's
// output type is the JSON that is printed, and its input type is what a presenter supplies, such as a number for a
// height that is printed as a string.
import * as z from 'zod';
import type { NextStep } from '../../errors/steps.js';

type Shape = Record<string, z.ZodType>;
type Optional<Fields extends Shape> = { [Name in keyof Fields]: z.ZodOptional<Fields[Name]> };

/** Changes what a presenter supplies. The conversion itself is in cli/present/wire.ts, which runs without zod. */
function suppliedAs<Input>(printed: z.ZodType): z.ZodType<unknown, Input> {
  return printed as z.ZodType<unknown, Input>;
}

export const text = z.string();
export const boolean = z.boolean();
export const number = z.number();
export const integer = z.int();
export const count = integer.min(0);
export const texts = z.array(text);

export function matching(pattern: RegExp): z.ZodString {
  return text.regex(pattern);
}

export const sha256 = matching(/^[0-9a-f]{64}$/);
export const shortDigest = matching(/^[0-9a-f]{32}$/);
export const code = matching(/^[A-Z_]+$/);
/** It ends with the generation. */
export const clusterId = matching(/\.[0-9]+$/);

// Heights, epochs and fences may exceed 2^53 in other people's parsers, so they are printed as strings. New fields take
// `uint64`. The other two are the looser patterns of released schemas.
type WideNumber = number | bigint | string;
export const uint64 = suppliedAs<WideNumber>(matching(/^(0|[1-9][0-9]*)$/));
export const digits = suppliedAs<WideNumber>(matching(/^[0-9]+$/));
export const decimal = suppliedAs<WideNumber>(text);

export const dateTime = suppliedAs<Date | string>(text.meta({ format: 'date-time' }));
export const base64 = suppliedAs<Uint8Array | string>(text.meta({ contentEncoding: 'base64' }));

/** A value that `seq` does not define, such as an application's answer. It is printed unchanged. */
export const anyJson = z.unknown();
export const anyObject = suppliedAs<object>(z.looseObject({}));

export function oneOf<const Word extends string>(...values: Word[]): z.ZodType<Word, Word> {
  return z.enum(values) as z.ZodType<Word, Word>;
}

/** Like `oneOf`, but the schema lists the values only as examples, so that a later release may add one. */
export function words<const Word extends string>(...values: Word[]): z.ZodType<Word, Word> {
  return oneOf(...values).meta({ examples: values as never[] });
}

export function list<Entry extends z.ZodType>(entry: Entry): z.ZodArray<Entry> {
  return z.array(entry);
}

/** An object whose keys are data, such as the names of settings. */
export function dictionary<Value extends z.ZodType>(value: Value): z.ZodRecord<z.ZodString, Value> {
  return z.record(text, value);
}

/** An object with some of these keys. The schema gives keys of later releases the same type. */
export function keyed<const Key extends string, Value extends z.ZodType>(
  keys: Key[],
  value: Value,
): z.ZodObject<Optional<Record<Key, Value>>, z.core.$strict> {
  const shape = Object.fromEntries(keys.map((key) => [key, value])) as Record<Key, Value>;
  return optionalFields(shape).meta({ isKeyed: true });
}

/** The field `next`. A presenter supplies steps, which are printed as the commands in `next` and the `advice`. */
export const steps = suppliedAs<readonly NextStep[]>(texts.describe('Commands that run as printed, best first.'));
const advice = texts.describe('The other steps, which need a decision or a value from the operator.');

/**
 * An object. Every release prints the `required` fields, so a new field goes into `optional`. The object is closed for
 * the tests, and open in the published schema.
 */
export function fields<Required extends Shape, Others extends Shape = Record<never, never>>(
  required: Required,
  optional?: Others,
): z.ZodObject<Required & Optional<Others>, z.core.$strict> {
  const hasSteps = (required['next'] ?? optional?.['next']) === steps;
  const others = Object.entries({ ...optional, ...(hasSteps && { advice }) });
  const shape = { ...required, ...Object.fromEntries(others.map(([name, field]) => [name, field.optional()])) };
  return z.strictObject(shape) as never;
}

export function optionalFields<Fields extends Shape>(optional: Fields): z.ZodObject<Optional<Fields>, z.core.$strict> {
  return fields({}, optional) as never;
}

/** A field that no presenter supplies. The envelope copies it from the verdict or the steps. */
export function derived(field: z.ZodType): z.ZodType<unknown, never> {
  return suppliedAs<never>(field);
}

/** The optional `advice` of an output that has no `next`. */
export const adviceField = { advice: derived(advice) };

/** A field that only other `seq` processes should read. The mark `deprecated` keeps generated clients away from it. */
export function internal<Field extends z.ZodType>(field: Field, description: string): Field {
  return field.meta({ deprecated: true, description: `Internal. ${description}` });
}
