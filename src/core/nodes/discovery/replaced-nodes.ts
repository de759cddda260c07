// Finds a cluster whose listed nodes have all been replaced (docs/PROTOCOL.md section 8, "Finding the members"). A
// retired server names its successor. That is only a hint, so the successor must show the same cluster and node id.
import { clusterNamed, familyOf, isRetired } from '../../format/chain/generation.js';
import { newest, type Member } from '../../protocol/configuration.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';

/** A successor may have been replaced too. */
const MAX_HOPS = 8;
/** Without credentials, and without anything that a terminal or a shell would interpret. */
const NODE_URL = /^(rediss?|sentinel):\/\/[\w.:,/[\]-]+$/;

type Shown = NodeReply<Pick<NodeView, 'cluster' | 'node' | 'config' | 'movedTo'>> | undefined;

export interface ListedServer {
  url: string;
  reply: Shown;
  /** Both use the credentials of this listed node. */
  isEncrypted(url: string): boolean;
  ask(url: string): Promise<Shown>;
}

export interface Replacement {
  /** As a successor knows them, or else only the successors' addresses. */
  members: Member[];
  /** Why a command must not use them unasked; '' if it may. */
  obstacle: string;
}

type Trail = { successor: Member; config: string; obstacle: string };

/** Call it when no listed node knows the members. Undefined if no listed server leads to a successor. */
export async function findReplacement(
  listed: readonly ListedServer[],
  expectedCluster: string,
): Promise<Replacement | undefined> {
  const named = listed.flatMap(({ reply }) => (reply?.outcome === 'accepted' && reply.value.cluster) || []);
  const families = new Set([...named, ...(expectedCluster ? [expectedCluster] : [])].map(familyIn));
  if (families.size !== 1 || !named.every((cluster) => isRetired({ cluster }))) return undefined;
  const trails = (await Promise.all(listed.map(followTrail))).flatMap((trail) => trail ?? []);
  if (trails.length === 0) return undefined;
  const members = newest(...trails.map(({ config }) => config))?.members;
  if (members === undefined) return { members: trails.map((one) => one.successor), obstacle: trails[0]!.obstacle };
  const secure = listed.find((one) => one.isEncrypted(one.url));
  const plain = secure && members.find(({ url }) => !secure.isEncrypted(url));
  return { members: [...members], obstacle: plain ? withoutTls(plain.url) : '' };
}

async function followTrail({ url: listedUrl, reply, isEncrypted, ask }: ListedServer): Promise<Trail | undefined> {
  if (reply?.outcome !== 'accepted') return undefined;
  const { node: id, cluster } = reply.value;
  let from = listedUrl;
  let url = reply.value.movedTo ?? '';
  for (let hops = 0; hops < MAX_HOPS && NODE_URL.test(url); hops++) {
    const successor = { id, url, incarnation: '' };
    if (isEncrypted(from) && !isEncrypted(url)) return { successor, config: '', obstacle: withoutTls(url) };
    const shown = await ask(url);
    if (shown?.outcome !== 'accepted' || shown.value.cluster === '')
      return { successor, config: '', obstacle: `${url} does not respond as ${id}` };
    const view = shown.value;
    if (view.node !== id || familyIn(view.cluster) !== familyIn(cluster)) return undefined;
    if (!isRetired(view)) return { successor, config: view.config, obstacle: `${url} does not know the members` };
    from = url;
    url = view.movedTo ?? '';
  }
  return undefined;
}

function familyIn(cluster: string): string {
  return familyOf(clusterNamed(cluster));
}

function withoutTls(url: string): string {
  return `${url} does not use TLS`;
}
