// Implements LeaderPort over HTTP, and carries relayed requests. Those that are safe to repeat share keep-alive
// connections. Any other submission has its own connection, so that "not sent" is certain.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { timeoutsByOrigin } from '../../core/net/adaptive-timeout.js';
import { parseObject, sequencerErrorOf, type Answered, type HttpAnswer } from '../../core/net/http-answer.js';
import { HttpExchange, transferMs, type HttpCall } from '../../core/net/http-call.js';
import { ConnectionPool } from '../../core/net/http-pool.js';
import { isSameTls } from '../../core/net/tls-connect.js';
import { formatTarget, ROUTES } from '../../core/format/http/routes.js';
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

/** Connections on which the reads of all lanes ask one leader for its head. */
const HEAD_CONNECTIONS = 64;
/** The minimum timeout on a keep-alive connection. A longer silence suggests that a firewall has dropped it. */
const MIN_KEEP_ALIVE_TIMEOUT_MS = 1000;
const EXPECTATION_FAILED = 417;

type Sending = Omit<ForwardRequest, 'chain' | 'headers' | 'body'> & Pick<HttpCall, 'body'>;
type Message = Pick<HttpCall, 'method' | 'path' | 'headers' | 'maxReplyBytes'>;

export class HttpLeaders implements LeaderPort {
  private readonly headPool = new ConnectionPool({}, HEAD_CONNECTIONS);
  /** The callers' own connections bound it. A limit here would make one lane wait for the blocks of another. */
  private readonly submitPool = new ConnectionPool({}, Infinity);
  private readonly keepAliveTimeoutOf = timeoutsByOrigin(MIN_KEEP_ALIVE_TIMEOUT_MS);
  private readonly connectTimeoutOf;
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
    const { url, body, timeoutMs, cancellation, isPooled } = request;
    if (cancellation.reason !== undefined) return { outcome: 'not-sent', why: cancellation.reason };
    const { method, path, headers, maxReplyBytes } = message;
    const { token, tls } = this.access();
    const keepAliveTimeout = this.keepAliveTimeoutOf(url);
    const reusedMs = keepAliveTimeout.ms;
    const connectTimeout = this.connectTimeoutOf(url);
    const connectMs = connectTimeout.ms;
    const beganAt = performance.now();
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
      headers: expectsContinue ? { expect: '100-continue', ...headers } : headers,
      agents: isPooled ? this.submitPool : undefined,
      reusedMs,
      limitMs: timeoutMs + transferMs(body?.length ?? 0),
      connectMs,
      sliding: true,
      onStep(step) {
        if (step === 'connecting' || isConnected) return;
        isConnected = true;
        request.onConnected();
      },
    });
    cancellation.onAbort = (reason) => exchange.cancel(reason);
    const answer = await exchange.answer;
    if (answer.outcome !== 'answered') {
      if (answer.timedOut && isConnected) keepAliveTimeout.missed(reusedMs);
      else if (answer.timedOut) connectTimeout.missed(connectMs);
      return answer;
    }
    for (const timeout of [connectTimeout, keepAliveTimeout]) timeout.answeredAfter(performance.now() - beganAt);
    // A proxy in front of the leader has refused the Expect header, or the connection has outlived its certificate.
    if (isPooled && (answer.status === EXPECTATION_FAILED || needsNewConnection(answer)))
      return this.send({ ...request, isPooled: false }, message);
    if (answer.status !== 401 && answer.status !== 403) return answer;
    // The credentials may have been rotated while the request was on its way.
    const current = this.access();
    return current.token === token && isSameTls(current.tls, tls) ? answer : this.send(request, message);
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
