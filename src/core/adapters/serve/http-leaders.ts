// Implements LeaderPort over HTTP. Each forwarded submission has its own connection, so that "not sent" is certain.
// Requests for the head change nothing, so they share keep-alive connections.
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

export class HttpLeaders implements LeaderPort {
  private readonly agents = new Agents({}, HEAD_CONNECTIONS);
  private readonly connectTimeoutOf;

  /** `access` is called for each request, so that a rotated token or certificate is used at once. */
  constructor(
    private readonly access: () => Pick<SequencerAccess, 'token' | 'tls'>,
    minConnectMs: number,
  ) {
    this.connectTimeoutOf = limitsByOrigin(minConnectMs);
  }

  async forward({ url, chain, body, headers, timeoutMs, signal, onConnected }: ForwardRequest): Promise<HttpAnswer> {
    const connectTimeout = this.connectTimeoutOf(url);
    const connectMs = connectTimeout.ms;
    const beganAt = performance.now();
    let isConnected = false;
    const answer = await sendToRoute('submit', {
      ...this.access(),
      url,
      query: { chain },
      body,
      headers: { ...headers, [HOP_HEADER]: '1' },
      timeoutMs: timeoutMs + transferMs(body.length),
      connectMs,
      sliding: true,
      signal,
      onStep(step) {
        if (step === 'connecting' || isConnected) return;
        isConnected = true;
        onConnected();
      },
    });
    if (answer.outcome === 'answered') connectTimeout.answeredAfter(performance.now() - beganAt);
    else if (answer.timedOut && !isConnected) connectTimeout.missed(connectMs);
    return answer;
  }

  async head({ url, chain, timeoutMs, previousMs, signal }: HeadRequest): Promise<HttpAnswer> {
    const connectTimeout = this.connectTimeoutOf(url);
    const connectMs = connectTimeout.ms;
    const beganAt = performance.now();
    const cancel = new AbortController();
    const onAbort = (): void => cancel.abort(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    const keepAliveMs = Math.max(MIN_KEEP_ALIVE_TIMEOUT_MS, 2 * previousMs);
    let keepAliveTimer: NodeJS.Timeout | undefined;
    const dropConnections = (): void => {
      this.agents.dropIdle();
      cancel.abort(`no data arrived on the connection to the leader for ${Math.round(keepAliveMs)} ms`);
    };
    const answer = await sendToRoute('getHead', {
      ...this.access(),
      url,
      // The reader waits for its own store anyway.
      query: { synced: false, chain },
      headers: { [HOP_HEADER]: '1' },
      agents: this.agents,
      signal: cancel.signal,
      onStep(step) {
        if (step === 'reused') keepAliveTimer = setTimeout(dropConnections, keepAliveMs);
      },
      timeoutMs: Math.max(timeoutMs, connectMs),
      connectMs,
      sliding: true,
    });
    signal.removeEventListener('abort', onAbort);
    clearTimeout(keepAliveTimer);
    if (answer.outcome === 'answered') connectTimeout.answeredAfter(performance.now() - beganAt);
    else if (answer.timedOut) connectTimeout.missed(connectMs);
    return answer;
  }

  close(): void {
    this.agents.close();
  }
}
