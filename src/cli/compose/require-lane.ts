// Can any sequencer ever answer for the lane of this command? In a cluster with lanes, a wrong or missing `--lane` is
// told at once: waiting for a leader would not help. Whatever is not certain is left to the command.
import { seq } from '../../core/base/steps.js';
import { whyNewerEntry } from '../../core/fleet/entries.js';
import { formatNewer } from '../../core/format/newer.js';
import { SeqError } from '../../core/base/errors.js';
import { runsManyLanes } from '../../core/format/presence.js';
import { readRegistry, type Registry } from '../../core/fleet/registry.js';
import { newest } from '../../core/protocol/configuration.js';
import type { Surroundings } from '../cluster/settings.js';
import { openCluster, type Cluster } from './open-cluster.js';

/** Throws LANE_NOT_FOUND (66) or LANE_REMOVED (76). */
export async function requireLane(
  { identity: { lane }, views, quorum }: Cluster,
  ofDefaultLane: () => Promise<Surroundings>,
): Promise<void> {
  const seen = [...views.values()].flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
  if (seen.length < quorum) return;
  const running = seen.flatMap(({ sequencers }) => sequencers).filter(({ role }) => role !== 'stopping');
  if (lane === '') {
    // A sequencer that ran the default lane for its own sake has noted its producer, and may come back.
    const wasServed = (newest(...seen.map(({ config }) => config))?.settings.producer ?? '') !== '';
    if (wasServed || running.length === 0 || !running.every(runsManyLanes)) return;
    throw refusal('LANE_NOT_FOUND', 'no lane is named, and the sequencers of this cluster serve lanes only');
  }
  if (running.length > 0) return;
  const registry = await registryOf(await ofDefaultLane()).catch(() => null);
  if (registry === null) return;
  const { lanes, possible } = registry;
  const state = lanes.get(lane)?.state ?? 'open';
  if (state === 'newer') throw formatNewer(whyNewerEntry(lane));
  if (state !== 'open') throw refusal('LANE_REMOVED', `lane ${lane} is ${state}: it takes no items`);
  if (lanes.size > 0 && !possible.has(lane) && seen.every(({ admission }) => admission === 'pristine'))
    throw refusal('LANE_NOT_FOUND', `the cluster has no lane ${lane}`);
}

async function registryOf(around: Surroundings): Promise<Registry> {
  const { nodes, clock, nodeTimeoutMs, close } = await openCluster(around);
  return readRegistry({ nodes, clock, limitMs: nodeTimeoutMs }).finally(close);
}

function refusal(code: 'LANE_NOT_FOUND' | 'LANE_REMOVED', message: string): SeqError {
  return new SeqError({
    code,
    message,
    why: 'items belong to one open lane, which --lane names',
    changed: 'nothing',
    next: [seq('lane ls')],
  });
}
