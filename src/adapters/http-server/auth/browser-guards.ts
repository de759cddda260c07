// Protects a port without tokens, which is on loopback, from web pages. Each check throws its refusal.
import type { FastifyRequest } from 'fastify';
import { isLoopback } from '../../../core/net/loopback.js';
import { HttpError } from '../../../core/routing/envelope.js';
import type { ApiRequest } from '../api-request.js';

export const HEALTH_PROBES: ReadonlySet<string> = new Set(['/livez', '/readyz', '/leader']);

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

/** Returns true if the request's Host header is not accepted. */
export type HostCheck = (request: ApiRequest) => boolean;

/**
 * Without a token the port is open to this machine alone. A web page can give its own name this machine's address, and
 * then read what the port answers. So only the names of loopback are accepted, and `gatewayName`.
 */
export function namesForeignHost({ headers: { host } }: ApiRequest, gatewayName: string | undefined): boolean {
  if (host === undefined || /^127\.0\.0\.1:\d+$/.test(host)) return false;
  const name = host.replace(/:\d*$/, '').toLowerCase();
  return name !== gatewayName && !isLoopback(name.replace(/^\[(.*)\]$/, '$1'));
}

/** Health probes are exempt, because a supervisor or a balancer sends its own name for the host. */
export function refuseForeignHosts(hasForeignHost: HostCheck): (request: FastifyRequest) => void {
  return (request) => {
    if (!hasForeignHost(request) || HEALTH_PROBES.has(request.routeOptions.url ?? '')) return;
    const host = JSON.stringify(request.headers.host?.slice(0, 100));
    throw new HttpError({
      status: 403,
      code: 'HOST_REFUSED',
      message: `this server does not accept requests for the host name ${host}`,
      why: 'without a token, only requests to localhost, 127.0.0.1 or [::1] are accepted',
      next: [
        'use 127.0.0.1 as the host of the request, also in a gateway that forwards it',
        'or run with --http-token-file and send the token',
        'or, behind a gateway that authenticates callers, run with --http-anonymous and its URL as --advertise',
      ],
      retryable: false,
    });
  };
}
