// Where do `seq submit` and `seq query` send? To the addresses named with --http, else to those of the context and
// those that sequencers announce on the nodes.
import type { NodePort } from '../../core/ports/ports.js';
import { tellAll } from '../../core/nodes/ask-all.js';
import type { SequencersOptions } from '../../core/submit/sequencers.js';

interface AskedCluster {
  nodes: readonly NodePort[];
  nodeTimeoutMs: number;
  identity: { cluster: string };
  settings: { lane: string; sequencers: readonly string[] };
}

const LONGEST_NODE_LIMIT_MS = 5000;

/** `cluster` is absent where --http names the sequencers. `meta` is for the result of the command. */
export function sequencersOf(
  cluster: AskedCluster | undefined,
  { http = [], lane }: { http?: string[] | undefined; lane?: string | undefined },
): { options: SequencersOptions; meta(): { meta?: { nodesAnswered: number } } } {
  if (cluster === undefined) {
    const wanted = lane === undefined ? {} : { lane };
    return { options: { urls: () => Promise.resolve(http), wanted, onlyThese: true }, meta: () => ({}) };
  }
  const { nodes, nodeTimeoutMs, identity, settings } = cluster;
  let nodesAnswered = 0;
  let limitMs = nodeTimeoutMs;
  const urls = async (): Promise<string[]> => {
    const seen = await announcedAddresses(nodes, limitMs, settings.sequencers);
    nodesAnswered = seen.nodesAnswered;
    // The default limit is made for sequencers beside their nodes. A caller may be far away.
    const isTooShort = nodesAnswered === 0 && seen.urls.length === 0;
    if (isTooShort && limitMs < LONGEST_NODE_LIMIT_MS) limitMs = Math.min(LONGEST_NODE_LIMIT_MS, 2 * limitMs);
    return seen.urls;
  };
  const wanted = { lane: settings.lane, ...(identity.cluster === '' ? {} : { cluster: identity.cluster }) };
  return { options: { urls, wanted, onlyThese: false }, meta: () => ({ meta: { nodesAnswered } }) };
}

/** The order does not matter: every address is asked who leads. */
export async function announcedAddresses(
  nodes: readonly NodePort[],
  limitMs: number,
  configured: readonly string[],
): Promise<{ urls: string[]; nodesAnswered: number }> {
  const replies = await tellAll(nodes, (node) => node.call({ script: 'inspect' }, limitMs));
  const urls = new Set(configured);
  for (const reply of replies) {
    if (reply.outcome !== 'accepted') continue;
    for (const { url, role } of reply.value.sequencers) if (url !== '' && role !== 'stopping') urls.add(url);
  }
  return { urls: [...urls], nodesAnswered: replies.filter((reply) => reply.outcome === 'accepted').length };
}
