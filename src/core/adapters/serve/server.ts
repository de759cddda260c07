// The HTTP server of a host: fastify over the lanes that it runs. It decides who may call, how much one caller may
// cost, and how requests end. When the process stops, every request and every live feed is finished or cut within a
// bound. It knows nothing about Redis or the protocol.
import type { ClientTls } from '../../base/http-call.js';
import { setMaxListeners } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import type { ErrorCode } from '../../base/error-codes.js';
import type { SeqEvent } from '../../base/events.js';
import type { HostLog } from '../../base/log.js';
import type { LaneDirectory } from '../../host/directory.js';
import type { SequencerApi } from '../../base/ports.js';
import { consumerLimit, mostConnections, limitConnections, REQUEST_CONNECTIONS } from './connections.js';
import { deferContinue } from './continue.js';
import { envelope, failureFrom, HttpError, retryAfter } from '../../routing/envelope.js';
import { ID_HEADER } from '../../routing/leader-port.js';
import { systemClock } from '../../nodes/system-clock.js';
import { HttpLeaders } from './http-leaders.js';
import { jsonLine } from './json-line.js';
import { httpLimits, type HttpLimits } from './limits.js';
import { enableLingeringClose } from './lingering-close.js';
import { checkListen, listenError, type Listen } from './listen.js';
import { BodyReader } from './body.js';
import { CallerMeter, type CallerFacts } from './callers/caller-meter.js';
import { countDeniedSubmissions } from './callers/denied-submissions.js';
import { feedRoutes } from './feed-routes.js';
import { FeedSlots } from './feed-slots.js';
import { FollowerConnections } from './follower-connections.js';
import { LargeBlocks } from './large-blocks.js';
import { HEALTH_PROBES, refuseBrowsers, refuseOtherNames, requireCertificate } from './guards.js';
import { limitPipelining, limitUnsentAnswers, paceCostlyRoutes, paceUnreadBodies } from './load.js';
import { openApiText } from './openapi/document.js';
import { Pace, Rest } from './pace.js';
import { readIndexes } from '../../routing/read-index.js';
import { LANE_PREFIX, pathsOf, routeAt, ROUTES } from './routes.js';
import { limitSlowBodies } from './slow-bodies.js';
import { TokenAccess } from './token-access.js';
import { laneAdminRoutes } from './lane-admin-routes.js';
import { heldAddress, laneNeeded, laneOf, lanesRoute, laneUrl } from './lanes.js';
import { FleetMetrics } from './metrics/fleet-metrics.js';
import { Metrics } from './metrics/metrics.js';
import type { MetricsOptions, ProcessMetrics } from './metrics/process-metrics.js';
import { queryRoutes } from './query-routes.js';
import { readRoutes } from './read-routes.js';
import { RecentSubmissions } from './recent-submissions.js';
import { relayOtherGroups } from './relay/dispatch.js';
import { healthRoutes } from './health-routes.js';
import type { HttpToken } from './tokens.js';
import { Shares } from './shares.js';
import { snapshotRoutes } from './snapshot-routes.js';
import { submitRoute } from './submit-route.js';
import { termsRoute } from './terms-route.js';
import { traceRoute } from './trace-route.js';

export interface HttpServerOptions {
  lanes: LaneDirectory;
  listen: Listen;
  /** Bearer token that every route except /livez requires. It is also sent when forwarding to the leader. */
  token?: string;
  /** The tokens that are taken now, in place of `token`. The first one is sent when forwarding. */
  tokens?: () => readonly [HttpToken, ...HttpToken[]];
  /** A port of its own for health and metrics alone, with connections of its own. */
  admin?: Listen;
  /** `clientCa`: every caller shows a certificate of this authority. The port of `admin` asks for none. */
  tls?: ServerTls;
  /** As it is now, for forwarding to a leader that has a private certificate, or asks for one. */
  outgoingTls?: () => ClientTls;
  /** What /metrics shows beyond the events of this process. */
  metrics?: MetricsOptions;
  /** Gets the callers, the consumers and the sustained errors, for the heartbeat. */
  facts?: CallerFacts;
  log?: Pick<HostLog, 'line'>;
  /** For tests and rare needs; the defaults are below. */
  bounds?: Partial<Bounds>;
  limits?: Partial<HttpLimits>;
}

