// A process that runs many lanes answers for each of them under `/v1/lanes/LANE/…` (docs/HTTP.md). A lane's address is
// `http://HOST:PORT/lanes/LANE`: a caller appends `/v1/submit` to it, as to the address of any sequencer. So clients,
// other sequencers and feeds need no other code for it.
import type { Body } from '../../core/format/http/bodies.js';
import type { LaneDirectory } from '../../core/host/directory.js';
import { withoutChildText } from '../../core/text/child-text.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { SequencerApi } from '../../core/ports/ports.js';
import { stepLine } from '../../core/errors/step-lines.js';
import { seq } from '../../core/errors/steps.js';
import { HELD_LANE, laneAddress } from '../../core/format/heartbeat/process-lane.js';
import { REPLICATION_HEADER } from '../../core/sequencer-api/peer-feed.js';
import { HttpError, unavailable } from '../../core/routing/envelope.js';
import { RELAY_HEADER } from '../../core/routing/leader-port.js';
import { refuseMoved } from './moved.js';
import { presentProvenance } from './routes/status-body.js';
import type { ApiRequest } from './api-request.js';

const ADDRESS = /^\/lanes\/([^/?]+)\/v1(?=[/?]|$)/;

/** The lanes that a request's token may read. Undefined: all. */
export type ReadableLanes = (request: ApiRequest) => ((lane: string) => boolean) | undefined;

/** `/lanes/LANE/v1/submit` is `/v1/lanes/LANE/submit`. */
export function laneUrl(url: string): string {
  return url.startsWith('/lanes/') ? url.replace(ADDRESS, '/v1/lanes/$1') : url;
}

/** Undefined: the path names no lane. */
export function laneInPath({ params }: ApiRequest): string | undefined {
  const lane = (params as { lane?: string } | null)?.lane;
  return lane === HELD_LANE ? '' : lane;
}

/** The lane of a request whose path names one. Throws 404 for one that does not run here. */
export function laneOf(directory: LaneDirectory) {
  return (request: ApiRequest): SequencerApi => {
    const { lane } = request.params as { lane: string };
    const name = laneInPath(request)!;
    // First, because `seq lane rm` does not wait for a sequencer that is stopping, and its STOPPING invites a retry.
    if (directory.isClosed(lane)) throw laneRemoved(lane);
    if (name === DEFAULT_LANE && directory.servesDefaultLane) return unnamedLane(directory);
    // A default lane that is only held can be read, and takes no items.
    const isHeld = name === DEFAULT_LANE && request.method === 'POST' && !directory.only;
    // A relay tries its next target, instead of waiting for a copy that is arriving or leaving.
    const isInTransit = RELAY_HEADER in request.headers && directory.groups?.servesLocally(name) === false;
    const api = isHeld || isInTransit ? undefined : directory.get(name);
    if (api !== undefined && name !== DEFAULT_LANE && directory.draining?.aborted) refuseMoved(request, api);
    if (api !== undefined) return api;
    // A catch-up must not wait for this store.
    if (!(REPLICATION_HEADER in request.headers) && directory.failedLanes?.().includes(name)) throw laneFailed(name);
    if (!(REPLICATION_HEADER in request.headers) && mayStartLater(directory, name))
      throw unavailable(
        'NO_LEADER',
        `this process cannot serve lane ${lane} yet`,
        'the process is starting, or cannot read the lane registry; /readyz has the reason',
      );
    throw new HttpError({
      status: 404,
      code: 'LANE_NOT_FOUND',
      message: `lane ${lane} does not run here`,
      why: 'the lane is not assigned to this process by --lanes and --group, or has not been started yet',
      next: ['GET /v1/lanes lists the running lanes', stepLine(seq('status', { lane })).text],
      retryable: true,
    });
  };
}

export function laneRemoved(lane: string): HttpError {
  return new HttpError({
    status: 404,
    code: 'LANE_REMOVED',
    message: `lane ${lane} is closed or removed`,
    why: 'a removal has closed the lane, so no sequencer runs it',
    next: [
      stepLine(seq('lane ls')).text,
      `unless it was purged, GET /v1/lanes/${lane}/items?removed=true reads its items at a process that ran it`,
    ],
    retryable: false,
  });
}

