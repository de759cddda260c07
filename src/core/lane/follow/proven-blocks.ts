// Applies the blocks that the tails of the nodes prove to be committed, in order (docs/PROTOCOL.md section 7).
import type { NodePort } from '../../ports/ports.js';
import { committedPrefix, type LedgerAnomaly } from '../../protocol/ledger.js';
import type { Block, Entry, Epoch, Hash, Height } from '../../protocol/types.js';
import { forgetUpTo, type FollowedNode } from './followed-node.js';
import type { PayloadSource } from './payload-source.js';

export interface ProvenBlocksOptions {
  nodes: readonly NodePort[];
  /** The quorum of the members, and which of the nodes are members. */
  membership: { quorum: number; asks(node: number): boolean };
  /** The local store's head. */
  head(): { height: Height; hash: Hash };
  /** False while the store must not take blocks. The next probe asks again. */
  mayApply(): boolean;
  /** Takes the next committed block; resolves when more may come (back-pressure). */
  apply(block: Block, epoch: Epoch): Promise<void> | undefined;
  onAnomaly(anomaly: LedgerAnomaly): void;
  /** A bug, or a store that failed: following cannot go on. */
  onFailure(error: unknown): void;
}

interface Tails {
  readonly active: boolean;
  readonly views: readonly FollowedNode[];
  readonly source: PayloadSource;
}

export class ProvenBlocks {
  private applying = false;
  private applyAgain = false;

  constructor(
    private readonly options: ProvenBlocksOptions,
    private readonly tails: Tails,
  ) {}

  /** Applies every proven block, one at a time, so that back-pressure holds. */
  advance(): void {
    // Entries may come between the last turn of the loop and its end. A settled follower has no poll to apply them.
    this.applyAgain = this.applying;
    if (this.applying) return;
    this.applying = true;
    this.applyAll()
      .finally(() => (this.applying = false))
      .then(() => this.applyAgain && this.advance())
      .catch((error: unknown) => this.options.onFailure(error));
  }

  private async applyAll(): Promise<void> {
    for (;;) {
      if (!this.tails.active) return;
      const { nodes, head, membership } = this.options;
      for (const view of this.tails.views) forgetUpTo(view, this.options.head().height);
      if (this.tails.source.caughtUp()) for (const view of this.tails.views) view.changed();
      if (this.tails.views.every(({ entries }) => entries.size === 0) || !this.options.mayApply()) return;
      const members = nodes.filter((_, i) => membership.asks(i)).length;
      const followed = this.tails.views.map(({ admitted, incarnation, configuration, shownEpoch, entries }, i) => ({
        id: nodes[i]!.id,
        admitted: admitted && membership.asks(i),
        entries: [...entries.values()].filter(({ epoch }) => epoch <= shownEpoch),
        shown: configuration && { configuration, incarnation, epoch: shownEpoch },
      }));
      const { committed, anomalies } = committedPrefix(followed, members, head());
      for (const next of committed) {
        // A peer delivered it while this loop waited for room. Compute the proven blocks again.
        if (next.height !== head().height + 1) break;
        const entry = this.entryOf(next.height, next.hash);
        if (!entry?.data) return;
        const { height, hash, parent, timestamp, data } = entry;
        const applied = this.options.apply({ height, hash, parent, timestamp, data }, next.epoch);
        if (applied) await applied;
        if (!this.tails.active) return;
      }
      if (committed.length === 0) {
        for (const anomaly of anomalies) this.options.onAnomaly(anomaly);
        return;
      }
    }
  }

  private entryOf(height: Height, hash: Hash): Entry | undefined {
    for (const view of this.tails.views) {
      if (!view.admitted) continue;
      for (const entry of view.entries.values()) if (entry.height === height && entry.hash === hash) return entry;
    }
    return undefined;
  }
}
