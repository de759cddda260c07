// `PUT` and `DELETE /v1/lanes/LANE`. The process that gets the request makes the change on the nodes itself. Nothing is
// forwarded, so the sequencers' own token never needs the scope `lanes`.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import { isLaneName } from '../../../core/text/lane-name.js';
import { continues } from '../../../core/format/chain/generation.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import { LANE_PREFIX } from '../../../core/format/http/routes.js';
import type { LaneActor, LaneAdmin, LaneCatalog, LaneDirectory } from '../../../core/host/directory.js';
import { failureFrom, HttpError, malformed, unavailable, type HttpFailure } from '../../../core/routing/envelope.js';
import { laneInPath, laneRemoved } from '../lanes.js';
import type { BodyReader } from '../limits/body.js';
import { RequestParameters } from '../request-parameters.js';
import type { TokenAccess } from '../auth/token-access.js';
import { QUERY_BODY_LIMITS } from './query-routes.js';

/** A change continues after its caller has left, so the limit on connections does not bound these. */
const MAX_CONCURRENT_CHANGES = 256;
const TRANSIENT_EXITS: readonly number[] = [EXIT.noQuorum, EXIT.tryAgain, EXIT.partial, EXIT.outcomeUnknown];

export function laneAdminRoutes(
  app: FastifyInstance,
  directory: LaneDirectory,
  access: TokenAccess,
  bodies: BodyReader,
): void {
  let running = 0;

  async function change<Result>(
    request: FastifyRequest,
    parameters: RequestParameters<'addLane' | 'removeLane'>,
    apply: (admin: LaneAdmin, actor: LaneActor) => Promise<Result>,
  ): Promise<Result> {
    const { method, ip } = request;
    // A server without tokens has no access check before this one.
    const by = `token in line ${access.lanesLineOf(request)} from ${ip} via ${directory.status().id}`;
    parameters.rejectUnknown('a misspelt "cluster" would skip its check, and a misspelt "purge" would keep the data');
    await bodies.hold(request.raw, { lane: '', limits: QUERY_BODY_LIMITS }, async (body) => rejectContent(body));
    requireCluster(directory, parameters.get('cluster'));
    const admin = requireAdmin(directory);
    if (running >= MAX_CONCURRENT_CHANGES)
      throw unavailable('BUSY', 'too many lanes are being changed', `${running} changes are in progress here`);
    const purge = parameters.get('purge') ? '?purge=true' : '';
    const command = `${method} /v1/lanes/${parameters.get('lane')}${purge}`;
    running += 1;
    try {
      return await apply(admin, { by, host: ip, command });
    } catch (error) {
      throw error instanceof SeqError ? new HttpError(toHttpFailure(error)) : error;
    } finally {
      running -= 1;
    }
  }

  app.put(LANE_PREFIX, async (request, reply) => {
    const parameters = new RequestParameters(request, 'addLane');
    const lane = parameters.get('lane');
    const { created, warnings } = await change(request, parameters, (admin, actor) => admin.add(lane, actor));
    return reply.code(created ? 201 : 200).send(presentBody('AddedLane', { lane, created, warnings }));
  });
  app.delete(LANE_PREFIX, async (request) => {
    const parameters = new RequestParameters(request, 'removeLane');
    const lane = parameters.get('lane');
    const purge = parameters.get('purge') ?? false;
    const { changed, pendingStores, warnings } = await change(request, parameters, (admin, actor) =>
      admin.remove(lane, actor, { purge }),
    );
    return presentBody('RemovedLane', { lane, changed, pendingStores, warnings });
  });
  if (directory.admin?.catalog) rejectUnregisteredLanes(app, directory, directory.admin.catalog);
  if (directory.only === undefined) awaitNewLanes(app, directory);
}

/** Some clients cannot send a PUT without a body, so an empty JSON value is accepted. */
function rejectContent(body: Buffer): void {
  if (['', '{}', 'null', '""'].includes(body.toString().trim())) return;
  throw malformed('this route takes no body', 'options or items in the body would be ignored', [
    'send options in the query, as in DELETE /v1/lanes/LANE?purge=true',
    'send items with POST /v1/lanes/LANE/submit',
  ]);
}

/** The usual 404 leaves open whether another process runs the lane. This hook runs after the access checks. */
function rejectUnregisteredLanes(app: FastifyInstance, directory: LaneDirectory, catalog: LaneCatalog): void {
  app.addHook('onRequest', (request, _reply, done) => {
    if (request.route?.id !== 'getStatus' || !new RequestParameters(request, 'getStatus').get('registry'))
      return done();
    const lane = laneInPath(request) ?? '';
    if (!isLaneName(lane) || directory.entries?.()?.has(lane) || directory.isClosed(lane)) return done();
    catalog.lookUp(lane).then(
      (state) =>
        done(state === 'absent' ? laneUnregistered(lane) : state === 'removed' ? laneRemoved(lane) : undefined),
      (error: Error) => done(error instanceof SeqError ? undefined : error),
    );
  });
}

function laneUnregistered(lane: string): HttpError {
  return new HttpError({
    status: 404,
    code: 'LANE_NOT_FOUND',
    message: `lane ${lane} does not exist`,
    why: 'the lane registry has no such lane',
    next: ['GET /v1/lanes?scope=cluster lists the lanes', `if the lane is new, PUT /v1/lanes/${lane} creates it`],
    retryable: false,
    facts: { exists: false },
  });
}

/** A lane that another process has just added may not run here yet. This hook runs after the access checks. */
function awaitNewLanes(app: FastifyInstance, directory: LaneDirectory): void {
  app.addHook('onRequest', (request, reply, done) => {
    const lane = laneInPath(request);
    if (!lane || !request.route?.ofLane || directory.isClosed(lane)) return done();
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

/** The generation counts, because a drill has production's cluster id. A client may have it from any of the lanes. */
export function requireCluster(directory: LaneDirectory, expected: string | undefined): void {
  const { id, cluster } = directory.status();
  if (expected === undefined || expected === cluster) return;
  const lanes = [directory.get(DEFAULT_LANE), ...directory.list().map(({ api }) => api)];
  if (lanes.some((api) => api && continues(api.status(), expected))) return;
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
  // In this API, 503 promises that the request had no effect. For a lane in use, 504 is the released answer.
  const hadNoEffect = error.changed === 'nothing' && error.code !== 'LANE_IN_USE';
  return hadNoEffect ? { ...retry, status: 503 } : { ...retry, status: 504, code: 'OUTCOME_UNKNOWN' };
}
