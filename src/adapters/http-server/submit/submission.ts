// A submission's body → items, or the line that is wrong. Nothing is submitted unless the whole body is well-formed:
// the order of a half-taken batch would be unclear. It is strict on purpose: an unknown field (`Key`) or loose base64
// would silently change what is sequenced.
import { isUtf8 } from 'node:buffer';
import type { ErrorFacts } from '../../../core/format/http/bodies.js';
import { itemDigest, keyProblem } from '../../../core/format/chain/items.js';
import { RAISE_BLOCK_LIMIT } from '../../../core/errors/remedies.js';
import { excessOf } from '../../../core/format/json/json-text.js';
import type { Interruptible } from '../../../core/ports/interruptible.js';
import type { Item, SequencerApi } from '../../../core/ports/ports.js';
import { HttpError, malformed } from '../../../core/routing/envelope.js';
import { maxItemBytes, type HttpLimits } from '../limits/limits.js';
import { parseObject } from '../../../core/net/http-answer.js';

type Receipts = Pick<SequencerApi, 'receipt'>;

const NEWLINE = 0x0a;
const LONE_SURROGATE = /\p{Surrogate}/u;
const LINE_FORM = 'each line is {"key"?: …, "data": …} or {"key"?: …, "base64": …}';
/** A shorter line is parsed quickly, whatever it holds. */
const SHORT_LINE = 4096;
export const LINES_AT_ONCE = 1000;

/** The line of an item has at most three values. One that has far more is not worth the time to parse it. */
function isOvergrown(line: string): boolean {
  return line.length > SHORT_LINE && excessOf(line, { depth: 64, values: 64 }) !== undefined;
}

/** An overgrown line is judged by its braces alone. */
function isObject(line: string): boolean {
  if (!isOvergrown(line)) return parseObject(line) !== undefined;
  return line.trimStart().startsWith('{') && line.trimEnd().endsWith('}');
}

function checkKey(key: unknown, at: string, facts?: ErrorFacts): string {
  const problem =
    typeof key === 'string' ? keyProblem(key) : '"key" must be a string; for an item without a key, omit the field';
  if (problem !== null) throw malformed(`${at}: invalid key`, problem, [], facts);
  return key as string;
}

export function checkSize(item: Item, at: string, limits: HttpLimits, facts?: ErrorFacts): void {
  const most = maxItemBytes(limits.maxBlockBytes, item.key === undefined ? 0 : Buffer.byteLength(item.key));
  if (item.data.length <= most) return;
  throw new HttpError({
    status: 413,
    code: 'ITEM_TOO_LARGE',
    message: `${at} has ${item.data.length} bytes; at most ${most} fit into one block`,
    why: `a block holds ${limits.maxBlockBytes} bytes, including its framing and the item's key`,
    retryable: false,
    next: [`split the item, or ${RAISE_BLOCK_LIMIT}`],
    facts: { ...facts, limit: most },
  });
}

/**
 * Header bytes reach a program as Latin-1. A key is UTF-8 wherever it is given, so that one key in a header and in a
 * line of NDJSON is one key. An item that is stored under the Latin-1 text keeps its receipt.
 */
function keyedItem(value: string, data: Buffer, receipts?: Receipts): Item {
  if (Buffer.byteLength(value) === value.length) return { key: checkKey(value, 'Idempotency-Key'), data };
  const bytes = Buffer.from(value, 'latin1');
  const mayBeFormer = (): boolean => keyProblem(value) === null;
  if (isUtf8(bytes)) {
    const key = checkKey(bytes.toString('utf8'), 'Idempotency-Key');
    return key !== value && mayBeFormer() ? { key, formerKey: value, data } : { key, data };
  }
  const known = mayBeFormer() ? receipts?.receipt(value) : undefined;
  if (known === 'unproven' || known?.digest === itemDigest(data)) return { key: value, data };
  throw malformed('Idempotency-Key: invalid key', 'the key is not valid UTF-8', [
    'send the key as UTF-8, or the item as NDJSON: {"key": …, "data": …}',
  ]);
}

/**
 * Throws when the body is a batch of lines that was sent as one item. It would be sequenced as one item, and the keys
 * of its lines would be part of the data. `application/octet-stream` says that the bytes are the item.
 */
export function refuseUndeclaredBatch(body: Buffer, type: string): void {
  if (type === 'application/octet-stream' || !isBatch(withoutByteOrderMark(body), type)) return;
  throw malformed(
    `the body is NDJSON, and Content-Type is ${type === '' ? 'missing' : JSON.stringify(type.slice(0, 80))}`,
    'with this content type the whole body would be one item, and the keys in it would be ignored',
    [
      'send it with Content-Type: application/x-ndjson',
      'if these bytes are one item: Content-Type: application/octet-stream',
    ],
  );
}

