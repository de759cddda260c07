// Finds the lanes on a set of servers, and those that still have a given server as a member. Lanes are found through
// the nodes of the default lane. If it moved away from a lane, nobody would find that lane, and its name could be given
// to a second chain. So the default lane leaves a server last (docs/decisions/0015).
import { advice, seq } from '../errors/steps.js';
import { quorumOf } from '../timings/config.js';
import { EXIT, SeqError } from '../errors/errors.js';
import type { LanesScanned } from '../ports/ports.js';
import { clusterIdOf, isOfRemovedLane, isRetired } from '../format/chain/generation.js';
import { describeReply } from '../protocol/describe.js';
import { serverOf, type NodeReply, type NodeView } from '../protocol/types.js';
import { entriesOf, judgeLanes, mergeLanes, type Lanes } from './entries.js';
import { mapConcurrently } from '../base/concurrency.js';
import type { RegistryNodes } from './registry.js';
import {
  findLane,
  memberViews,
  type AskedNode,
  type FoundLane,
  type LaneAccess,
  type NodeAt,
} from '../nodes/discovery/find-lane.js';

export const LANES_AT_ONCE = 32;
/** A command that only judges scans this many keys of a server for lanes. The server may be full of other data. */
export const MOST_KEYS_JUDGED = 100_000;
export const SCAN_INCOMPLETE =
  `lane scan incomplete; the servers hold more than ${MOST_KEYS_JUDGED} keys, so lanes created ` +
  'with seq cluster init --lane may be missing from this result; check each such lane with --lane ' +
  'NAME';

/**
 * The lanes that are listed, and those that only have keys (`cluster init --lane`, a list that was lost), by name.
 * Removed lanes are left out. Throws LANES_UNKNOWN unless q nodes answer.
 */
export async function lanesHeld(at: RegistryNodes, mostKeys?: number): Promise<string[]> {
  return namesIn(await scanNodes(at, mostKeys));
}

function namesIn({ names, lists }: { names: string[]; lists: Lanes[] }): string[] {
  const listed = [...mergeLanes(lists).values()].flatMap(({ name, state }) => (state === 'removed' ? [] : name));
  return [...new Set([...names, ...listed])].sort();
}

/**
 * The lanes that have keys, and each node's registry as it stands: after a power cut none of them counts. Throws
 * LANES_UNKNOWN unless q nodes answer.
 */
export async function scanNodes(
  at: RegistryNodes,
  mostKeys?: number,
): Promise<{ names: string[]; lists: Lanes[]; isPartial: boolean }> {
  const { nodes, limitMs } = at;
  const replies = await Promise.all(nodes.map(async (node) => node.scanLanes?.(limitMs, mostKeys)));
  const told = replies.flatMap((reply) => (reply?.outcome === 'accepted' ? [reply.value] : []));
  if (told.length < quorumOf(nodes.length)) {
    const silent = replies.flatMap((reply, i) =>
      reply && reply.outcome !== 'accepted' ? [`${nodes[i]!.id}: ${describeReply(reply)}`] : [],
    );
    const denied = replies.some((reply) => reply?.outcome === 'refused' && reply.reason === 'NOPERM');
    throw new SeqError({
      code: 'LANES_UNKNOWN',
      exit: denied ? EXIT.denied : EXIT.noQuorum,
      message: `only ${told.length} of ${nodes.length} nodes returned their list of lanes: ${silent.join('; ')}`,
      why: 'each lane has its own membership, so a lane that is not found would be skipped',
      changed: 'nothing',
      next: denied
        ? [advice('grant the Redis user the ACL permission +scan'), seq('doctor', { acl: true })]
        : [seq('status')],
      retryable: !denied,
    });
  }
  const lists = told.map((one) => entriesOf(one.listed));
  // A single node's reply must not hide a lane that has keys.
  const agreed = judgeLanes(lists, nodes.length).lanes;
  const names = told.flatMap((one) => one.names).filter((name) => agreed.get(name)?.state !== 'removed');
  return { names, lists, isPartial: isScanPartial(replies, nodes.length) };
}

/**
 * A lane is on a quorum of the nodes. So it may have been missed only if a quorum of them was not scanned to the end.
 */
export function isScanPartial(replies: readonly (NodeReply<LanesScanned> | undefined)[], nodes: number): boolean {
  const scans = replies.flatMap((reply) => (reply?.outcome === 'accepted' ? [reply.value] : []));
  const complete = scans.filter(({ isPartial }) => !isPartial).length;
  return complete < scans.length && nodes - complete >= quorumOf(nodes);
}

/**
 * `names`: the lanes that are in no list that counts. A user that may not scan sees none. `separate`: those that
 * `cluster init --lane` has made. The others are in the list of a node that is not admitted, as after a power cut.
 */
export async function unlistedLanes(
  at: LaneAccess & RegistryNodes,
  isListed: (lane: string) => boolean,
  isLeftOut: (found: FoundLane) => boolean = () => false,
): Promise<{ names: string[]; separate: string[]; isPartial: boolean }> {
  const scan = await scanNodes(at, MOST_KEYS_JUDGED).catch((error: unknown) => {
    if (!(error instanceof SeqError)) throw error;
    return { names: [], lists: [], isPartial: false };
  });
  const others = namesIn(scan).filter((lane) => !isListed(lane));
  const found = await mapConcurrently(others, LANES_AT_ONCE, (lane) => findLane(at, lane));
  // Nodes that have lost a lane know it only by the sequencers that came with its chain, which may have ended.
  const isThere = (view: NodeView): boolean =>
    view.sequencers.length > 0 || (view.cluster === '' ? (view.absent ?? []).length > 0 : !isRetired(view));
  const names = found.flatMap((one) =>
    !isRemoved(one) && !isLeftOut(one) && memberViews(one).some(isThere) ? one.lane : [],
  );
  const remembered = mergeLanes(scan.lists);
  const separate = names.filter((lane) => remembered.get(lane)?.state !== 'open');
  return { names, separate, isPartial: scan.isPartial };
}

/** `lane add` has made it in this cluster, and has not listed it: nobody has run it, and the same command goes on. */
export function isHalfAdded(found: FoundLane, cluster: string): boolean {
  const isUnused = ({ head, sequencers, absent = [] }: NodeView): boolean =>
    head + sequencers.length + absent.length === 0;
  const views = memberViews(found);
  return (
    views.every(isUnused) &&
    views.some((view) => view.cluster !== '' && clusterIdOf(view.cluster) === clusterIdOf(cluster))
  );
}

/** A quorum of its nodes has given it up. */
export function isRemoved(found: FoundLane): boolean {
  const views = memberViews(found);
  return views.filter(isOfRemovedLane).length >= quorumOf(found.members.length);
}

/** It was removed, or every node says that it has no record of it: it has no members to change. */
export function hasNoMembers(found: FoundLane): boolean {
  return isRemoved(found) || (found.cluster === '' && memberViews(found).length === found.members.length);
}

/** `cluster init --lane` may have given the same servers other ids. In such a lane an id means another server. */
export function hasOtherIds({ members }: FoundLane, home: readonly NodeAt[]): boolean {
  return members.some(({ id, url }) => home.some((node) => node.url === url && node.id !== id));
}

export function isSameServer(one: AskedNode, other: AskedNode): boolean {
  const [a, b] = [one, other].map(({ reply }) => (reply.outcome === 'accepted' ? serverOf(reply.value.runId) : ''));
  return one.url === other.url || (a !== '' && a === b);
}
