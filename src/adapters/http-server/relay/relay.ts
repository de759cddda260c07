// Serves one request through a process that runs its lane. Relayed requests count against the same limits on waiting
// submissions, reads and feeds as local ones.
import { setMaxListeners } from 'node:events';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { Cancellation } from '../../../core/net/cancellation.js';
import { MAX_BLOCK_BYTES } from '../../../core/timings/config.js';
import { parseObject } from '../../../core/net/http-answer.js';
import { HttpStream } from '../../../core/net/http-stream.js';
import { clusterIdOf } from '../../../core/format/chain/generation.js';
import { RETRY_AGE_HEADER, ROUTES, type Route } from '../../../core/format/http/routes.js';
import { laneAddress } from '../../../core/format/heartbeat/process-lane.js';
import type { GroupDirectory, LaneDirectory } from '../../../core/host/directory.js';
import { CLIENT_ROUTES, type RouteName } from '../../../core/sequencer-api/sequencer-routes.js';
import { systemClock } from '../../../core/base/system-clock.js';
import { isServiceFailure } from '../../../core/base/failure-streak.js';
import { failureFrom, HttpError, stopping, unavailable } from '../../../core/routing/envelope.js';
import {
  formatAge,
  formatTimeLeft,
  RELAY_HEADER,
  RESULT_TIMEOUT_HEADER,
  type Delivery,
} from '../../../core/routing/leader-port.js';
import {
  relayRequest,
  type RelayedAnswer,
  type RelayRequest,
  type RelayTarget,
} from '../../../core/routing/relay-routing.js';
import type { Caller } from '../../../core/routing/submission-routing.js';
import type { Answer } from '../answer.js';
import type { ApiRequest } from '../api-request.js';
import { BodyReader } from '../limits/body.js';
import type { CallerMeter } from '../callers/caller-meter.js';
import { callerHeaders } from '../callers/identity.js';
import type { FeedSlots } from '../feed/feed-slots.js';
import type { HttpLeaders } from '../../peer-client/http-leaders.js';
import type { HttpLimits } from '../limits/limits.js';
import { movedFailure, referredPath } from '../moved.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import { QUERY_BODY_LIMITS } from '../routes/query-routes.js';
import type { RequestParameters } from '../request-parameters.js';
import type { Shares } from '../limits/shares.js';
import { describeSubmission, firstSentAtOf, type IncomingSubmission } from '../submit/submission-request.js';
import { resultDeadlineOf } from '../submit/submit-results.js';
import { GroupReach } from './group-reach.js';
import { Liveness } from './liveness.js';
import { copyHead, leaderOf, relayedHeaders, toOutgoing, toRelayStatus, type Outgoing } from './message.js';
import { copyStream, openStream } from './stream.js';
import { RelayTargets } from './targets.js';

interface Quota {
  shares: Shares;
  mostOfLane: number;
}

export interface RelayOptions {
  directory: LaneDirectory;
  leaders: HttpLeaders;
  callers: CallerMeter;
  authorize(request: ApiRequest): void;
  authorizeFeed(request: FastifyRequest): void;
  limitsFor(maxBlockBytes: number): HttpLimits;
  bounds: { submitMs: number; holdMs: number; stallMs: number; heartbeatMs: number };
  bodyPace: TimeSlicer;
  queryBodies: BodyReader;
  submissions: Quota & { answeredAt: number };
  reads: Quota;
  feeds: FeedSlots;
  closing: AbortSignal;
}

interface RelayCall {
  request: ApiRequest;
  parameters: RequestParameters;
  connection: Caller;
  route: Route;
  lane: string;
  isRemoved: boolean;
}

export interface HttpRelayCall extends RelayCall {
  request: FastifyRequest;
  reply: FastifyReply;
}

interface Exchange extends Outgoing {
  route: RouteName;
  body?: Buffer | undefined;
  submission?: RelayRequest['submission'];
}

/** The target may use all of `submitMs`, and then wait for the results. */
const TIMEOUT_FACTOR = 1.5;
/** A feed of blocks has no heartbeat, so only the probes of `Liveness` end the wait. This is the longest timer. */
const NO_IDLE_TIMEOUT_MS = 2 ** 31 - 1;
const REACH_TIMEOUT_MS = 3000;