export function withoutByteOrderMark(body: Buffer): Buffer {
  return body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf ? body.subarray(3) : body;
}

/** Lines of items; or, where JSON is promised, lines of objects that are no JSON document together. */
function isBatch(body: Buffer, type: string): boolean {
  // `{`: nearly every other body is passed on after one byte.
  if (body[0] !== 0x7b) return false;
  const end = body.indexOf(NEWLINE);
  const line = body.toString('utf8', 0, end < 0 ? body.length : end);
  const first = isOvergrown(line) ? undefined : parseObject(line);
  if (first && Object.keys(first).every((name) => name === 'key' || name === 'data' || name === 'base64'))
    return typeof first['data'] === 'string' || typeof first['base64'] === 'string';
  if (end < 0 || !/[/+]json$/.test(type) || !isObject(line)) return false;
  const next = body.indexOf(NEWLINE, end + 1);
  return isObject(body.toString('utf8', end + 1, next < 0 ? body.length : next));
}

/** The whole body is the item. `keys` are the values of the Idempotency-Key header. */
export function parseSingle(body: Buffer, keys: readonly string[], limits: HttpLimits, receipts?: Receipts): Item {
  if (keys.length > 1)
    throw malformed('there is more than one Idempotency-Key header', 'an item can have only one idempotency key');
  const item: Item = keys[0] === undefined ? { data: body } : keyedItem(keys[0], body, receipts);
  checkSize(item, 'the item', limits);
  return item;
}

function dataOf(fields: Record<string, unknown>, escaped: boolean, at: string, facts: ErrorFacts): Uint8Array {
  const { data, base64 } = fields;
  if ((data === undefined) === (base64 === undefined))
    throw malformed(
      `${at}: exactly one of "data" and "base64" is needed`,
      'use "data" for text, or "base64" for bytes',
      [],
      facts,
    );
  if (base64 === undefined) {
    if (typeof data !== 'string')
      throw malformed(
        `${at}: "data" is not a string`,
        'encode other values as a string, for example as JSON text',
        [],
        facts,
      );
    // Encoding half of a surrogate pair would silently become U+FFFD. It can only come from an escape: the body
    // itself is valid UTF-8.
    if (escaped && LONE_SURROGATE.test(data))
      throw malformed(
        `${at}: "data" is not valid Unicode`,
        'the string contains an unpaired UTF-16 surrogate; send such bytes as base64',
        [],
        facts,
      );
    return Buffer.from(data, 'utf8');
  }
  if (typeof base64 !== 'string')
    throw malformed(`${at}: "base64" is not a string`, 'standard base64 with padding is needed', [], facts);
  const bytes = Buffer.from(base64, 'base64');
  if (bytes.toString('base64') !== base64)
    throw malformed(`${at}: "base64" is not canonical base64`, 'standard alphabet, padding, nothing else', [], facts);
  return bytes;
}

/** One `{key?, data|base64}` a line. Line numbers count from 1. */
export function* parseLines(body: Buffer, limits: HttpLimits): Interruptible<Item[]> {
  if (!isUtf8(body)) throw malformed('the body is not valid UTF-8', 'NDJSON is UTF-8; send bytes as base64');
  const items: Item[] = [];
  let start = 0;
  while (start < body.length) {
    const found = body.indexOf(NEWLINE, start);
    const end = found < 0 ? body.length : found;
    const number = items.length + 1;
    const at = `line ${number}`;
    const facts = { line: number };
    const text = body.toString('utf8', start, end);
    if (isOvergrown(text))
      throw malformed(`${at} contains too many JSON values to be a single item`, LINE_FORM, [], facts);
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (error) {
      throw malformed(`${at} is not JSON`, (error as Error).message.slice(0, 200), [], facts);
    }
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw malformed(`${at} is not an object`, LINE_FORM, [], facts);
    const fields = value as Record<string, unknown>;
    for (const name in fields) {
      if (name !== 'key' && name !== 'data' && name !== 'base64')
        throw malformed(
          `${at} has the unknown field ${JSON.stringify(name.slice(0, 40))}`,
          'only key, data and base64 are known; a misspelt key would switch de-duplication off',
          [],
          facts,
        );
    }
    const data = dataOf(fields, text.includes('\\u'), at, facts);
    const item: Item = fields.key === undefined ? { data } : { key: checkKey(fields.key, at, facts), data };
    checkSize(item, at, limits, facts);
    items.push(item);
    start = end + 1;
    if (number % LINES_AT_ONCE === 0) yield;
  }
  if (items.length === 0) throw malformed('the body is empty', 'an NDJSON submission has at least one line');
  return items;
}
