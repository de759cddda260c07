// Detects nodes that were rolled back to an earlier state (docs/PERSISTENCE.md). A snapshot of a whole machine that is
// resumed keeps its run id and its epoch, but has forgotten what it acknowledged. A sequencer announces only blocks
// that are committed and on its disk, so q nodes held them then. A later probe of q nodes must show one that has them.
import type { Height } from '../../protocol/types.js';
import { highestAnnounced, type Announced } from '../../nodes/records/announced.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';

export interface Missing {
  /** This store does not have it either, so that nobody may lead from here. */
  lost: boolean;
  /** It was known before the probe was sent. Otherwise one node may have answered a moment before another one. */
  certain: boolean;
  why: string;
}

export class SetBack {
  /** The highest block that the last probe showed as announced by another sequencer, and the one that was here then. */
  private announced: Announced = { id: '', height: 0 };
  private before: { sentAt: number; announced: Announced; own: Height } | undefined;

  constructor(
    private readonly id: string,
    private own: Height,
  ) {}

  /** The known committed block that this probe of q nodes fails to show. null: nothing is missing. */
  judge(seen: ProbeResult, mine: Height, quorum: number): Missing | null {
    // A probe is judged again when a lock has gone. It need not show what became known after it was sent.
    if (this.before?.sentAt !== seen.sentAt)
      this.before = { sentAt: seen.sentAt, announced: this.announced, own: this.own };
    const { announced, own } = this.before;
    const views = admittedViews(seen);
    const head = Math.max(0, ...views.map((view) => view.head));
    this.own = mine;
    this.announced = highestAnnounced(views, quorum, this.id);
    const nodes = `no reachable node has a block above ${head}`;
    for (const [told, certain] of [
      [announced, true],
      [this.announced, false],
    ] as const)
      if (told.height > Math.max(head, mine))
        return {
          lost: true,
          certain,
          why:
            `${told.id} reports block ${told.height}, but ${nodes}, so the nodes were rolled back; ` +
            `${told.id} must become the leader, or be stopped if its store is lost`,
        };
    if (own <= head) return null;
    return {
      lost: false,
      certain: true,
      why: `this store has block ${own}, but ${nodes}, so the nodes were rolled back`,
    };
  }
}
