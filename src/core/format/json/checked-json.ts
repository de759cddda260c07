// A JSON object whose last field is a checksum of the rest. RESP has no checksum, so without this one a flipped bit in
// a state digest would look like a diverged child. An old record lacks the field. Pure.
import { parseObject } from '../../net/http-answer.js';
import { sha256 } from '../chain/sha256.js';

const CHECKSUM_DIGITS = 8;

/** Serialises the record, and appends the field `checksum`. */
export function stringifyChecked(record: { format: number; [field: string]: unknown }): string {
  const body = JSON.stringify(record).slice(0, -1);
  return `${body},"checksum":"${checksumOf(body)}"}`;
}

/** Undefined if the text is not a JSON object, or has a wrong checksum. A text without a checksum is accepted. */
export function parseChecked(text: string): Record<string, unknown> | undefined {
  const fields = parseObject(text);
  if (fields?.['checksum'] === undefined) return fields;
  const body = text.slice(0, text.lastIndexOf(',"checksum":'));
  return fields['checksum'] === checksumOf(body) ? fields : undefined;
}

function checksumOf(body: string): string {
  return sha256(body, 'hex').slice(0, CHECKSUM_DIGITS);
}
