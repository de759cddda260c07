// Turns a frame into a submission, with the checks and the counts that the listener's hooks apply to a POST.
import type { IncomingHttpHeaders } from 'node:http';
import type { ReceivedHead } from '../../../core/format/http/frames.js';
import {
  formatQuery,
  NDJSON,
  pathsOf,
  RETRY_AGE_HEADER,
  ROUTES,
  type Route,
  type RouteId,
} from '../../../core/format/http/routes.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { failureFrom, unavailable, type HttpError } from '../../../core/routing/envelope.js';
import { ID_HEADER } from '../../../core/routing/leader-port.js';
import type { Caller } from '../../../core/routing/submission-routing.js';
import type { ApiRequest, Bearer, CallerIdentity } from '../api-request.js';
import type { ClientCertificates } from '../auth/client-certificates.js';
import type { TokenAccess } from '../auth/token-access.js';
import { payloadForCaller } from '../auth/withhold-child-text.js';
import type { CallerMeter } from '../callers/caller-meter.js';
import { countDenial } from '../callers/denied-submissions.js';
import { errorAnswer, type Answer } from '../answer.js';
import { Shares } from '../limits/shares.js';
import type { ProcessMetrics } from '../metrics/process-metrics.js';
import type { TakeSubmission } from './take-submission.js';

export interface BatchServices {
  /** Of this sequencer. */
  id: string;
  take: TakeSubmission;
  access: TokenAccess;
  directory: LaneDirectory;
  callers: CallerMeter;
  metrics: ProcessMetrics;
}

/** The unanswered batches of one lane on all streams. For POST, the limits on connections and pipelining bound them. */
const MAX_OPEN_BATCHES = 4096;
/** The router has the same limit for a lane in a path. */
const MAX_LANE_LENGTH = 64;
const NO_KEYS: readonly string[] = [];
const SUBMIT_PATHS = pathsOf(ROUTES.submit);
const SUBMIT_AFTER_PATHS = pathsOf(ROUTES.submitAfter);

/** One batch on a stream, from its arrival until its answer. */
export class StreamedBatch implements ApiRequest, Caller {
  readonly method = 'POST';
  readonly route: Route<RouteId>;
  readonly raw: ApiRequest['raw'];
  readonly headers: IncomingHttpHeaders;
  readonly params: { lane: string | undefined };
  bearer: Bearer | null;
  caller: CallerIdentity | null = null;
  isDisconnected = false;
  #listeners: Set<() => void> | undefined;

  private constructor(
    opening: ApiRequest,
    lane: string | undefined,
    readonly query: Record<string, string>,
    retryAge: string | undefined,
  ) {
    // Only these apply to every batch. In particular, a batch cannot pass for one that a sequencer has forwarded.
    const { authorization, via } = opening.headers;
    this.headers = { authorization, via, 'content-type': NDJSON, [RETRY_AGE_HEADER]: retryAge };
    this.route = query['after'] === undefined ? ROUTES.submit : ROUTES.submitAfter;
    this.params = { lane };
    this.raw = opening.raw;
    this.bearer = opening.bearer;
  }

  /** `opening`: the request that has opened the stream. Undefined if a field of the head has the wrong type. */
  static parse(opening: ApiRequest, { lane, query = {}, retryAgeMs }: ReceivedHead): StreamedBatch | undefined {
    if (lane !== undefined && (typeof lane !== 'string' || lane === '' || lane.length > MAX_LANE_LENGTH))
      return undefined;
    if (!isQuery(query) || (retryAgeMs !== undefined && typeof retryAgeMs !== 'number')) return undefined;
    return new StreamedBatch(opening, lane, query, retryAgeMs?.toString());
  }

  /** The path of the equivalent POST, in the router's notation. */
  get routePath(): string {
    return (this.route === ROUTES.submit ? SUBMIT_PATHS : SUBMIT_AFTER_PATHS)[this.params.lane === undefined ? 0 : 1]!;
  }

  get url(): string {
    return this.routePath.replace(':lane', () => this.params.lane!) + formatQuery(this.query);
  }

  onDisconnect(listener: () => void): () => void {
    (this.#listeners ??= new Set()).add(listener);
    return () => void this.#listeners!.delete(listener);
  }

  /** The client has cancelled the batch, or its stream has ended. */
  disconnect(): void {
    if (this.isDisconnected) return;
    this.isDisconnected = true;
    for (const listener of [...(this.#listeners ?? [])]) listener();
  }
}

function isQuery(query: unknown): query is Record<string, string> {
  if (typeof query !== 'object' || query === null) return false;
  for (const name in query) if (typeof (query as Record<string, unknown>)[name] !== 'string') return false;
  return true;
}

export class StreamedBatches {
  readonly #open = new Shares();

  constructor(
    private readonly services: BatchServices,
    private readonly certificates: ClientCertificates | null,
  ) {}

  /** Never rejects. With `refusal`, the batch gets that error. */
  async answer(batch: StreamedBatch, body: Buffer, refusal: HttpError | undefined): Promise<Answer> {
    const { id, take, access, directory, callers, metrics } = this.services;
    const lane = batch.params.lane ?? '';
    const startedAt = performance.now();
    const hasRoom = this.#open.hasRoom(lane, 1, MAX_OPEN_BATCHES);
    let answer: Answer;
    this.#open.add(lane, 1);
    try {
      this.certificates?.checkFeed(batch);
      access.authorize(batch);
      if (refusal) throw refusal;
      if (!hasRoom)
        throw unavailable('BUSY', 'too many batches are waiting', 'each batch holds memory until it is answered');
      answer = await take({ request: batch, connection: batch, body, keys: NO_KEYS });
    } catch (error) {
      const failure = failureFrom(error);
      countDenial(batch, failure, directory);
      answer = errorAnswer(failure);
    }
    this.#open.add(lane, -1);
    const { status } = answer;
    answer.headers[ID_HEADER] = id;
    answer.body = payloadForCaller(batch, answer.body, access.mayReadOwnLane);
    callers.countResponse(batch, status, batch.isDisconnected ? undefined : answer.body);
    if (!batch.isDisconnected)
      metrics.answered({ route: batch.routePath, method: batch.method, status, ms: performance.now() - startedAt });
    return answer;
  }
}
