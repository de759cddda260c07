// One listening port without its routes: TLS, connection limits, access checks, error responses and a bounded close.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { Server as TlsServer, type TlsOptions } from 'node:tls';
import Fastify, { type FastifyInstance, type FastifyReply } from 'fastify';
import type { ErrorCode } from '../../../core/errors/error-codes.js';
import { pathsOf, ROUTES } from '../../../core/format/http/routes.js';
import { ClientCertificates } from '../auth/client-certificates.js';
import { limitConnections, type ConnectionLimit } from '../limits/connections.js';
import { deferContinue } from './expect-continue.js';
import { systemClock } from '../../../core/base/system-clock.js';
import { envelope, failureFrom, HttpError } from '../../../core/routing/envelope.js';
import { ID_HEADER } from '../../../core/routing/leader-port.js';
import { errorAnswer } from '../answer.js';
import { enableLingeringClose } from './lingering-close.js';
import { isLoopback } from '../../../core/net/loopback.js';
import { formatListen, listenError, type Admission, type Listen } from './listen.js';
import {
  HEALTH_PROBES,
  namesForeignHost,
  refuseBrowsers,
  refuseForeignHosts,
  type HostCheck,
} from '../auth/browser-guards.js';
import { limitPipelining, limitUnsentAnswers, type UnsentAnswers } from '../limits/request-throttling.js';
import { routeAt } from '../route-lookup.js';
import { limitSlowBodies } from '../limits/slow-bodies.js';
import type { TokenAccess } from '../auth/token-access.js';
import { laneUrl } from '../lanes.js';
import type { HttpToken } from '../auth/tokens.js';
import type { ServerBounds } from '../limits/bounds.js';

declare module 'fastify' {
  interface FastifyInstance {
    /** Null on a port that asks for no client certificate. */
    clientCertificates: ClientCertificates | null;
    connectionLimit: ConnectionLimit;
    unsentAnswers: UnsentAnswers;
    /** The port checks the Host header, and the request fails that check. Only health probes are answered then. */
    hasForeignHost: HostCheck;
  }
}

export interface ServerTls {
  cert: string | Buffer;
  key: string | Buffer;
  clientCa?: string | Buffer;
}

/** Node's code for a request that did not arrive in time. */
const TIMED_OUT = 'ERR_HTTP_REQUEST_TIMEOUT';

/** How long the last answer on a connection has to reach its caller. */
const LINGER_MS = 1000;

/** Returns the address, with the actual port. Throws SeqError 78. */
export async function listenOn(
  app: FastifyInstance,
  listen: Listen,
  secure: boolean,
  flag = '--http',
): Promise<string> {
  try {
    // Only Fastify binds both addresses of localhost. For 0.0.0.0 it lists the host's addresses in an event handler,
    // and never returns where that is forbidden, as under a systemd unit without AF_NETLINK.
    if (listen.host === 'localhost') await app.listen(listen);
    else {
      await app.ready();
      await once(app.server.listen(listen), 'listening');
    }
  } catch (error) {
    throw listenError(listen, error, flag);
  }
  const { port } = app.server.address() as AddressInfo;
  return `${secure ? 'https' : 'http'}://${formatListen({ ...listen, port })}`;
}

export async function closeApp(app: FastifyInstance, closing: AbortController, closeMs: number): Promise<void> {
  closing.abort();
  using _cut = setTimeout(() => app.server.closeAllConnections(), closeMs);
  await app.close();
}

/**
 * A client certificate is asked for on the port that can put items into the chain and read it. A caller without one is
 * told so by `ClientCertificates`: a connection that is only cut would tell nothing.
 */
function secureContext({ cert, key, clientCa }: ServerTls, asksClients: boolean): TlsOptions {
  return asksClients && clientCa !== undefined
    ? // Node takes an empty text for "trust the public authorities", and an empty list for "trust nobody".
      { cert, key, ca: clientCa.length === 0 ? [] : clientCa, requestCert: true, rejectUnauthorized: false }
    : { cert, key };
}

