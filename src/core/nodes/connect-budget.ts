// Waits for new connections before the first requests are sent. TCP, TLS and the login take several round trips, which
// do not fit into the timeout of one request. A dead node costs one short grace period, and is not waited for again.
import type { Clock, NodePort } from '../ports/ports.js';
import { CONNECT_TIMEOUT_MS } from '../timings/times.js';

/** Once half of the nodes are connected, the others get at least this long, and a multiple of the slowest connect. */
const MIN_GRACE_MS = 200;
const GRACE_FACTOR = 3;
/** A connect that takes more than this share of a request's timeout is not left to the first request. */
const SLOW_SHARE = 1 / 4;
/** Most of a command's timeout is kept for its work, so that it can still report the nodes that did not connect. */
const COMMAND_SHARE = 1 / 5;

export interface ConnectOptions {
  clock: Clock;
  nodeTimeoutMs: number;
  commandTimeoutMs: number;
  /** The command fails without every node, so no node is given up early. */
  needsAllNodes: boolean;
}

type ConnectingNode = Pick<NodePort, 'url' | 'connect'>;

export class ConnectBudget {
  /** By URL: whether the server has accepted its last connection. */
  private readonly servers = new Map<string, boolean>();
  private slowestMs = 0;

  constructor(private readonly options: ConnectOptions) {}

  get isSlow(): boolean {
    return this.slowestMs > SLOW_SHARE * this.options.nodeTimeoutMs;
  }

  /** Never fails, because the first request to a node reports why the node has no connection. */
  async connect(nodes: readonly ConnectingNode[]): Promise<void> {
    const { clock, commandTimeoutMs, needsAllNodes } = this.options;
    const startedAt = clock.now();
    const timeoutMs = Math.min(CONNECT_TIMEOUT_MS, COMMAND_SHARE * commandTimeoutMs);
    const pending = new Set<Promise<unknown>>();
    for (const node of nodes.filter(({ connect }) => connect !== undefined)) {
      const attempt: Promise<unknown> = this.connectNode(node).then(() => pending.delete(attempt));
      if (this.servers.get(node.url) !== false) pending.add(attempt);
      this.servers.set(node.url, false);
    }
    while (pending.size > 0) {
      const waitMs = needsAllNodes ? timeoutMs : Math.min(timeoutMs, this.graceMs());
      if (!(await this.awaitAny(pending, startedAt + waitMs - clock.now()))) return;
    }
  }

  private async connectNode(node: ConnectingNode): Promise<void> {
    const { clock, nodeTimeoutMs } = this.options;
    const startedAt = clock.now();
    if (!(await node.connect?.(this.isSlow ? 'all' : 'calls', nodeTimeoutMs))) return;
    this.servers.set(node.url, true);
    this.slowestMs = Math.max(this.slowestMs, clock.now() - startedAt);
  }

  private graceMs(): number {
    const connected = [...this.servers.values()].filter(Boolean).length;
    return 2 * connected < this.servers.size ? Infinity : Math.max(MIN_GRACE_MS, GRACE_FACTOR * this.slowestMs);
  }

  /** False: the time ran out first. */
  private awaitAny(attempts: Iterable<Promise<unknown>>, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const cancel = this.options.clock.after(Math.max(0, timeoutMs), () => resolve(false));
      void Promise.race(attempts).then(() => {
        cancel();
        resolve(true);
      });
    });
  }
}
