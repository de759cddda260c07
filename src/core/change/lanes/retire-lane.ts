// Retires a lane on its members for good (`seq lane rm`). First a quorum of them is retired, and only then are their
// keys deleted. Deleting also removes the configuration, which a second run needs for as long as the lane could still
// be led.
import type { GivenStep } from '../../errors/steps.js';
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { HASH_PREFIX_CHARACTERS, type FinalBlock } from '../../fleet/entries.js';
import { clusterNamed, clusterIdOf, isRetired, REMOVED } from '../../format/chain/generation.js';
import { memberOf } from '../../protocol/configuration.js';
import { describeReply } from '../../protocol/describe.js';
import type { NodeCall } from '../../protocol/types.js';
import {
  findLane,
  memberViews,
  type AskedNode,
  type FoundLane,
  type LaneAccess,
} from '../../nodes/discovery/find-lane.js';
import { readLastItem } from './last-item.js';

type Options = LaneAccess & { cluster: string; command: GivenStep };

export interface RetiredLane {
  /** What is left on the nodes. */
  warnings: string[];
  finalBlock: FinalBlock | undefined;
}

/** Throws PARTIAL unless q members gave the lane up: it could be led again. */
export async function retireLane(options: Options, lane: string, { wasRemoved = false } = {}): Promise<RetiredLane> {
  const found = await findLane(options, lane);
  const { members } = found;
  // A retired node refuses reads.
  const head = await describeHead(options, found);
  const whyNot = await Promise.all(members.map((member) => retire(options, found, member)));
  const retired = members.filter((_, at) => whyNot[at] === undefined).map(({ id }) => id);
  if (retired.length < quorumOf(members.length)) {
    const failed = members.flatMap(({ id }, at) => (whyNot[at] === undefined ? [] : [`${id}: ${whyNot[at]}`]));
    throw new SeqError({
      code: 'PARTIAL',
      message: `lane ${lane} was removed from only ${retired.length} of ${members.length} nodes (${failed.join('; ')})`,
      why: 'a lane must be removed from a quorum of its nodes',
      changed: 'some',
      changedNodes: retired,
      next: [options.command],
      retryable: true,
    });
  }
  const frozen = finalBlockOf(found, await findLane(options, lane));
  const finalBlock = head?.hashPrefix === frozen?.hashPrefix ? head : frozen;
  const left = await Promise.all(
    members.map(async (member, at) => {
      const why = whyNot[at] ?? (await callOn(options, lane, member, { script: 'forget_lane' }));
      return why === undefined ? [] : [`${member.id} still has data of the removed lanes: ${why}`];
    }),
  );
  const unseen =
    `no node had any data of lane ${lane}; if the lane uses other Redis servers, it was not removed ` +
    'from those servers';
  return { warnings: [...left.flat(), ...(found.cluster === '' && !wasRemoved ? [unseen] : [])], finalBlock };
}

/**
 * Every committed block is on a member of any quorum, and a retired member accepts no new block. So the highest head
 * of a retired quorum is final, if those members were admitted before and a concurrent removal has not emptied them.
 */
export function finalBlockOf(before: FoundLane, after: FoundLane): FinalBlock | undefined {
  const admitted = memberViews(before).filter(
    (view) => view.admission === 'admitted' && view.cluster === before.cluster,
  );
  const frozen = memberViews(after).filter(
    (view) =>
      isRetired(view) &&
      view.headHash !== '' &&
      admitted.some(({ node, incarnation }) => node === view.node && incarnation === view.incarnation),
  );
  const [highest] = frozen.sort((a, b) => b.head - a.head || b.headEpoch - a.headEpoch);
  if (highest === undefined || frozen.length < quorumOf(before.members.length)) return undefined;
  return { height: highest.head, hashPrefix: highest.headHash.slice(0, HASH_PREFIX_CHARACTERS) };
}

/** The highest block with the last item up to it. Undefined if no member that has this block can tell. */
async function describeHead(options: Options, found: FoundLane): Promise<FinalBlock | undefined> {
  const { cluster, lane, members } = found;
  const [highest] = memberViews(found)
    .filter((view) => view.admission === 'admitted' && view.cluster === cluster)
    .sort((a, b) => b.head - a.head || b.headEpoch - a.headEpoch);
  if (highest === undefined) return undefined;
  for (const member of members) {
    if (member.reply.outcome !== 'accepted' || member.reply.value.headHash !== highest.headHash) continue;
    const port = await options.openLaneNode({ cluster, lane }, member);
    const lastItem = await readLastItem(port, highest, options.limitMs).finally(() => port.close());
    if (lastItem !== undefined)
      return { height: highest.head, hashPrefix: highest.headHash.slice(0, HASH_PREFIX_CHARACTERS), lastItem };
  }
  return undefined;
}

/** Why this member may still vote in the lane. Undefined when it cannot. */
async function retire(
  options: Options,
  { lane, configuration }: FoundLane,
  member: AskedNode,
): Promise<string | undefined> {
  const { id, url, reply } = member;
  if (reply.outcome !== 'accepted') return describeReply(reply);
  const view = reply.value;
  const agreed = memberOf(configuration, id)?.url ?? url;
  // An empty server at another address is not the one that has the vote.
  if (view.cluster === '')
    return agreed === url ? undefined : `${url} is empty, and the lane expects ${id} at ${agreed}`;
  const own = clusterNamed(view.cluster);
  if (clusterIdOf(own) !== clusterIdOf(options.cluster)) return `the node belongs to cluster ${own}`;
  if (isRetired(view)) return undefined;
  const expect = view.pending || view.incarnation;
  return callOn(options, lane, member, { script: 'retire_node', expect, movedTo: REMOVED });
}

/** A script takes calls of the generation that the record names. Returns why the call was not accepted, if so. */
async function callOn(options: Options, lane: string, member: AskedNode, call: NodeCall): Promise<string | undefined> {
  const named = member.reply.outcome === 'accepted' ? clusterNamed(member.reply.value.cluster) : '';
  const port = await options.openLaneNode({ cluster: named || options.cluster, lane }, member);
  const reply = await port.call(call, options.limitMs);
  await port.close();
  if (reply.outcome === 'accepted') return undefined;
  // A concurrent removal of the same lane may have retired the node first.
  const actual = reply.outcome === 'refused' && reply.reason === 'WRONG_CLUSTER' ? (reply.detail.actual ?? '') : '';
  return isRetired({ cluster: actual }) && clusterNamed(actual) === named ? undefined : describeReply(reply);
}
