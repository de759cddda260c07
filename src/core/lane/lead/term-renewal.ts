// Bookkeeping for renewed terms (docs/PROTOCOL.md section 6.7). It remembers for which nodes a term was renewed, so
// that a node that never comes back does not cause one renewal after another.
import { backoffMs } from '../../protocol/backoff.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import type { NodeProgress } from '../../protocol/node-progress.js';
import { TIMES } from '../../timings/times.js';

const NEVER = { count: 0, at: -Infinity };

export class Renewals {
  /** Per node. A node that was never the cause of a renewal may be missing. */
  private renewals: ({ count: number; at: number } | undefined)[] = [];

  constructor(private readonly options: { nodes: readonly NodePort[]; clock: Clock }) {}

  /** Per node: the earliest time at which a term may be renewed for it. */
  notBefore(): number[] {
    return this.options.nodes.map((_, i) => {
      const { count, at } = this.renewals[i] ?? NEVER;
      return count === 0 ? 0 : at + backoffMs(TIMES.termRenewal, count);
    });
  }

  /** A term ended so that it can be renewed for these nodes. */
  note(tracks: readonly NodeProgress[]): void {
    const now = this.options.clock.now();
    tracks.forEach((track, i) => {
      if (!track.wantsRenewal) return;
      const { count, at } = this.renewals[i] ?? NEVER;
      this.renewals[i] = { count: now - at > 2 * TIMES.termRenewal.mostMs ? 1 : count + 1, at: now };
    });
  }
}
