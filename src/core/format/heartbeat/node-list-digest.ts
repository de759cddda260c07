import { createHash } from 'node:crypto';

/** Identifies a node list in a heartbeat, whatever the order and the addresses of its nodes. */
export function nodeListDigest(nodes: readonly { id: string }[]): string {
  const ids = nodes.map(({ id }) => id).sort();
  return createHash('sha256').update(ids.join('\n')).digest('hex').slice(0, 12);
}
