// Implements LeaderPort over HTTP, and carries relayed requests. They share keep-alive connections. A submission that
// is not safe to repeat withholds its body until `100 Continue`, so that "not sent" is certain.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { timeoutsByOrigin } from '../../core/net/adaptive-timeout.js';
import {
  describeForeignAnswer,
  parseObject,
  refusedOnTheWay,
  sequencerErrorOf,
  type Answered,
  type HttpAnswer,
} from '../../core/net/http-answer.js';
import { HttpExchange, transferMs, type HttpCall } from '../../core/net/http-call.js';
import { ConnectionPool } from '../../core/net/http-pool.js';
import { isSameTls } from '../../core/net/tls-connect.js';
import { formatTarget, RETRY_AGE_HEADER, ROUTES } from '../../core/format/http/routes.js';
import { sendToRoute } from '../../core/sequencer-api/call-route.js';
import type { SequencerAccess } from '../../core/sequencer-api/sequencer-client.js';
import { CLIENT_ROUTES } from '../../core/sequencer-api/sequencer-routes.js';
import {
  HOP_HEADER,
  ID_HEADER,
  type ForwardRequest,
  type HeadRequest,
  type LeaderPort,
} from '../../core/routing/leader-port.js';
import { UnconfirmingAddresses } from './unconfirming-addresses.js';

/** Connections on which the reads of all lanes ask one leader for its head. */
const HEAD_CONNECTIONS = 64;
/** The minimum timeout on a keep-alive connection. A longer silence suggests that a firewall has dropped it. */
const MIN_KEEP_ALIVE_TIMEOUT_MS = 1000;
const EXPECTATION_FAILED = 417;

type Sending = Omit<ForwardRequest, 'chain' | 'headers' | 'body'> & Pick<HttpCall, 'body'>;
type Message = Pick<HttpCall, 'method' | 'path' | 'headers' | 'maxReplyBytes'>;

interface Attempt {
  answer: HttpAnswer;
  mayBeSent: boolean;
  /** The headers of a withheld request were written, and the connection then broke or stayed silent. */
  isIgnored: boolean;
}

export class HttpLeaders implements LeaderPort {
  private readonly headPool = new ConnectionPool({}, HEAD_CONNECTIONS);
  /** The callers' own connections bound it. A limit here would make one lane wait for the blocks of another. */
  private readonly submitPool = new ConnectionPool({}, Infinity);
  private readonly keepAliveTimeoutOf = timeoutsByOrigin(MIN_KEEP_ALIVE_TIMEOUT_MS);
  private readonly connectTimeoutOf;
  private readonly unconfirming = new UnconfirmingAddresses();
  private endOfTurn: Promise<undefined> | undefined;

  /** `access` is called for each request, so that a rotated token or certificate is used at once. */
  constructor(
    readonly access: () => Pick<SequencerAccess, 'token' | 'tls'>,
    minConnectMs: number,
  ) {
    this.connectTimeoutOf = timeoutsByOrigin(minConnectMs);
  }

  forward(request: ForwardRequest): Promise<HttpAnswer> {
    const { method } = ROUTES.submit;
    const { maxReplyBytes } = CLIENT_ROUTES.submit;
    const headers = { [HOP_HEADER]: '1', ...request.headers };
    const path = formatTarget('submit', { query: { chain: request.chain } });
    return this.send(request, { method, path, headers, maxReplyBytes });
  }

  /** Repeats a request only after a refusal that had no effect. The outcome `not-sent` is certain. */
  async send(request: Sending, message: Message): Promise<HttpAnswer> {
    // The requests of one turn of the event loop leave together, so that an eager leader puts them into one block.
    await (this.endOfTurn ??= nextTurn().then(() => (this.endOfTurn = undefined)));
    const { token, tls } = this.access();
    const { delivery } = request;
    const answer =
      delivery === 'withheld'
        ? await this.sendWithheld(request, message)
        : (await this.attempt(request, message)).answer;
    if (answer.outcome !== 'answered') return answer;
    // A proxy in front of the leader has refused the Expect header, or the connection has outlived its certificate.
    if (delivery !== 'separate' && (answer.status === EXPECTATION_FAILED || needsNewConnection(answer)))
      return this.send({ ...request, delivery: 'separate' }, message);
    if (answer.status !== 401 && answer.status !== 403) return answer;
    // The credentials may have been rotated while the request was on its way.
    const current = this.access();
    return current.token === token && isSameTls(current.tls, tls) ? answer : this.send(request, message);
  }

  /** Every further attempt follows one that has written no byte of the body, and whose connection is closed. */
  private async sendWithheld(request: Sending, message: Message): Promise<HttpAnswer> {
    const { url, body } = request;
    const sendSeparately = async (): Promise<HttpAnswer> =>
      (await this.attempt({ ...request, delivery: 'separate' }, message)).answer;
    // An empty body cannot be withheld, and the age of a retry must not grow stale during further attempts.
    if (!body?.length || message.headers?.[RETRY_AGE_HEADER] || !this.unconfirming.admit(url)) return sendSeparately();
    let attempt = await this.attempt(request, message);
    if (attempt.isIgnored) {
      // The connection was dead, the leader hangs, or a proxy does not confirm. A hung leader must not get the body.
      this.submitPool.dropIdle();
      if (!(await this.responds(request))) return attempt.answer;
      attempt = await this.attempt(request, message);
    }
    const { answer, isIgnored, mayBeSent } = attempt;
    if (isIgnored || (answer.outcome === 'answered' && answer.status === EXPECTATION_FAILED)) {
      this.unconfirming.add(url);
      return sendSeparately();
    }
    if (mayBeSent) this.unconfirming.remove(url);
    // Even a proxy's 502 leaves no doubt if the proxy never had the body.
    else if (answer.outcome === 'answered' && !(ID_HEADER in answer.headers) && !refusedOnTheWay(answer))
      return { outcome: 'not-sent', why: describeForeignAnswer(answer) };
    return answer;
  }

