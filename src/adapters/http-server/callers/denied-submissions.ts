// A submission that fails an access check never reaches its lane. Unless it counts in the lane's load, a lane whose
// callers are all locked out looks idle.
import type { FastifyInstance } from 'fastify';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { failureFrom } from '../../../core/routing/envelope.js';
import { laneInPath } from '../lanes.js';
import { routeOf } from '../route-lookup.js';

export function countDeniedSubmissions(app: FastifyInstance, directory: LaneDirectory): void {
  app.addHook('onError', (request, _reply, error, done) => {
    const { status, code } = failureFrom(error);
    if ((status === 401 || status === 403) && routeOf(request)?.id.startsWith('submit')) {
      const lane = laneInPath(request);
      (lane === undefined ? directory.only : directory.get(lane))?.load?.recordFailure(code, 1);
    }
    done();
  });
}
