// Reads the items of a submission from its headers and its body.
import { runToCompletion, type Interruptible } from '../../../core/ports/interruptible.js';
import type { Clock, SequencerApi } from '../../../core/ports/ports.js';
import { NDJSON, RETRY_AGE_HEADER } from '../../../core/format/http/routes.js';
import { HttpError } from '../../../core/routing/envelope.js';
import type { Caller } from '../../../core/routing/submission-routing.js';
import type { BodySource } from '../limits/body.js';
import type { HttpLimits } from '../limits/limits.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import { RequestParameters } from '../request-parameters.js';
import { countLines, parseBatch, type ParsedBatch } from './submission-batch.js';
import { LINES_AT_ONCE, parseSingle } from './submission.js';
import type { ApiRequest } from '../api-request.js';

/** A submission as a POST or a stream delivers it, after the access checks. */
export interface IncomingSubmission {
  request: ApiRequest;
  connection: Caller;
  body: BodySource;
  /** The values of the Idempotency-Key header. */
  keys: readonly string[];
}

export function rejectEncodedBody({ headers }: ApiRequest): void {
  if (headers['content-encoding'] === undefined) return;
  throw new HttpError({
    status: 415,
    code: 'ENCODED_BODY',
    message: 'the body is compressed',
    why: 'the sequencer does not decompress request bodies',
    next: ['send it without Content-Encoding'],
    retryable: false,
  });
}

/** What a relay needs to know about a submission. Throws for a malformed one. */
export async function describeSubmission(
  incoming: IncomingSubmission,
  body: Buffer,
  limits: HttpLimits,
  pace: TimeSlicer,
): Promise<{ items: number; isKeyed: boolean }> {
  const { request } = incoming;
  rejectEncodedBody(request);
  const isBatch = isNdjson(typeOf(request));
  const count = isBatch ? countLines(body, limits) : 1;
  const parsing = parseBody(incoming, body, isBatch, limits);
  const { items } = count > LINES_AT_ONCE ? await pace.inSteps(parsing) : runToCompletion(parsing);
  return { items: count, isKeyed: items.every(({ key }) => key !== undefined) };
}

export function* parseBody(
  { request, keys }: IncomingSubmission,
  sent: Buffer,
  isBatch: boolean,
  limits: HttpLimits,
  api?: SequencerApi,
): Interruptible<ParsedBatch> {
  if (isBatch) return yield* parseBatch(sent, String(request.headers['idempotency-key'] ?? ''), limits);
  const item = parseSingle(sent, keys, limits, api);
  return { items: [item], body: sent, hasBatchKey: false };
}

/** Without its parameters; '' when there is none. */
export function typeOf(request: ApiRequest): string {
  const type = request.headers['content-type'] ?? '';
  return (type.includes(';') ? type.slice(0, type.indexOf(';')) : type).trim().toLowerCase();
}

export function isNdjson(type: string): boolean {
  return type === NDJSON || type === 'application/ndjson' || type === 'application/jsonl';
}

/** When the caller began its first attempt, if this is a retry. Call it before the body is read, which takes time. */
export function firstSentAtOf(request: ApiRequest, clock: Clock): number | undefined {
  if (request.headers[RETRY_AGE_HEADER] === undefined) return undefined;
  const ageMs = new RequestParameters(request, 'submit').get(RETRY_AGE_HEADER);
  return ageMs === undefined ? undefined : clock.now() - ageMs;
}
