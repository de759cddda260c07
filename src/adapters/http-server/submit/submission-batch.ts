// The body of an NDJSON submission as files and HTTP libraries really send it: with a byte-order mark, with blank lines
// at its end, and with one Idempotency-Key for the whole request.
import type { Interruptible } from '../../../core/ports/interruptible.js';
import type { Item } from '../../../core/ports/ports.js';
import { batchPrefix, formerBatchPrefix, LAST_LINE } from '../../../core/format/chain/batch-keys.js';
import { isJsonSpace } from '../../../core/format/json/json-syntax.js';
import { HttpError } from '../../../core/routing/envelope.js';
import type { HttpLimits } from '../limits/limits.js';
import { checkSize, LINES_AT_ONCE, parseLines, withoutByteOrderMark } from './submission.js';

export interface ParsedBatch {
  items: Item[];
  /** What a leader is sent, together with the header. */
  body: Buffer;
  /** Some items have their keys from the Idempotency-Key of a batch. */
  hasBatchKey: boolean;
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
  const last = header === '' ? -1 : items.findLastIndex(({ key }) => key === undefined);
  if (last < 0) return { items, body, hasBatchKey: false };
  const prefix = batchPrefix(header);
  const formerPrefix = formerBatchPrefix(header, body);
  for (const [at, item] of items.entries()) {
    if (item.key !== undefined) continue;
    const line = at + 1;
    item.key = prefix + (at === last ? LAST_LINE : String(line));
    item.formerKey = formerPrefix + String(line);
    // The former key is never the shorter one.
    checkSize({ key: item.formerKey, data: item.data }, `line ${line}`, limits, { line });
    if (line % LINES_AT_ONCE === 0) yield;
  }
  return { items, body, hasBatchKey: true };
}

function withoutBlankEnd(body: Buffer): Buffer {
  let end = body.length;
  while (end > 0 && isJsonSpace(body[end - 1]!)) end -= 1;
  return body.subarray(0, end);
}
