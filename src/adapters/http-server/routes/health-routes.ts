// Health and metrics. Health has three separate questions. Is the process alive (/livez: its event loop runs, whatever
// Redis does)? Could it lead (/readyz)? Does it lead right now (/leader: by remaining validity)?
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { quorumOf } from '../../../core/timings/config.js';
import type { Body } from '../../../core/format/http/bodies.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import type { SequencerApi, SequencerStatus } from '../../../core/ports/ports.js';
import { lastingFailure, replayLine, withLastWords } from '../../../core/format/heartbeat/child-report.js';
import { retryAfter } from '../../../core/routing/envelope.js';
import { withoutChildText } from '../../../core/text/child-text.js';
import { countLanes, findUnnamedLane, servedLanes, type ReadableLanes } from '../lanes.js';
import type { ProcessMetrics } from '../metrics/process-metrics.js';
import { presentLeader } from './status-body.js';

export interface HealthRouteOptions {
  lanes: LaneDirectory;
  metrics: ProcessMetrics;
  /** Live feeds now. */
  feeds(): number;
  /** /livez fails when the event loop last ran longer ago than this. */
  loopAgeLimitMs: number;
  /** Only those who may read a lane get its child's text and command line, which may hold items or secrets. */
  readable: ReadableLanes;
}

const NO_TERM = { epoch: undefined, fence: undefined, leaseMs: undefined };

export function healthRoutes(app: FastifyInstance, options: HealthRouteOptions): void {
  const { lanes, metrics, feeds, loopAgeLimitMs, readable } = options;
  const lanesReady = lanesReadyOf(lanes, readable);
  app.get('/livez', async (_request, reply) => {
    const { loopAgeMs } = lanes.status();
    return sendLive(reply, loopAgeMs, loopAgeLimitMs);
  });
  app.get('/readyz', async (request, reply) => {
    const { only } = lanes;
    if (only === undefined) return lanesReady(request, reply);
    const { ready, why, blocked, lane } = only.status();
    const mayRead = readable(request);
    const reason = ready ? blocked || why : why;
    const could = ready && blocked === '';
    return health(
      reply,
      could,
      presentBody('Ready', {
        ready: could,
        ...explained(mayRead?.(lane) === false ? withoutChildText(reason) : reason, [only], mayRead),
        lanes: undefined,
      }),
    );
  });
  app.get('/leader', async (_request, reply) => {
    const api = findUnnamedLane(lanes);
    // A load balancer that routes the default lane's callers by this check must not get the leader of another lane.
    if (api === undefined)
      return lanes.servesDefaultLane ? sendNotLeader(reply, lanes.status().id, null) : lanesLed(reply, lanes);
    const { role, leaseMs, epoch, fence, id, leader } = api.status();
    // A leader whose lease has run out is not a leader, even before it knows.
    if (role !== 'leader' || leaseMs <= 0) return sendNotLeader(reply, id, leader);
    const body = presentBody('Leader', { leader: true, id, epoch, fence, leaseMs, seen: undefined, lanes: undefined });
    return health(reply, true, body);
  });
  app.get('/metrics', async (_request, reply) => {
    const { type, text } = await metrics.render(lanes.status(), feeds());
    return reply.header('content-type', type).send(text);
  });
}

/**
 * It has caught up with its lanes once, and could lead one now. A lane that is new, on hold, damaged or poisoned is so
 * in every process: if it counted, a balancer would take the whole fleet out for it.
 */
