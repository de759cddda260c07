// Gives the nodes the list of lanes back after a recovery of every lane. Recovered nodes have new memories, so none of
// them remembers the list (docs/PROTOCOL.md section 2).
import { quorumOf } from '../../config.js';
import type { LaneEntry } from '../entries.js';
import { adoptRegistry } from '../keep-registry.js';
import { inTurns, whatLaneShows } from '../lane-nodes.js';
import { surveyRegistry, type RegistryNodes } from '../registry.js';
import { findLane, type LaneAccess } from './find-lane.js';
import { LANES_AT_ONCE } from './lanes-held.js';

/**
 * What the nodes still list counts again. Lanes of `names` that stand on the nodes for `cluster` and have lost their
 * entry are listed as open. A list that a quorum remembers is left alone.
 */
export async function relistLanes(
  at: LaneAccess & RegistryNodes,
  { names, cluster, by, writer }: { names: readonly string[]; cluster: string; by: string; writer: string },
): Promise<void> {
  const registry = await surveyRegistry(at);
  const answers = [...registry.answers.values()];
  if (answers.filter(({ remembers }) => remembers).length >= quorumOf(registry.members)) return;
  const unlisted = names.filter((name) => !answers.some(({ lanes }) => lanes.has(name)));
  const entries = await inTurns(unlisted, LANES_AT_ONCE, async (name): Promise<LaneEntry[]> => {
    if (whatLaneShows(await findLane(at, name), cluster) !== 'made') return [];
    return [{ name, version: 1, state: 'open', writer, by, atMs: Math.floor(at.clock.wall()) }];
  });
  await adoptRegistry(at, entries.flat());
}
