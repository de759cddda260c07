// One request to a sequencer, on a stream or by POST, and the watch beside it. The request may take as long as the line
// needs. It ends early when the sequencer is silent, when it no longer leads, or when a firewall has forgotten the
// request's connection.
// Silence proves nothing while the probes may be queued behind this caller's own uploads. Another sequencer that
// answers in time rules that out.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { HttpExchange, transferMs, type CallStep, type HttpAnswer } from '../net/http-call.js';
import { formatTarget, RETRY_AGE_HEADER, ROUTES, type RouteQuery } from '../format/http/routes.js';
import { hostOf, type SequencerProbeResult } from '../sequencer-api/sequencer-probes.js';
import type { RemoteStatus } from '../sequencer-api/sequencer-client.js';
import { CLIENT_ROUTES } from '../sequencer-api/sequencer-routes.js';
import { ageMsOf, type SendTime } from './attempts.js';
import { STATUS_MS, type Credentials, type Sequencers } from './sequencers.js';
import { isRequestLost } from './balancer-rotation.js';
import { StreamedExchange, type StreamRequest } from './client-stream.js';
import type { LaneStream } from './submission-streams.js';
import type { Watched } from './watch-timer.js';

export interface RequestTiming {
  /** The least limit on each step of a probe. */
  statusMs: number;
  /** The least limit on each step of a new connection. */
  connectMs: number;
  /** How long nothing may move in one attempt, besides the time that its upload may need. */
  attemptMs: number;
  /** How often the sequencer's status is read while an answer is awaited. */
  watchMs: number;
}

export interface SequencerRequest {
  url: string;
  route: 'submit' | 'submitAfter' | 'query';
  query: RouteQuery<SequencerRequest['route']>;
  body: Buffer;
  contentType: string;
  timing: RequestTiming;
  /** Present if the request repeats items that may be committed. */
  firstAttempt?: SendTime | undefined;
  /** For a batch. It is tried before POST. */
  stream?: LaneStream | undefined;
}

export interface LivenessPolicy {
  /** After this many probes in a row without an answer, the sequencer is left. */
  misses: number;
  /** The longest silence that an upload can excuse. */
  patienceMs: number;
  /** The id of the sequencer, if it is to be left when it no longer leads. */
  leader?: string | undefined;
}

export const REQUEST_TIMING: RequestTiming = { statusMs: STATUS_MS, connectMs: 1000, attemptMs: 30_000, watchMs: 500 };
const MAX_TIMEOUT_FACTOR = 16;
const EXPECTATION_FAILED = 417;

export class MonitoredRequest implements Watched {
  readonly sentAt = performance.now();
  readonly sentAtWallMs = Date.now();
  /** Those with which the request was sent. */
  credentials!: Credentials;
  readonly #answer: Promise<HttpAnswer>;
  #exchange!: HttpExchange | StreamedExchange;
  #watch!: LivenessPolicy;
  #missedProbes = 0;
  #isOver = false;
  #isCancelled = false;
  #movedAt = this.sentAt;
  /** When the request left on a kept connection that has not confirmed it yet. */
  #unconfirmedAt = Infinity;

  constructor(
    private readonly sequencers: Sequencers,
    private readonly post: SequencerRequest,
  ) {
    const streamed = post.stream?.send(post as StreamRequest);
    this.#answer = streamed ? this.#awaitStreamed(streamed) : this.#send();
  }

  cancel(why?: string): void {
    this.#isCancelled = true;
    this.#exchange.cancel(why);
  }

  async answer(watch: LivenessPolicy): Promise<HttpAnswer> {
    const { uplink, turns } = this.sequencers;
    const { url, timing } = this.post;
    // Behind a balancer, the probes may meet all the other sequencers before the one that has the request.
    const extraProbes = turns.extraProbeCount(url);
    this.#watch = extraProbes < watch.misses ? watch : { ...watch, misses: extraProbes + 1 };
    uplink.watches.add(this, timing.watchMs);
    const answer = await this.#answer;
    this.#isOver = true;
    uplink.watches.delete(this);
    if (isRequestLost(answer)) turns.recordLost(url);
    else turns.recordDelivered();
    return answer;
  }

  onWatchDue(): void {
    this.#limitStreamedAttempt();
    void this.#look();
  }

  async #look(): Promise<void> {
    const { sequencers } = this;
    const { url, timing } = this.post;
    const { misses, patienceMs, leader } = this.#watch;
    const aliveAt = (): number => Math.max(this.#lastMovedAt, sequencers.probes.answeredAt(url));
    const isExcused = (): boolean =>
      performance.now() - aliveAt() < Math.min(patienceMs, transferMs(sequencers.uplink.bytes));
    const beganAt = performance.now();
    const isLast = this.#missedProbes + 1 >= misses;
    const others = isLast && isExcused() ? sequencers.anotherAnswers(url) : undefined;
    const said = await sequencers.check(url);
    const isSlow = !said.answered && said.timedOut === true;
    const mayBeQueued = isSlow && isExcused() && !(await others);
    // After this process was busy, the heartbeats that have arrived meanwhile are read first.
    if (this.#exchange instanceof StreamedExchange) await nextTurn();
    if (this.#isOver) return;
    const isAlive = said.answered || said.throttled || (isSlow && aliveAt() > beganAt);
    this.#missedProbes = isAlive ? 0 : this.#missedProbes + 1;
    if (said.answered) this.#judge(said, leader);
    else if (this.#missedProbes >= misses && !mayBeQueued) this.#leave(`${url} stopped responding: ${said.why}`);
    sequencers.uplink.watches.add(this, timing.watchMs);
  }

  /** On a stream, anything that arrives shows that the sequencer lives. */
  get #lastMovedAt(): number {
    const heardAt = this.#exchange instanceof StreamedExchange ? this.#exchange.stream.silentSince : Infinity;
    return heardAt === Infinity ? this.#movedAt : heardAt;
  }

  get #attemptLimitMs(): number {
    const { timeoutFactor, bytes } = this.sequencers.uplink;
    return timeoutFactor * (this.post.timing.attemptMs + transferMs(bytes));
  }

  /** A streamed batch has no timer of its own. */
  #limitStreamedAttempt(): void {
    const limitMs = this.#attemptLimitMs;
    if (this.#exchange instanceof StreamedExchange && performance.now() - this.sentAt >= limitMs)
      this.#exchange.cancel(`${hostOf(this.post.url)} did not answer within ${limitMs} ms`, true);
  }

  async #awaitStreamed(exchange: StreamedExchange): Promise<HttpAnswer> {
    const { uplink, credentials } = this.sequencers;
    const { timeoutFactor } = uplink;
    const { length } = this.post.body;
    this.credentials = credentials;
    this.#exchange = exchange;
    uplink.bytes += length;
    const answer = await exchange.answer;
    uplink.bytes -= length;
    if (answer === undefined) return this.#sendAgain();
    this.#adaptTimeouts(answer, timeoutFactor);
    return answer;
  }

