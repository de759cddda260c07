// A complete response as a value, which a route sends over HTTP and a stream sends in a frame.
import { JSON_TYPE } from '../../core/format/http/routes.js';
import { envelope, retryAfter, type HttpFailure } from '../../core/routing/envelope.js';
import { jsonLine } from './json-line.js';

export interface Answer {
  status: number;
  /** Names are in lower case. */
  headers: Record<string, string>;
  body: string | Buffer;
}

export function errorAnswer(failure: HttpFailure): Answer {
  const headers: Answer['headers'] = { 'content-type': JSON_TYPE };
  const wait = retryAfter(failure);
  if (wait !== undefined) headers['retry-after'] = wait;
  if (failure.status === 401) headers['www-authenticate'] = 'Bearer';
  return { status: failure.status, headers, body: jsonLine(envelope(failure)) };
}
