// Reads one response of `POST /v1/feed`, for the client library and for a process that relays lanes.
import { describeForeignAnswer, parseObject, sequencerErrorOf, type SequencerError } from '../net/http-answer.js';
import { HttpStream, type StreamRequest } from '../net/http-stream.js';
import type { Received } from '../format/http/bodies.js';
import { formatTarget, JSON_TYPE, type RouteQuery } from '../format/http/routes.js';
import { MAX_LINE_BYTES } from './peer-feed.js';
import { LineSplitter } from '../text/line-splitter.js';

export const CLUSTER_HEADER = 'seq-cluster';

const MAX_ERROR_BYTES = 64 * 1024;

export interface LaneFeedCall extends Pick<StreamRequest, 'url' | 'token' | 'tls' | 'gateway' | 'idleMs' | 'signal'> {
  headers?: Record<string, string>;
  query?: RouteQuery<'followLanes'>;
  body: Received<'FeedRequest'>;
  /** Called with the process's cluster when the feed has begun. */
  onOpen?(cluster: string): void;
}

export interface FeedLine {
  text: string;
  fields: Record<string, unknown>;
}

/** The feed could not be opened, or has broken off. `refusal` is the sequencer's own error, if it sent one. */
export class LaneFeedError extends Error {
  constructor(
    message: string,
    readonly refusal?: SequencerError,
  ) {
    super(message);
  }
}

/**
 * Yields the lines that have arrived together, which are none for a heartbeat. It returns only after the line `end`.
 * Throws LaneFeedError.
 */
export async function* readLaneFeed(call: LaneFeedCall): AsyncGenerator<FeedLine[], void, undefined> {
  const stream = new HttpStream({
    ...call,
    method: 'POST',
    path: formatTarget('followLanes', { query: call.query }),
    headers: { ...call.headers, 'content-type': JSON_TYPE },
    body: Buffer.from(JSON.stringify(call.body)),
  });
  try {
    const cluster = await open(stream);
    call.onOpen?.(cluster);
    const splitter = new LineSplitter();
    for (let chunk = await stream.read(); chunk; chunk = await stream.read()) {
      const texts = Array.from(splitter.split(chunk), (line) => line.toString('utf8'));
      if (splitter.pendingBytes > MAX_LINE_BYTES)
        throw new LaneFeedError(`a line is longer than ${MAX_LINE_BYTES} bytes`);
      const lines: FeedLine[] = [];
      for (const text of texts) {
        if (text === '') continue;
        const fields = parseObject(text);
        if (typeof fields?.['type'] === 'string' && fields['type'] !== 'end') {
          lines.push({ text, fields });
          continue;
        }
        if (lines.length > 0) yield lines;
        if (fields?.['type'] === 'end') return;
        throw toError(sequencerErrorOf(fields), 'a line does not belong to a feed of lanes');
      }
      yield lines;
    }
    throw new LaneFeedError('the feed ended early');
  } catch (error) {
    throw error instanceof LaneFeedError ? error : new LaneFeedError((error as Error).message);
  } finally {
    stream.close();
  }
}

/** Returns the process's cluster. */
async function open(stream: HttpStream): Promise<string> {
  const head = await stream.open();
  const cluster = head.headers[CLUSTER_HEADER];
  if (head.status === 200 && typeof cluster === 'string') return cluster;
  let body = Buffer.alloc(0);
  for (let chunk = await stream.read(); chunk && body.length < MAX_ERROR_BYTES; chunk = await stream.read())
    body = Buffer.concat([body, chunk]);
  throw toError(sequencerErrorOf(parseObject(body)), describeForeignAnswer({ ...head, body }));
}

function toError(refusal: SequencerError | undefined, otherwise: string): LaneFeedError {
  return new LaneFeedError(refusal ? `${refusal.message} (${refusal.why})` : otherwise, refusal);
}
