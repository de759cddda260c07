// The messages between `seq` and an exec child: one JSON object per line (docs/EXEC.md). This file decides what a
// well-formed answer is. Any other answer is garbage: it ends the term, never the chain. Unknown fields are ignored.
// The rest of this folder uses version 2. A child of version 1 gets only the parts that version 1 defines.
import { createHash } from 'node:crypto';
import { runToCompletion, type Interruptible } from '../ports/interruptible.js';
import type { CommittedBlock, Item, ProduceRequest } from '../ports/ports.js';
import type { Epoch, Height } from '../protocol/types.js';
import { asBuffer } from '../format/chain/items.js';
import { fieldOf, partsOf } from '../format/json/json-text.js';
import { hashResults } from '../format/chain/state-history.js';
import type { Applied } from '../ports/state-history.js';
import { UnparsedAnswer, UnparsedResults, parseLine } from './child-line.js';

export const NEWEST_PROTOCOL = 2;
/** The optional messages that a child may send. */
export const SEQUENCER_FEATURES = 'availability';
const MAX_REASON_LENGTH = 300;
const HEAD_LENGTH = 1000;
const LINE_SEPARATORS = /[\u2028\u2029]/g;
/** Space in a line of version 2 for results and answers. */
export const RESULTS_BYTES: number = 16 * 1024 * 1024;
/** In place of the results of a line that was too long to be read. */
export const TOO_MANY_BYTES: string = `more than ${RESULTS_BYTES / 1024 ** 2} MiB of results (the limit)`;
const MAX_VERSION_BYTES = 64;
/** A digest stands in presence records and in findings. A longer one is shortened with the help of a hash. */
const MOST_DIGEST_LENGTH = 140;
const MOST_UNKNOWN_FEATURES = 8;

/** What a child can name in its hello. It is never sent what it has not named. */
export const FEATURES = ['query', 'snapshot', 'empty-blocks', 'digest'] as const;
export type Feature = (typeof FEATURES)[number];

/** A folder with the state as of a height. */
interface SnapshotPlace {
  height: Height;
  path: string;
  /** Of the child that wrote it. */
  version?: string | undefined;
}

interface GivenResults {
  count: number;
  /** Each result as it was written. */
  texts: readonly string[];
  /** The same as values, unless the line was too heavy to be parsed. */
  values?: readonly unknown[];
  /** The whole `ack`, which takes less memory than `texts`. */
  line: string;
}

/** What a child says about one lane. */
export type LaneMessage =
  /** `declined`: it cannot use the offered snapshot. `state`: its digest. `wakeAt`: see `wishOf`. */
  | { type: 'opened'; height: number; declined?: true; state?: string; wakeAt?: number | null }
  /** `results`: a list, or what the child gave in their place. `state`: its digest. */
  | { type: 'ack'; results?: GivenResults | string; state?: string; wakeAt?: number | null }
  /** `refused`: the reasons, by the index among the offered items. */
  | { type: 'block'; height: number; data: Uint8Array; taken: number; refused?: ReadonlyMap<number, string> }
  /** `json` is null when the line was too long to be read. */
  | { type: 'answer'; id: number; json: string | null }
  /** `declined`: the child cannot load the trial snapshot that it has just written. */
  | { type: 'snapshotted'; state?: string; declined?: true }
  /** The snapshot was not written, and the lane's state is intact. */
  | { type: 'snapshot-failed'; reason: string }
  | { type: 'digested'; state?: string }
  | { type: 'failed'; reason: string }
  /** An `unavailable` in reply to `produce`. */
  | { type: 'no block'; height: number }
  | { type: 'garbage'; why: string };

/** `protocol`: the newest version that both sides speak. Only version 1 has a height in its hello. */
export interface Hello {
  type: 'hello';
  protocol: 1 | 2;
  height: number;
  features: readonly Feature[];
  /** What it has named beside those, quoted. */
  unknownFeatures?: readonly string[];
  /** Of the application. */
  version?: string;
}