/** Applies new TLS files to a listener of `createApp`. */
export function replaceTls({ server, clientCertificates }: FastifyInstance, tls: ServerTls): void {
  if (server instanceof TlsServer) server.setSecureContext(secureContext(tls, clientCertificates !== null));
  if (tls.clientCa !== undefined) clientCertificates?.useAuthorities(tls.clientCa);
}

interface AppOptions {
  id: string;
  tokens?: () => readonly HttpToken[];
  pendingTokens?: (() => Promise<void> | undefined) | undefined;
  tls?: ServerTls;
  allowsAnonymous?: boolean;
  advertise?: string | undefined;
  listen: Listen;
  /** The port has a handler for the upgrade to a submission stream. */
  takesStreams?: boolean;
}

/**
 * With a client CA, `main` needs a certificate for every route, and `certified-admin` for all but the health probes.
 */
type PortKind = 'main' | 'admin' | 'certified-admin';

/** Metrics name lanes and callers, so beyond loopback a certificate guards them if no token does. */
export function adminPortKind({ host }: Listen, { hasTokens, allowsAnonymous }: Admission): PortKind {
  return isLoopback(host) || hasTokens || allowsAnonymous ? 'admin' : 'certified-admin';
}

/** A listener with the limits, access checks and error responses that all of a sequencer's ports share. */
export function createApp(
  options: AppOptions,
  access: TokenAccess,
  bounds: ServerBounds,
  kind: PortKind,
): FastifyInstance {
  const asksClients = kind !== 'admin';
  // Says who answers: an address may lead to another sequencer than the one that announced it.
  const { id } = options;
  const shared = {
    logger: false as const,
    forceCloseConnections: 'idle' as const,
    // Fastify's own 503 is not our JSON: callers would take it for a proxy's. The routes say STOPPING themselves.
    return503OnClosing: false,
    // A body may take any time while it moves: see limitSlowBodies.
    requestTimeout: 0,
    keepAliveTimeout: bounds.idleMs,
    routerOptions: { maxParamLength: 64 },
    rewriteUrl: (request: { url?: string }) => laneUrl(request.url ?? '/'),
    frameworkErrors: (error: Error, _request: unknown, reply: unknown) => {
      sendFailure((reply as FastifyReply).header(ID_HEADER, id), error);
    },
    clientErrorHandler: (error: Error & { code?: string }, socket: Duplex) => refuseUnread(socket, id, error),
  };
  const http = {
    maxHeaderSize: 16 * 1024,
    headersTimeout: bounds.requestMs,
    connectionsCheckingInterval: 1000,
    shouldUpgradeCallback: (request: IncomingMessage) => options.takesStreams === true && isStreamUpgrade(request),
  };
  const app = (options.tls
    ? Fastify({
        ...shared,
        https: { ...http, ...secureContext(options.tls, asksClients), handshakeTimeout: bounds.requestMs },
      })
    : Fastify({ ...shared, http })) as unknown as FastifyInstance;
  const connectionLimit = limitConnections(
    app.server,
    kind === 'main' ? bounds.connections : bounds.adminConnections,
    options.tls !== undefined,
  );
  app.decorate('connectionLimit', connectionLimit);
  enableLingeringClose(app.server);
  limitSlowBodies(app.server, bounds.requestMs, (socket) =>
    refuseUnread(socket, id, { code: TIMED_OUT, message: 'timed out while receiving the request body' }),
  );
  app.addHook('onRoute', ({ method, url, handler }) => {
    for (const one of [method].flat())
      if (routeAt(one, url) === undefined) throw new Error(`${one} ${url} is not in the route table`);
    // HAProxy's health checks use OPTIONS by default.
    if (method === 'GET' && HEALTH_PROBES.has(url)) app.options(url, handler);
  });
  // Bodies stay streams: routes read them within their own bounds. An item is bytes, whatever its Content-Type says.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, payload, done) => done(null, payload));
  app.decorateRequest('route', undefined);
  app.decorateRequest('bearer', null);
  app.decorateRequest('caller', null);
  const clientCa = asksClients ? options.tls?.clientCa : undefined;
  const certificates =
    clientCa !== undefined && app.server instanceof TlsServer
      ? new ClientCertificates(app.server, clientCa, bounds.requestMs)
      : null;
  app.decorate('clientCertificates', certificates);
  const hasForeignHost = hostCheckOf(options);
  app.decorate('hasForeignHost', hasForeignHost);
  const guards =
    options.tokens === undefined ? [refuseBrowsers, refuseForeignHosts(hasForeignHost)] : [access.authorize];
  const { pendingTokens } = options;
  // A script uses a token as soon as it has written it to the file.
  if (pendingTokens)
    app.addHook('onRequest', (_request, _reply, done) => {
      const pending = pendingTokens();
      if (pending) void pending.then(() => done());
      else done();
    });
  app.addHook('onRequest', (request, reply, done) => {
    request.route = routeAt(request.method, request.routeOptions.url);
    reply.header(ID_HEADER, id);
    if (kind === 'main' || !HEALTH_PROBES.has(request.routeOptions.url ?? ''))
      certificates?.checkRequest(request, reply);
    for (const guard of guards) guard(request);
    done();
  });
  deferContinue(app);
  limitPipelining(app);
  app.decorate('unsentAnswers', limitUnsentAnswers(app));
  app.setErrorHandler((error, _request, reply) => sendFailure(reply, error));
  app.setNotFoundHandler((request, reply) => {
    sendFailure(
      reply,
      new HttpError({
        status: 404,
        code: 'NO_ROUTE',
        message: `there is no ${request.method} ${request.url.slice(0, 200)}`,
        why: 'this API has no route for that path and method',
        next: Object.values(ROUTES).map((route) => `${route.method} ${pathsOf(route)[0]!.replace(/:(\w+)/, '{$1}')}`),
        retryable: false,
      }),
    );
  });
  return app;
}

