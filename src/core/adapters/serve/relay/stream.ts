// Relays a response of any length, at the pace of its reader. Only the buffers of the two sockets hold its data.
import { once } from 'node:events';
import type { FastifyReply } from 'fastify';
import type { HttpAnswer } from '../../../base/http-answer.js';
import type { HttpStream } from '../../../base/http-stream.js';
import { failureFrom, HttpError, unavailable } from '../../../routing/envelope.js';
import { BLOCK_FEED } from '../feed.js';
import { AS_EVENTS, AS_LINES } from '../item-feed.js';

export interface CopyOptions {
  /** Aborting it closes the stream. A reason that is an HttpError becomes the last line. */
  call: AbortController;
  /** Throws when the reader's token does not allow the response any more. */
  authorize(): void;
  stallMs: number;
  heartbeatMs: number;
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
  let tail = '\n\n';
  let last: string | undefined = '';
  try {
    for (let chunk = await stream.read(); chunk; chunk = await stream.read()) {
      checkToken();
      call.signal.throwIfAborted();
      tail = (tail + chunk.toString('latin1', Math.max(0, chunk.length - 2))).slice(-2);
      if (response.write(chunk)) continue;
      const stalled = setTimeout(drop, stallMs);
      await once(response, 'drain', { signal: call.signal }).finally(() => clearTimeout(stalled));
    }
  } catch (error) {
    last = lastLine(String(reply.getHeader('content-type')), tail, call.signal.reason ?? error);
  }
  clearInterval(beats);
  if (last === undefined) drop();
  else response.setTimeout(stallMs, drop).end(last);
}

/** Undefined if only a broken connection can tell the reader that the response is incomplete. */
function lastLine(type: string, tail: string, cause: unknown): string | undefined {
  const why = cause instanceof Error ? cause.message : String(cause);
  const failure = failureFrom(
    cause instanceof HttpError ? cause : unavailable('STATE_NOT_READY', 'the relayed feed was interrupted', why),
  );
  const line = BLOCK_FEED.failed(failure);
  const framing = [AS_LINES, AS_EVENTS].find((one) => one.type === type);
  if (framing) return tail.endsWith(framing.afterItem) ? framing.error(line.trimEnd(), false) : undefined;
  // Released readers of blocks take a 503 in the last line to mean that this address lacks the next block.
  return type === BLOCK_FEED.type && tail.endsWith('\n') && failure.status !== 503 ? line : undefined;
}
