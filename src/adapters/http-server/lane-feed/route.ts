// `POST /v1/feed`: one feed for all lanes of a pattern (docs/FEEDS.md). The process that a consumer asks keeps the list
// of lanes. It asks other processes with the same route for exactly the lanes that it lacks, and they relay no further.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { MAX_BLOCK_BYTES, MIB } from '../../../core/timings/config.js';
import { ConsumerLedger } from '../../../core/fleet/consumer-ledger.js';
import { clusterIdOf } from '../../../core/format/chain/generation.js';
import { ROUTES } from '../../../core/format/http/routes.js';
import { DONE } from '../../../core/format/chain/lane-position.js';
import { LIST_WAS_LOST } from '../../../core/format/heartbeat/process-lane.js';
import type { FleetDirectory } from '../../../core/host/directory.js';
import { CLUSTER_HEADER } from '../../../core/sequencer-api/lane-feed-stream.js';
import { envelope, failureFrom, HttpError, stopping, unavailable } from '../../../core/routing/envelope.js';
import { RELAY_HEADER } from '../../../core/routing/leader-port.js';
import { BodyReader } from '../limits/body.js';
import type { ServerBounds } from '../limits/bounds.js';
import { callerHeaders } from '../callers/identity.js';
import { endFeed, feedHeaders } from '../feed/feed.js';
import type { FeedRouteOptions } from '../feed/feed-routes.js';
import type { HttpLeaders } from '../../peer-client/http-leaders.js';
import { AS_LINES } from '../feed/item-feed.js';
import { jsonLine } from '../json-line.js';
import { requireCluster } from '../routes/lane-admin-routes.js';
import { RequestParameters } from '../request-parameters.js';
import type { TokenAccess } from '../auth/token-access.js';
import { FollowedLane } from './followed-lane.js';
import { LocalLanes, type LocalOptions } from './local-lanes.js';
import { FeedOutput } from './output.js';
import { PatternFeed } from './pattern-feed.js';
import { outOfScope, problemLine } from './problems.js';
import { parseFeedRequest, type FeedRequest } from './request.js';
import { StatusSamples } from './status-samples.js';

type Shared = 'directory' | 'feeds' | 'limitsFor' | 'indexOf' | 'authorize' | 'callers' | 'consumerPace' | 'closing';

export interface LaneFeedOptions extends Pick<FeedRouteOptions, Shared> {
  access: Pick<TokenAccess, 'readable' | 'readScopesOf'>;
  leaders: Pick<HttpLeaders, 'access'>;
  bounds: Pick<ServerBounds, 'stallMs' | 'heartbeatMs' | 'holdMs'>;
}

interface Call {
  request: FastifyRequest;
  body: FeedRequest;
  fleet: FleetDirectory;
  fits(lane: string): boolean;
  samples: LocalOptions['samples'];
}

type Session = Pick<PatternFeed, 'start' | 'tick' | 'sweep' | 'close'>;

/** About 140,000 cursors. */
const BODY_LIMITS = { maxBodyBytes: 16 * MIB, maxHeldBytes: 64 * MIB };
/** Each has state for every lane, and holds a block for each of its sources. */
const MAX_FEEDS = 128;
const TICK_MS = 50;
/** Its readers leave a hung process after a few of these. */
const HEARTBEAT_MS = 1000;
const RELAY_IDLE_MS = 5 * HEARTBEAT_MS;
/** A process that has not read the registry for this long may be cut off, and would not see new lanes. */
const MAX_REGISTRY_AGE_MS = 15_000;

export function laneFeedRoute(app: FastifyInstance, options: LaneFeedOptions): void {
  const { directory, feeds, access, closing } = options;
  const bodies = new BodyReader(options.consumerPace, 'cursors');
  // One report reads the lags of all feeds at once, but each feed has its own timer for the sweep.
  const samples = { lag: new StatusSamples(0), cutOff: new StatusSamples(options.bounds.heartbeatMs / 4) };
  app.post(ROUTES.followLanes.path, async (request, reply) => {
    const parameters = new RequestParameters(request, 'followLanes');
    parameters.rejectUnknown('the pattern and the cursors belong into the body');
    const body = await bodies.hold(request.raw, { lane: '', limits: BODY_LIMITS }, async (bytes) =>
      parseFeedRequest(bytes),
    );
    requireCluster(directory, parameters.get('cluster'));
    const fleet = directory.admin?.fleet;
    if (fleet === undefined) throw notAFleet();
    const isRelayed = RELAY_HEADER in request.headers;
    if (closing.aborted || directory.draining?.aborted) throw stopping();
    if (!directory.isListed()) throw unknownLanes();
    const readable = access.readable(request);
    const fits = (lane: string): boolean => lane !== LIST_WAS_LOST && body.matches(lane) && (readable?.(lane) ?? true);
    const limits = options.limitsFor(MAX_BLOCK_BYTES);
    const maxFeeds = Math.min(limits.maxFeeds, isRelayed ? 4 * MAX_FEEDS : MAX_FEEDS);
    const freeSlot = feeds.take('consumer', isRelayed ? '* relayed' : '*', { ...limits, maxFeeds });
    feeds.open += 1;
    try {
      await serve({ request, body, fleet, fits, samples }, reply, isRelayed, options);
    } finally {
      feeds.open -= 1;
      freeSlot();
    }
  });
}

