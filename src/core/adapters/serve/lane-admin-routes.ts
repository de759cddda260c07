// `PUT` and `DELETE /v1/lanes/LANE`. The process that gets the request makes the change on the nodes itself. Nothing is
// forwarded, so the sequencers' own token never needs the scope `lanes`.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { EXIT, SeqError } from '../../base/errors.js';
import { continues } from '../../format/generation.js';
import type { AddedLane, RemovedLane } from '../../format/lane-change.js';
import type { LaneActor, LaneAdmin, LaneDirectory } from '../../host/directory.js';
import { failureFrom, HttpError, malformed, unavailable, type HttpFailure } from '../../routing/envelope.js';
import { laneInPath } from './lanes.js';
import { LANE_PREFIX, routeOf } from './routes.js';
import type { TokenAccess } from './token-access.js';

interface LaneRequest {
  Params: { lane: string };
  Querystring: Record<string, unknown>;
}

/** A change continues after its caller has left, so the limit on connections does not bound these. */
const MAX_CONCURRENT_CHANGES = 256;
const TRANSIENT_EXITS: readonly number[] = [EXIT.noQuorum, EXIT.tryAgain, EXIT.partial, EXIT.outcomeUnknown];

export function laneAdminRoutes(app: FastifyInstance, directory: LaneDirectory, access: TokenAccess): void {
  let running = 0;

  async function change<Result>(
    request: FastifyRequest<LaneRequest>,
    apply: (admin: LaneAdmin, actor: LaneActor) => Promise<Result>,
  ): Promise<Result> {
    const { method, params, query, ip } = request;
    // A server without tokens has no access check before this one.
    const by = `token in line ${access.lanesLineOf(request)} from ${ip} via ${directory.status().id}`;
    rejectUnknownParameters(request);
    requireCluster(directory, query['cluster']);
    const admin = requireAdmin(directory);
    if (running >= MAX_CONCURRENT_CHANGES)
      throw unavailable('BUSY', 'too many lanes are being changed', `${running} changes are in progress here`);
    const purge = method === 'DELETE' && query['purge'] === 'true' ? '?purge=true' : '';
    const command = `${method} /v1/lanes/${params.lane}${purge}`;
    running += 1;
    try {
      return await apply(admin, { by, host: ip, command });
    } catch (error) {
      throw error instanceof SeqError ? new HttpError(toHttpFailure(error)) : error;
    } finally {
      running -= 1;
    }
  }

  app.put<LaneRequest>(LANE_PREFIX, async (request, reply) => {
    const { lane } = request.params;
    const { created, warnings } = await change(request, (admin, actor) => admin.add(lane, actor));
    return reply.code(created ? 201 : 200).send({ lane, created, warnings } satisfies AddedLane);
  });
  app.delete<LaneRequest>(LANE_PREFIX, async (request): Promise<RemovedLane> => {
    const { lane } = request.params;
    const purge = parsePurge(request.query['purge']);
    const removal = await change(request, (admin, actor) => admin.remove(lane, actor, { purge }));
    return { lane, changed: removal.changed, pendingStores: removal.pendingStores, warnings: removal.warnings };
  });
  if (directory.only === undefined) awaitNewLanes(app, directory);
}

/** A lane that another process has just added may not run here yet. This hook runs after the access checks. */
function awaitNewLanes(app: FastifyInstance, directory: LaneDirectory): void {
  app.addHook('onRequest', (request, reply, done) => {
    const lane = laneInPath(request);
    if (!lane || !routeOf(request)?.ofLane || directory.isClosed(lane)) return done();
    // Another group serves a lane while it is being started here.
    if (directory.groups?.servesLocally(lane) === false) return done();
    const electing = request.method === 'POST' ? directory.awaitFirstLeader?.(lane) : undefined;
    const waiting = electing ?? (directory.get(lane) === undefined ? directory.awaitLane?.(lane) : undefined);
    if (waiting === undefined) return done();
    void waiting.then(() => {
      if (request.raw.socket.destroyed) reply.hijack();
      done();
    });
  });
}

/** A misspelt `purge` would otherwise keep data that the caller believes to be deleted. */
function rejectUnknownParameters(request: FastifyRequest<LaneRequest>): void {
  const known = Object.keys(routeOf(request)?.parameters ?? {}).filter((name) => name.startsWith('?'));
  const unknown = Object.keys(request.query).find((name) => !known.includes(`?${name}`));
  if (unknown === undefined) return;
  throw malformed(
    `the query parameter ${JSON.stringify(unknown.slice(0, 40))} is unknown`,
    `this route accepts only ${known.join(' and ')}`,
    ['correct or remove the parameter'],
  );
}

function parsePurge(value: unknown): boolean {
  if (value === undefined || value === 'false') return false;
  if (value === 'true') return true;
  throw malformed('purge must be true or false', 'a purge cannot be undone, so no other spelling is accepted', [
    "send ?purge=true to delete the lane's data, or omit the parameter to keep it",
  ]);
}

/** The generation counts, because a drill has production's cluster id. A client may have it from any of the lanes. */
function requireCluster(directory: LaneDirectory, expected: unknown): void {
  const { id, cluster } = directory.status();
  if (expected === undefined || expected === cluster) return;
  const lanes = [directory.get(DEFAULT_LANE), ...directory.list().map(({ api }) => api)];
  if (typeof expected === 'string' && lanes.some((api) => api && continues(api.status(), expected))) return;
  throw new HttpError({
    status: 421,
    code: 'WRONG_CLUSTER',
    message: 'the request is for another cluster or generation',
    why: `${id} belongs to cluster ${cluster}`,
    next: ['send the request to a process of the intended cluster'],
    retryable: false,
  });
}

function requireAdmin({ admin }: LaneDirectory): LaneAdmin {
  if (admin) return admin;
  throw new HttpError({
    status: 409,
    code: 'LANE_NOT_SERVED',
    message: 'this process cannot add or remove lanes',
    why: 'the process runs without --lanes',
    next: ['send the request to a process whose --lanes matches the name'],
    retryable: false,
  });
}

function toHttpFailure(error: SeqError): HttpFailure {
  const failure = failureFrom(error);
  if (error.code === 'BAD_LANE') return { ...failure, status: 400 };
  if (error.code === 'LANE_NOT_FOUND') return { ...failure, status: 404, retryable: false };
  const isTransient = error.retryable || TRANSIENT_EXITS.includes(error.exit);
  if (!isTransient) return { ...failure, status: 409, facts: { changed: error.changed } };
  const retry = { ...failure, next: ['send the same request again, to any process'], retryable: true };
  // In this API, 503 promises that the request had no effect.
  return error.changed === 'nothing' ? { ...retry, status: 503 } : { ...retry, status: 504, code: 'OUTCOME_UNKNOWN' };
}
