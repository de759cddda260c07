// The messages between `seq` and an exec child: one JSON object per line (docs/EXEC.md). This file decides what a
// well-formed answer is. Any other answer is garbage: it ends the term, never the chain. Unknown fields are ignored.
// The rest of the room speaks version 2. A child of version 1 gets the part of it that version 1 has.
import type { CommittedBlock, Item, ProduceRequest } from '../../base/ports.js';
import type { Epoch } from '../../protocol/types.js';

export const NEWEST_PROTOCOL = 2;

/** What a child says about one lane. */
export type LaneMessage =
  | { type: 'opened'; height: number }
  | { type: 'ack' }
  | { type: 'block'; height: number; data: Uint8Array; taken: number }
  | { type: 'failed'; reason: string }
  | { type: 'garbage'; why: string };

/** `protocol`: the newest version that both sides speak. Only version 1 has a height in its hello. */
type ChildMessage = (LaneMessage | { type: 'hello'; protocol: 1 | 2; height: number }) & { lane?: string };

/** What `seq` says about one lane. */
export type SeqMessage =
  | { type: 'open'; cluster: string; id: string }
  | { type: 'committed'; block: CommittedBlock; data: Uint8Array }
  | { type: 'leading'; epoch: Epoch }
  | { type: 'produce'; request: ProduceRequest; items: readonly Item[]; maxBytes: number }
  /** `epoch`: that of the last `leading`. Null when the child was not told of this leadership. */
  | { type: 'revoked'; epoch: Epoch | null; reason: string }
  | { type: 'close' };

/** With its newline. '' for a message that this version does not have. */
export function lineOf(message: SeqMessage, protocol: 1 | 2, lane: string): string {
  const fields = fieldsOf(message, protocol);
  if (fields === null) return '';
  return `${JSON.stringify({ type: message.type, ...(protocol === 1 ? {} : { lane }), ...fields })}\n`;
}

function fieldsOf(message: SeqMessage, protocol: 1 | 2): object | null {
  switch (message.type) {
    case 'committed': {
      const { height, hash, parent, epoch, timestamp } = message.block;
      return { height, hash, ...(protocol === 1 ? {} : { parent, epoch, timestamp }), data: base64(message.data) };
    }
    case 'produce': {
      const { height, parent, epoch, deadlineMs } = message.request;
      const items = message.items.map(({ key, data }) => ({ key, data: base64(data) }));
      return { height, parent, epoch, deadlineMs: Math.floor(deadlineMs), maxBytes: message.maxBytes, items };
    }
    case 'revoked':
      if (protocol === 1) return { reason: message.reason };
      return message.epoch === null ? null : message;
    case 'open':
      return protocol === 1 ? null : { protocol, ...message };
    default:
      return protocol === 1 ? null : message;
  }
}

export function parseChildLine(text: string): ChildMessage {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return garbage(`a line that is not JSON: ${excerpt(text)}`);
  }
  if (typeof value !== 'object' || value === null) return garbage(`a line that is not an object: ${excerpt(text)}`);
  const message = value as Record<string, unknown>;
  return { ...parseFields(message), ...(typeof message.lane === 'string' ? { lane: message.lane } : {}) };
}

function parseFields(message: Record<string, unknown>): ChildMessage {
  switch (message.type) {
    case 'hello':
      if (!isCount(message.protocol) || message.protocol === 0)
        return garbage(`hello with protocol ${excerpt(words(message.protocol))}; this version speaks 1 and 2`);
      if (message.protocol > 1) return { type: 'hello', protocol: NEWEST_PROTOCOL, height: 0 };
      if (!isCount(message.height)) return garbage('hello without a height');
      return { type: 'hello', protocol: 1, height: message.height };
    case 'opened':
      return isCount(message.height) ? { type: 'opened', height: message.height } : garbage('opened without a height');
    case 'failed':
      return { type: 'failed', reason: excerpt(words(message.reason), 300) };
    case 'ack':
      return { type: 'ack' };
    case 'block': {
      if (!isCount(message.height)) return garbage('block without a height');
      if (!isCount(message.taken)) return garbage('block without a number of taken items');
      const data = typeof message.data === 'string' ? fromBase64(message.data) : null;
      if (data === null) return garbage('block whose data is not base64');
      return { type: 'block', height: message.height, data, taken: message.taken };
    }
    default:
      return garbage(`a message of unknown type ${excerpt(words(message.type))}`);
  }
}

function base64(data: Uint8Array): string {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString('base64');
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
