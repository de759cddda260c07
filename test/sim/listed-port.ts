// How does a process reach a node that has two addresses? Its list names an address of its own, as behind NAT, and the
// configuration names the agreed one. Faults redirect the listed address. The engine asks both and chooses.
import type { NodePort } from '../../src/core/ports/ports.js';
import { Link, SimPort, type SimNode } from './wire.js';

const LISTED = 'sim://listed/';

export class ListedPort extends SimPort {
  private isAtListed = true;

  override get url(): string {
    return this.isAtListed ? `${LISTED}${this.id}` : this.link.node.url;
  }

  override moveTo(url: string): void {
    if (!this.life.alive) return;
    this.isAtListed = url.startsWith(LISTED);
    this.link.follow(this.serverAt(url));
  }

  /** A fault of the link strikes both addresses. */
  elsewhere(url: string): NodePort {
    const { process, requestsCut, repliesCut, slowMs } = this.link;
    const link = Object.assign(new Link(process, this.serverAt(url)), { requestsCut, repliesCut, slowMs });
    const close = async (): Promise<void> => void link.node.links.delete(link);
    return Object.assign(new SimPort(this.wire, link, this.life, this.identity), { close });
  }

  private serverAt(url: string): SimNode {
    return this.wire.servers.get(url) ?? this.link.listed;
  }
}
