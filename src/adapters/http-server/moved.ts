// A process that is being drained tells its callers where each lane has gone (docs/HTTP.md). New requests get 503,
// and a live feed gets a last line with `moved`. A redirect would pass for a success with clients such as `curl -f`.
import { setMaxListeners } from 'node:events';
import type { SequencerApi, SequencerStatus } from '../../core/ports/ports.js';
import { REPLICATION_HEADER } from '../../core/sequencer-api/peer-feed.js';
import { envelope, HttpError, type HttpFailure } from '../../core/routing/envelope.js';
import { HOP_HEADER } from '../../core/routing/leader-port.js';
import { RequestParameters } from './request-parameters.js';
import type { ApiRequest } from './api-request.js';

/** False while the lane is led here, or by nobody that this process knows. */
function hasMoved({ id, role, leader }: SequencerStatus): boolean {
  return role !== 'leader' && role !== 'promoting' && leader !== null && leader.id !== id;
}

/** For a lane that has moved. `path`: below `/v1` of the lane. */
export function movedFailure(
  { id, lane, leader: seen }: Pick<SequencerStatus, 'id' | 'lane' | 'leader'>,
  path: string,
): HttpFailure {
  const leader = seen!;
  const step =
    leader.url === ''
      ? `ask another process: ${leader.id} runs without --http`
      : `send the same request to ${leader.url.replace(/\/+$/, '')}/v1${path}`;
  return {
    status: 503,
    code: 'LANE_MOVED',
    message: `${lane ? `lane ${lane}` : 'the default lane'} has moved to ${leader.id}`,
    why: `${id} is being drained`,
    next: [step],
    retryable: true,
    facts: { leader: leader.id, url: leader.url },
  };
}

/** The request's path below `/v1` of its lane, if a draining process refers it to the new leader. */
export function referredPath(request: ApiRequest): string | undefined {
  const { route } = request;
  return route?.movesWithLane && new RequestParameters(request, route.id).toTarget();
}

/**
 * Throws for a lane that has moved. A sequencer that forwards finds the leader by itself, and one that copies blocks
 * may be that leader.
 */
export function refuseMoved(request: ApiRequest, api: SequencerApi): void {
  const path = referredPath(request);
  if (path === undefined || HOP_HEADER in request.headers || REPLICATION_HEADER in request.headers) return;
  const status = api.status();
  if (hasMoved(status)) throw new HttpError(movedFailure(status, path));
}

/** The last line of a feed that goes on elsewhere at `from`. It is an error, too, for readers that know only those. */
export function movedLine(failure: HttpFailure, from: number): string {
  const { leader = '', url = '' } = failure.facts ?? {};
  return `${JSON.stringify(envelope(failure, { leader, url, from }))}\n`;
}

/** Calls `moved` when the process drains and the lane has another leader. Returns a function that stops it. */
export function onMoved(
  api: SequencerApi,
  draining: AbortSignal,
  moved: (status: SequencerStatus) => void,
): () => void {
  let stop = (): void => draining.removeEventListener('abort', watch);
  const check = (status: SequencerStatus): void => {
    if (hasMoved(status)) moved(status);
  };
  const watch = (): void => {
    stop = api.onLeadership(check);
    check(api.status());
  };
  // Every open feed listens.
  setMaxListeners(0, draining);
  if (draining.aborted) watch();
  else draining.addEventListener('abort', watch, { once: true });
  return () => stop();
}
