// The checkups for the bundles of many lanes. A checkup takes dozens of round trips, and only its rights depend on the
// lane, so each server is measured once.
import type { NodeCheckup, NodePort } from '../../core/ports/ports.js';
import type { NodeReply } from '../../core/protocol/types.js';

export class ServerCheckups {
  /** By the address of the server. A checkup that has failed is not kept. */
  private readonly first = new Map<string, Promise<NodeReply<NodeCheckup>>>();

  /** `node` must have `checkup`. */
  async read(node: NodePort, timeoutMs: number): Promise<NodeReply<NodeCheckup>> {
    const first = this.first.get(node.url);
    if (first === undefined || node.checkRights === undefined) {
      const own = node.checkup!(timeoutMs);
      this.first.set(node.url, own);
      if ((await own).outcome !== 'accepted') this.first.delete(node.url);
      return own;
    }
    const [server, rights] = await Promise.all([first, node.checkRights(timeoutMs)]);
    if (server.outcome !== 'accepted') return server;
    return rights.outcome === 'accepted' ? { ...server, value: { ...server.value, ...rights.value } } : rights;
  }
}
