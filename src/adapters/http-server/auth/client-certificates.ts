// Enforces `--http-client-ca` for as long as a connection or a TLS session lasts. OpenSSL verifies a certificate only
// in a full handshake, but the certificate or one of its issuers may expire later, and its CA may be removed.
import { randomBytes, X509Certificate } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { certificatesIn, pathOf, presentedBy, validityOf } from '../../../core/net/certificates.js';
import { HttpError, unavailable } from '../../../core/routing/envelope.js';
import { closeAfterResponse } from '../limits/connections.js';
import type { ApiRequest } from '../api-request.js';

/** A busy connection gets `Connection: close` for this long before it is closed, so that no request meets the close. */
const DRAIN_MS = 1000;
/** Timers do not follow a change of the wall clock. */
const MAX_TIMER_MS = 60_000;
const MAX_CHAINS = 4096;
const TICKET_KEY_BYTES = 48;

/** What a caller has presented in a full handshake. A resumed session has only the first certificate. */
interface Chain {
  /** The fingerprints of the certificates. */
  id: string;
  certificates: X509Certificate[];
  /** The earliest expiry on the path to a CA. */
  expiresAtMs: number;
  isTrusted: boolean;
}

interface CertifiedConnection {
  chain: Chain;
  /** Wall-clock time. It is never postponed. */
  closeAtMs: number;
  lastResponse?: ServerResponse;
  /** Closes a connection that no longer speaks HTTP. */
  close?: (error: HttpError) => void;
  timer?: NodeJS.Timeout;
}

export class ClientCertificates {
  #authorities: X509Certificate[];
  #authoritiesChangedAtMs = -Infinity;
  /** By the fingerprint of the caller's own certificate, the oldest first. */
  readonly #chains = new Map<string, Chain>();
  readonly #connections = new Map<TLSSocket, CertifiedConnection>();
  /** The earliest expiry among the sessions that can be resumed. */
  #sessionsExpireAtMs = Infinity;