  /** It leaves a live connection in the pool. Unlike `probe`, it ends when the request is cancelled. */
  private async responds({ url, cancellation }: Sending): Promise<boolean> {
    const timeoutMs = this.connectTimeoutOf(url).ms;
    const request: Sending = { url, cancellation, timeoutMs, delivery: 'repeatable', onSent: () => undefined };
    const { maxReplyBytes } = CLIENT_ROUTES.isLive;
    const message = { path: formatTarget('isLive', {}), headers: { [HOP_HEADER]: '1' }, maxReplyBytes };
    return (await this.attempt(request, message)).answer.outcome === 'answered';
  }

  private async attempt(request: Sending, message: Message): Promise<Attempt> {
    const { url, body, timeoutMs, cancellation, delivery } = request;
    if (cancellation.reason !== undefined)
      return { answer: { outcome: 'not-sent', why: cancellation.reason }, mayBeSent: false, isIgnored: false };
    const { method, path, headers, maxReplyBytes } = message;
    const { token, tls } = this.access();
    const keepAliveTimeout = this.keepAliveTimeoutOf(url);
    const reusedMs = keepAliveTimeout.ms;
    const connectTimeout = this.connectTimeoutOf(url);
    const connectMs = connectTimeout.ms;
    const beganAt = performance.now();
    const isPooled = delivery !== 'separate';
    const withholdsBody = delivery === 'withheld';
    // `100 Continue` shows that the connection is alive, long before the block is committed. A request without content
    // must not ask for it (RFC 9110, section 10.1.1).
    const expectsContinue = isPooled && body !== undefined && body.length > 0;
    let isConnected = false;
    const exchange = new HttpExchange({
      token,
      tls,
      url,
      method,
      path,
      maxReplyBytes,
      body,
      withholdsBody,
      headers: expectsContinue ? { expect: '100-continue', ...headers } : headers,
      agents: isPooled ? this.submitPool : undefined,
      reusedMs,
      limitMs: timeoutMs + transferMs(body?.length ?? 0),
      connectMs,
      sliding: true,
      onStep(step) {
        const isFirst = !isConnected && step !== 'connecting';
        isConnected ||= isFirst;
        if (withholdsBody ? step === 'continued' : isFirst) request.onSent();
      },
    });
    cancellation.onAbort = (reason) => exchange.cancel(reason);
    const answer = await exchange.answer;
    if (answer.outcome === 'answered')
      for (const timeout of [connectTimeout, keepAliveTimeout]) timeout.answeredAfter(performance.now() - beganAt);
    else if (answer.timedOut && isConnected) keepAliveTimeout.missed(reusedMs);
    else if (answer.timedOut) connectTimeout.missed(connectMs);
    const isIgnored = isConnected && answer.outcome === 'not-sent' && cancellation.reason === undefined;
    return { answer, mayBeSent: exchange.mayBeSent, isIgnored };
  }

  async head({ url, chain, timeoutMs, previousMs, signal }: HeadRequest): Promise<HttpAnswer> {
    const connectTimeout = this.connectTimeoutOf(url);
    const connectMs = connectTimeout.ms;
    const beganAt = performance.now();
    const answer = await sendToRoute('getHead', {
      ...this.access(),
      url,
      // The reader waits for its own store anyway.
      query: { synced: false, chain },
      headers: { [HOP_HEADER]: '1' },
      agents: this.headPool,
      signal,
      reusedMs: Math.max(MIN_KEEP_ALIVE_TIMEOUT_MS, Math.ceil(2 * previousMs)),
      timeoutMs: Math.max(timeoutMs, connectMs),
      connectMs,
      sliding: true,
    });
    if (answer.outcome === 'answered') connectTimeout.answeredAfter(performance.now() - beganAt);
    else if (answer.timedOut) connectTimeout.missed(connectMs);
    return answer;
  }

  /** Whether the process at this address responds at all. */
  async isAlive(url: string, timeoutMs: number): Promise<boolean> {
    const answer = await this.probe(url, timeoutMs);
    return answer.outcome === 'answered' && answer.status < 500;
  }

  /** The id of the sequencer that responds at this address, or why none does. */
  async identify(url: string, timeoutMs: number): Promise<{ id: string } | { why: string }> {
    const answer = await this.probe(url, timeoutMs);
    if (answer.outcome !== 'answered') return { why: answer.why };
    const id = answer.headers[ID_HEADER];
    return typeof id === 'string' ? { id } : { why: `something other than a sequencer answers with ${answer.status}` };
  }

  private probe(url: string, timeoutMs: number): Promise<HttpAnswer> {
    const call = { ...this.access(), url, headers: { [HOP_HEADER]: '1' }, agents: this.submitPool };
    return sendToRoute('isLive', { ...call, timeoutMs, sliding: true });
  }

  close(): void {
    this.headPool.close();
    this.submitPool.close();
  }
}

function needsNewConnection({ status, body }: Answered): boolean {
  return status === 503 && sequencerErrorOf(parseObject(body))?.code === 'CERTIFICATE_NEEDED';
}
