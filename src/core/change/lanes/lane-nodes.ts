// Reads what the nodes hold of one lane. The same servers hold many lanes; each lane has its own record there.
import { quorumOf } from '../../timings/config.js';
import { clusterNamed, clusterIdOf, isOfRemovedLane, isRetired } from '../../format/chain/generation.js';
import { refuseNewerNodes } from '../../format/versions/newer.js';
import type { NodePort } from '../../ports/ports.js';
import { memberViews, type FoundLane } from '../../nodes/discovery/find-lane.js';

/** Opens a lane on the nodes of the cluster. All lanes share the connections; the code that opened them closes them. */
export type OpenLane = (lane: string) => NodePort[];

/** `made`: q nodes are admitted. `begun`: there is something, but no q. */
export type LaneShows = 'nothing' | 'begun' | 'made' | 'removed' | 'other-cluster' | 'too-few-answers';

/** `cluster`: the one that the lane should belong to, in whatever generation. Throws FORMAT_NEWER. */
export function whatLaneShows(found: FoundLane, cluster: string): LaneShows {
  const views = memberViews(found);
  const quorum = quorumOf(found.members.length);
  refuseNewerNodes(views, found.members.length);
  const removed = views.filter(isOfRemovedLane);
  const others = views.filter((view) => !removed.includes(view));
  const strange = others.some(
    (view) => view.cluster !== '' && clusterIdOf(clusterNamed(view.cluster)) !== clusterIdOf(cluster),
  );
  if (strange) return 'other-cluster';
  const remembered = others.filter((view) => view.cluster !== '' && view.pending === '' && !isRetired(view));
  // One node alone does not prove that a lane was removed: a quorum must show it.
  if (remembered.length >= quorum) return 'made';
  if (removed.length > 0) return 'removed';
  if (views.length < quorum) return 'too-few-answers';
  return views.every((view) => view.admission === 'pristine') ? 'nothing' : 'begun';
}
