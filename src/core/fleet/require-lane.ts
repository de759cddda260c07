// Can any sequencer ever answer for the lane of this command? In a cluster with lanes, a wrong or missing `--lane` is
// told at once: waiting for a leader would not help. Whatever is not certain is left to the command.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { SeqError } from '../errors/errors.js';
import { seq } from '../errors/steps.js';
import { formatNewer } from '../format/versions/newer.js';
import type { FoundCluster } from '../nodes/discovery/found-cluster.js';
import { whyNewerEntry } from './entries.js';
import type { Registry } from './registry.js';
import { defaultLaneUse } from './unused-default-lane.js';

/** Throws LANE_NOT_FOUND (66) or LANE_REMOVED (76). */
export async function requireServedLane(
  { identity: { lane }, views, quorum }: FoundCluster,
  readRegistry: () => Promise<Registry | null>,
): Promise<void> {
  const seen = [...views.values()].flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
  if (seen.length < quorum) return;
  const running = seen.flatMap(({ sequencers }) => sequencers).filter(({ role }) => role !== 'stopping');
  if (lane === DEFAULT_LANE) {
    if (defaultLaneUse({ views, quorum }) !== 'held') return;
    throw refusal('LANE_NOT_FOUND', "no lane was given, and this cluster's sequencers serve only named lanes");
  }
  if (running.length > 0) return;
  const registry = await readRegistry();
  if (registry === null) return;
  const { lanes, possible, answers } = registry;
  const state = lanes.get(lane)?.state ?? 'open';
  if (state === 'newer') throw formatNewer(whyNewerEntry(lane));
  if (state !== 'open') throw refusal('LANE_REMOVED', `lane ${lane} is ${state} and does not accept items`);
  const hasLanes = [...answers.values()].some(({ size }) => size > 0);
  if (hasLanes && !possible.has(lane) && seen.every(({ admission }) => admission === 'pristine'))
    throw refusal('LANE_NOT_FOUND', `the cluster has no lane ${lane}`);
}

function refusal(code: 'LANE_NOT_FOUND' | 'LANE_REMOVED', message: string): SeqError {
  return new SeqError({
    code,
    message,
    why: 'items must be submitted to an open lane, selected with --lane',
    changed: 'nothing',
    next: [seq('lane ls')],
  });
}
