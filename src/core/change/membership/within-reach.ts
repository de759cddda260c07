// Checks that a lane stays reachable after a change of its members. A lane is found through the default lane's servers,
// so every quorum of its members must include one of them. Otherwise it could be healthy and still not be found
// (docs/decisions/0015).
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { hasNoMembers, isSameServer, LANES_AT_ONCE, lanesHeld } from '../../fleet/lanes-held.js';
import type { RegistryNodes } from '../../fleet/registry.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { findLane, type FoundLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';

/**
 * `url`: where node `id` is afterwards; null when it is removed. Throws LANE_OUT_OF_REACH. A step back towards the
 * default lane is always allowed. A lane that is a cluster of its own is found by its own list.
 */
export function requireWithinReach(
  lane: FoundLane,
  home: FoundLane,
  { id, url }: { id: string; url: string | null },
): void {
  if (lane.lane === DEFAULT_LANE || home.cluster === '' || clusterIdOf(home.cluster) !== clusterIdOf(lane.cluster))
    return;
  const before = lane.members.map((one) => ({ ...one, isAway: !home.members.some((own) => isSameServer(own, one)) }));
  const after = [
    ...before.filter((one) => one.id !== id),
    ...(url === null ? [] : [{ id, isAway: !home.members.some((own) => own.url === url) }]),
  ];
  const away = (members: typeof after): string[] => members.filter(({ isAway }) => isAway).map((one) => one.id);
  const room = (members: typeof after): number => quorumOf(members.length) - away(members).length;
  if (room(after) > 0 || room(after) >= room(before)) return;
  throw new SeqError({
    code: 'LANE_OUT_OF_REACH',
    message:
      `the lane would have a quorum (${away(after).sort().join(', ')}) ` +
      `on servers that the default lane does not use`,
    why: "commands discover lanes by querying the default lane's servers, so they might no longer find " + 'this lane',
    changed: 'nothing',
    next: [
      advice("first apply this lane's earlier membership change to all lanes, with --lanes '*'"),
      seq('explain', 'LANE_OUT_OF_REACH'),
    ],
  });
}

/** Throws LANES_LEFT, with `next`, while a lane counts the server that the default lane has for node `id`. */
export async function refuseLanesLeft(at: LaneAccess & RegistryNodes, id: string, next: NextStep[]): Promise<void> {
  const server = (await findLane(at, DEFAULT_LANE)).members.find((member) => member.id === id);
  if (server === undefined) return;
  const counting = await mapConcurrently(await lanesHeld(at), LANES_AT_ONCE, async (lane) => {
    const found = await findLane(at, lane);
    return !hasNoMembers(found) && found.members.some((member) => isSameServer(member, server)) ? [lane] : [];
  });
  const left = counting.flat();
  if (left.length === 0) return;
  const lanes = left.length === 1 ? 'lane' : `${left.length} lanes:`;
  throw new SeqError({
    code: 'LANES_LEFT',
    message: `${server.url} is still a node of ${lanes} ${namesText(left)}`,
    why:
      "commands discover lanes by querying the default lane's nodes, so the default lane must be the " +
      'last lane to stop using a server',
    changed: 'nothing',
    next,
  });
}
