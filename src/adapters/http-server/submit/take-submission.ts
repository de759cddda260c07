// Takes a submission, whether a POST or a stream has delivered it: one item (the raw body, key in `Idempotency-Key`) or
// NDJSON lines. It answers only when the outcome of every item is known. One item: 200 `{height,index,epoch,fence}` or
// one error. NDJSON: one line per item, in order, a receipt or `{error:{…}}`. Its status is 200 when all items were
// committed, 207 when some were, otherwise the status of the first failure. A malformed or over-long line refuses the
// whole request before anything is accepted. An item that was sequenced before gets its first receipt; `seq-duplicates`
// counts such items. A follower forwards the request once, or keeps it until somebody leads (submission-routing.ts).
// Unknown is answered 504 OUTCOME_UNKNOWN, never as a failure.
import type { ErrorCode } from '../../../core/errors/error-codes.js';
import type { LoadApi } from '../../../core/ports/load.js';
import { runToCompletion } from '../../../core/ports/interruptible.js';
import type { BatchOrder, Item, SequencerApi, SubmitOutcome } from '../../../core/ports/ports.js';
import { JSON_TYPE, NDJSON } from '../../../core/format/http/routes.js';
import type { Answer } from '../answer.js';
import type { ApiRequest } from '../api-request.js';
import type { BodyReader, BodySource } from '../limits/body.js';
import type { CallerMeter } from '../callers/caller-meter.js';
import { isDenial } from '../callers/denied-submissions.js';
import { callerHeaders, callerName, UNKNOWN_CALLER } from '../callers/identity.js';
import {
  envelope,
  failureFrom,
  failureOf,
  HttpError,
  malformed,
  retryAfter,
  unavailable,
  type HttpFailure,
} from '../../../core/routing/envelope.js';
import { forwardDenied, NOT_TAKEN } from '../../../core/routing/forwarded-answer.js';
import { HOP_HEADER, RELAY_HEADER } from '../../../core/routing/leader-port.js';
import { escapeLineBreaks, jsonLine } from '../json-line.js';
import type { HttpLimits } from '../limits/limits.js';
import type { ProcessMetrics } from '../metrics/process-metrics.js';
import { refuseOtherChain } from '../other-chain.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import type { RecentSubmissions } from './recent-submissions.js';
import { RequestParameters } from '../request-parameters.js';
import type { Shares } from '../limits/shares.js';
import {
  routeSubmission,
  refuseInVain,
  type RoutedSubmission,
  type RoutingOptions,
} from '../../../core/routing/submission-routing.js';
import { countLines } from './submission-batch.js';
import {
  firstSentAtOf,
  isNdjson,
  parseBody,
  rejectEncodedBody,
  typeOf,
  type IncomingSubmission,
} from './submission-request.js';
import { LINES_AT_ONCE, refuseUndeclaredBatch } from './submission.js';
import { resultDeadlineOf, withResults } from './submit-results.js';

export interface SubmissionOptions extends Omit<RoutingOptions, 'api'> {
  /** Who answers this request. Throws for a lane that does not run here. */
  apiOf(request: ApiRequest): SequencerApi;
  authorize(request: ApiRequest): void;
  /** Returns undefined unless another group runs the lane. */
  relay: ((incoming: IncomingSubmission) => Promise<Answer> | undefined) | undefined;
  /** Shared by all paths of the server: it bounds what they hold together. */
  bodies: BodyReader;
  /** That of `bodies`. */
  bodyPace: TimeSlicer;
  resultPace: TimeSlicer;
  limitsOf(api: SequencerApi): HttpLimits;
  metrics: ProcessMetrics;
  callers: CallerMeter;
  /** Told of every submission. */
  recent: RecentSubmissions;
  /** How many wait for their answer now, and when a client last got one (`performance.now()`). */
  submissions: { shares: Shares; items: Shares; mostOfLane: number; answeredAt: number };
}

