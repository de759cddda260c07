// Collects the nodes' hints that the lock was released (docs/PROTOCOL.md section 7). A leader that gives its lock up
// reports it on every node. Once all have reported it, another probe could show nothing more, so a promotion need not
// wait for one more round trip. A hint proves nothing: if it misleads, `promote_leader` refuses.
import { admittedViews, leaderOf, type ProbeResult } from '../../nodes/probe.js';
import type { Clock } from '../../ports/ports.js';
import type { Epoch, NodeView } from '../../protocol/types.js';
import { TIMES } from '../../timings/times.js';

export interface LockHintsOptions {
  clock: Clock;
  ttlMs: number;
  membership: { quorum: number };
  /** Whether this node is followed. The hints of the others are not awaited. */
  follows(node: number): boolean;
  nodes: { length: number };
  /** Called when every followed node has reported the lock gone, or shortly after some of them have. */
  told(): void;
}

export class LockHints {
  /** The nodes that have reported that the lock is gone, and those of them where anybody may take it. */
  private readonly gone = new Set<number>();
  private readonly released = new Set<number>();
  /**
   * Whom an operator has asked the leader of this epoch to hand over to. The hint of a hand-over names nobody, and the
   * request has left the nodes by then.
   */
  private requested: { epoch: Epoch; to: string } | null = null;
  private cancel: () => void = () => {};

  constructor(private readonly options: LockHintsOptions) {}

  /** Call it after each probe. */
  learn(seen: ProbeResult): void {
    for (const { request } of admittedViews(seen))
      if (request?.kind === 'stepdown') this.requested = { epoch: request.epoch, to: request.to };
  }

  note(node: number, released: boolean): void {
    const { clock, follows, nodes } = this.options;
    if (this.gone.size === 0) this.cancel = clock.after(TIMES.hintsMs, () => this.tell());
    this.gone.add(node);
    if (released) this.released.add(node);
    const all = Array.from(nodes, (_, at) => at).every((at) => !follows(at) || this.gone.has(at));
    // A node with keyspace events reports it twice. The second report arrives together with the first.
    if (all) void Promise.resolve().then(() => this.tell());
  }

  /**
   * The last probe as the hints have changed it. Null when something else may have changed, too. `highestEpoch`: of the
   * entries that were read.
   */
  applyTo(seen: ProbeResult, highestEpoch: Epoch): ProbeResult | null {
    const { clock, ttlMs, membership } = this.options;
    const leader = leaderOf(seen, membership.quorum);
    if (!leader || highestEpoch > leader.epoch) return null;
    const to = this.released.size === 0 && this.requested?.epoch === leader.epoch ? this.requested.to : '';
    const freed = to === '' ? this.released : this.gone;
    if (freed.size < membership.quorum) return null;
    const change: Partial<NodeView> = { lock: null, ...(to !== '' && { handover: { to, pttlMs: ttlMs } }) };
    const replies = seen.replies.map((reply, node) =>
      reply?.outcome === 'accepted' && freed.has(node) && reply.value.lock?.owner === leader.owner
        ? { ...reply, value: { ...reply.value, ...change } }
        : reply,
    );
    return { ...seen, at: clock.now(), replies };
  }

  forget(): void {
    this.cancel();
    this.gone.clear();
    this.released.clear();
  }

  private tell(): void {
    if (this.gone.size > 0) this.options.told();
  }
}
