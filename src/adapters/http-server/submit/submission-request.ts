// Reads the items of a submission from its headers and its body.
import type { FastifyRequest } from 'fastify';
import { runToCompletion, type Interruptible } from '../../../core/ports/interruptible.js';
import type { Clock, SequencerApi } from '../../../core/ports/ports.js';
import { NDJSON, RETRY_AGE_HEADER } from '../../../core/format/http/routes.js';
import { HttpError } from '../../../core/routing/envelope.js';
import type { HttpLimits } from '../limits/limits.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import { RequestParameters } from '../request-parameters.js';
import { countLines, parseBatch, type ParsedBatch } from './submission-batch.js';
import { LINES_AT_ONCE, parseSingle } from './submission.js';

export function rejectEncodedBody({ headers }: FastifyRequest): void {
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
  request: FastifyRequest,
  body: Buffer,
  limits: HttpLimits,
  pace: TimeSlicer,
): Promise<{ items: number; isKeyed: boolean }> {
  rejectEncodedBody(request);
  const isBatch = isNdjson(typeOf(request));
  const count = isBatch ? countLines(body, limits) : 1;
  const parsing = parseBody(request, body, isBatch, limits);
  const { items } = count > LINES_AT_ONCE ? await pace.inSteps(parsing) : runToCompletion(parsing);
  return { items: count, isKeyed: items.every(({ key }) => key !== undefined) };
}

export function* parseBody(
  request: FastifyRequest,
  sent: Buffer,
  isBatch: boolean,
  limits: HttpLimits,
  api?: SequencerApi,
): Interruptible<ParsedBatch> {
  if (isBatch) return yield* parseBatch(sent, String(request.headers['idempotency-key'] ?? ''), limits);
  const item = parseSingle(sent, readKeyHeaders(request), limits, api);
  return { items: [item], body: sent, hasBatchKey: false };
}

/** Node joins repeated headers with commas, so only a value with a comma needs the costly list of all headers. */
function readKeyHeaders({ raw }: FastifyRequest): string[] {
  const joined = raw.headers['idempotency-key'];
  if (joined === undefined) return [];
  return typeof joined === 'string' && !joined.includes(',') ? [joined] : raw.headersDistinct['idempotency-key']!;
}

/** Without its parameters; '' when there is none. */
export function typeOf(request: FastifyRequest): string {
  const type = request.headers['content-type'] ?? '';
  return (type.includes(';') ? type.slice(0, type.indexOf(';')) : type).trim().toLowerCase();
}

export function isNdjson(type: string): boolean {
  return type === NDJSON || type === 'application/ndjson' || type === 'application/jsonl';
}

/** When the caller began its first attempt, if this is a retry. Call it before the body is read, which takes time. */
export function firstSentAtOf(request: FastifyRequest, clock: Clock): number | undefined {
  if (request.headers[RETRY_AGE_HEADER] === undefined) return undefined;
  const ageMs = new RequestParameters(request, 'submit').get(RETRY_AGE_HEADER);
  return ageMs === undefined ? undefined : clock.now() - ageMs;
}
