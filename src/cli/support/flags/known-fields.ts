// The error for a name in --fields that the output does not have. Pure.
import type { SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { usageError } from '../terminal/failure.js';

export function unknownFieldsError(unknown: readonly string[], choices: readonly string[]): SeqError {
  const step = choices.length > 0 ? `choose from: ${choices.join(', ')}` : 'omit --fields, or try it with -o json';
  return usageError(`--fields: there is no field ${unknown.join(', ')}`, [advice(step)]);
}

export function requireKnownFields(fields: readonly string[], known: readonly string[]): void {
  const unknown = fields.filter((field) => !known.includes(field));
  if (unknown.length > 0) throw unknownFieldsError(unknown, known);
}
