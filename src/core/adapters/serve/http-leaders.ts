// Implements LeaderPort over HTTP. Requests that are safe to repeat share keep-alive connections. Any other submission
// has its own connection, so that "not sent" is certain.
import { limitsByOrigin } from '../../base/growing-limit.js';
import type { HttpAnswer } from '../../base/http-answer.js';
import { transferMs } from '../../base/http-call.js';
import { Agents } from '../../base/http-pool.js';
import { sendToRoute } from '../../nodes/call-route.js';
import type { SequencerAccess } from '../../nodes/sequencer-client.js';
import { HOP_HEADER, type ForwardRequest, type HeadRequest, type LeaderPort } from '../../routing/leader-port.js';

/** Connections on which the reads of all lanes ask one leader for its head. */
const HEAD_CONNECTIONS = 64;
/** The minimum timeout on a keep-alive connection. A longer silence suggests that a firewall has dropped it. */
const MIN_KEEP_ALIVE_TIMEOUT_MS = 1000;
const EXPECTATION_FAILED = 417;

export class HttpLeaders implements LeaderPort {
  private readonly headPool = new Agents({}, HEAD_CONNECTIONS);
  /** The callers' own connections bound it. A limit here would make one lane wait for the blocks of another. */
  private readonly submitPool = new Agents({}, Infinity);
  private readonly keepAliveTimeoutOf = limitsByOrigin(MIN_KEEP_ALIVE_TIMEOUT_MS);
  private readonly connectTimeoutOf;

  /** `access` is called for each request, so that a rotated token or certificate is used at once. */
  constructor(
    private readonly access: () => Pick<SequencerAccess, 'token' | 'tls'>,
    minConnectMs: number,
  ) {
    this.connectTimeoutOf = limitsByOrigin(minConnectMs);
  }

  async forward(request: ForwardRequest): Promise<HttpAnswer> {
    const { url, chain, body, headers, timeoutMs, signal, isPooled } = request;
    const keepAliveTimeout = this.keepAliveTimeoutOf(url);
    const reusedMs = keepAliveTimeout.ms;
    const connectTimeout = this.connectTimeoutOf(url);
    const connectMs = connectTimeout.ms;
    const beganAt = performance.now();
    let isConnected = false;
    const answer = await sendToRoute('submit', {
      ...this.access(),
      url,
      query: { chain },
      body,
      // `100 Continue` shows that the connection is alive, long before the block is committed.
      headers: { ...headers, [HOP_HEADER]: '1', ...(isPooled && { expect: '100-continue' }) },
      agents: isPooled ? this.submitPool : undefined,
      reusedMs,
      timeoutMs: timeoutMs + transferMs(body.length),
      connectMs,
      sliding: true,
      signal,
      onStep(step) {
        if (step === 'connecting' || isConnected) return;
        isConnected = true;
        request.onConnected();
      },
    });
    if (answer.outcome !== 'answered') {
      if (answer.timedOut && isConnected) keepAliveTimeout.missed(reusedMs);
      else if (answer.timedOut) connectTimeout.missed(connectMs);
      return answer;
    }
    for (const timeout of [connectTimeout, keepAliveTimeout]) timeout.answeredAfter(performance.now() - beganAt);
    // A proxy in front of the leader has refused the Expect header.
    return isPooled && answer.status === EXPECTATION_FAILED ? this.forward({ ...request, isPooled: false }) : answer;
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

  close(): void {
    this.headPool.close();
    this.submitPool.close();
  }
}
