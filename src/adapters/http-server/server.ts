// Assembles the HTTP server of a host: the routes of its lanes, and the budgets that those routes share. When the
// process stops, every request and every live feed is finished or cut within a bound.
import type { ClientTls } from '../../core/net/http-call.js';
import { setMaxListeners } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { SeqEvent } from '../../core/ports/events.js';
import type { HostLog } from '../../core/ports/log.js';
import { LANE_PREFIX } from '../../core/format/http/routes.js';
import type { LaneDirectory } from '../../core/host/directory.js';
import type { SequencerApi } from '../../core/ports/ports.js';
import { consumerLimit, REQUEST_CONNECTIONS } from './limits/connections.js';
import { systemClock } from '../../core/base/system-clock.js';
import { HttpLeaders } from '../peer-client/http-leaders.js';
import { httpLimits, type HttpLimits } from './limits/limits.js';
import { checkListen, type Listen } from './listener/listen.js';
import { BodyReader } from './limits/body.js';
import { CallerMeter, type CallerFacts } from './callers/caller-meter.js';
import { countDeniedSubmissions } from './callers/denied-submissions.js';
import { authorizeFeed } from './feed/feed-access.js';
import { feedRoutes } from './feed/feed-routes.js';
import { FeedSlots } from './feed/feed-slots.js';
import { FollowerConnections } from './listener/follower-connections.js';
import { LargeBlocks } from './feed/large-blocks.js';
import { paceCostlyRoutes, paceUnreadBodies } from './limits/request-throttling.js';
import { TimeSlicer, EventLoopCooldown } from './limits/time-slicer.js';
import { readIndexes } from '../../core/routing/read-index.js';
import { TokenAccess } from './auth/token-access.js';
import { withholdChildText } from './auth/withhold-child-text.js';
import { laneAdminRoutes } from './routes/lane-admin-routes.js';
import { laneListRoute } from './routes/lane-list-route.js';
import { laneFeedRoute } from './lane-feed/route.js';
import { findUnnamedLane, heldAddress, laneInPath, laneOf, unnamedLane, unnamedLaneName } from './lanes.js';
import { FleetMetrics } from './metrics/fleet-metrics.js';
import { Metrics } from './metrics/metrics.js';
import type { MetricsOptions, ProcessMetrics } from './metrics/process-metrics.js';
import { rejectMisplacedParameters } from './misplaced-parameters.js';
import { queryRoutes } from './routes/query-routes.js';
import { readRoutes } from './routes/read-routes.js';
import { RecentSubmissions } from './submit/recent-submissions.js';
import { relayOtherGroups } from './relay/dispatch.js';
import { healthRoutes } from './routes/health-routes.js';
import type { HttpToken } from './auth/tokens.js';
import { Shares } from './limits/shares.js';
import { snapshotRoutes } from './routes/snapshot-routes.js';
import { streamRoute } from './submit/stream-route.js';
import { submitRoutes } from './submit/submit-route.js';
import { createSubmissionTaker } from './submit/take-submission.js';
import { termsRoute } from './routes/terms-route.js';
import { traceRoute } from './routes/trace-route.js';
import { verifyRoute } from './routes/verify-route.js';
import { DEFAULT_SERVER_BOUNDS, type ServerBounds } from './limits/bounds.js';
import { adminPortKind, closeApp, createApp, listenOn, replaceTls, type ServerTls } from './listener/listener.js';

