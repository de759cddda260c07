// Chooses the nodes from which a follower reads payloads (docs/PROTOCOL.md section 7). Near the head it reads all,
// because copies on q nodes prove the newest block. Far behind it reads one, because each block below the newest is
// proved by its successor. The others would bring the same bytes over a link that may be shared.
import type { Height } from '../../protocol/types.js';

/** From this lag in blocks on, payloads are read from one node only, until the lag has fallen to NEAR. */
const FAR = 4;
const NEAR = 1;
/**
 * A probe ends soon after a quorum has answered, so a healthy source misses some. It may do so for this long, because
 * another source would bring again all that is on its way.
 */
const MOST_LATE_MS = 2000;

/** A node's head by a probe. `late`: it had not answered when the probe ended. Null: it cannot be read. */
export type ProbedHead = Height | 'late' | null;

export class PayloadSource {
  private source: number | null = null;
  /** The head that the source had at the last probe. */
  private head: Height = 0;
  /** The last source that delivered nothing. It is chosen again only when there is no other. */
  private poor: number | null = null;
  /** When the source last answered a probe. */
  private heardAt = 0;

  constructor(private readonly mine: () => Height) {}

  reset(): void {
    this.source = null;
    this.poor = null;
  }

  reads(node: number): boolean {
    return this.source === null || this.source === node;
  }

  /** Takes the newest probe, which ended at `at`. True: others may read now. */
  choose(probed: readonly ProbedHead[], at: number): boolean {
    const isLate = this.source !== null && probed[this.source] === 'late';
    if (isLate && at - this.heardAt <= MOST_LATE_MS) return false;
    this.heardAt = at;
    const heads = probed.map((head) => (head === 'late' ? null : head));
    const known = heads.flatMap((head) => (head === null ? [] : [head]));
    if (known.length === 0) return this.leave();
    const highest = Math.max(...known);
    const far = highest - this.mine() >= FAR;
    if (this.source === null && !far) return false;
    const before = this.source;
    if (before === null || heads[before] == null || heads[before]! < highest - FAR) {
      const best = heads.findIndex((head, node) => head !== null && head >= highest - NEAR && node !== this.poor);
      this.source = best >= 0 ? best : heads.findIndex((head) => head === highest);
    }
    this.head = heads[this.source!] ?? 0;
    return this.caughtUp() || this.source !== before;
  }

  /** Near the head again: all nodes are read. True once. */
  caughtUp(): boolean {
    return this.source !== null && this.head - this.mine() <= NEAR && this.leave();
  }

  /** A read failed, or brought nothing: another node may do better. */
  failed(node: number): void {
    if (node !== this.source) return;
    this.poor = node;
    this.source = null;
  }

  private leave(): boolean {
    const left = this.source !== null;
    this.source = null;
    return left;
  }
}