/** Behind a load balancer, 404 would say that the lane does not exist. A process without a group keeps that status. */
function mayStartLater(directory: LaneDirectory, lane: string): boolean {
  const { groups } = directory;
  if (lane === DEFAULT_LANE || !groups?.matches(lane)) return false;
  return groups.entries().has(lane) ? groups.servesLocally(lane) : !directory.isListed();
}

function laneFailed(lane: string): HttpError {
  const why = 'the process keeps trying to start the lane, and its log has the cause, such as a damaged store';
  const { failure } = unavailable('STATE_NOT_READY', `lane ${lane} has failed in this process`, why);
  const next = ['send the request to another process', stepLine(seq('status', { lane })).text];
  return new HttpError({ ...failure, next });
}

/** A fleet announces no address for the default lane, because it takes no items there. It still answers reads. */
export function heldAddress(directory: LaneDirectory, id: string, lane: string): string | undefined {
  const url = lane === DEFAULT_LANE ? directory.processUrl?.(id) : undefined;
  return url ? laneAddress(url, HELD_LANE) : undefined;
}

/** The name of the lane that paths without a lane answer for. Undefined if the process has none. */
export function unnamedLaneName(directory: LaneDirectory): string | undefined {
  return directory.only || directory.servesDefaultLane ? directory.status().lane : undefined;
}

/** That lane, while it runs. */
export function findUnnamedLane(directory: LaneDirectory): SequencerApi | undefined {
  return directory.servesDefaultLane ? directory.get(DEFAULT_LANE) : directory.only;
}

/** The running lanes of a process with `--lanes`, including a default lane that it serves. */
export function servedLanes(directory: LaneDirectory): { name: string; api: SequencerApi }[] {
  const api = directory.servesDefaultLane ? directory.get(DEFAULT_LANE) : undefined;
  return api ? [{ name: HELD_LANE, api }, ...directory.list()] : directory.list();
}

/** For the routes without a lane. Throws 404 if the process has no such lane, and 503 while it is not running. */
export function unnamedLane(directory: LaneDirectory): SequencerApi {
  const api = findUnnamedLane(directory);
  if (api !== undefined) return api;
  if (directory.servesDefaultLane)
    throw unavailable(
      'NO_LEADER',
      'this process cannot serve the default lane yet',
      'the process is starting, or is restarting the lane after a failure, whose cause is in its log',
    );
  throw new HttpError({
    status: 404,
    code: 'LANE_NOT_FOUND',
    message: 'this process runs several lanes, and the path does not include one',
    why: "each lane's routes are under /v1/lanes/LANE",
    next: ['GET /v1/lanes', 'POST /v1/lanes/LANE/submit'],
    retryable: false,
  });
}

export function storedRows(directory: LaneDirectory): Body<'Lanes'>['stored'] {
  const heads = directory.stored?.();
  return (
    heads &&
    [...heads].map(([lane, { cluster, height, hash, provenance }]) => ({
      lane,
      cluster,
      height,
      hash,
      provenance: presentProvenance(provenance),
    }))
  );
}

export interface LaneCounts {
  wanted: number;
  running: number;
  leader: number;
  follower: number;
  promoting: number;
  /** Could lead, and nothing but a living leader is in the way; or leads. */
  ready: number;
  /** The first lane that is not ready, and why. */
  why: string;
  inboxItems: number;
  inboxBytes: number;
}

/** `why` includes a child's text only for a lane that `mayRead` allows. */
export function countLanes(directory: LaneDirectory, mayRead: (lane: string) => boolean = () => false): LaneCounts {
  const wanted = directory.wanted() + (directory.servesDefaultLane ? 1 : 0);
  const counts = { wanted, running: 0, leader: 0, follower: 0, promoting: 0, ready: 0 };
  let why = '';
  let inboxItems = 0;
  let inboxBytes = 0;
  for (const { name, api } of servedLanes(directory)) {
    const status = api.status();
    counts.running += 1;
    if (status.role !== 'stopping') counts[status.role] += 1;
    if (status.ready && status.blocked === '') counts.ready += 1;
    else if (why === '') {
      const reason = status.why || status.blocked;
      why = `${name}: ${mayRead(status.lane) ? reason : withoutChildText(reason)}`;
    }
    inboxItems += status.inbox.items;
    inboxBytes += status.inbox.bytes;
  }
  if (counts.running < counts.wanted) why ||= `${counts.wanted - counts.running} lanes are not running yet`;
  if (!directory.isListed()) why = 'this process has not read the list of lanes yet';
  return { ...counts, why, inboxItems, inboxBytes };
}
