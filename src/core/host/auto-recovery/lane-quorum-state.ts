// Which lanes have lost their quorum for good, and which nodes did a recovery leave behind? Reads only. A wrong answer
// costs a needless recovery or a delay, never a block: safety rests on the answers of the stores.
import { memberViews, type FoundLane } from '../../nodes/discovery/find-lane.js';
import { haveAllRestarted } from '../../nodes/discovery/membership.js';
import { isRemoved } from '../../fleet/lanes-held.js';
import { clusterIdOf, clusterNamed, continues, generationOf } from '../../format/chain/generation.js';
import { incarnationNamed } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import { isGivenUp, type Roster } from '../../protocol/roster.js';
import type { NodeView } from '../../protocol/types.js';

/**
 * `whole`: a quorum counts, in a generation that may be led. `short`: a quorum answers, but only with a silent node
 * could a quorum count. `unknown`: too few nodes of this cluster answer for a recovery.
 */
export type LaneQuorumState = 'whole' | 'short' | 'lost' | 'unknown';

/** `cluster`: its id. */
export function laneQuorumStateOf(found: FoundLane, cluster: string, roster: Roster): LaneQuorumState {
  const { members, configuration, lane } = found;
  const quorum = quorumOf(members.length);
  const views = memberViews(found);
  const ours = views.filter((view) => isOurs(view, cluster));
  if (isRemoved(found)) return 'unknown';
  if (ours.length < quorum) return hasFormerMembers(found, cluster) ? 'lost' : 'unknown';
  if (isGivenUp(roster, lane, generationOf(found.cluster))) return 'lost';
  const counting = ours.filter(
    (view) =>
      view.admission === 'admitted' &&
      view.cluster === found.cluster &&
      (configuration === null || incarnationNamed(configuration, view.node) === view.incarnation),
  );
  if (counting.length >= quorum) return 'whole';
  return counting.length + members.length - views.length < quorum ? 'lost' : 'short';
}

function isOurs(view: NodeView, cluster: string): boolean {
  return !view.newer && [cluster, ''].includes(clusterIdOf(clusterNamed(view.cluster)));
}

/**
 * Dumps that are older than a resize name members that may never answer again. A quorum of the servers that the stores
 * know does answer, and none of them counts. The plan takes the members from the stores.
 */
function hasFormerMembers(found: FoundLane, cluster: string): boolean {
  const { listed = [] } = found;
  const ours = memberViews({ ...found, members: listed }).filter((view) => isOurs(view, cluster));
  return ours.length >= quorumOf(listed.length) && haveAllRestarted([...ours, ...memberViews(found)]);
}

/** The highest generation that a node of the lane shows. */
export function generationShown(found: FoundLane): number {
  return Math.max(0, ...memberViews(found).map(({ cluster }) => generationOf(cluster)));
}

/** Members that were away during a recovery that lost nothing. After any other, a person looks at what they hold. */
export function membersLeftBehind({ members, cluster, configuration }: FoundLane): FoundLane['members'] {
  const lossless = configuration?.settings.lossless;
  return members.filter(
    ({ reply }) =>
      reply.outcome === 'accepted' &&
      reply.value.cluster !== cluster &&
      continues({ cluster, lossless }, reply.value.cluster),
  );
}