interface ServerTls {
  cert: string | Buffer;
  key: string | Buffer;
  clientCa?: string | Buffer;
}

interface Bounds {
  /** A submission whose outcome is not known by then is answered as unknown. */
  submitMs: number;
  /** For each step of connecting to the leader, at first. It can be long: a leader is left when its lease ends. */
  connectMs: number;
  /** How long a submission is kept for the next leader when nobody accepts it. */
  holdMs: number;
  headMs: number;
  /** A request is cut when its headers take this long, or when its body stops arriving for this long. */
  requestMs: number;
  /** A feed reader that takes nothing for this long is dropped. */
  stallMs: number;
  /** A feed checks its token this often, and one of items sends a heartbeat. */
  heartbeatMs: number;
  loopAgeLimitMs: number;
  /** Time that close() gives requests under way. */
  closeMs: number;
  /** Connections at once. Beyond it, the one that has been idle longest is closed. */
  connections: number;
  /** The same for the port of health and metrics. */
  adminConnections: number;
}

export const DEFAULT_BOUNDS: Bounds = {
  submitMs: 30_000,
  connectMs: 5000,
  holdMs: 4000,
  headMs: 5000,
  requestMs: 30_000,
  stallMs: 120_000,
  heartbeatMs: 5000,
  loopAgeLimitMs: 10_000,
  closeMs: 2000,
  connections: mostConnections(),
  adminConnections: 64,
};

/** In one turn of the event loop: the time for feeds and costly reads, for queries, submissions and results. */
const READING_SLICE_MS = 5;
const QUERY_SLICE_MS = 20;
const SUBMISSION_SLICE_MS = 50;
const RESULT_SLICE_MS = 10;

/** Each submission that waits holds a connection. Those of one lane leave an eighth of the connections to others. */
const WAITING_GREED = 7;

/** The items that wait in all lanes together are at most a quarter more than those of one lane. */
const ITEMS_GREED = 4;

/** Node's code for a request that did not arrive in time. */
const TIMED_OUT = 'ERR_HTTP_REQUEST_TIMEOUT';

/** How long the last answer on a connection has to reach its caller. */
const LINGER_MS = 1000;

export interface HttpServer {
  /** `http://127.0.0.1:7070`, with the actual port. */
  readonly url: string;
  readonly port: number;
  /** The address of health and metrics alone. '' when there is none. */
  readonly adminUrl: string;
  /** New connections get this certificate. Open ones go on, except those of followers. */
  useCertificate(tls: ServerTls): void;
  /** Call it with every SeqEvent of the engine. It feeds the counters of /metrics. */
  observe(event: SeqEvent, lane?: string): void;
  /** Who waits for this process now. */
  callers(): { submissions: number; readers: number };
  /** The time since a client's accepted submission got its answer. */
  quietMs(): number;
  /** Ends feeds, lets requests finish for closeMs, then cuts the remaining ones. */
  close(): Promise<void>;
}