export class Relay {
  readonly #liveness: Liveness;
  readonly #targets: RelayTargets;
  readonly #reach: GroupReach;
  /** Apart from the local lanes' memory, because only the target knows the lane's block size. */
  readonly #bodies: BodyReader;
  readonly #limits: HttpLimits;
  readonly #id: string;
  readonly #clusterId: string;

  constructor(
    groups: GroupDirectory,
    private readonly options: RelayOptions,
  ) {
    const { id, cluster } = options.directory.status();
    this.#id = id;
    this.#clusterId = clusterIdOf(cluster);
    this.#liveness = new Liveness((url, timeoutMs) => options.leaders.isAlive(url, timeoutMs));
    this.#targets = new RelayTargets(id, groups, this.#liveness);
    this.#reach = new GroupReach({
      groups,
      facts: options.callers.facts,
      clock: systemClock,
      closing: options.closing,
      probe: (url) => options.leaders.identify(url, REACH_TIMEOUT_MS),
    });
    this.#bodies = new BodyReader(options.bodyPace);
    this.#limits = options.limitsFor(MAX_BLOCK_BYTES);
  }

  /** Resolves with the body to send, or with undefined after a stream. Submissions go to `submit`. */
  async serve(call: HttpRelayCall): Promise<unknown> {
    const { reads, queryBodies } = this.options;
    const { request, route, lane } = call;
    this.#refuseIfDraining(call);
    if (route.kind === 'feed') return this.#serveFeed(call);
    if (route.id === 'getBlock') return withinQuota(reads, lane, () => this.#stream(call));
    // Clients probe the status while their other requests wait, so a flood of those must not refuse it.
    if (route.id === 'getStatus') return withinQuota(reads, `${lane}/status`, () => this.#exchange(call));
    if (route.method === 'GET') return withinQuota(reads, lane, () => this.#exchange(call));
    return withinQuota(reads, lane, () =>
      queryBodies.hold(request.raw, { lane, limits: QUERY_BODY_LIMITS }, (body) => this.#exchange(call, body)),
    );
  }

  close(): void {
    this.#liveness.close();
  }

  /** The relay's own limits are those of the largest possible lane. A refusal must state those of this lane. */
  async submit(call: RelayCall, incoming: IncomingSubmission): Promise<Answer> {
    const { submissions, callers } = this.options;
    const { request, connection, route, lane } = call;
    if (route.id === 'submitAfter')
      throw unavailable('NOT_LEADER', 'this process only relays the lane', 'only the leader can order two batches');
    this.#refuseIfDraining(call);
    const firstSentAt = firstSentAtOf(request, systemClock);
    const startedAt = performance.now();
    let hasBody = false;
    try {
      return await this.#bodies.hold(incoming.body, { lane, limits: this.#limits }, async (body) => {
        hasBody = true;
        const { items, isKeyed } = await this.#describe(call, incoming, body);
        const submission = { items, isKeyed, firstSentAt };
        callers.countItems(request, lane, submission.items);
        const relayed = await withinQuota(submissions, lane, () => this.#pass(call, body, submission));
        const { status, body: lines } = relayed.answer;
        submissions.answeredAt = performance.now();
        if (status < 500) callers.relayFailures.recordSuccess(lane);
        return { status, headers: relayedHeaders(route, relayed), body: lines };
      });
    } catch (error) {
      const abandonedAfterMs = connection.isDisconnected ? performance.now() - startedAt : undefined;
      if (isServiceFailure(failureFrom(error).code, abandonedAfterMs))
        callers.relayFailures.recordFailure(lane, performance.now());
      if (hasBody || !hasStatus(error, 413)) throw error;
      throw this.#bodies.tooLarge((await this.#fetchLimits(call)).maxBodyBytes);
    }
  }

  /** Throws what the lane's own process would throw for a malformed or oversized body. */
  async #describe(call: RelayCall, incoming: IncomingSubmission, body: Buffer): ReturnType<typeof describeSubmission> {
    const { bodyPace } = this.options;
    try {
      return await describeSubmission(incoming, body, this.#limits, bodyPace);
    } catch (error) {
      if (!hasStatus(error, 400) && !hasStatus(error, 413)) throw error;
      const limits = await this.#fetchLimits(call).catch((failure: unknown) => {
        throw hasStatus(error, 400) ? error : failure;
      });
      if (body.length > limits.maxBodyBytes) throw this.#bodies.tooLarge(limits.maxBodyBytes);
      return describeSubmission(incoming, body, limits, bodyPace);
    }
  }

  /** Throws 503 if no process of the lane states them. */
  async #fetchLimits(call: RelayCall): Promise<HttpLimits> {
    const { request, lane } = call;
    const headers = { ...callerHeaders(request), [RELAY_HEADER]: this.#clusterId };
    const { answer, target } = await withinQuota(this.options.reads, lane, () =>
      this.#send(call, { route: 'getStatus', path: `/v1/lanes/${lane}/status`, headers }),
    );
    const status = CLIENT_ROUTES.getStatus.decode(parseObject(answer.body) ?? {});
    if (status) return { ...this.#limits, ...status.limits };
    const why = `${target.id} answered ${answer.status} to the request for its status`;
    throw unavailable('STATE_NOT_READY', `the limits of lane ${lane} are unknown`, why);
  }

  async #exchange(call: HttpRelayCall, body?: Buffer): Promise<unknown> {
    const { reply, route, parameters } = call;
    const relayed = await this.#pass(call, body);
    copyHead(reply, route, parameters, relayed);
    const isStatus = relayed.answer.status === 200 && route.id === 'getStatus';
    return isStatus ? toRelayStatus(relayed, this.options.directory.status()) : relayed.answer.body;
  }

  async #pass(call: RelayCall, body?: Buffer, submission?: RelayRequest['submission']): Promise<RelayedAnswer> {
    const { request, route, lane } = call;
    // A slow body may have outlived its token.
    if (body) this.options.authorize(request);
    const outgoing = toOutgoing(call.parameters, lane, this.#clusterId);
    const relayed = await this.#send(call, { ...outgoing, route: route.id as RouteName, body, submission });
    if (relayed.answer.status === 200 && (submission || route.id === 'getHead'))
      this.#targets.recordLeader(lane, leaderOf(relayed));
    return relayed;
  }

  #send(call: RelayCall, { route, path, headers, body, submission }: Exchange): Promise<RelayedAnswer> {
    const { leaders, bounds } = this.options;
    const { request, connection } = call;
    const { method } = ROUTES[route];
    const { maxReplyBytes } = CLIENT_ROUTES[route];
    const timeoutMs = TIMEOUT_FACTOR * bounds.submitMs;
    const resultsDueAt = submission && resultDeadlineOf(request);
    return this.#route(call, submission, async (target, isPooled, firstSentAt) => {
      if (firstSentAt !== undefined) headers[RETRY_AGE_HEADER] = formatAge(firstSentAt, performance.now());
      if (resultsDueAt !== undefined) headers[RESULT_TIMEOUT_HEADER] = formatTimeLeft(resultsDueAt, performance.now());
      const attempt = new Cancellation();
      const onClose = (): void => attempt.abort('the client disconnected');
      const isKeyless = submission?.isKeyed === false;
      const delivery: Delivery = isKeyless ? 'withheld' : isPooled ? 'repeatable' : 'separate';
      let isRepeatable = true;
      const onSent = (): void => void (isRepeatable = !isKeyless);
      const unwatch = this.#targets.watch(target, attempt, () => (isRepeatable ? this.#targetsOf(call) : []));
      const unwatchCaller = connection.onDisconnect(onClose);
      const sending = { url: target.url, body, timeoutMs, delivery, cancellation: attempt, onSent };
      const answer = await leaders.send(sending, { method, path, headers, maxReplyBytes });
      unwatchCaller();
      unwatch(answer.outcome === 'answered');
      return answer;
    });
  }

  async #serveFeed(call: HttpRelayCall): Promise<unknown> {
    const { feeds } = this.options;
    // A relayed feed needs two sockets.
    const freeSlot = feeds.take('consumer', call.lane, { ...this.#limits, maxFeeds: this.#limits.maxFeeds >> 1 || 1 });
    feeds.open += 1;
    return this.#stream(call).finally(() => {
      feeds.open -= 1;
      freeSlot();
    });
  }

  async #stream(call: HttpRelayCall): Promise<unknown> {
    const { directory, leaders, bounds, closing } = this.options;
    const { request, reply, route, lane } = call;
    const outgoing = { ...toOutgoing(call.parameters, lane, this.#clusterId), idleMs: NO_IDLE_TIMEOUT_MS };
    const draining = route.kind === 'feed' ? directory.draining : undefined;
    let attempt = new AbortController();
    let stream: HttpStream | undefined;
    const stop = (): void => attempt.abort(stopping());
    const drain = (): void => {
      const { failure } = this.#movedError(call) ?? stopping();
      attempt.abort(new HttpError({ ...failure, next: ['continue after the last line at another process'] }));
    };
    reply.raw.once('close', stop);
    closing.addEventListener('abort', stop);
    if (draining) setMaxListeners(0, draining);
    draining?.addEventListener('abort', drain);
    try {
      const relayed = await this.#route(call, undefined, (target) => {
        attempt.abort();
        attempt = new AbortController();
        const { signal } = attempt;
        const unwatch = this.#targets.watch(target, attempt, () => (reply.sent ? [] : this.#targetsOf(call)));
        signal.addEventListener('abort', () => unwatch(false));
        return openStream((stream = new HttpStream({ ...outgoing, ...leaders.access(), url: target.url, signal })));
      });
      copyHead(reply, route, call.parameters, relayed);
      if (relayed.answer.status !== 200) return relayed.answer.body;
      const isFeed = route.kind === 'feed';
      // The relay may add a last line to a feed.
      const length = isFeed ? undefined : relayed.answer.headers['content-length'];
      if (length !== undefined) void reply.header('content-length', length);
      if (request.method === 'HEAD') return sendHeadersOnly(reply);
      const authorize = (): void => (isFeed ? this.options.authorizeFeed(request) : this.options.authorize(request));
      return await copyStream(stream!, reply, { ...bounds, call: attempt, authorize, isFeed });
    } finally {
      attempt.abort();
      closing.removeEventListener('abort', stop);
      draining?.removeEventListener('abort', drain);
    }
  }

  #route(
    call: RelayCall,
    submission: RelayRequest['submission'],
    send: RelayRequest['send'],
  ): ReturnType<typeof relayRequest> {
    const { bounds, closing } = this.options;
    const { connection, route, lane, isRemoved } = call;
    if (closing.aborted) throw stopping();
    const endAt = performance.now() + bounds.submitMs;
    // A client waits only briefly for a status.
    const holdMs = isRemoved || route.id === 'getStatus' ? 0 : bounds.holdMs;
    const targets = (): RelayTarget[] => this.#targetsOf(call);
    const isAbandoned = (): boolean => connection.isDisconnected || closing.aborted || performance.now() >= endAt;
    const selfId = this.#id;
    const relayed = relayRequest(
      { selfId, lane, submission, isRemoved, holdMs, targets, send, isAbandoned },
      systemClock,
    );
    relayed.catch(() => this.#reach.suspect(lane));
    return relayed;
  }

  #targetsOf({ lane, isRemoved }: RelayCall): RelayTarget[] {
    return isRemoved ? this.#targets.ofRemovedLane(lane) : this.#targets.ofOpenLane(lane);
  }

  #refuseIfDraining(call: RelayCall): void {
    const moved = this.options.directory.draining?.aborted ? this.#movedError(call) : undefined;
    if (moved) throw moved;
  }

  /** A caller that has only this address needs another one before the drained process exits. */
  #movedError(call: RelayCall): HttpError | undefined {
    const { request, lane } = call;
    const path = referredPath(request);
    const target = this.#targetsOf(call).find(({ id }) => id !== this.#id);
    if (path === undefined || target === undefined) return undefined;
    const leader = { id: target.id, epoch: 0, url: laneAddress(target.url, lane) };
    return new HttpError(movedFailure({ id: this.#id, lane, leader }, path));
  }
}

function hasStatus(error: unknown, status: number): boolean {
  return error instanceof HttpError && error.failure.status === status;
}

/** Fastify would state the length of the empty payload, instead of the length that GET has. */
function sendHeadersOnly(reply: FastifyReply): void {
  reply
    .hijack()
    .raw.writeHead(200, reply.getHeaders() as Record<string, string>)
    .end();
}

async function withinQuota<T>({ shares, mostOfLane }: Quota, lane: string, run: () => Promise<T>): Promise<T> {
  if (!shares.hasRoom(lane, 1, mostOfLane))
    throw unavailable(
      'BUSY',
      'too many relayed requests are waiting',
      'pending requests use all HTTP connections that this process allows for the lane',
    );
  shares.add(lane, 1);
  try {
    return await run();
  } finally {
    shares.add(lane, -1);
  }
}
