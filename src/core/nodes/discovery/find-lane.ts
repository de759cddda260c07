// Finds the members of one lane, and their addresses. Each lane has a configuration of its own (docs/PROTOCOL.md
// section 8). The nodes of the default lane are only the starting point of the search.
import { closingAll } from '../../base/disposable.js';
import { clusterNamed, generationOf, isOfRemovedLane } from '../../format/chain/generation.js';
import { bounded } from '../ask-all.js';
import { whichAddress, isSoughtElsewhere } from './node-address.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import type { Configuration, Member } from '../../protocol/configuration.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import { clusterOf, newestOf, sinceGeneration } from './membership.js';

export type NodeAt = Pick<Member, 'id' | 'url'>;

/** The way to every lane of a cluster. */
export interface LaneAccess {
  /** Where the nodes of the default lane are. */
  nodes: readonly NodeAt[];
  /** Opens one node of a lane; `cluster` '' takes whatever the record names. The caller closes it. */
  openLaneNode(identity: { cluster: string; lane: string }, node: NodeAt): Promise<NodePort>;
  /** False (`--listed-addresses`): a node that does not answer at its listed address is sought only if it was moved. */
  seeksNodes?: boolean;
  /** Of one call. */
  limitMs: number;
  clock: Clock;
}

export interface AskedNode extends NodeAt {
  reply: NodeReply<NodeView>;
}

export interface FoundLane {
  lane: string;
  /** With the generation that counts. '' when no node names one. */
  cluster: string;
  /** Null: no node that answered knows one. Then `members` are the nodes of the default lane. */
  configuration: Configuration | null;
  members: AskedNode[];
  /** The nodes of the default lane, with which the search began. */
  listed?: AskedNode[];
}

/** A member that was just found may know a later configuration. */
const ROUNDS = 4;

/** Takes one round trip where the lane has the nodes of the default lane. Never throws: silence is an answer. */
export async function findLane(access: LaneAccess, lane: string): Promise<FoundLane> {
  const asked = new Map<string, Promise<AskedNode>>();
  const ask = ({ id, url }: NodeAt): Promise<AskedNode> => {
    const key = `${id} ${url}`;
    return asked.getOrInsertComputed(key, () => askNode(access, lane, { id, url }));
  };
  const listed = await Promise.all(access.nodes.map(ask));
  let members = listed;
  let configuration: Configuration | null = null;
  for (let round = 0, known = 0; round < ROUNDS && known < asked.size; round += 1) {
    known = asked.size;
    const all = (await Promise.all(asked.values())).map(withClusterNamed);
    configuration = newestOf(all, '') ?? configuration;
    if (configuration === null) break;
    const cluster = clusterOf(all);
    members = await Promise.all(
      configuration.members.map((member) =>
        whereIs(member, { cluster, listed, seeks: access.seeksNodes !== false }, ask),
      ),
    );
  }
  return { lane, cluster: clusterOf(members), configuration, members, listed };
}

/** Opens the members that were found, under the lane's cluster or another one. The caller closes them. */
export async function openFound(
  access: Pick<LaneAccess, 'openLaneNode'>,
  found: FoundLane,
  cluster = found.cluster,
): Promise<NodePort[] & AsyncDisposable> {
  return closingAll(
    await Promise.all(found.members.map((member) => access.openLaneNode({ cluster, lane: found.lane }, member))),
  );
}

async function askNode(access: LaneAccess, lane: string, node: NodeAt): Promise<AskedNode> {
  const { limitMs, clock } = access;
  let port: NodePort;
  try {
    port = await access.openLaneNode({ cluster: '', lane }, node);
  } catch (error) {
    return { ...node, reply: { outcome: 'unknown', step: 'connect', cause: (error as Error).message } };
  }
  const reply = await bounded(port.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock);
  await port.close();
  return { ...node, reply };
}

/** A retired server has no vote, but it still knows who the members were. */
function withClusterNamed(node: AskedNode): AskedNode {
  const { reply } = node;
  if (reply.outcome !== 'accepted') return node;
  const cluster = clusterNamed(reply.value.cluster);
  return cluster === reply.value.cluster ? node : { ...node, reply: { ...reply, value: { ...reply.value, cluster } } };
}

/** The incarnation decides between the default lane's address and the agreed one (nodes/discovery/node-address.ts). */
async function whereIs(
  member: Member,
  { cluster, listed, seeks }: { cluster: string; listed: readonly AskedNode[]; seeks: boolean },
  ask: (node: NodeAt) => Promise<AskedNode>,
): Promise<AskedNode> {
  const here = listed.find(({ id }) => id === member.id);
  if (here !== undefined && !isSoughtElsewhere(here.reply, member, cluster, seeks)) return here;
  const there = await ask(member);
  if (here === undefined || (there.reply.outcome === 'accepted' && isOfRemovedLane(there.reply.value))) return there;
  return whichAddress(member, cluster, { listed: here.reply, agreed: there.reply }) === 'listed' ? here : there;
}

/** What the members that answered show. */
export function memberViews({ members }: FoundLane): NodeView[] {
  return members.flatMap(({ reply }) => (reply.outcome === 'accepted' ? [reply.value] : []));
}

/** Those whose settings count. */
export function currentViews(found: FoundLane): readonly NodeView[] {
  return sinceGeneration(generationOf(found.cluster), memberViews(found));
}
