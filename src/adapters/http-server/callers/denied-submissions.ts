// A submission that fails an access check never reaches its lane. Unless it counts in the lane's load, a lane whose
// callers are all locked out looks idle.
import type { FastifyInstance } from 'fastify';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { failureFrom, type HttpFailure } from '../../../core/routing/envelope.js';
import { HOP_HEADER, RELAY_HEADER } from '../../../core/routing/leader-port.js';
import { findUnnamedLane, laneInPath } from '../lanes.js';
import type { ApiRequest } from '../api-request.js';

export function isDenial({ status }: HttpFailure): boolean {
  return status === 401 || status === 403;
}

export function countDeniedSubmissions(app: FastifyInstance, directory: LaneDirectory): void {
  app.addHook('onError', (request, _reply, error, done) => {
    countDenial(request, failureFrom(error), directory);
    done();
  });
}

/** Ignores any failure that is not the denial of a submission. */
export function countDenial(request: ApiRequest, failure: HttpFailure, directory: LaneDirectory): void {
  // No caller sees this answer to another sequencer, which answers FORWARD_DENIED and reports that itself.
  const isFromSequencer = HOP_HEADER in request.headers || RELAY_HEADER in request.headers;
  if (!isDenial(failure) || isFromSequencer || !request.route?.id.startsWith('submit')) return;
  const lane = laneInPath(request);
  (lane === undefined ? findUnnamedLane(directory) : directory.get(lane))?.load?.recordFailure(failure.code, 1);
}