async function serve(call: Call, reply: FastifyReply, isRelayed: boolean, options: LaneFeedOptions): Promise<void> {
  const { request, body, fleet, fits, samples } = call;
  const { directory, access, bounds, indexOf, consumerPace: pace } = options;
  const scopes = access.readScopesOf(request);
  const logId = fleet.removals.id;
  const ledger = isRelayed ? undefined : await resumeLedger(call, scopes, options);
  const over = new AbortController();
  /** Undefined: the feed is complete. */
  let failure: unknown;
  const end = (error?: unknown): void => {
    if (!over.signal.aborted) failure = error;
    over.abort();
  };
  const { cluster } = directory.status();
  const output = new FeedOutput(reply.raw, { pace, stallMs: bounds.stallMs, over: over.signal });
  const watchLag: LocalOptions['watchLag'] = (lane, progress) => options.callers.addConsumer(request, lane, progress);
  const { asBlocks, follow } = body;
  const cursorGeneration = body.checkpoint.generation;
  const shared = { directory, indexOf, watchLag, samples, cursorGeneration, output, asBlocks, follow };
  const headers = { ...callerHeaders(request), [RELAY_HEADER]: clusterIdOf(cluster) };
  const relay = { access: () => ({ ...options.leaders.access(), headers }), idleMs: RELAY_IDLE_MS };
  const session: Session = ledger
    ? new PatternFeed({ ...shared, ...relay, request: body, fleet, fits, scopes, ledger, graceMs: bounds.holdMs, end })
    : createRelayedSession(call, shared);
  const guarded = (work: () => void) => (): void => {
    try {
      work();
    } catch (error) {
      end(error);
    }
  };
  let blocksAtSweep = 0;
  const tick = (): void => {
    if (directory.draining?.aborted) throw stopping();
    options.authorize(request);
    if (access.readScopesOf(request) !== scopes) throw outdated("the token's scopes have changed");
    if (ledger && fleet.removals.id !== logId) throw outdated('the list of removed lanes was replaced');
    session.tick();
  };
  const sweep = (): void => {
    const isIdle = output.blocks === blocksAtSweep && !output.isBlocked;
    if (ledger && isIdle && fleet.registryAgeMs() > MAX_REGISTRY_AGE_MS) throw unknownLanes();
    blocksAtSweep = output.blocks;
    session.sweep();
  };
  const stop = (): void => end(stopping());
  reply.headers({ ...feedHeaders(AS_LINES), [CLUSTER_HEADER]: cluster }).hijack();
  reply.raw.writeHead(200, reply.getHeaders() as Record<string, string>).flushHeaders();
  reply.raw.socket?.setKeepAlive(true, 30_000);
  reply.raw.once('close', stop);
  options.closing.addEventListener('abort', stop);
  const timers = [
    setInterval(guarded(tick), TICK_MS),
    setInterval(guarded(sweep), bounds.heartbeatMs),
    setInterval(() => output.isBlocked || output.writeLine(), Math.min(HEARTBEAT_MS, bounds.heartbeatMs)),
  ];
  const ended = new Promise((resolve) => over.signal.addEventListener('abort', resolve));
  if (options.closing.aborted || request.raw.socket.destroyed) stop();
  else guarded(() => session.start())();
  await ended;
  for (const timer of timers) clearInterval(timer);
  options.closing.removeEventListener('abort', stop);
  session.close();
  const last = failure === undefined ? { type: 'end' } : envelope(failureFrom(failure));
  endFeed(reply.raw, `${await output.finish()}${jsonLine(last)}\n`, bounds.stallMs);
}

/** A checkpoint counts as lost only in a store that has just caught up with the nodes. So does the end of the list. */
async function resumeLedger({ body, fleet }: Call, scopes: string, options: LaneFeedOptions): Promise<ConsumerLedger> {
  const { pattern, cursors, checkpoint, follow } = body;
  const context = { log: fleet.removals, pattern, scopes, hasCursor: (lane: string) => cursors.has(lane) };
  const resume = async (): Promise<ConsumerLedger> => {
    const ledger = new ConsumerLedger({ ...context, listed: options.directory.entries?.() }, checkpoint);
    await options.consumerPace.inSteps(ledger.resume());
    return ledger;
  };
  const ledger = follow && checkpoint.recent.every(({ name }) => fleet.removals.get(name)) ? await resume() : undefined;
  if (ledger && !ledger.doubt) return ledger;
  if (!(await fleet.syncRegistry())) throw unknownLanes();
  return resume();
}

/** Serves the lanes of the cursors from this store, and leaves every decision to the relay, which also ends it. */
function createRelayedSession({ body, fits }: Call, options: Omit<LocalOptions, 'listener'>): Session {
  const { output } = options;
  const local = new LocalLanes({
    ...options,
    listener: {
      onCurrent: ({ name }) => output.writeLine({ type: 'current', lane: name }),
      onComplete: ({ name }) => output.writeLine({ type: 'complete', lane: name, cursor: DONE }),
      onFailure: ({ name }, failure) => output.writeLine(problemLine(name, failure, DONE)),
    },
  });
  return {
    start() {
      for (const [name, position] of body.cursors)
        if (!fits(name)) output.writeLine(problemLine(name, outOfScope(name), DONE));
        else if (position !== DONE) local.add(new FollowedLane(name, position));
    },
    tick() {},
    sweep: () => local.failCutOff(),
    close: () => local.close(),
  };
}

function unknownLanes(): HttpError {
  return unavailable('STATE_NOT_READY', 'the list of lanes is unknown', 'this process cannot read the lane registry');
}

function outdated(why: string): HttpError {
  return unavailable('STATE_NOT_READY', 'the feed must be opened again with the saved cursors', why);
}

function notAFleet(): HttpError {
  return new HttpError({
    status: 409,
    code: 'LANE_NOT_SERVED',
    message: 'this process has no feed of many lanes',
    why: 'the process runs without --lanes',
    next: ['send the request to a process with --lanes', 'GET /v1/items'],
    retryable: false,
  });
}