export interface HttpServerOptions {
  lanes: LaneDirectory;
  listen: Listen;
  /** Bearer token that every route except /livez requires. It is also sent when forwarding to the leader. */
  token?: string;
  /** The tokens that are taken now, in place of `token`. Without any, every caller is refused. */
  tokens?: () => readonly HttpToken[];
  /** The token that is sent when forwarding. The default is the first one. */
  peerToken?: () => string | undefined;
  /** Serves callers without credentials on any address, unless there are tokens or a client CA. */
  allowsAnonymous?: boolean;
  /** `--advertise`. With `allowsAnonymous`, a port on loopback also answers to its host name. */
  advertise?: string;
  /** Present while the tokens are about to change. */
  pendingTokens?: (() => Promise<void> | undefined) | undefined;
  /** A port of its own for health and metrics alone, with connections of its own. */
  admin?: Listen;
  /** `clientCa`: every caller shows a certificate of this authority. The health checks on `admin` need none. */
  tls?: ServerTls;
  /** As it is now, for forwarding to a leader that has a private certificate, or asks for one. */
  outgoingTls?: () => ClientTls;
  /** What /metrics shows beyond the events of this process. */
  metrics?: MetricsOptions;
  /** Gets the callers, the consumers and the sustained errors, for the heartbeat. */
  facts?: CallerFacts;
  log?: Pick<HostLog, 'line'>;
  /** For tests and rare needs. */
  bounds?: Partial<ServerBounds>;
  limits?: Partial<HttpLimits>;
}

/** In one turn of the event loop: the time for feeds and costly reads, for queries, submissions and results. */
const READING_SLICE_MS = 5;
const QUERY_SLICE_MS = 20;
const SUBMISSION_SLICE_MS = 50;
const RESULT_SLICE_MS = 10;

/** Each submission that waits holds a connection. Those of one lane leave an eighth of the connections to others. */
const WAITING_GREED = 7;

/** The items that wait in all lanes together are at most a quarter more than those of one lane. */
const ITEMS_GREED = 4;