function lanesReadyOf(
  lanes: LaneDirectory,
  readable: ReadableLanes,
): (request: FastifyRequest, reply: FastifyReply) => FastifyReply {
  let caughtUp = false;
  return (request, reply) => {
    const mayRead = readable(request);
    const { wanted, running, ready, why } = countLanes(lanes, mayRead ?? (() => true));
    const started = running + lanes.failed() >= wanted;
    const apis = servedLanes(lanes).map(({ api }) => api);
    caughtUp ||= ready > 0 && started && apis.every((api) => hasDoneItsPart(api.status()) || isPoisoned(api));
    // A new group relays its first lanes while it copies them, so it stays in the load balancer.
    const onlyRelays = lanes.isListed() && relaysEveryLane(lanes);
    caughtUp ||= onlyRelays;
    const draining = lanes.draining?.aborted === true;
    // No other process relays the default lane for this one.
    const lacksDefaultLane = lanes.servesDefaultLane === true && findUnnamedLane(lanes) === undefined;
    const could =
      !draining && !lacksDefaultLane && (wanted === 0 ? lanes.isListed() : onlyRelays || (caughtUp && ready > 0));
    const counts = { wanted, running, ready };
    const told = explained(
      draining ? 'the process is handing over its lanes before it exits (it is being drained)' : why,
      apis,
      mayRead,
    );
    return health(reply, could, presentBody('Ready', { ready: could, ...told, lanes: counts }));
  };
}

function relaysEveryLane({ groups, servesDefaultLane }: LaneDirectory): boolean {
  if (groups === undefined || servesDefaultLane) return false;
  return ![...groups.entries().values()].some(({ name, state }) => state === 'open' && groups.servesLocally(name));
}

/** Adds the last words of a failing child, and the command that shows it again, of the first lane that has each. */
function explained(
  why: string,
  apis: readonly SequencerApi[],
  mayRead: ReturnType<ReadableLanes>,
): { why: string; replay: string | undefined } {
  const failing = apis.flatMap((api) => {
    const report = api.machine?.replica?.report();
    const failure = lastingFailure(report);
    if (failure === undefined) return [];
    const { lane } = api.status();
    return mayRead?.(lane) === false ? [] : { failure, replay: replayLine(lane, report) };
  });
  // The lanes share one child, so its stderr may be about any of them.
  const mayReadStderr = mayRead === undefined || apis.every((api) => mayRead(api.status().lane));
  return {
    why: mayReadStderr ? withLastWords(why, failing[0]?.failure) : why,
    replay: failing.find(({ replay }) => replay)?.replay,
  };
}

/** It is ready, or the lane's nodes say that nobody can be. */
function hasDoneItsPart({ ready, role, nodes }: SequencerStatus): boolean {
  const mayVote = nodes.filter(({ state }) => state === 'admitted' || state === 'unknown');
  return ready || (role === 'follower' && nodes.length > 0 && mayVote.length < quorumOf(nodes.length));
}

/**
 * The child fails at a block that no replica has applied. A build that fails where another one got through is worse.
 */
function isPoisoned(api: SequencerApi): boolean {
  return lastingFailure(api.machine?.replica?.report())?.isPoison === true && api.status().leader === null;
}

/** It leads one lane at least. */
function lanesLed(reply: FastifyReply, lanes: LaneDirectory): FastifyReply {
  const { id } = lanes.status();
  const { leader, running } = countLanes(lanes);
  return health(
    reply,
    leader > 0,
    presentBody('Leader', { leader: leader > 0, id, ...NO_TERM, seen: undefined, lanes: { led: leader, running } }),
  );
}

export function sendLive(reply: FastifyReply, loopAgeMs: number, limitMs: number): FastifyReply {
  const live = loopAgeMs <= limitMs;
  return health(reply, live, presentBody('Live', { live, loopAgeMs, limitMs, pid: process.pid }));
}

export function sendNotLeader(reply: FastifyReply, id: string, leader: SequencerStatus['leader']): FastifyReply {
  const seen = presentLeader(leader);
  return health(reply, false, presentBody('Leader', { leader: false, id, ...NO_TERM, seen, lanes: undefined }));
}

export function health(
  reply: FastifyReply,
  good: boolean,
  body: Body<'Live'> | Body<'Ready'> | Body<'Leader'>,
): FastifyReply {
  if (!good) reply.header('retry-after', retryAfter({ status: 503 }) ?? '1');
  return reply
    .code(good ? 200 : 503)
    .header('cache-control', 'no-store')
    .send(body);
}
