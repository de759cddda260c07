// Looks for the successors of a list of nodes that have all been replaced, and words the warning about it.
import type { NodePort } from '../../core/ports/ports.js';
import { stepLine } from '../../core/errors/step-lines.js';
import { seq } from '../../core/errors/steps.js';
import { findReplacement, type ListedServer, type Replacement } from '../../core/nodes/discovery/replaced-nodes.js';
import { atAddress, knownUrl, type NodeAddress } from './address.js';
import type { ClusterSettings } from './settings.js';

interface Listed {
  address: NodeAddress;
  reply: ListedServer['reply'];
}

/** `open` resolves with a connected node, and rejects for an address that is invalid. */
export function findSuccessors(
  listed: readonly Listed[],
  { cluster, nodeTimeoutMs }: ClusterSettings,
  open: (address: NodeAddress) => Promise<NodePort>,
): Promise<Replacement | undefined> {
  const servers = listed.map(({ address, reply }): ListedServer => ({
    url: knownUrl(address),
    reply,
    isEncrypted: (url) => url.startsWith('rediss:') || (url.startsWith('sentinel:') && address.tls !== undefined),
    async ask(url) {
      const node = await open(atAddress(address, url)).catch(() => undefined);
      return node?.call({ script: 'inspect' }, nodeTimeoutMs).finally(() => node.close());
    },
  }));
  return findReplacement(servers, cluster);
}

export function replacedText({ members, obstacle }: Replacement, settings: ClusterSettings, isUsed: boolean): string {
  const node = members.map(({ id, url }) => `${id}=${url}`);
  const { context, nodesFrom } = settings;
  const update =
    context !== null && nodesFrom.startsWith('context')
      ? `update the context with: ${stepLine(seq('context set', context, { node })).text}`
      : `change ${nodesFrom} to ${node.join()}`;
  const effect = isUsed
    ? 'this command uses their successors'
    : obstacle || 'this command does not use their successors';
  return `the listed nodes have been replaced, and ${effect}; ${update}`;
}
