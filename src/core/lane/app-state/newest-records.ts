// Which records does a leader leave on the nodes, and when (docs/EXEC.md, "History")? The newest digest shows every
// change of the state. The results of a few blocks show most builds that change only results. While another version
// runs beside the leader, it gets those of every recent block.
import type { Applied } from '../../ports/state-history.js';
import type { Height } from '../../protocol/types.js';

const WITH_RESULTS = { least: 16, most: 512 };
/** A record goes to the nodes within a poll, and is read within another. */
const RECENT_MS = 3000;
/** So many records in a row go to the nodes at once, and then one in this time. The others go within a poll. */
const URGENT = { burst: 16, everyMs: 1000 };

type Newest = Applied & { height: Height; at: number };

export class NewestRecords {
  /** The newest block has results, or has changed the state. */
  private hasNews = false;
  private readonly withResults: Newest[] = [];
  private withDigest: Newest | undefined;
  private paidUntil = -Infinity;

  /** `isMixed`: a sequencer of another version runs. */
  toCarry(now: number, isMixed: boolean): Newest[] {
    const { withDigest } = this;
    const withResults = this.withResults.filter(
      ({ at }, index, { length }) => (isMixed && at >= now - RECENT_MS) || index >= length - WITH_RESULTS.least,
    );
    return withDigest === undefined || withResults.includes(withDigest) ? withResults : [...withResults, withDigest];
  }

  add(height: Height, { digest, results }: Applied, at: number): void {
    const record = { height, digest, results, at };
    this.hasNews = results !== undefined || digest !== this.withDigest?.digest;
    if (digest !== undefined) this.withDigest = record;
    if (results === undefined) return;
    const { withResults } = this;
    // Its digest has come late.
    if (withResults.at(-1)?.height === height) withResults.pop();
    withResults.push(record);
    const isOld = withResults.length > WITH_RESULTS.least && withResults[0]!.at < at - RECENT_MS;
    if (isOld || withResults.length > WITH_RESULTS.most) withResults.shift();
  }

  /** True once for a new record that should go to the nodes at once: a kill may follow a result within a moment. */
  takeUrgency(now: number): boolean {
    const isUrgent = this.hasNews && this.paidUntil - now < URGENT.burst * URGENT.everyMs;
    this.hasNews = false;
    if (isUrgent) this.paidUntil = Math.max(this.paidUntil, now) + URGENT.everyMs;
    return isUrgent;
  }
}
