// Refuses query parameters that look as if they selected a lane, a cluster or a key. The routes of a lane ignore
// unknown parameters, so such a request would succeed in another lane, without its guard, or without de-duplication.
import type { FastifyInstance } from 'fastify';
import type { RouteId } from '../../core/format/http/routes.js';
import type { LaneDirectory } from '../../core/host/directory.js';
import { malformed } from '../../core/routing/envelope.js';
import { laneInPath, unnamedLaneName } from './lanes.js';

interface MisplacedParameter {
  name: RegExp;
  /** Absent: every route of a lane. */
  routes?: readonly RouteId[];
  risk: string;
  next: string;
}

const MISPLACED: readonly MisplacedParameter[] = [
  {
    name: /^lanes?$/i,
    risk: 'only the path selects a lane, so the request could reach another lane',
    next: 'remove the parameter; at a process with --lanes, begin the path with /v1/lanes/LANE',
  },
  {
    name: /^cluster$/i,
    risk: 'a sequencer of another cluster would serve the request',
    next: 'send ?chain=ID.GENERATION/LANE instead',
  },
  {
    name: /^(idempotency[-_]?)?key$/i,
    routes: ['submit', 'submitAfter'],
    risk: 'the item would have no key, so a retry would add it twice',
    next: 'send the key in the header Idempotency-Key',
  },
];

/** A `lane` that names the lane of the path does no harm. The hook runs after the access checks. */
export function rejectMisplacedParameters(app: FastifyInstance, directory: LaneDirectory): void {
  app.addHook('onRequest', (request, _reply, done) => {
    for (const [given, value] of Object.entries(request.query as object)) {
      if (given === 'lane' && value === (laneInPath(request) ?? unnamedLaneName(directory))) continue;
      const found = MISPLACED.find(({ name }) => name.test(given));
      const route = found && request.route;
      if (found && route?.ofLane && (found.routes?.includes(route.id) ?? true))
        return done(malformed(`the parameter "${given}" is not supported here`, found.risk, [found.next]));
    }
    done();
  });
}
