// Decides whether a feed may go on with the credentials that opened it.
import type { FastifyRequest } from 'fastify';
import { HttpError, unavailable } from '../../../core/routing/envelope.js';
import { RELAY_HEADER } from '../../../core/routing/leader-port.js';
import type { TokenAccess } from '../auth/token-access.js';

/** Throws the error that ends the feed. It is final only if the reader's own token has lost its right. */
export function authorizeFeed(request: FastifyRequest, access: TokenAccess): void {
  try {
    request.server.clientCertificates?.checkFeed(request);
    access.authorize(request);
  } catch (error) {
    // A relayed feed runs under the sequencers' credentials. The relay checks those of the reader.
    if (!(RELAY_HEADER in request.headers && error instanceof HttpError)) throw error;
    const { failure } = unavailable(
      'FORWARD_DENIED',
      'the relayed feed was interrupted',
      'the token or certificate with which the relay opened it is no longer valid',
    );
    throw new HttpError({ ...failure, next: ['open the feed again, and continue after the last line'] });
  }
}