export type Ack = Extract<LaneMessage, { type: 'ack' }>;

/** `height`: the message is the reply to the `produce` of that block. */
export type AvailabilityMessage = { type: 'unavailable'; reason: string; height?: number } | { type: 'available' };

export type ChildMessage = (LaneMessage | Hello | AvailabilityMessage) & { lane?: string };

/** What `seq` says about one lane. */
export type SeqMessage =
  /** `bytes`, the size of the snapshot, is not sent. */
  | { type: 'open'; cluster: string; id: string; snapshot?: SnapshotPlace | undefined; bytes?: number | undefined }
  /** `digest`: the acknowledgement should have one. `timeoutMs` is not sent. */
  | { type: 'committed'; block: CommittedBlock; digest?: true | undefined; timeoutMs?: number; data: Uint8Array }
  /** To a child of `--apply`. */
  | { type: 'committed'; block: CommittedBlock; digest?: true | undefined; timeoutMs?: number; items: readonly Item[] }
  | { type: 'digest' }
  /** `json` is one line. */
  | { type: 'query'; id: number; json: string }
  /**
   * `trial`: `seq replay` discards this snapshot, and only wants the child to check it.
   * `mayFail`: the child may reply with `snapshot-failed`.
   */
  | ({ type: 'snapshot'; trial?: true; mayFail?: true } & SnapshotPlace)
  | { type: 'leading'; epoch: Epoch; fence?: string | undefined }
  | { type: 'produce'; request: ProduceRequest; items: readonly Item[]; maxBytes: number }
  /** `epoch`: that of the last `leading`. Null when the child was not told of this leadership. */
  | { type: 'revoked'; epoch: Epoch | null; reason: string }
  | { type: 'close' };

/** With its newline. '' for a message that this version does not have. */
export function lineOf(message: SeqMessage, protocol: 1 | 2, lane: string): string {
  // JSON allows these raw, but the line reader of Node.js ends a line at them.
  return rawLineOf(message, protocol, lane).replace(LINE_SEPARATORS, (one) => `\\u${one.charCodeAt(0).toString(16)}`);
}

function rawLineOf(message: SeqMessage, protocol: 1 | 2, lane: string): string {
  if (message.type === 'query')
    return `{"type":"query","lane":${JSON.stringify(lane)},"id":${message.id},"query":${message.json}}\n`;
  const fields = fieldsOf(message, protocol);
  if (fields === null) return '';
  return `${JSON.stringify({ type: message.type, ...(protocol === 1 ? {} : { lane }), ...fields })}\n`;
}

function fieldsOf(message: SeqMessage, protocol: 1 | 2): object | null {
  switch (message.type) {
    case 'committed': {
      const { height, hash, parent, epoch, timestamp } = message.block;
      const { digest } = message;
      if ('items' in message) return { height, hash, parent, timestamp, digest, items: message.items.map(itemFields) };
      return {
        height,
        hash,
        ...(protocol === 1 ? {} : { parent, epoch, timestamp, digest }),
        data: base64(message.data),
      };
    }
    case 'produce': {
      const { height, parent, epoch, fence, deadlineMs } = message.request;
      const items = message.items.map(itemFields);
      return { height, parent, epoch, fence, deadlineMs: Math.floor(deadlineMs), maxBytes: message.maxBytes, items };
    }
    case 'revoked':
      if (protocol === 1) return { reason: message.reason };
      return message.epoch === null ? null : message;
    case 'open':
      return protocol === 1 ? null : { protocol, ...message, bytes: undefined };
    default:
      return protocol === 1 ? null : message;
  }
}

function itemFields({ key, data }: Item): object {
  return { key, data: base64(data) };
}

export function parseChildLine(text: string): ChildMessage {
  return runToCompletion(readChildLine(text));
}

