// A request as the access checks, the meters and the routing see it. It is an HTTP request, or a batch on a stream.
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Route, RouteId } from '../../core/format/http/routes.js';

export interface Bearer {
  name: string | undefined;
  hasFullAccess: boolean;
  /** Of the token. It spares a repeated check the hashing. */
  digest: string;
}

export interface CallerIdentity {
  name: string;
  /** The other end of the connection. */
  address: string;
  /** False for a sequencer's own request, and for one that another sequencer has already counted. */
  isCounted: boolean;
}

/** What the server has found out about a request. */
interface RequestFacts {
  /** The route that the router chose. The text of the URL decides nothing, because one path has many spellings. */
  route: Route<RouteId> | undefined;
  /** Set by the token check. Null on a server without tokens, and on a route that needs none. */
  bearer: Bearer | null;
  /** The cache of `callerOf`. */
  caller: CallerIdentity | null;
}

export interface ApiRequest extends RequestFacts {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly params: unknown;
  readonly query: unknown;
  /** The HTTP message that has carried the request, or has opened its stream. */
  readonly raw: Pick<IncomingMessage, 'socket' | 'httpVersion'>;
}

declare module 'fastify' {
  interface FastifyRequest {
    route: RequestFacts['route'];
    bearer: RequestFacts['bearer'];
    caller: RequestFacts['caller'];
  }
}
