// Checks that a lane of the registry may be started: a quorum of its members must hold it for this cluster.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { seq } from '../errors/steps.js';
import { EXIT, SeqError } from '../errors/errors.js';
import { whatLaneShows } from '../change/lanes/lane-nodes.js';
import { memberViews, type FoundLane } from '../nodes/discovery/find-lane.js';

/** Throws when the lane may not be started. `cluster`: the one that the lane should belong to. */
export function requireMade(found: FoundLane, cluster: string): void {
  const shows = whatLaneShows(found, cluster);
  if (shows === 'made') return;
  const { lane } = found;
  const [code, message] = {
    nothing: ['NOT_INITIALISED', "no node has any of the lane's data"] as const,
    begun: ['NOT_INITIALISED', "fewer than a quorum of nodes have the lane's data"] as const,
    removed: ['LANE_REMOVED', 'it was removed'] as const,
    'other-cluster': [
      'LANE_OTHER_CLUSTER',
      `the lane belongs to cluster ${[...new Set(memberViews(found).map((view) => view.cluster))].join(', ')}`,
    ] as const,
    'too-few-answers': ['NO_QUORUM', 'fewer than a quorum of nodes respond'] as const,
  }[shows];
  throw new SeqError({
    code,
    exit: EXIT.precondition,
    message: `${lane === DEFAULT_LANE ? 'the default lane' : `lane ${lane}`} cannot be started: ${message}`,
    why: "a lane can run only if a quorum of this cluster's nodes has its data",
    changed: 'nothing',
    next: [seq('status', { lane: lane || undefined })],
  });
}