/** Rejects with the error that refuses the whole submission. */
export type TakeSubmission = (incoming: IncomingSubmission) => Promise<Answer>;

type SubmitParameters = RequestParameters<'submit' | 'submitAfter'>;
type Refusal = Exclude<SubmitOutcome, { outcome: 'committed' }>;

const SMALL_BODY_BYTES = 64 * 1024;
/**
 * What an inbox holds. Beyond that, each item would be parsed only to get an error of its own. Bytes alone are no
 * bound, because a small item is far larger once it is parsed.
 */
const MOST_HELD_ITEMS = 200_000;

export function createSubmissionTaker(options: SubmissionOptions): TakeSubmission {
  const { apiOf, relay, bodies, bodyPace, resultPace, limitsOf, metrics, recent, submissions } = options;
  // Made once for each lane, not for each request.
  const routings = new WeakMap<SequencerApi, RoutingOptions & { lane: string; limits: HttpLimits }>();

  return (incoming) => relay?.(incoming) ?? takeHere(incoming);

  async function takeHere(incoming: IncomingSubmission): Promise<Answer> {
    const { request, connection: caller } = incoming;
    const isConditional = request.route?.id === 'submitAfter';
    const api = apiOf(request);
    const parameters: SubmitParameters = new RequestParameters(request, isConditional ? 'submitAfter' : 'submit');
    const order = orderOf(parameters, isConditional);
    const firstSentAt = firstSentAtOf(request, options.clock);
    const results = parameters.get('wait') === 'result';
    if (!routings.has(api)) routings.set(api, { ...options, api, lane: api.status().lane, limits: limitsOf(api) });
    const routing = routings.get(api)!;
    const { limits } = routing;
    rejectEncodedBody(request);
    const type = typeOf(request);
    const batch = isNdjson(type);
    const hopped = request.headers[HOP_HEADER] !== undefined;
    // Nobody can accept it: say so before megabytes are read for nothing. A small body is read first, so that a
    // malformed item is reported as malformed.
    if (isLarge(incoming.body)) refuseInVain(api.status(), hopped);
    // A request that is refused before its body is read counts as one item.
    let count = 1;
    let canFollowerRetry = false;
    const handle = async (sent: Buffer): Promise<Answer> => {
      // A slow body may have outlived its token.
      options.authorize(request);
      const resultsDueAt = results ? resultDeadlineOf(request) : undefined;
      if (!batch) refuseUndeclaredBatch(sent, type);
      if (batch) count = countLines(sent, limits);
      options.callers.countItems(request, routing.lane, count);
      if (!submissions.items.hasRoom(routing.lane, count, MOST_HELD_ITEMS))
        throw unavailable(
          'BUSY',
          'too many submissions are waiting',
          'uncommitted items have filled the memory that this process allows for the lane (at most ' +
            `${MOST_HELD_ITEMS} items)`,
        );
      const parsing = parseBody(incoming, sent, batch, limits, api);
      const { items, body, hasBatchKey } =
        count > LINES_AT_ONCE ? await bodyPace.inSteps(parsing) : runToCompletion(parsing);
      canFollowerRetry = hopped && items.every(({ key }) => key !== undefined);
      refuseOtherChain(parameters.get('chain'), api);
      if (!submissions.shares.hasRoom(routing.lane, 1, submissions.mostOfLane))
        throw unavailable(
          'BUSY',
          'too many submissions are waiting',
          'pending submissions use all HTTP connections that this process allows for the lane',
        );
      const record = recent.begin(routing.lane, items, hopped || RELAY_HEADER in request.headers);
      submissions.shares.add(routing.lane, 1);
      submissions.items.add(routing.lane, count);
      const name = callerName(request);
      const endSubmission = api.load?.beginSubmission(count, name === UNKNOWN_CALLER ? '' : name);
      const startedAt = performance.now();
      try {
        const headers = passedHeaders(parameters);
        const keyedOrder = hasBatchKey ? { ...order, hasBatchKey } : order;
        const routed = await routeSubmission(
          { items, body, order: keyedOrder, headers, resultsDueAt, firstSentAt, hopped, caller },
          routing,
        );
        recent.answered(record, routed.by === 'self' ? routed : { to: routed.id });
        if (routed.by === 'leader') api.load?.recordWait('forward', performance.now() - startedAt);
        // Many batches may be settled at one moment, and each item gets a line.
        const turn = count > LINES_AT_ONCE ? resultPace.turn() : undefined;
        if (turn !== undefined) await turn;
        const answered =
          routed.by === 'self'
            ? answerOf(items, routed.outcomes, batch, { metrics, load: api.load, canFollowerRetry })
            : handBack(routed, api.status().id);
        const refusedAt = routed.by === 'self' ? startedAt : performance.now();
        if (resultsDueAt !== undefined) {
          const text = await withResults(answered.body.toString(), api, parameters, resultPace, resultsDueAt);
          answered.body = escapeLineBreaks(text);
        }
        if (answered.status === 207) shortenRetryAfter(answered, performance.now() - refusedAt);
        return answered;
      } catch (error) {
        recent.failed(record, error);
        if (caller.isDisconnected) api.load?.recordAbandoned?.(failureFrom(error).code, performance.now() - startedAt);
        throw error;
      } finally {
        submissions.shares.add(routing.lane, -1);
        submissions.items.add(routing.lane, -count);
        endSubmission?.();
        if (!hopped) submissions.answeredAt = performance.now();
      }
    };
    try {
      return await bodies.hold(incoming.body, routing, handle);
    } catch (error) {
      const failure = failureFrom(error);
      const { code } = failure;
      // A caller that has disconnected gets no answer, and a follower tries the next leader before it gives one.
      const isUnseen = caller.isDisconnected || (hopped && NOT_TAKEN.includes(code));
      // `countDeniedSubmissions` counts the denials.
      if (!isUnseen && !isDenial(failure))
        api.load?.recordFailure(code, canFollowerRetry && isRetryableUnknown(failure) ? 0 : count);
      throw error;
    }
  }
}

