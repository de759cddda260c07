// The body of an NDJSON submission as files and HTTP libraries really send it: with a byte-order mark, with blank lines
// at its end, and with one Idempotency-Key for the whole request. What is forwarded is the plain form with every key in
// its line, so that the leader takes the same items under the same keys.
import { createHash } from 'node:crypto';
import type { Interruptible } from '../../../core/ports/interruptible.js';
import type { Item } from '../../../core/ports/ports.js';
import { isJsonSpace } from '../../../core/format/json/json-syntax.js';
import { HttpError } from '../../../core/routing/envelope.js';
import type { HttpLimits } from '../limits/limits.js';
import { checkSize, LINES_AT_ONCE, parseLines, withoutByteOrderMark } from './submission.js';

export interface ParsedBatch {
  items: Item[];
  /** What a leader is sent. */
  body: Buffer;
  /** The items have keys that `body` lacks, because it would be too large with them. */
  keysInHeader: boolean;
}

/** How many items a batch has, without parsing any. Throws 413 for too many. */
export function countLines(sent: Buffer, { maxBatchItems }: HttpLimits): number {
  const body = withoutBlankEnd(sent);
  let lines = 1;
  for (let at = body.indexOf(0x0a); at >= 0 && lines <= maxBatchItems; at = body.indexOf(0x0a, at + 1)) lines += 1;
  if (lines <= maxBatchItems) return lines;
  throw new HttpError({
    status: 413,
    code: 'BATCH_TOO_LARGE',
    message: `more than ${maxBatchItems} items in one request`,
    why: 'a request is held in memory until it is committed',
    next: ['send fewer items per request'],
    retryable: false,
    facts: { limit: maxBatchItems },
  });
}

/** `header` is the Idempotency-Key of the request, '' for none. */
export function* parseBatch(sent: Buffer, header: string, limits: HttpLimits): Interruptible<ParsedBatch> {
  const body = withoutBlankEnd(withoutByteOrderMark(sent));
  const items = yield* parseLines(body, limits);
  if (header === '' || items.every(({ key }) => key !== undefined)) return { items, body, keysInHeader: false };
  // The body is part of the keys. So the same request gets its first receipts, and another body is taken as new.
  const prefix = `b-${createHash('sha256').update(`${header}\n`, 'latin1').update(body).digest('hex').slice(0, 40)}`;
  const lines = body.toString('utf8').split('\n');
  for (const [at, item] of items.entries()) {
    if (item.key !== undefined) continue;
    item.key = `${prefix}:${at + 1}`;
    checkSize(item, `line ${at + 1}`, limits, { line: at + 1 });
    lines[at] = lines[at]!.replace('{', `{"key":"${item.key}",`);
    if ((at + 1) % LINES_AT_ONCE === 0) yield;
  }
  const keyed = Buffer.from(lines.join('\n'), 'utf8');
  const keysInHeader = keyed.length > limits.maxBodyBytes;
  return { items, body: keysInHeader ? body : keyed, keysInHeader };
}

function withoutBlankEnd(body: Buffer): Buffer {
  let end = body.length;
  while (end > 0 && isJsonSpace(body[end - 1]!)) end -= 1;
  return body.subarray(0, end);
}
