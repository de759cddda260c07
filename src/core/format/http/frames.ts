// The messages of a submission stream (docs/HTTP.md, "The submission stream"). A binary WebSocket message holds
// complete frames. A frame is a line of JSON, followed by as many bytes of body as its field `bytes` states. An empty
// message is a heartbeat.
import { parseObject } from '../../net/http-answer.js';
import type { RouteQuery } from './routes.js';

/** In the `features` of a status: this sequencer accepts a stream. */
export const STREAM_FEATURE = 'stream';

/** The WebSocket close code with which a sequencer confirms that it has accepted no batch that it has not answered. */
export const CLOSED_CLEANLY = 4000;

/** A larger batch is sent by POST, because the batches of other lanes would have to wait behind it. */
export const MAX_STREAMED_BODY_BYTES = 512 * 1024;
/** The limits on a client's message. They leave room for the head of the largest batch. */
export const MAX_MESSAGE_BYTES: number = MAX_STREAMED_BODY_BYTES + 16 * 1024;
export const MAX_MESSAGE_FRAMES = 256;

interface Head {
  /** Chosen by the client, and repeated in the answer. */
  id: number;
  bytes: number;
}

/** Its body is that of a POST with NDJSON. With `query.after`, it stands for `/submit/after`. */
export interface BatchHead extends Head {
  lane?: string | undefined;
  query?: RouteQuery<'submitAfter'> | undefined;
  retryAgeMs?: number | undefined;
}

/** The client no longer waits for this batch. It has the effect of closing the connection of a POST. */
interface CancelHead extends Head {
  cancel: true;
}

interface AnswerHead extends Head {
  status: number;
  headers: Record<string, string>;
}

/** A head of which only `id` and `bytes` have been checked. */
export type ReceivedHead = Head & Record<string, unknown>;

const NEWLINE = 0x0a;
const MAX_HEAD_BYTES = 4096;

/** Returns false if the message is malformed, has more than `maxFrames`, or `onFrame` has returned false. */
export function readFrames(
  message: Buffer,
  maxFrames: number,
  onFrame: (head: ReceivedHead, body: Buffer) => boolean,
): boolean {
  for (let at = 0, frames = 0; at < message.length; frames++) {
    const end = message.indexOf(NEWLINE, at);
    if (frames === maxFrames || end < 0 || end - at > MAX_HEAD_BYTES) return false;
    const head = parseObject(message.toString('utf8', at, end));
    if (!isHead(head)) return false;
    at = end + 1 + head.bytes;
    if (at > message.length || !onFrame(head, message.subarray(end + 1, at))) return false;
  }
  return true;
}

function isHead(head: Record<string, unknown> | undefined): head is ReceivedHead {
  return Number.isSafeInteger(head?.['id']) && Number.isSafeInteger(head!['bytes']) && (head!['bytes'] as number) >= 0;
}

/** Collects frames for one message. */
export class MessageWriter {
  #parts: (string | Buffer)[] = [];
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /** Whether a frame with a body of this size keeps the message within the limits on a client's message. */
  hasRoom(bodyBytes: number): boolean {
    const fits = this.#bytes + MAX_HEAD_BYTES + bodyBytes < MAX_MESSAGE_BYTES;
    return this.isEmpty || (fits && this.#parts.length < 2 * MAX_MESSAGE_FRAMES);
  }

  add(head: BatchHead | CancelHead | AnswerHead, body: string | Buffer): void {
    const line = `${JSON.stringify(head)}\n`;
    this.#parts.push(line, body);
    this.#bytes += Buffer.byteLength(line) + head.bytes;
  }

  /** Returns the message, and begins the next one. */
  take(): Buffer {
    const message = Buffer.allocUnsafe(this.#bytes);
    let at = 0;
    for (const part of this.#parts) at += typeof part === 'string' ? message.write(part, at) : part.copy(message, at);
    this.#parts = [];
    this.#bytes = 0;
    return message;
  }
}