  /** After a refusal that had no effect. */
  #sendAgain(): HttpAnswer | Promise<HttpAnswer> {
    return this.#isCancelled ? { outcome: 'not-sent', why: 'cancelled by the caller' } : this.#send();
  }

  /** `timeoutFactor`: the one with which the request was sent. */
  #adaptTimeouts(answer: HttpAnswer, timeoutFactor: number): void {
    const { uplink, probes } = this.sequencers;
    if (answer.outcome !== 'answered') {
      if (answer.timedOut) uplink.timeoutFactor = Math.min(MAX_TIMEOUT_FACTOR, 2 * timeoutFactor);
      return;
    }
    const tookMs = performance.now() - this.sentAt;
    probes.noteRoundTrip(this.post.url, tookMs);
    if (tookMs < this.post.timing.attemptMs) uplink.timeoutFactor = 1;
  }

  async #send(): Promise<HttpAnswer> {
    const { uplink, probes, access } = this.sequencers;
    const { url, route, query, body, contentType, timing, firstAttempt } = this.post;
    const { method } = ROUTES[route];
    const { maxReplyBytes } = CLIENT_ROUTES[route];
    const { confirmations, timeoutFactor } = uplink;
    const headers: Record<string, string> = { 'content-type': contentType };
    if (firstAttempt) headers[RETRY_AGE_HEADER] = String(ageMsOf(firstAttempt));
    // The body does not wait for the confirmation.
    if (confirmations !== 'refused') headers['expect'] = '100-continue';
    const onStep = (step: CallStep): void => {
      this.#movedAt = performance.now();
      if (step === 'reused' && confirmations === 'expected') this.#unconfirmedAt = this.#movedAt;
      if (step === 'continued' || step === 'received') this.#unconfirmedAt = Infinity;
      if (step === 'continued' && uplink.confirmations === 'doubtful') uplink.confirmations = 'expected';
    };
    this.credentials = access;
    uplink.bytes += body.length;
    const exchange = new HttpExchange({
      token: access.token,
      tls: access.tls,
      agents: access.agents,
      gateway: access.gateway,
      url,
      path: formatTarget(route, { query }),
      method,
      body,
      headers,
      limitMs: this.#attemptLimitMs,
      connectMs: timeoutFactor * probes.timeoutMsFor(url, timing.connectMs),
      sliding: true,
      onStep,
      maxReplyBytes,
    });
    this.#exchange = exchange;
    const answer = await exchange.answer;
    uplink.bytes -= body.length;
    this.#adaptTimeouts(answer, timeoutFactor);
    if (answer.outcome !== 'answered' || answer.status !== EXPECTATION_FAILED || confirmations === 'refused')
      return answer;
    uplink.confirmations = 'refused';
    return this.#sendAgain();
  }

  #judge({ status, askedAt }: SequencerProbeResult & { answered: true }, leader: string | undefined): void {
    const { url, timing } = this.post;
    if (leader !== undefined && askedAt > this.sentAt && hasLostLead(leader, status))
      return this.cancel(`${leader} no longer leads`);
    // A probe that left later has been answered, so a slow line does not explain that no confirmation has come.
    const limitMs = this.sequencers.probes.timeoutMsFor(url, timing.statusMs);
    const exchange = this.#exchange;
    const unconfirmedAt = exchange instanceof StreamedExchange ? exchange.stream.silentSince : this.#unconfirmedAt;
    if (askedAt < unconfirmedAt || performance.now() - unconfirmedAt < limitMs) return;
    if (exchange instanceof HttpExchange) this.sequencers.uplink.confirmations = 'doubtful';
    this.#leave(`${url} is reachable, but the existing keep-alive connection has stalled`);
  }

  #leave(why: string): void {
    const exchange = this.#exchange;
    this.sequencers.access.agents?.dropIdle();
    // A stream that still has heartbeats serves other lanes.
    if (
      exchange instanceof StreamedExchange &&
      performance.now() - exchange.stream.silentSince >= this.post.timing.statusMs
    )
      exchange.stream.end(why);
    this.cancel(why);
  }
}

/** Behind a balancer, the status may be that of another sequencer. */
function hasLostLead(leader: string, status: RemoteStatus): boolean {
  return status.id === leader ? status.role !== 'leader' : status.role === 'leader' || status.leader?.id !== leader;
}
