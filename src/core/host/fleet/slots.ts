// Limits how many lanes of one process do the same work at once. When a process or a server fails, all lanes want to
// act at the same moment. A few at a time each finish quickly; all at once would slow each other down and miss their
// leases.
import type { Clock } from '../../ports/ports.js';

type Run = (done: () => void) => void;

/** Work that is not urgent also waits while `most` slots are held that were taken within the last `ms`. */
interface Burst {
  most: number;
  ms: number;
  clock: Clock;
}

export class Slots {
  private taken = 0;
  private recent = 0;
  private granting = false;
  private readonly urgent = new Set<{ run: Run }>();
  private readonly others = new Set<{ run: Run }>();

  constructor(
    private readonly most: number,
    private readonly burst?: Burst,
  ) {}

  /**
   * Calls `run` when a slot is free, possibly at once: urgent ones first, then in order of arrival. The slot is held
   * until `done`. Returns a function that leaves the queue.
   */
  take(run: Run, urgent: boolean): () => void {
    const queue = urgent ? this.urgent : this.others;
    const waiting = { run };
    queue.add(waiting);
    this.grant();
    return () => void queue.delete(waiting);
  }

  private grant(): void {
    // A slot may be released inside `run`. This guard keeps a thousand such calls from recursing.
    if (this.granting) return;
    this.granting = true;
    while (this.taken < this.most) {
      const queue = this.urgent.size > 0 ? this.urgent : this.others;
      const [next] = queue;
      if (next === undefined || (queue === this.others && this.recent >= (this.burst?.most ?? Infinity))) break;
      queue.delete(next);
      next.run(this.hold());
    }
    this.granting = false;
  }

  private hold(): () => void {
    const release = this.count('taken');
    if (!this.burst) return release;
    const age = this.count('recent');
    const cancel = this.burst.clock.after(this.burst.ms, age);
    return () => {
      cancel();
      age();
      release();
    };
  }

  /** Counts one more, until the returned function is first called. */
  private count(what: 'taken' | 'recent'): () => void {
    let counted = true;
    this[what] += 1;
    return () => {
      if (!counted) return;
      counted = false;
      this[what] -= 1;
      this.grant();
    };
  }
}