/** Any other request with an Upgrade header, such as an offer of HTTP/2, is served as HTTP/1.1. */
function isStreamUpgrade({ method, url, headers }: IncomingMessage): boolean {
  const hasBody = (headers['content-length'] ?? '0') !== '0' || headers['transfer-encoding'] !== undefined;
  const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket';
  return method === 'GET' && url === ROUTES.openStream.path && isWebSocket && !hasBody;
}

/** Answers a request that never reached a route, or whose body will not reach it, and closes its connection. */
function refuseUnread(socket: Duplex, id: string, error: { code?: string; message: string }): void {
  if (error.code === 'ECONNRESET' || socket.destroyed) return void socket.destroy();
  // Without this the caller keeps the half-closed connection as long as it likes.
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
  // The parser repeats its error for each further chunk. To close now would reset a caller that is still sending.
  if (!socket.writable) return;
  const [status, code]: readonly [string, ErrorCode] =
    error.code === 'HPE_HEADER_OVERFLOW'
      ? ['431 Request Header Fields Too Large', 'HEADERS_TOO_LARGE']
      : error.code === TIMED_OUT
        ? ['408 Request Timeout', 'REQUEST_TIMEOUT']
        : ['400 Bad Request', 'MALFORMED'];
  const body = JSON.stringify(
    envelope({
      status: 0,
      code,
      message: 'the request could not be read',
      why: error.message,
      next: [],
      retryable: code === 'REQUEST_TIMEOUT',
    }),
  );
  socket.end(
    `HTTP/1.1 ${status}\r\n${ID_HEADER}: ${id}\r\nDate: ${new Date(systemClock.wall()).toUTCString()}\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n` +
      `Connection: close\r\n\r\n${body}`,
  );
}

/** A web page has no token, and a certificate is proof of the name already. Beyond loopback, the names are unknown. */
function hostCheckOf({ tokens, tls, listen, allowsAnonymous, advertise = '' }: AppOptions): HostCheck {
  if (tokens !== undefined || tls !== undefined || !isLoopback(listen.host)) return () => false;
  const gatewayName = allowsAnonymous ? URL.parse(advertise)?.hostname : undefined;
  return (request) => namesForeignHost(request, gatewayName);
}

function sendFailure(reply: FastifyReply, error: unknown): void {
  const { status, headers, body } = errorAnswer(failureFrom(error));
  void reply.code(status).headers(headers).send(body);
}
