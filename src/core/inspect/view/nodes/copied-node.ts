// Detects a server that holds a copy of another node, because it was made a replica of that node's server or got its
// files. Its record names the other node, so it is never counted. It has no data of its own that could be lost. Pure.
import { familyOf, generationOf } from '../../../format/chain/generation.js';
import { serverOf } from '../../../protocol/types.js';
import type { NodeProbe } from '../../../nodes/node-probe.js';

export interface CopiedNode {
  id: string;
  /** The node whose data it holds. That node answers, and counts, on another server. */
  of: string;
  isReplica: boolean;
}

/** A copy that was made before a recovery can come back with a dump. */
function isSameOrEarlier(name: string, cluster: string): boolean {
  const isEarlier = generationOf(name) > 0 && generationOf(name) < generationOf(cluster);
  return name === cluster || (isEarlier && familyOf(name) === familyOf(cluster));
}

export function copiedNodes(members: readonly NodeProbe[], cluster: string): CopiedNode[] {
  const answers = members.flatMap(({ id, reply }) => (reply.outcome === 'accepted' ? [{ id, view: reply.value }] : []));
  return answers.flatMap(({ id, view }) => {
    if (view.node === '' || view.node === id || !isSameOrEarlier(view.cluster, cluster)) return [];
    const other = answers.find((one) => one.id === view.node && one.view.admission === 'admitted');
    if (other === undefined || serverOf(other.view.runId) === serverOf(view.runId)) return [];
    return [{ id, of: other.id, isReplica: view.info['role'] === 'slave' }];
  });
}