/** `mask` is applied to what is quoted from the line. */
export function* readChildLine(text: string, mask: Mask = (quoted) => quoted): Interruptible<ChildMessage> {
  let value: unknown;
  try {
    value = yield* parseLine(text);
  } catch {
    // Python writes NaN and Infinity, and an item can lead to them. As garbage, they would stop every replica for good.
    const head = headOf(text.slice(0, HEAD_LENGTH));
    if (head?.type === 'ack' && head.lane !== undefined)
      return { ...head, results: 'results that are not JSON, such as NaN,' };
    return garbage(`a line that is not JSON: ${excerpt(mask(text))}`);
  }
  if (typeof value !== 'object' || value === null)
    return garbage(`a line that is not an object: ${excerpt(mask(text))}`);
  const message = value as Record<string, unknown>;
  return { ...parseFields(message, text, mask), ...(typeof message.lane === 'string' ? { lane: message.lane } : {}) };
}

/**
 * What the start of a line that is too long to be read still says. Results and answers may be of any size by mistake.
 * If that ended the child, it would end again at the same block after every restart. Null for any other line.
 */
export function parseLongLine(start: string): ChildMessage | null {
  const message = headOf(start);
  if (message?.type === 'ack') return { ...message, results: TOO_MANY_BYTES };
  return message?.type === 'answer' ? { ...message, json: null } : null;
}

/** The message that the fields before `results` or `answer` make. */
function headOf(start: string): ChildMessage | null {
  const head = /^(.*?),\s*"(?:results|answer)"\s*:/.exec(start)?.[1];
  return head === undefined ? null : parseChildLine(`${head}}`);
}

type Mask = (text: string) => string;

function parseFields(message: Record<string, unknown>, line: string, mask: Mask): ChildMessage {
  switch (message.type) {
    case 'hello':
      return parseHello(message);
    case 'opened':
      if (message.declined === true) return { type: 'opened', height: 0, declined: true };
      if (!isCount(message.height)) return garbage('opened without a height');
      return { type: 'opened', height: message.height, ...digestOf(message.state), ...wishOf(message.wakeAt) };
    case 'failed':
    case 'snapshot-failed':
      return { type: message.type, reason: excerpt(mask(words(message.reason)), MAX_REASON_LENGTH) };
    case 'unavailable': {
      const reason = excerpt(mask(words(message.reason ?? 'no reason was given')), MAX_REASON_LENGTH);
      return { type: 'unavailable', reason, ...(isCount(message.height) && { height: message.height }) };
    }
    case 'available':
      return { type: 'available' };
    case 'ack':
      return parseAck(message, line);
    case 'answer':
      if (!isCount(message.id)) return garbage('an "answer" message without the id of its query');
      if (message.answer instanceof UnparsedAnswer)
        return { type: 'answer', id: message.id, json: message.answer.text };
      return { type: 'answer', id: message.id, json: fieldOf(line, 'answer') ?? 'null' };
    case 'snapshotted':
      return { type: 'snapshotted', ...digestOf(message.state), ...(message.declined === true && { declined: true }) };
    case 'digested':
      return { type: message.type, ...digestOf(message.state) };
    case 'block': {
      if (!isCount(message.height)) return garbage('block without a height');
      if (!isCount(message.taken)) return garbage('a "block" message without a valid "taken" count of items');
      const data = typeof message.data === 'string' ? fromBase64(message.data) : null;
      if (data === null) return garbage('a "block" message whose data is not base64');
      const refused = refusalsOf(message.refused ?? [], message.taken);
      if (typeof refused === 'string') return garbage(refused);
      const { height, taken } = message;
      return { type: 'block', height, data, taken, ...(refused.size > 0 && { refused }) };
    }
    default:
      return garbage(`a message of unknown type ${excerpt(words(message.type))}`);
  }
}

