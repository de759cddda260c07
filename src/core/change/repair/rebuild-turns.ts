// Makes a repair's own term rebuild nodes in the order of the plan (docs/PROTOCOL.md section 8). A term re-admits a
// node as soon as a probe finds it without a vote, and replaces a stream as soon as it is told of the damage. So both
// wait here for the node's turn.
import { inOrder } from '../../lane/lead/repair-order.js';
import type { TermDriver } from '../../lane/lead/term-driver.js';
import type { Work } from './own-term-work.js';

export class RebuildTurns {
  /** By node index. A term has at most one call under way at a node. */
  private readonly heldProbes = new Map<number, () => void>();
  /** The node that is being rebuilt. */
  private current: string | undefined;

  constructor(private readonly work: Work) {}

  paceProbe(send: () => void, node: number): void {
    const { id } = this.work.options.nodes[node]!;
    if (id === this.current || !this.work.distrusted.includes(id)) send();
    else this.heldProbes.set(node, send);
  }

  /** Starts the next rebuild once the one before it and the backfills are complete. */
  advance(driver: TermDriver): void {
    const { plan, options, doubtful, lagging } = this.work;
    const { state } = driver;
    const indexOf = (id: string): number => options.nodes.findIndex((node) => node.id === id);
    const holdsChain = (id: string, replaced = ''): boolean =>
      inOrder(state.nodes[indexOf(id)]!, state.committed, replaced);
    const next = plan.rebuilds.find((id) => !holdsChain(id, doubtful.get(id)?.incarnation));
    if (next === undefined || !lagging.every((id) => id === next || holdsChain(id))) return;
    this.current = next;
    const node = indexOf(next);
    const send = this.heldProbes.get(node);
    this.heldProbes.delete(node);
    send?.();
    const step = doubtful.get(next);
    const { damage, admission } = state.nodes[node]!;
    if (step !== undefined && damage === null && admission === null) driver.damaged(node, step.incarnation, step.why);
  }
}
