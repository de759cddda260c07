// Decides whether a process with `--group` serves a request itself or relays it (docs/HTTP.md, "Groups"). It wraps the
// handlers, so the access checks come first. A request from another sequencer is never relayed, which bounds the hops.
import type { FastifyInstance, FastifyReply } from 'fastify';
import { isErrorCode } from '../../../core/errors/error-codes.js';
import { parseObject, sequencerErrorOf } from '../../../core/net/http-answer.js';
import { parseRetryAfterMs } from '../../../core/net/http-dates.js';
import { clusterIdOf } from '../../../core/format/chain/generation.js';
import { LANE_PREFIX } from '../../../core/format/http/routes.js';
import type { GroupDirectory, LaneDirectory } from '../../../core/host/directory.js';
import { REPLICATION_HEADER } from '../../../core/sequencer-api/peer-feed.js';
import { unavailable } from '../../../core/routing/envelope.js';
import { HOP_HEADER, RELAY_HEADER } from '../../../core/routing/leader-port.js';
import { sendItemFeedError } from '../feed/feed-routes.js';
import { laneInPath } from '../lanes.js';
import { RequestParameters } from '../request-parameters.js';
import { routeAt } from '../route-lookup.js';
import { findStoredLane, lacksFinalBlock } from '../feed/stored-feed.js';
import { Relay, type HttpRelayCall, type RelayOptions } from './relay.js';
import type { ApiRequest } from '../api-request.js';
import { HttpConnection } from '../listener/http-connection.js';
import type { SubmissionOptions } from '../submit/take-submission.js';

/** Call it before the routes are added. Returns the relay for submissions, which streams deliver too. */
export function relayOtherGroups(app: FastifyInstance, options: RelayOptions): SubmissionOptions['relay'] {
  const { directory } = options;
  const { groups } = directory;
  if (directory.only === undefined) rejectOtherClusters(app, directory);
  if (groups === undefined) return undefined;
  const relay = new Relay(groups, options);
  app.addHook('onClose', () => relay.close());

  /** An incomplete copy, such as the one that a move left behind, is served only if no process has a better one. */
  async function serveRemoved(call: HttpRelayCall, serveLocally: () => unknown): Promise<unknown> {
    const stored = await findStoredLane(call.parameters, directory);
    if (stored === undefined) {
      const isAlone = groups!.processes().filter((one) => one.runs(call.lane)).length < 2;
      return isAlone ? serveLocally() : relay.serve(call);
    }
    if (!lacksFinalBlock(stored)) return serveLocally();
    return relay.serve(call).then((body) => (call.reply.statusCode < 400 ? body : serveLocally()), serveLocally);
  }

  app.addHook('onRoute', (added) => {
    const route = routeAt([added.method].flat()[0]!, added.url);
    if (!route?.ofLane || !added.url.startsWith(LANE_PREFIX) || route.isLocal || route.id.startsWith('submit')) return;
    const { handler } = added;
    added.handler = (request, reply) => {
      const serveLocally = (): unknown => handler.call(app, request, reply);
      const lane = relayableLane(request, groups);
      if (lane === undefined) return serveLocally();
      const isRemoved = directory.isClosed(lane);
      const parameters = new RequestParameters(request, route.id);
      if (isRemoved ? !parameters.tryGet('removed') : !runsElsewhere(lane, directory, groups)) return serveLocally();
      const call = { request, parameters, reply, connection: new HttpConnection(reply.raw), route, lane, isRemoved };
      const served = isRemoved ? serveRemoved(call, serveLocally) : relay.serve(call);
      return route.id === 'followItems' ? withItemFeedErrors(served, reply, options) : served;
    };
  });

  return (incoming) => {
    const { request, connection } = incoming;
    const lane = relayableLane(request, groups);
    if (lane === undefined || directory.isClosed(lane) || !runsElsewhere(lane, directory, groups)) return undefined;
    const route = request.route!;
    const parameters = new RequestParameters(request, route.id);
    return relay.submit({ request, parameters, connection, route, lane, isRemoved: false }, incoming);
  };
}

/** The request's lane, unless this process must serve the request itself wherever the lane runs. */
function relayableLane(request: ApiRequest, groups: GroupDirectory): string | undefined {
  const lane = laneInPath(request);
  return lane && !isForThisStore(request) && groups.matches(lane) ? lane : undefined;
}

/** A process of another cluster may have taken the address of a target. */
function rejectOtherClusters(app: FastifyInstance, directory: LaneDirectory): void {
  const { id, cluster } = directory.status();
  app.addHook('onRequest', ({ headers: { [RELAY_HEADER]: expected } }, _reply, done) => {
    if (expected === undefined || expected === clusterIdOf(cluster)) return done();
    const why = 'a process of the lane advertises an address that leads here; correct its --advertise';
    done(unavailable('LEADER_ADDRESS', `the request was relayed to ${id}, which belongs to another cluster`, why));
  });
}

function isForThisStore({ headers }: ApiRequest): boolean {
  return RELAY_HEADER in headers || HOP_HEADER in headers || REPLICATION_HEADER in headers;
}

/** Also true for a lane of this group that has failed here. */
function runsElsewhere(lane: string, directory: LaneDirectory, groups: GroupDirectory): boolean {
  if (!groups.servesLocally(lane)) return groups.entries().has(lane);
  return directory.get(lane) === undefined && groups.runners(lane).length > 0;
}

/** The target reports an error to a relay as a status, but the reader may need it as an event. */
async function withItemFeedErrors(
  served: Promise<unknown>,
  reply: FastifyReply,
  { callers }: RelayOptions,
): Promise<unknown> {
  try {
    const body = await served;
    const error = reply.statusCode === 503 && Buffer.isBuffer(body) ? sequencerErrorOf(parseObject(body)) : undefined;
    if (error === undefined || !isErrorCode(error.code)) return body;
    const retryAfterMs = parseRetryAfterMs({ 'retry-after': String(reply.getHeader('retry-after')) });
    throw unavailable(error.code, error.message, error.why, retryAfterMs || 1000);
  } catch (error) {
    return sendItemFeedError(reply, error, callers);
  }
}
