// Finds frozen lanes for the hint of `seq resume`, which operators may expect to end a freeze. A hint must not delay
// or fail that command, so this reads a single node, for a limited time.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { laneAccess } from '../../fleet/lane-access.js';
import { LANES_AT_ONCE, lanesHeld, MOST_KEYS_JUDGED } from '../../fleet/lanes-held.js';
import type { OpenCluster } from '../../nodes/discovery/found-cluster.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import type { Freeze } from '../../protocol/freeze.js';

const SEARCH_MS = 2000;

export interface FrozenLane {
  lane: string;
  freeze: Freeze;
}

/** The cluster's own lane and, if that is the default lane, all other lanes on its servers. */
export async function findFrozenLanes(cluster: OpenCluster): Promise<FrozenLane[]> {
  const { identity, configuration, views, clock } = cluster;
  const own = configuration?.settings.freeze;
  const frozen = own ? [{ lane: identity.lane, freeze: own }] : [];
  const node = cluster.nodes.find(({ id }) => {
    const reply = views.get(id);
    return reply?.outcome === 'accepted' && reply.value.admission === 'admitted';
  });
  if (identity.lane !== DEFAULT_LANE || node === undefined) return frozen;
  const endAt = clock.now() + SEARCH_MS;
  const access = await laneAccess(cluster);
  const names = await lanesHeld({ ...access, nodes: [node] }, MOST_KEYS_JUDGED).catch(() => []);
  const others = await mapConcurrently(names, LANES_AT_ONCE, async (lane) => {
    if (clock.now() > endAt) return [];
    const port = await access.openLaneNode({ cluster: '', lane }, node);
    const reply = await port.call({ script: 'inspect', brief: true }, access.limitMs);
    await port.close();
    const freeze = reply.outcome === 'accepted' ? parseConfiguration(reply.value.config)?.settings.freeze : undefined;
    return freeze ? [{ lane, freeze }] : [];
  });
  return [...frozen, ...others.flat()];
}
