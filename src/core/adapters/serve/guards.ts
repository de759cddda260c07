// The checks of a caller that need no token: its certificate, and what protects a port on loopback from web pages.
// Each throws its refusal.
import type { TLSSocket } from 'node:tls';
import type { FastifyRequest } from 'fastify';
import { isLoopback } from '../../base/loopback.js';
import { HttpError } from '../../routing/envelope.js';

export const HEALTH_PROBES: ReadonlySet<string> = new Set(['/livez', '/readyz', '/leader']);

/** Reading a certificate is too expensive for every request. */
const certifiedSockets = new WeakSet<TLSSocket>();

export function requireCertificate({ raw }: FastifyRequest): void {
  const socket = raw.socket as TLSSocket;
  if (certifiedSockets.has(socket)) return;
  const { authorized, authorizationError } = socket;
  // Node.js also reports a resumed TLS 1.3 session as authorized if that session never had a certificate.
  if (authorized && !socket.destroyed && 'raw' in socket.getPeerCertificate()) return void certifiedSockets.add(socket);
  throw new HttpError({
    status: 403,
    code: 'CERTIFICATE_NEEDED',
    message: "a client certificate signed by this server's CA is required",
    why:
      'the client presented no valid certificate: ' +
      (authorized ? 'its TLS session has none' : String(authorizationError)),
    next: ['call with a certificate and its key (seq: --http-cert, --http-key; curl: --cert, --key)'],
    retryable: false,
  });
}

/**
 * Without a token, loopback is the only protection, and every web page that is open on this machine can reach loopback.
 * Browsers send an Origin, programs do not.
 */
export function refuseBrowsers(request: FastifyRequest): void {
  if (request.method === 'GET' || request.method === 'HEAD' || request.headers.origin === undefined) return;
  throw new HttpError({
    status: 403,
    code: 'BROWSER_REFUSED',
    message: 'requests from web pages are not accepted',
    why: 'without a token any page open on this machine could submit items',
    next: ['run with --http-token-file and send the token'],
    retryable: false,
  });
}

/**
 * Without a token the port is open to this machine alone. A web page can give its own name this machine's address, and
 * then read what the port answers. So only the names of loopback are answered. Health probes are the exception: a
 * supervisor or a balancer sends its own name for the host, and their answers hold nothing of the chain.
 */
export function refuseOtherNames(request: FastifyRequest): void {
  const { host } = request.headers;
  if (host === undefined || /^127\.0\.0\.1:\d+$/.test(host)) return;
  if (HEALTH_PROBES.has(request.routeOptions.url ?? '')) return;
  const name = host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1');
  if (isLoopback(name.toLowerCase())) return;
  throw new HttpError({
    status: 403,
    code: 'HOST_REFUSED',
    message: `this server does not accept requests for the host name ${JSON.stringify(host.slice(0, 100))}`,
    why: 'without a token, only requests to localhost, 127.0.0.1 or [::1] are accepted',
    next: ['use 127.0.0.1 as the host of the request', 'or run with --http-token-file and send the token'],
    retryable: false,
  });
}
