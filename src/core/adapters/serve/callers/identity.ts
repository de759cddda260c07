// Says who sent a request: the name of its token, or else its IP address. A sequencer that forwards a request passes
// the name on in a header.
import { escape, unescape } from 'node:querystring';
import type { FastifyRequest } from 'fastify';
import { REPLICATION_HEADER } from '../../../nodes/peer-feed.js';
import { HOP_HEADER } from '../../../routing/leader-port.js';
import { limitName } from '../token-names.js';

declare module 'fastify' {
  interface FastifyRequest {
    /** Set by the token check. Null on a server without tokens, and on a route that needs none. */
    bearer: { name: string | undefined; hasFullAccess: boolean } | null;
  }
}

const CALLER_HEADER = 'seq-caller';

/** Stands for the callers of a follower that runs a release before 0.6.0, and so does not name them. */
export const UNKNOWN_CALLER = '(forwarded)';

/** Stands for the addresses beyond a limit on their number. */
export const OTHER_CALLERS = '(others)';

/** Only a token with full access can be a sequencer's, so a tenant can neither hide nor blame another tenant. */
export function isFromSequencer({ headers, bearer }: FastifyRequest): boolean {
  const mark = headers[CALLER_HEADER] ?? headers[HOP_HEADER] ?? headers[REPLICATION_HEADER];
  return mark !== undefined && bearer?.hasFullAccess !== false;
}

export function callerName(request: FastifyRequest): string {
  if (!isFromSequencer(request)) return request.bearer?.name ?? callerAddress(request);
  const encoded = request.headers[CALLER_HEADER];
  if (typeof encoded !== 'string') return UNKNOWN_CALLER;
  return limitName(unescape(encoded));
}

export function callerAddress({ socket }: FastifyRequest): string {
  const address = socket.remoteAddress ?? OTHER_CALLERS;
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}

/** The headers for forwarding this request to another sequencer. A name may have characters that a header may not. */
export function callerHeaders(request: FastifyRequest): Record<string, string> {
  return { [CALLER_HEADER]: escape(callerName(request)) };
}
