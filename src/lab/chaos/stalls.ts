// How long did the chain stand still although it could have gone on? It could while one sequencer was healthy, and had
// healthy links to a quorum of healthy nodes. Pure: the run says what is healthy, and when.
import { quorumOf } from '../../core/timings/config.js';

export interface Stall {
  ms: number;
  /** The sequencer that was able to lead all that time. */
  able: string;
}

/** A stall of more than two leases. */
export interface LongStall {
  /** On the clock of the run's timeline. */
  endedAtMs: number;
  durationMs: number;
  /** The sequencer that was able to lead, and the state that it reported for longest. */
  sequencer: string;
  state: string;
  /** For how long the proxies of all links were blocked meanwhile, because the machine was overloaded. */
  slowMs: number;
}

export class Stalls {
  private readonly healthySince = new Map<string, number>();
  private current: (Stall & { from: number }) | null = null;

  constructor(
    private readonly sequencers: readonly string[],
    private readonly nodes: readonly string[],
  ) {}

  /**
   * Takes the state at `now`; all times are ms on one clock. `healthy` is asked for processes by name, and for links as
   * `SEQUENCER/NODE`. Returns the stall that has just ended, by a commit or by a new fault.
   */
  sample(now: number, lastCommitAt: number, healthy: (part: string) => boolean): Stall | null {
    const since = (part: string): number => {
      const from = healthy(part) ? Math.min(now, this.healthySince.get(part) ?? now) : Infinity;
      this.healthySince.set(part, from);
      return from;
    };
    const candidates = this.sequencers.map((able) => {
      const ways = this.nodes.map((node) => Math.max(since(node), since(`${able}/${node}`))).sort((a, b) => a - b);
      return { able, from: Math.max(lastCommitAt, since(able), ways[quorumOf(this.nodes.length) - 1]!) };
    });
    const first = candidates.reduce((a, b) => (b.from < a.from ? b : a));
    const before = this.current;
    this.current = first.from === Infinity ? null : { ...first, ms: now - first.from };
    return before === null || before.from === first.from ? null : { ms: Math.round(before.ms), able: before.able };
  }
}