/** Listens, or throws SeqError 78 (HTTP_NOT_LOOPBACK, PORT_IN_USE, HTTP_ADDRESS). */
export async function startHttpServer(options: HttpServerOptions): Promise<HttpServer> {
  const tokens = tokensOf(options);
  const access = new TokenAccess(tokens, () => options.lanes.only && options.lanes.status().lane);
  const appOptions = { ...options, id: options.lanes.status().id };
  const { authorize, readable } = access;
  const protection = { token: tokens !== undefined, tls: options.tls !== undefined };
  checkListen(options.listen, protection);
  if (options.admin) checkListen(options.admin, protection, '--admin');
  const bounds: Bounds = { ...DEFAULT_BOUNDS, ...options.bounds };
  const { lanes: directory } = options;
  const callers = new CallerMeter(options.facts, options.log);
  const shown = { ...options.metrics, callers: callers.facts };
  const only = directory.only && {
    status: () => directory.only!.status(),
    loadSummary: () => directory.only!.load?.summary(),
    childVersion: () => directory.only!.machine?.replica?.version,
  };
  const maxConsumers = consumerLimit(bounds.connections, only === undefined);
  const requestConnections = Math.min(bounds.connections, REQUEST_CONNECTIONS);
  const limitsFor = (maxBlockBytes: number): HttpLimits => ({
    ...httpLimits(maxBlockBytes, maxConsumers),
    ...options.limits,
  });
  const limitsOf = (api: SequencerApi): HttpLimits => limitsFor(directory.maxBlockBytes(api.status().lane));
  const metrics: ProcessMetrics = only ? new Metrics(only, shown) : new FleetMetrics(directory, shown);
  metrics.setFeedLimit(options.limits?.maxFeeds ?? maxConsumers);
  const closing = new AbortController();
  const app = createApp(appOptions, access, bounds, true);
  const followers = new FollowerConnections(app.server);
  closing.signal.addEventListener('abort', () => followers.closeAll());
  const rest = new Rest();
  const pace = new Pace(READING_SLICE_MS, rest);
  paceCostlyRoutes(app, pace);
  paceUnreadBodies(app, pace);
  countDeniedSubmissions(app, directory);
  const feeds = new FeedSlots((kind) => metrics.feedRefused(kind));
  const consumers = { largeBlocks: new LargeBlocks(), consumerPace: new Pace(READING_SLICE_MS, rest) };
  // A lane that is alone has nobody to leave connections to.
  const mostOfLane = only ? Infinity : Math.floor((requestConnections * WAITING_GREED) / (WAITING_GREED + 1));
  const submissions = {
    shares: new Shares(WAITING_GREED),
    items: new Shares(ITEMS_GREED),
    mostOfLane,
    answeredAt: -Infinity,
  };
  const bodyPace = new Pace(SUBMISSION_SLICE_MS, rest);
  const bodies = new BodyReader(bodyPace);
  const queryBodies = new BodyReader(new Pace(QUERY_SLICE_MS, rest), 'queries');
  const resultPace = new Pace(RESULT_SLICE_MS, rest);
  const recent = new RecentSubmissions();
  const leaders = new HttpLeaders(
    () => ({ token: tokens?.()[0].token, tls: options.outgoingTls?.() }),
    bounds.connectMs,
  );
  app.addHook('onClose', () => leaders.close());
  const outgoing = { clock: systemClock, leaders };
  const reads = { shares: new Shares(), mostOfLane: Math.ceil(requestConnections / 4) };
  const readMs = Math.max(bounds.headMs, bounds.holdMs);
  const indexOf = readIndexes({
    ...outgoing,
    readMs,
    addressOf: (id, lane) => heldAddress(directory, id, lane),
  });
  // Every feed listens to these.
  setMaxListeners(0, closing.signal);
  relayOtherGroups(app, {
    directory,
    leaders,
    authorize,
    callers,
    limitsFor,
    bounds,
    bodyPace,
    queryBodies,
    submissions,
    reads,
    feeds,
    closing: closing.signal,
  });
  for (const one of [
    { prefix: '/v1', apiOf: () => directory.only ?? laneNeeded() },
    { prefix: LANE_PREFIX, apiOf: laneOf(directory) },
  ]) {
    const shared = { ...one, limitsOf, metrics, callers, authorize, closing: closing.signal };
    const { headMs, stallMs, heartbeatMs } = bounds;
    readRoutes(app, { ...shared, headMs });
    feedRoutes(app, {
      ...shared,
      ...consumers,
      directory,
      limitsFor,
      feeds,
      indexOf,
      pace,
      stallMs,
      heartbeatMs,
      draining: () => directory.draining,
    });
    queryRoutes(app, { ...shared, indexOf, bodies: queryBodies, reads, readMs });
    termsRoute(app, one);
    traceRoute(app, { ...one, recent, readable });
    snapshotRoutes(app, { ...shared, stallMs });
    submitRoute(app, {
      ...shared,
      bodies,
      bodyPace,
      resultPace,
      submissions,
      recent,
      submitMs: bounds.submitMs,
      holdMs: bounds.holdMs,
      ...outgoing,
    });
  }
  lanesRoute(app, directory, readable);
  laneAdminRoutes(app, directory, access);
  let description: Buffer | undefined;
  app.get('/v1/openapi.json', async (_request, reply) =>
    reply.type('application/json').send((description ??= Buffer.from(openApiText()))),
  );
  const admin = options.admin ? createApp(appOptions, access, bounds, false) : undefined;
  const apps = admin ? [app, admin] : [app];
  for (const one of apps) {
    countAnswers(one, metrics);
    callers.countResponsesOf(one);
    // Reading needs a client certificate then, and the admin port asks for none.
    const readsNothing = one === admin && options.tls?.clientCa !== undefined;
    healthRoutes(one, {
      lanes: directory,
      metrics,
      feeds: () => feeds.open,
      loopAgeLimitMs: bounds.loopAgeLimitMs,
      readable: readsNothing ? () => () => false : readable,
    });
  }
  try {
    const url = await listenOn(app, options.listen, options.tls !== undefined);
    const adminUrl = admin ? await listenOn(admin, options.admin!, options.tls !== undefined, '--admin') : '';
    callers.start(closing.signal);
    let closed: Promise<void> | undefined;
    return {
      url,
      port: (app.server.address() as AddressInfo).port,
      adminUrl,
      useCertificate(tls) {
        for (const one of apps)
          if (one.server instanceof TlsServer) one.server.setSecureContext(secureContext(tls, one === app));
        followers.closeAll();
      },
      observe: (event, lane) => metrics.observe(event, lane),
      callers: () => ({ submissions: submissions.shares.total, readers: feeds.open }),
      quietMs: () => performance.now() - submissions.answeredAt,
      // Health is answered until the end.
      close: () =>
        (closed ??= closeApp(app, closing, bounds.closeMs).finally(() => admin && closeApp(admin, closing, 0))),
    };
  } catch (error) {
    await Promise.all(apps.map((one) => one.close()));
    throw error;
  }
}

