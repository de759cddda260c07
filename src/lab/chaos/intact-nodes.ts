// Which nodes still have their data? If two of three nodes lose it at once, a quorum can promise nothing
// (docs/PROTOCOL.md section 8). So only a power cut takes the data of a quorum. A node counts again only after a
// leader or a recovery has admitted it.
import { quorumOf } from '../../core/timings/config.js';
import { surveyRegistry } from '../../core/fleet/registry.js';
import { systemClock } from '../../core/base/system-clock.js';
import type { NodePort } from '../../core/ports/ports.js';
import { incarnationNamed, newest } from '../../core/protocol/configuration.js';
import { tellAll } from '../../core/nodes/ask-all.js';

const PROBE_EVERY_MS = 100;

interface Loss {
  /** The old server has ended: from now on the new one gives every answer. */
  gone: boolean;
  /** The number of lanes, counted in their order, that have re-admitted it. */
  lanesBack: number;
}

export class IntactNodes {
  private readonly losses = new Map<string, Loss>();
  private stopped = false;
  private loop: Promise<void> | null = null;

  /**
   * `nodes`: connections to the servers without any proxy. `restored` is called for every node that was admitted again.
   * `lanes`: the same nodes, for each lane beside the default one. `inCluster`: the nodes of the default lane under
   * a cluster's name, which a recovery changes.
   */
  constructor(
    private readonly nodes: readonly NodePort[],
    private readonly limitMs: number,
    private readonly restored: (node: string) => void,
    private readonly lanes: readonly (readonly NodePort[])[] = [],
    private readonly inCluster: (name: string) => readonly NodePort[] = () => nodes,
  ) {}

  start(): void {
    this.loop = this.watch();
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.loop;
  }

  /** May this node lose its data now? */
  mayLose(node: string): boolean {
    return this.nodes.filter(({ id }) => id !== node && !this.losses.has(id)).length >= quorumOf(this.nodes.length);
  }

  /** Call it before the server is ended. Call the returned function once the server has ended. */
  lose(node: string): () => void {
    const loss: Loss = { gone: false, lanesBack: 0 };
    this.losses.set(node, loss);
    return () => {
      loss.gone = true;
    };
  }

  /** Nodes that lost their data and have not been re-admitted since. */
  get without(): string[] {
    return [...this.losses.keys()];
  }

  private async watch(): Promise<void> {
    for (; !this.stopped; await pause())
      for (const [id, loss] of [...this.losses]) {
        if (!loss.gone || !(await this.isBack(id, loss)) || this.losses.get(id) !== loss) continue;
        this.losses.delete(id);
        this.restored(id);
      }
  }

  /** Every lane admits a node by itself, and the list of lanes is data, too. */
  private async isBack(id: string, loss: Loss): Promise<boolean> {
    const { nodes, lanes, limitMs } = this;
    for (const lane of [nodes, ...lanes].slice(loss.lanesBack)) {
      if (!(await this.counts(id, lane))) return false;
      loss.lanesBack++;
    }
    if (lanes.length === 0) return true;
    const reply = await nodes.find((node) => node.id === id)!.call({ script: 'inspect', brief: true }, limitMs);
    if (reply.outcome !== 'accepted') return false;
    const { answers } = await surveyRegistry({
      nodes: this.inCluster(reply.value.cluster),
      limitMs,
      clock: systemClock,
    });
    return answers.get(id)?.remembers === true;
  }

  /**
   * A node that was admitted, but whose place another server took meanwhile, has an incarnation that does not count.
   */
  private async counts(id: string, lane: readonly NodePort[]): Promise<boolean> {
    const replies = await tellAll(lane, (node) => node.call({ script: 'inspect' }, this.limitMs));
    const views = replies.map((reply) => (reply.outcome === 'accepted' ? reply.value : null));
    // A node that has its old data back knows an old configuration only. The others must say which one is newest.
    if (lane.some((node, at) => views[at] === null && !this.losses.has(node.id))) return false;
    const configuration = newest(...views.map((one) => one?.config ?? ''));
    const view = views[lane.findIndex((node) => node.id === id)];
    if (view?.admission !== 'admitted') return false;
    return configuration === null || incarnationNamed(configuration, id) === view.incarnation;
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, PROBE_EVERY_MS));
}
