// Decides which of two servers is the node, when a node list and the configuration give different addresses
// (docs/PROTOCOL.md section 8). The server that holds the node's admitted incarnation wins. If neither shows it, the
// address that a leader gave the node is used, or else the listed one. Pure.
import { familyOf } from '../../format/chain/generation.js';
import type { Member } from '../../protocol/configuration.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';

/** How well a server matches this node. A higher value is better. */
type Fitness = 0 | 1 | 2 | 3 | 4;

export type WhichAddress = 'listed' | 'agreed';

type Shown = NodeReply<Pick<NodeView, 'admission' | 'cluster' | 'node' | 'incarnation' | 'pending' | 'runId'>> | null;

/** `cluster`: of the configuration. */
export function whichAddress(member: Member, cluster: string, shown: Record<WhichAddress, Shown>): WhichAddress {
  const given = member.since !== undefined;
  const listed = fitness(shown.listed, member, cluster, !given);
  const agreed = fitness(shown.agreed, member, cluster, given);
  if (agreed !== listed) return agreed > listed ? 'agreed' : 'listed';
  return given && listed < 3 ? 'agreed' : 'listed';
}

/** The node itself, with the incarnation that counts. */
export function showsIncarnation(shown: Shown, member: Member, cluster: string): boolean {
  return fitness(shown, member, cluster, true) === 4;
}

/**
 * Names may be swapped: the address of one node leads to the server of another. Returns the index of the answer that
 * shows this member's intact data although it was asked as another node, or −1.
 */
export function shownAsOther(
  member: Member,
  cluster: string,
  answers: readonly (NodeReply<NodeView> | null)[],
): number {
  return answers.findIndex((answer) => {
    if (answer?.outcome !== 'accepted' || answer.value.admission !== 'foreign') return false;
    const { node, incarnation, runId, admittedRunId } = answer.value;
    const bears = answer.value.cluster === cluster && node === member.id && incarnation === member.incarnation;
    // A copy bears the same record on another server.
    return bears && runId === admittedRunId;
  });
}

function fitness(shown: Shown, member: Member, cluster: string, hasTheSay: boolean): Fitness {
  if (shown?.outcome !== 'accepted') return 0;
  const { admission, incarnation, pending, node, runId } = shown.value;
  // An empty server proves nothing about who it is: it may be anybody's.
  if (admission === 'pristine' || (admission === 'wiped' && shown.value.cluster === '')) return hasTheSay ? 1 : 0;
  const named = shown.value.cluster;
  const ours = admission !== 'foreign' && node === member.id && familyOf(named) === familyOf(cluster);
  // A replica has no data of its own.
  if (!ours || runId === '') return 0;
  const bears = member.incarnation !== '' && (incarnation === member.incarnation || pending === member.incarnation);
  if (bears) return admission === 'admitted' ? 4 : 3;
  // Another incarnation: its server was replaced, if a leader has given the node another address.
  return hasTheSay || member.since === undefined ? 2 : 0;
}

/**
 * Is a member looked for at its agreed address, after this answer at its listed one? Without `seeksNodes`
 * (`--listed-addresses`), a silent node is sought only if it was moved.
 */
export function isSoughtElsewhere(listed: Shown, member: Member, cluster: string, seeksNodes: boolean): boolean {
  if (showsIncarnation(listed, member, cluster)) return false;
  return seeksNodes || listed?.outcome !== 'unknown' || member.since !== undefined;
}