/**
 * A follower offers items with keys again after this answer, and counts them itself if their outcome stays unknown.
 * The leader records the failure with 0 items, because it is still a symptom of the leader.
 */
function isRetryableUnknown({ code, retryable }: HttpFailure): boolean {
  return code === 'OUTCOME_UNKNOWN' && retryable;
}

function orderOf(parameters: SubmitParameters, isConditional: boolean): BatchOrder | undefined {
  const { request } = parameters;
  const batch = parameters.get('batch');
  const stopsAtSetAside = parameters.get('stop') === 'set-aside';
  if (isConditional) return { batch, after: parameters.get('after'), stopsAtSetAside };
  // Ignoring `after` would accept the items without their condition.
  if (new RequestParameters(request, 'submitAfter').has('after'))
    throw malformed('the parameter "after" is not supported here', 'only /v1/submit/after orders two batches', [
      'POST /v1/submit?batch=NAME',
      'POST /v1/submit/after?batch=NAME&after=NAME',
    ]);
  const isForwarded = HOP_HEADER in request.headers || RELAY_HEADER in request.headers;
  if (batch !== undefined) return { batch, stopsAtSetAside, isForwarded };
  return stopsAtSetAside || isForwarded ? { stopsAtSetAside, isForwarded } : undefined;
}

