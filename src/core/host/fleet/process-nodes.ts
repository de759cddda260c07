// The servers on which a process announces itself: those of the default lane, and every other one that a lane of it
// uses. Lanes may have members of their own, and a lane's presence record counts only beside that of its process.
import { quorumOf, type Timing } from '../../timings/config.js';
import { askMembers } from '../../nodes/probe.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import type { CallResult, NodeCall } from '../../protocol/types.js';
import { HOST_TIMES, sharedLaneTimes } from '../../timings/times.js';

export interface ProcessNodesOptions {
  clock: Clock;
  timing: Timing;
  /** The members of the default lane, as they are now. */
  home(): readonly NodePort[];
  /** The server of this node, opened in PROCESS_LANE. */
  processPort(node: NodePort): NodePort;
  /** A node has published that the lane registry has changed. */
  registryHint?(): void;
}

export class ProcessNodes {
  private readonly byUrl = new Map<string, { port: NodePort; usedAt: number }>();

  constructor(private readonly options: ProcessNodesOptions) {}

  get quorum(): number {
    return quorumOf(this.options.home().length);
  }

  use(nodes: readonly NodePort[]): void {
    const usedAt = this.options.clock.now();
    for (const node of nodes)
      this.byUrl.set(node.url, { port: this.byUrl.get(node.url)?.port ?? this.open(node), usedAt });
  }

  private open(node: NodePort): NodePort {
    const { processPort, registryHint } = this.options;
    const port = processPort(node);
    if (registryHint) port.onHint(registryHint);
    return port;
  }

  /** What the servers that accepted the call answered. One that hangs delays nothing. */
  async ask<C extends NodeCall>(call: C): Promise<CallResult[C['script']][]> {
    const { clock, timing, home } = this.options;
    this.use(home());
    for (const [url, { port, usedAt }] of this.byUrl)
      if (clock.now() - usedAt > HOST_TIMES.unusedNodeMs && this.byUrl.delete(url)) void port.close();
    const nodes = [...this.byUrl.values()].map(({ port }) => port);
    const membership = { quorum: this.quorum, asks: () => true };
    const { replies } = await askMembers(
      call,
      { nodes, membership, clock, nodeTimeoutMs: timing.nodeTimeoutMs },
      sharedLaneTimes(timing).graceMs,
    );
    return replies.flatMap((reply) => (reply?.outcome === 'accepted' ? [reply.value] : []));
  }

  async close(): Promise<void> {
    await Promise.all([...this.byUrl.values()].map(({ port }) => port.close()));
  }
}