function parseHello({ protocol, height, features: list, version }: Record<string, unknown>): ChildMessage {
  if (!isCount(protocol) || protocol === 0)
    return garbage(
      `a hello message with protocol ${excerpt(words(protocol))}; this release supports protocols 1 and 2`,
    );
  // This field is only informative, so no value of it may end a child.
  const isNamed = (typeof version === 'string' && version !== '') || typeof version === 'number';
  const named = isNamed ? { version: firstBytes(String(version), MAX_VERSION_BYTES) } : {};
  if (protocol === 1)
    return isCount(height)
      ? { type: 'hello', protocol, height, features: [], ...named }
      : garbage('hello without a height');
  const wanted: unknown[] = Array.isArray(list) ? list : [];
  const features = FEATURES.filter((one) => wanted.includes(one));
  const unknown = Array.isArray(list ?? []) ? wanted.filter((one) => !features.includes(one as Feature)) : [list];
  const unknownFeatures = unknown.slice(0, MOST_UNKNOWN_FEATURES).map((one) => excerpt(words(one)));
  const hello: Hello = { type: 'hello', protocol: NEWEST_PROTOCOL, height: 0, features, ...named };
  return unknownFeatures.length === 0 ? hello : { ...hello, unknownFeatures };
}

function firstBytes(text: string, most: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(most)).read);
}

/** The child wants a block with at least this timestamp. Null: it knows the field, and wants none. */
function wishOf(wakeAt: unknown): { wakeAt?: number | null } {
  if (wakeAt === null) return { wakeAt };
  return typeof wakeAt === 'number' && Number.isFinite(wakeAt) ? { wakeAt: Math.ceil(wakeAt) } : {};
}

/** What an `ack` says about a block of so many items, as a history record keeps it. */
export function appliedOf({ state, results, wakeAt }: Ack, items: number): Applied {
  const hasResults = typeof results === 'object' && results.count === items && items > 0;
  return {
    digest: state,
    results: hasResults ? hashResults(results.texts, results.values) : undefined,
    wakeAt: wakeAt ?? undefined,
  };
}

function digestOf(state: unknown): { state?: string } {
  return state === undefined || state === null ? {} : { state: shortened(words(state)) };
}

function shortened(state: string): string {
  if (state.length <= MOST_DIGEST_LENGTH) return state;
  return `${Buffer.from(state.slice(0, 40)).toString()}… (SHA-256 ${createHash('sha256').update(state).digest('hex')})`;
}

function parseAck({ results = null, state, wakeAt }: Record<string, unknown>, line: string): ChildMessage {
  return {
    type: 'ack',
    ...(results !== null && { results: givenResults(results, line) }),
    ...digestOf(state),
    ...wishOf(wakeAt),
  };
}

function givenResults(results: unknown, line: string): GivenResults | string {
  if (results instanceof UnparsedResults) return { count: results.texts.length, texts: results.texts, line };
  if (!Array.isArray(results)) return 'no list';
  return { count: results.length, texts: partsOf(fieldOf(line, 'results') ?? '[]'), values: results, line };
}

/** The reasons by index, or what is wrong with them. */
function refusalsOf(refused: unknown, taken: number): Map<number, string> | string {
  if (!Array.isArray(refused)) return 'a "block" message whose "refused" is not a list';
  const reasons = new Map<number, string>();
  for (const one of refused) {
    const { index, reason } = (one ?? {}) as Record<string, unknown>;
    if (!isCount(index) || index >= taken)
      return (
        `a "block" message that refuses index ${excerpt(words(index))}; a refused item must be one of ` +
        `the ${taken} items that the message counts as "taken"`
      );
    reasons.set(index, words(reason ?? 'no reason was given').slice(0, MAX_REASON_LENGTH));
  }
  return reasons;
}

function base64(data: Uint8Array): string {
  return asBuffer(data).toString('base64');
}

/** Strict, because Buffer skips invalid characters: half a payload would become a block. */
function fromBase64(value: string): Uint8Array | null {
  const data = Buffer.from(value, 'base64');
  return data.toString('base64') === value ? data : null;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function garbage(why: string): ChildMessage {
  return { type: 'garbage', why };
}

/** Not String(): an object from the child may hold a `toString` that is no function. */
function words(value: unknown): string {
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? 'undefined');
}

function excerpt(value: string, most = 80): string {
  return JSON.stringify(value.length > most ? `${value.slice(0, most)}…` : value);
}