function answerOf(
  items: Item[],
  outcomes: SubmitOutcome[],
  batch: boolean,
  {
    metrics,
    load,
    canFollowerRetry,
  }: { metrics: ProcessMetrics; load: LoadApi | undefined; canFollowerRetry: boolean },
): Answer {
  let committed = 0;
  let duplicates = 0;
  let first: HttpFailure | undefined;
  let text = '';
  // When a term ends or an inbox is full, thousands of items in a row are refused with the same words.
  let last: { refusal: Refusal; code: ErrorCode; line: string } | undefined;
  let failed: Map<ErrorCode, number> | undefined;
  for (const [at, outcome] of outcomes.entries()) {
    if (outcome.outcome === 'committed') {
      const { height, index, epoch, fence } = outcome.receipt;
      committed += 1;
      if (outcome.duplicate) duplicates += 1;
      text += `{"height":${height},"index":${index},"epoch":${epoch}${fence ? `,"fence":"${fence}"` : ''}}\n`;
      continue;
    }
    if (last === undefined || !isSameRefusal(last.refusal, outcome)) {
      const failure = failureOf(outcome, items[at]?.key !== undefined);
      first ??= failure;
      last = { refusal: outcome, code: failure.code, line: `${jsonLine(envelope(failure))}\n` };
    }
    failed ??= new Map();
    failed.set(last.code, (failed.get(last.code) ?? 0) + 1);
    text += last.line;
  }
  if (committed > duplicates) metrics.submitted('committed', committed - duplicates);
  if (duplicates > 0) metrics.submitted('duplicate', duplicates);
  failed?.forEach((count, code) => metrics.submitted(code, count));
  if (!batch && first) throw new HttpError(first);
  if (canFollowerRetry && committed === 0 && first && isRetryableUnknown(first)) load?.recordFailure(first.code, 0);
  else failed?.forEach((count, code) => load?.recordFailure(code, count));
  const headers: Answer['headers'] = {
    'content-type': batch ? NDJSON : JSON_TYPE,
    'seq-duplicates': String(duplicates),
  };
  if (first && (committed === 0 || first.code === 'BUSY' || first.code === 'LANE_FROZEN')) {
    const wait = retryAfter(first);
    if (wait !== undefined) headers['retry-after'] = wait;
  }
  const status = first === undefined ? 200 : committed > 0 ? 207 : first.status;
  return { status, headers, body: batch ? text : text.slice(0, -1) };
}

/** Items are refused on arrival, but the response has also waited for the receipts and results of the others. */
function shortenRetryAfter({ headers }: Answer, waitedMs: number): void {
  const seconds = Number(headers['retry-after']);
  if (seconds > 1) headers['retry-after'] = retryAfter({ status: 503, retryAfterMs: 1000 * seconds - waitedMs })!;
}

function isSameRefusal(one: Refusal, other: Refusal): boolean {
  if (one.outcome === 'unknown' && one.dedupWindowMs !== undefined) return one === other;
  if (one.outcome !== 'refused' || other.outcome !== 'refused') return false;
  return one.reason === other.reason && one.why === other.why && one.retryAfterMs === other.retryAfterMs;
}

/** A body of unknown length counts as large. */
function isLarge(body: BodySource): boolean {
  const length = Buffer.isBuffer(body) ? body.length : Number(body.headers['content-length'] ?? Infinity);
  return !(length <= SMALL_BODY_BYTES);
}

function passedHeaders(parameters: SubmitParameters): Record<string, string> {
  const { request } = parameters;
  const headers = callerHeaders(request);
  const type = request.headers['content-type'];
  if (type !== undefined) headers['content-type'] = type;
  parameters.copyForwardedTo(headers);
  return headers;
}

/** Returns the leader's answer unchanged. */
function handBack(
  { id, answer: answered, repeated }: Extract<RoutedSubmission, { by: 'leader' }>,
  self: string,
): Answer {
  if (answered.status === 401 || answered.status === 403) throw forwardDenied(answered.status, id, self);
  const headers: Answer['headers'] = { 'seq-leader': id };
  for (const name of ['content-type', 'retry-after', ...(repeated ? [] : ['seq-duplicates'])]) {
    const value = answered.headers[name];
    if (typeof value === 'string') headers[name] = value;
  }
  return { status: answered.status, headers, body: answered.body };
}