function countAnswers(app: FastifyInstance, metrics: ProcessMetrics): void {
  app.addHook('onResponse', (request, reply, done) => {
    const { method, routeOptions } = request;
    // A path that is no route of ours, or a method that nobody knows, must not become a label.
    const route = routeOptions.url ?? 'none';
    metrics.answered({
      route,
      method: route === 'none' ? '' : method,
      status: reply.raw.statusCode,
      ms: method === 'GET' && routeAt(method, route)?.kind === 'feed' ? null : reply.elapsedTime,
    });
    done();
  });
}

/** Returns the address, with the actual port. Throws SeqError 78. */
export async function listenOn(
  app: FastifyInstance,
  listen: Listen,
  secure: boolean,
  flag = '--http',
): Promise<string> {
  try {
    await app.listen(listen);
  } catch (error) {
    throw listenError(listen, error, flag);
  }
  const { port } = app.server.address() as AddressInfo;
  const host = listen.host.includes(':') ? `[${listen.host}]` : listen.host;
  return `${secure ? 'https' : 'http'}://${host}:${port}`;
}

export async function closeApp(app: FastifyInstance, closing: AbortController, closeMs: number): Promise<void> {
  closing.abort();
  const cut = setTimeout(() => app.server.closeAllConnections(), closeMs);
  try {
    await app.close();
  } finally {
    clearTimeout(cut);
  }
}

/**
 * A client certificate is asked for on the port that can put items into the chain and read it. A caller without one is
 * told so by `requireCertificate`: a connection that is only cut would tell nothing.
 */
function secureContext({ cert, key, clientCa }: ServerTls, asksClients: boolean) {
  return asksClients && clientCa !== undefined
    ? { cert, key, ca: clientCa, requestCert: true, rejectUnauthorized: false }
    : { cert, key };
}

type AppOptions = Pick<HttpServerOptions, 'token' | 'tokens' | 'tls'> & { id: string };