  constructor(
    server: Server,
    clientCa: string | Buffer,
    private readonly handshakeTimeoutMs: number,
  ) {
    this.#authorities = certificatesIn(clientCa);
    // Only in a full handshake can a caller present its renewed certificate. New keys invalidate all sessions.
    server.prependListener('connection', () => {
      if (Date.now() < this.#sessionsExpireAtMs) return;
      server.setTicketKeys(randomBytes(TICKET_KEY_BYTES));
      this.#sessionsExpireAtMs = Infinity;
    });
    server.prependListener('secureConnection', (socket: TLSSocket) => this.#admit(socket));
    server.prependListener('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
      const connection = this.#connections.get(socket as TLSSocket);
      if (connection) connection.lastResponse = response;
    });
  }

  /** Throws 403, or 503 if the certificate was valid when the connection was opened. */
  readonly checkRequest = (request: FastifyRequest, reply: FastifyReply): void => {
    const socket = request.raw.socket as TLSSocket;
    const connection = this.#connections.get(socket);
    if (connection && Date.now() < connection.closeAtMs - DRAIN_MS) return;
    void reply.header('connection', 'close');
    if (connection === undefined) throw certificateNeeded(socket, request.routeOptions.url === '/metrics');
    this.checkFeed(request);
  };

  /** Throws 503 when a response without an end must make way for a new connection. */
  checkFeed({ raw }: ApiRequest): void {
    const connection = this.#connections.get(raw.socket as TLSSocket);
    if (connection !== undefined && Date.now() >= connection.closeAtMs) throw certificateEnded(connection);
  }

  /** The owner of an upgraded connection closes it when its certificate is no longer valid. */
  onExpiry(socket: Socket, close: (error: HttpError) => void): void {
    const connection = this.#connections.get(socket as TLSSocket);
    if (connection) connection.close = close;
  }

  /** Call it when the server gets a new secure context, which also invalidates all sessions. */
  useAuthorities(clientCa: string | Buffer): void {
    const authorities = certificatesIn(clientCa);
    if (idOf(authorities) === idOf(this.#authorities)) return;
    this.#authorities = authorities;
    this.#authoritiesChangedAtMs = Date.now();
    this.#chains.clear();
    const evaluated = new Map<string, Chain>();
    for (const [socket, connection] of this.#connections) {
      const { id, certificates } = connection.chain;
      connection.chain = evaluated.getOrInsertComputed(id, () => this.#evaluate(certificates));
      // A stream needs no notice, because its close tells the client which batches were not accepted.
      const drainMs = connection.close ? 0 : DRAIN_MS;
      const closeAtMs = connection.chain.isTrusted ? connection.chain.expiresAtMs : Date.now() + drainMs;
      connection.closeAtMs = Math.min(connection.closeAtMs, closeAtMs);
      scheduleClose(socket, connection);
    }
  }

  #admit(socket: TLSSocket): void {
    // Node.js also reports a resumed TLS 1.3 session as authorized if that session never had a certificate.
    const presented = socket.authorized ? presentedBy(socket) : [];
    if (presented.length === 0) return;
    const now = Date.now();
    const known = this.#chains.get(presented[0]!.fingerprint256);
    const isResumed = socket.isSessionReused();
    const isKnown = known !== undefined && (isResumed || (known.id === idOf(presented) && now < known.expiresAtMs));
    const chain = isKnown ? known : this.#evaluate(presented.map(({ raw }) => new X509Certificate(raw)));
    if (!isKnown && !isResumed) this.#remember(chain);
    // The handshake may have begun under the previous CA file, or the issuers of its session may be forgotten.
    const isInDoubt = isResumed
      ? !isKnown
      : !chain.isTrusted && now - this.#authoritiesChangedAtMs < this.handshakeTimeoutMs;
    const connection: CertifiedConnection = {
      chain,
      closeAtMs: Math.min(chain.expiresAtMs, isInDoubt ? now + DRAIN_MS : Infinity),
    };
    this.#sessionsExpireAtMs = Math.min(this.#sessionsExpireAtMs, isInDoubt ? now : chain.expiresAtMs);
    this.#connections.set(socket, connection);
    socket.once('close', () => {
      clearTimeout(connection.timer);
      this.#connections.delete(socket);
    });
    scheduleClose(socket, connection);
  }

  #evaluate(certificates: X509Certificate[]): Chain {
    const [leaf, ...sent] = certificates;
    const now = Date.now();
    // OpenSSL may have found a path around an issuer that has expired.
    const isUsable = (issuer: X509Certificate): boolean => validityOf(issuer).notAfterMs > now;
    const authorities = this.#authorities.filter(isUsable);
    const intermediates = sent.filter((issuer) => issuer.ca && isUsable(issuer));
    const path = pathOf(leaf, authorities, intermediates);
    return {
      id: idOf(certificates),
      certificates,
      expiresAtMs: Math.min(...path.map((one) => validityOf(one).notAfterMs)),
      isTrusted: authorities.some(({ raw }) => raw.equals(path.at(-1)!.raw)),
    };
  }

  #remember(chain: Chain): void {
    if (this.#chains.size >= MAX_CHAINS) this.#chains.delete(this.#chains.keys().next().value!);
    this.#chains.set(chain.certificates[0]!.fingerprint256, chain);
  }
}

function idOf(certificates: readonly { fingerprint256: string }[]): string {
  return certificates.map(({ fingerprint256 }) => fingerprint256).join();
}

function scheduleClose(socket: TLSSocket, connection: CertifiedConnection): void {
  clearTimeout(connection.timer);
  const onTimer = (): void => {
    if (Date.now() < connection.closeAtMs) scheduleClose(socket, connection);
    else if (connection.close) connection.close(certificateEnded(connection));
    else closeAfterResponse(socket, connection.lastResponse);
  };
  connection.timer = setTimeout(
    onTimer,
    Math.max(0, Math.min(connection.closeAtMs - Date.now(), MAX_TIMER_MS)),
  ).unref();
}

function certificateEnded({ chain }: CertifiedConnection): HttpError {
  const { failure } = unavailable(
    'CERTIFICATE_NEEDED',
    'the client certificate of this connection is no longer valid',
    chain.isTrusted ? 'it has expired, or one of its issuers has' : 'this server no longer trusts its CA',
  );
  return new HttpError({ ...failure, next: ['open a new connection with a valid certificate'] });
}

function certificateNeeded({ authorized, authorizationError }: TLSSocket, isMetrics: boolean): HttpError {
  return new HttpError({
    status: 403,
    code: 'CERTIFICATE_NEEDED',
    message: "a client certificate signed by this server's CA is required",
    why:
      'the client presented no valid certificate: ' +
      (authorized ? 'its TLS session has none' : String(authorizationError)),
    next: [
      'call with a certificate and its key (seq: --http-cert, --http-key; curl: --cert, --key)',
      ...(isMetrics ? ['or run with --http-token-file or --http-anonymous, and read /metrics from --admin'] : []),
    ],
    retryable: false,
  });
}
