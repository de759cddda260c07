// The uncopied tails of one lane, one for each node, so that a node without room ends the holding only on itself.
import type { ChainStore, NodePort } from '../../ports/ports.js';
import type { NodeIndex, NodeProgress } from '../../protocol/node-progress.js';
import type { Height } from '../../protocol/types.js';
import type { MemoryFact } from '../lead/retention.js';
import type { UncopiedBudgets } from './uncopied-budget.js';
import { UncopiedTail, type UncopiedTailOptions } from './uncopied-tail.js';

export type NodeRange = Pick<NodeProgress, 'standing' | 'head' | 'floor'>;

interface TailsByNodeOptions extends Omit<UncopiedTailOptions, 'budget' | 'floor'> {
  store: Pick<ChainStore, 'first' | 'head' | 'header'>;
  /** The list grows when a node joins. */
  nodes: readonly Pick<NodePort, 'id' | 'url'>[];
  budgets: UncopiedBudgets;
  /** What the term knows of `nodes`, in the same order. */
  ranges(): readonly NodeRange[];
}

/** The lowest floor of the claimed nodes that are up to date. A lagging node has a low floor without holding more. */
export function heldFloor(ranges: readonly NodeRange[]): Height {
  const claimed = ranges.filter(({ standing }) => standing === 'claimed');
  const top = Math.max(...claimed.map(({ head }) => head));
  return claimed.length === 0
    ? 0
    : Math.min(...claimed.filter(({ head }) => head >= top - 1).map(({ floor }) => floor));
}

export class TailsByNode {
  private readonly tails: UncopiedTail[] = [];

  constructor(private readonly options: TailsByNodeOptions) {}

  /** The tail that a standby would catch up from, and which the reports describe. */
  get longest(): UncopiedTail {
    return this.claimed().reduce((best, tail) =>
      tail.floor < best.floor || (tail.floor === best.floor && tail.capBytes > best.capBytes) ? tail : best,
    );
  }

  get blocks(): number {
    return this.longest.blocks;
  }

  /** Of the node that has the most. */
  get roomBytes(): number {
    return Math.max(...this.claimed().map(({ roomBytes }) => roomBytes));
  }

  floorOf(node: NodeIndex): Height {
    return this.all()[node]!.floor;
  }

  /** Returns the height to which the next append trims each node. */
  advance(ordinaryFloor: Height, nextBytes: number): Height[] {
    const ranges = this.options.ranges();
    return this.all().map((tail, node) => {
      // An earlier leader or a refill may have left the node with fewer blocks than the others.
      if (ranges[node]?.standing === 'claimed') tail.floor = Math.max(tail.floor, ranges[node].floor);
      return tail.advance(ordinaryFloor, nextBytes);
    });
  }

  canShrink(): boolean {
    return this.all().some((tail) => tail.canShrink());
  }

  yieldTo(keepFloor: Height): void {
    for (const tail of this.all()) tail.yieldTo(keepFloor);
  }

  learnMemory(facts: readonly MemoryFact[]): void {
    for (const fact of facts) this.all()[this.options.nodes.findIndex(({ id }) => id === fact.node)]?.learnMemory(fact);
  }

  close(): void {
    for (const tail of this.tails) tail.close();
  }

  /** Between two terms no node is claimed, and then all count. */
  private claimed(): UncopiedTail[] {
    const ranges = this.options.ranges();
    const claimed = this.all().filter((_, node) => ranges[node]?.standing === 'claimed');
    return claimed.length > 0 ? claimed : this.tails;
  }

  private all(): UncopiedTail[] {
    const { nodes, budgets, ranges, store } = this.options;
    while (this.tails.length < nodes.length) {
      const floor = Math.max(heldFloor(ranges()), store.first() - 1);
      this.tails.push(new UncopiedTail({ ...this.options, floor, budget: budgets.of(nodes[this.tails.length]!.url) }));
    }
    return this.tails;
  }
}