/** A listener with the limits, access checks and error responses that all of a sequencer's ports share. */
export function createApp(
  options: AppOptions,
  access: TokenAccess,
  bounds: Bounds,
  asksClients: boolean,
): FastifyInstance {
  // Says who answers: an address may lead to another sequencer than the one that announced it.
  const { id } = options;
  const shared = {
    logger: false as const,
    forceCloseConnections: 'idle' as const,
    // Fastify's own 503 is not our JSON: callers would take it for a proxy's. The routes say STOPPING themselves.
    return503OnClosing: false,
    // A body may take any time while it moves: see limitSlowBodies.
    requestTimeout: 0,
    // Longer than the 60 s of common balancers: the side that waits for answers must not be the one that closes.
    keepAliveTimeout: 75_000,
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
  };
  const app = (options.tls
    ? Fastify({
        ...shared,
        https: { ...http, ...secureContext(options.tls, asksClients), handshakeTimeout: bounds.requestMs },
      })
    : Fastify({ ...shared, http })) as unknown as FastifyInstance;
  limitConnections(app.server, asksClients ? bounds.connections : bounds.adminConnections, options.tls !== undefined);
  enableLingeringClose(app.server);
  limitSlowBodies(app.server, bounds.requestMs, (socket) =>
    refuseUnread(socket, id, { code: TIMED_OUT, message: 'timed out while receiving the request body' }),
  );
  app.addHook('onRoute', ({ method, url, handler }) => {
    for (const one of [method].flat())
      if (routeAt(one, url) === undefined) throw new Error(`${one} ${url} is not in the table of routes.ts`);
    // HAProxy's health checks use OPTIONS by default.
    if (method === 'GET' && HEALTH_PROBES.has(url)) app.options(url, handler);
  });
  // Bodies stay streams: routes read them within their own bounds. An item is bytes, whatever its Content-Type says.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, payload, done) => done(null, payload));
  app.decorateRequest('bearer', null);
  app.decorateRequest('caller', null);
  const guards = guardsOf(options, access, asksClients);
  app.addHook('onRequest', (request, reply, done) => {
    reply.header(ID_HEADER, id);
    for (const guard of guards) guard(request);
    done();
  });
  deferContinue(app);
  limitPipelining(app);
  limitUnsentAnswers(app);
  app.setErrorHandler((error, _request, reply) => sendFailure(reply, error));
  app.setNotFoundHandler((request, reply) => {
    sendFailure(
      reply,
      new HttpError({
        status: 404,
        code: 'NO_ROUTE',
        message: `there is no ${request.method} ${request.url.slice(0, 200)}`,
        why: 'this API has no route for that path and method',
        next: ROUTES.map((route) => `${route.method} ${pathsOf(route)[0]!.replace(/:(\w+)/, '{$1}')}`),
        retryable: false,
      }),
    );
  });
  return app;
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
    `HTTP/1.1 ${status}\r\n${ID_HEADER}: ${id}\r\nContent-Type: application/json\r\nContent-Length: ` +
      `${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
}

/** The access checks of the routes. Each throws its refusal. */
function guardsOf(
  options: AppOptions,
  access: TokenAccess,
  asksClients: boolean,
): ((request: FastifyRequest) => void)[] {
  const guards = asksClients && options.tls?.clientCa !== undefined ? [requireCertificate] : [];
  if (tokensOf(options) !== undefined) return [...guards, access.authorize];
  // A certificate is proof of the name already.
  return [...guards, refuseBrowsers, ...(options.tls ? [] : [refuseOtherNames])];
}

function sendFailure(reply: FastifyReply, error: unknown): void {
  const failure = failureFrom(error);
  const wait = retryAfter(failure);
  if (wait !== undefined) reply.header('retry-after', wait);
  if (failure.location !== undefined) reply.header('location', failure.location);
  if (failure.status === 401) reply.header('www-authenticate', 'Bearer');
  void reply
    .code(failure.status)
    .type('application/json')
    .send(jsonLine(envelope(failure)));
}

function tokensOf({ token, tokens }: Omit<AppOptions, 'id'>): HttpServerOptions['tokens'] {
  if (tokens !== undefined || token === undefined) return tokens;
  const fixed: [HttpToken] = [{ token, scopes: ['submit', 'read', 'metrics'] }];
  return () => fixed;
}