export interface HttpServer {
  /** `http://127.0.0.1:7070`, with the actual port. */
  readonly url: string;
  readonly port: number;
  /** The address of health and metrics alone. '' when there is none. */
  readonly adminUrl: string;
  /** New connections get this certificate. Open ones go on, except those of followers and of a removed CA. */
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
  const access = new TokenAccess(tokens, () => unnamedLaneName(options.lanes));
  const { pendingTokens, tls, advertise, allowsAnonymous = false, peerToken = () => tokens?.()[0]?.token } = options;
  const appOptions = { id: options.lanes.status().id, tokens, pendingTokens, tls, allowsAnonymous, advertise };
  const { authorize, readable } = access;
  const checkFeed = (request: FastifyRequest): void => authorizeFeed(request, access);
  const admission = { hasTokens: tokens !== undefined, hasClientCa: tls?.clientCa !== undefined, allowsAnonymous };
  checkListen(options.listen, admission);
  if (options.admin) checkListen(options.admin, admission, '--admin');
  const bounds: ServerBounds = { ...DEFAULT_SERVER_BOUNDS, ...options.bounds };
  const { lanes: directory } = options;
  const callers = new CallerMeter(options.facts, options.log, (lane) =>
    lane === '' ? findUnnamedLane(directory) : directory.get(lane),
  );
  const shown = { ...options.metrics, callers: callers.facts };
  const only = directory.only && {
    status: () => directory.only!.status(),
    dedupWindow: () => directory.only!.dedupWindow?.(),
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
  const app = createApp({ ...appOptions, listen: options.listen, takesStreams: true }, access, bounds, 'main');
  const followers = new FollowerConnections(app.server);
  closing.signal.addEventListener('abort', () => followers.closeAll());
  const rest = new EventLoopCooldown();
  const pace = new TimeSlicer(READING_SLICE_MS, rest);
  paceCostlyRoutes(app, pace);
  paceUnreadBodies(app, pace);
  countDeniedSubmissions(app, directory);
  if (tokens) withholdChildText(app, access.mayReadOwnLane);
  rejectMisplacedParameters(app, directory);
  const feeds = new FeedSlots((kind) => metrics.feedRefused(kind));
  const consumers = { largeBlocks: new LargeBlocks(), consumerPace: new TimeSlicer(READING_SLICE_MS, rest) };
  // A lane that is alone has nobody to leave connections to.
  const mostOfLane = only ? Infinity : Math.floor((requestConnections * WAITING_GREED) / (WAITING_GREED + 1));
  const submissions = {
    shares: new Shares(WAITING_GREED),
    items: new Shares(ITEMS_GREED),
    mostOfLane,
    answeredAt: -Infinity,
  };
  const bodyPace = new TimeSlicer(SUBMISSION_SLICE_MS, rest);
  const bodies = new BodyReader(bodyPace);
  const queryBodies = new BodyReader(new TimeSlicer(QUERY_SLICE_MS, rest), 'queries');
  const resultPace = new TimeSlicer(RESULT_SLICE_MS, rest);
  const recent = new RecentSubmissions();
  const leaders = new HttpLeaders(() => ({ token: peerToken(), tls: options.outgoingTls?.() }), bounds.connectMs);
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
  const relay = relayOtherGroups(app, {
    directory,
    leaders,
    authorize,
    authorizeFeed: checkFeed,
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
  const namedLane = laneOf(directory);
  for (const one of [
    { prefix: '/v1', apiOf: () => unnamedLane(directory) },
    { prefix: LANE_PREFIX, apiOf: namedLane },
  ]) {
    const shared = { ...one, limitsOf, metrics, callers, authorize, closing: closing.signal };
    const { headMs, stallMs, heartbeatMs } = bounds;
    readRoutes(app, { ...shared, headMs, takesStreams: !allowsAnonymous });
    feedRoutes(app, {
      ...shared,
      ...consumers,
      authorize: checkFeed,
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
    verifyRoute(app, one);
    traceRoute(app, { ...one, recent, readable });
    snapshotRoutes(app, { ...shared, directory, stallMs });
  }
  const take = createSubmissionTaker({
    ...outgoing,
    apiOf: (request) => (laneInPath(request) === undefined ? unnamedLane(directory) : namedLane(request)),
    relay,
    authorize,
    limitsOf,
    metrics,
    callers,
    bodies,
    bodyPace,
    resultPace,
    submissions,
    recent,
    submitMs: bounds.submitMs,
    holdMs: bounds.holdMs,
  });
  submitRoutes(app, take);
  streamRoute(app, {
    id: appOptions.id,
    isAllowed: !allowsAnonymous,
    take,
    access,
    pendingTokens,
    directory,
    callers,
    metrics,
    pace: bodyPace,
    idleMs: bounds.idleMs,
    closeMs: bounds.closeMs,
    closing: closing.signal,
  });
  laneListRoute(app, directory, readable);
  laneAdminRoutes(app, directory, access, queryBodies);
  laneFeedRoute(app, {
    directory,
    access,
    leaders,
    callers,
    feeds,
    limitsFor,
    indexOf,
    bounds,
    authorize: checkFeed,
    consumerPace: consumers.consumerPace,
    closing: closing.signal,
  });
  let description: Buffer | undefined;
  app.get('/v1/openapi.json', async (_request, reply) =>
    reply.type('application/json').send((description ??= await readOpenApi())),
  );
  const admin =
    options.admin &&
    createApp({ ...appOptions, listen: options.admin }, access, bounds, adminPortKind(options.admin, admission));
  const apps = admin ? [app, admin] : [app];
  for (const one of apps) {
    countAnswers(one, metrics);
    callers.countResponsesOf(one);
    // Reaching the admin port proves no right to read. Only a token does, unless reading needs a certificate too.
    const readsNothing = one === admin && (tokens === undefined || admission.hasClientCa);
    healthRoutes(one, {
      lanes: directory,
      metrics,
      feeds: () => feeds.open,
      loopAgeLimitMs: bounds.loopAgeLimitMs,
      readable: (request) => (readsNothing || one.hasForeignHost(request) ? () => false : readable(request)),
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
        for (const one of apps) replaceTls(one, tls);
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

/** The build generates the file, so that the server loads no zod. */
function readOpenApi(): Promise<Buffer> {
  return readFile(createRequire(import.meta.url).resolve('seqctl/schemas/openapi.json'));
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
      ms: method !== 'HEAD' && request.route?.kind === 'feed' ? null : reply.elapsedTime,
    });
    done();
  });
}

function tokensOf({ token, tokens }: HttpServerOptions): HttpServerOptions['tokens'] {
  if (tokens !== undefined || token === undefined) return tokens;
  const fixed: [HttpToken] = [{ token, scopes: ['submit', 'read', 'metrics'] }];
  return () => fixed;
}
