// Which records does a leader leave on the nodes, and when (docs/EXEC.md, "History")? The newest digest shows every
// change of the state. The results of a few blocks show most builds that change only results.
import type { Applied } from '../../base/state-history.js';
import type { Height } from '../../protocol/types.js';

const MOST_WITH_RESULTS = 16;
/** So many records in a row go to the nodes at once, and then one in this time. The others go within a poll. */
const URGENT = { burst: 16, everyMs: 1000 };

type Newest = Applied & { height: Height };

export class NewestRecords {
  /** The newest block has results, or has changed the state. */
  private hasNews = false;
  private readonly withResults: Newest[] = [];
  private withDigest: Newest | undefined;
  private paidUntil = -Infinity;

  get all(): Newest[] {
    const { withResults, withDigest } = this;
    return withDigest === undefined || withResults.includes(withDigest) ? withResults : [...withResults, withDigest];
  }

  add(height: Height, { digest, results }: Applied): void {
    const record = { height, digest, results };
    this.hasNews = results !== undefined || digest !== this.withDigest?.digest;
    if (digest !== undefined) this.withDigest = record;
    if (results !== undefined && this.withResults.push(record) > MOST_WITH_RESULTS) this.withResults.shift();
  }

  /** True once for a new record that should go to the nodes at once: a kill may follow a result within a moment. */
  takeUrgency(now: number): boolean {
    const isUrgent = this.hasNews && this.paidUntil - now < URGENT.burst * URGENT.everyMs;
    this.hasNews = false;
    if (isUrgent) this.paidUntil = Math.max(this.paidUntil, now) + URGENT.everyMs;
    return isUrgent;
  }
}
