// Relays a response of any length, at the pace of its reader. Only the buffers of the two sockets hold its data.
import { once } from 'node:events';
import type { FastifyReply } from 'fastify';
import type { HttpAnswer } from '../../../core/net/http-answer.js';
import type { HttpStream } from '../../../core/net/http-stream.js';
import { envelope, failureFrom, HttpError, unavailable } from '../../../core/routing/envelope.js';
import { BLOCK_FEED, endFeed } from '../feed/feed.js';
import { AS_ARRAY, AS_EVENTS, AS_LINES } from '../feed/item-feed.js';
import { jsonLine } from '../json-line.js';

export interface CopyOptions {
  /** Aborting it closes the stream. A reason that is an HttpError becomes the last line. */
  call: AbortController;
  /** Throws when the reader's token does not allow the response any more. */
  authorize(): void;
  /** Only a feed can take a last line. */
  isFeed: boolean;
  stallMs: number;
  heartbeatMs: number;
}

/** What the reader has received so far. */
interface Copied {
  /** The last two bytes. */
  tail: string;
  hasItems: boolean;
}

const MAX_ERROR_BYTES = 64 * 1024;

/** The body of a 200 is left in the stream. Any other response is read, and the stream is closed. */
export async function openStream(stream: HttpStream): Promise<HttpAnswer> {
  try {
    const head = await stream.open();
    let body = Buffer.alloc(0);
    if (head.status === 200) return { outcome: 'answered', ...head, body };
    for (let chunk = await stream.read(); chunk && body.length < MAX_ERROR_BYTES; chunk = await stream.read())
      body = Buffer.concat([body, chunk]);
    stream.close();
    return { outcome: 'answered', ...head, body };
  } catch (error) {
    stream.close();
    return { outcome: 'not-sent', why: error instanceof Error ? error.message : String(error) };
  }
}

/** Sends the headers of `reply`, and then the stream. Never rejects. */
export async function copyStream(stream: HttpStream, reply: FastifyReply, options: CopyOptions): Promise<void> {
  const { call, stallMs } = options;
  const response = reply.hijack().raw;
  const drop = (): void => void reply.request.raw.socket.destroy();
  const checkToken = (): void => {
    try {
      options.authorize();
    } catch (error) {
      call.abort(error);
    }
  };
  response.writeHead(200, reply.getHeaders() as Record<string, string>).flushHeaders();
  response.socket?.setKeepAlive(true, 30_000);
  const beats = setInterval(checkToken, options.heartbeatMs);
  const copied: Copied = { tail: '', hasItems: false };
  let last: string | undefined = '';
  try {
    for (let chunk = await stream.read(); chunk; chunk = await stream.read()) {
      checkToken();
      call.signal.throwIfAborted();
      copied.tail = (copied.tail + chunk.toString('latin1', Math.max(0, chunk.length - 2))).slice(-2);
      copied.hasItems ||= chunk.includes('{');
      if (response.write(chunk)) continue;
      const stalled = setTimeout(drop, stallMs);
      await once(response, 'drain', { signal: call.signal }).finally(() => clearTimeout(stalled));
    }
  } catch (error) {
    const type = String(reply.getHeader('content-type'));
    last = options.isFeed ? lastLine(type, copied, call.signal.reason ?? error) : undefined;
  }
  clearInterval(beats);
  endFeed(response, last, stallMs);
}

/** Undefined if only a broken connection can tell the reader that the response is incomplete. */
function lastLine(type: string, { tail, hasItems }: Copied, cause: unknown): string | undefined {
  const why = cause instanceof Error ? cause.message : String(cause);
  const failure = failureFrom(
    cause instanceof HttpError ? cause : unavailable('STATE_NOT_READY', 'the relayed feed was interrupted', why),
  );
  const framing = [AS_LINES, AS_EVENTS, AS_ARRAY].find((one) => one.type === type);
  if (framing) {
    const { opening = '', afterItem } = framing;
    const error = framing.error(jsonLine(envelope(failure)), !hasItems);
    if (tail === '') return `${opening}${error}`;
    return tail.endsWith(afterItem) || tail === opening ? error : undefined;
  }
  const isBetweenBlocks = type === BLOCK_FEED.type && (tail === '' || tail.endsWith('\n'));
  // Released readers of blocks take any other 503 in the last line to mean that this address lacks the next block.
  return isBetweenBlocks && (failure.status !== 503 || failure.code === 'LANE_MOVED')
    ? BLOCK_FEED.failed(failure)
    : undefined;
}
