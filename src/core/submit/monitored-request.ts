// One POST to a sequencer, and the watch beside it. The request may take as long as the line needs. It ends early when
// the sequencer is silent, when it no longer leads, or when a firewall has forgotten the request's connection.
// Silence proves nothing while the probes may be queued behind this caller's own uploads. Another sequencer that
// answers in time rules that out.
import { HttpExchange, transferMs, type CallStep, type HttpAnswer } from '../net/http-call.js';
import { formatTarget, RETRY_AGE_HEADER, ROUTES, type RouteQuery } from '../format/http/routes.js';
import type { SequencerProbeResult } from '../sequencer-api/sequencer-probes.js';
import type { RemoteStatus } from '../sequencer-api/sequencer-client.js';
import { CLIENT_ROUTES } from '../sequencer-api/sequencer-routes.js';
import { ageMsOf, type SendTime } from './attempts.js';
import { STATUS_MS, type Credentials, type Sequencers } from './sequencers.js';
import { isRequestLost } from './balancer-rotation.js';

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

export class MonitoredRequest {
  readonly sentAt = performance.now();
  readonly sentAtWallMs = Date.now();
  /** Those with which the request was sent. */
  credentials!: Credentials;
  readonly #answer: Promise<HttpAnswer>;
  #exchange!: HttpExchange;
  #isCancelled = false;
  #movedAt = this.sentAt;
  /** When the request left on a kept connection that has not confirmed it yet. */
  #unconfirmedAt = Infinity;

  constructor(
    private readonly sequencers: Sequencers,
    private readonly post: SequencerRequest,
  ) {
    this.#answer = this.#send();
  }

  cancel(why?: string): void {
    this.#isCancelled = true;
    this.#exchange.cancel(why);
  }

  async answer(watch: LivenessPolicy): Promise<HttpAnswer> {
    const { sequencers } = this;
    const { url, timing } = this.post;
    // Behind a balancer, the probes may meet all the other sequencers before the one that has the request.
    const misses = Math.max(watch.misses, sequencers.turns.extraProbeCount(url) + 1);
    let isOver = false;
    let missed = 0;
    const aliveAt = (): number => Math.max(this.#movedAt, sequencers.probes.answeredAt(url));
    const isExcused = (): boolean =>
      performance.now() - aliveAt() < Math.min(watch.patienceMs, transferMs(sequencers.uplink.bytes));
    const look = async (): Promise<void> => {
      const beganAt = performance.now();
      const isLast = missed + 1 >= misses;
      const others = isLast && isExcused() ? sequencers.anotherAnswers(url) : undefined;
      const said = await sequencers.check(url);
      const isSlow = !said.answered && said.timedOut === true;
      const mayBeQueued = isSlow && isExcused() && !(await others);
      if (isOver) return;
      missed = said.answered || said.throttled || (isSlow && aliveAt() > beganAt) ? 0 : missed + 1;
      if (said.answered) this.#judge(said, watch.leader);
      else if (missed >= misses && !mayBeQueued) this.#leave(`${url} stopped responding: ${said.why}`);
      timer.refresh();
    };
    const timer = setTimeout(() => void look(), timing.watchMs);
    const answer = await this.#answer;
    isOver = true;
    clearTimeout(timer);
    if (isRequestLost(answer)) sequencers.turns.recordLost(url);
    else sequencers.turns.recordDelivered();
    return answer;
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
    this.#exchange = new HttpExchange({
      token: access.token,
      tls: access.tls,
      agents: access.agents,
      gateway: access.gateway,
      url,
      path: formatTarget(route, { query }),
      method,
      body,
      headers,
      limitMs: timeoutFactor * (timing.attemptMs + transferMs(uplink.bytes)),
      connectMs: timeoutFactor * probes.timeoutMsFor(url, timing.connectMs),
      sliding: true,
      onStep,
      maxReplyBytes,
    });
    const answer = await this.#exchange.answer;
    uplink.bytes -= body.length;
    if (answer.outcome !== 'answered') {
      if (answer.timedOut) uplink.timeoutFactor = Math.min(MAX_TIMEOUT_FACTOR, 2 * timeoutFactor);
      return answer;
    }
    const tookMs = performance.now() - this.sentAt;
    probes.noteRoundTrip(url, tookMs);
    if (tookMs < timing.attemptMs) uplink.timeoutFactor = 1;
    if (answer.status !== EXPECTATION_FAILED || confirmations === 'refused') return answer;
    uplink.confirmations = 'refused';
    return this.#isCancelled ? { outcome: 'not-sent', why: 'cancelled by the caller' } : this.#send();
  }

  #judge({ status, askedAt }: SequencerProbeResult & { answered: true }, leader: string | undefined): void {
    const { url, timing } = this.post;
    if (leader !== undefined && askedAt > this.sentAt && hasLostLead(leader, status))
      return this.cancel(`${leader} no longer leads`);
    // A probe that left later has been answered, so a slow line does not explain that no confirmation has come.
    const limitMs = this.sequencers.probes.timeoutMsFor(url, timing.statusMs);
    if (askedAt < this.#unconfirmedAt || performance.now() - this.#unconfirmedAt < limitMs) return;
    this.sequencers.uplink.confirmations = 'doubtful';
    this.#leave(`${url} is reachable, but the existing keep-alive connection has stalled`);
  }

  #leave(why: string): void {
    this.sequencers.access.agents?.dropIdle();
    this.cancel(why);
  }
}

/** Behind a balancer, the status may be that of another sequencer. */
function hasLostLead(leader: string, status: RemoteStatus): boolean {
  return status.id === leader ? status.role !== 'leader' : status.role === 'leader' || status.leader?.id !== leader;
}
