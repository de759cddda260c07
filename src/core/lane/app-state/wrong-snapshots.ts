// The snapshots from which a child has got another state than the agreed one (docs/LIMITS.md, "A wrong snapshot").
// Nobody can tell whether the build that saved it or the one that loads it is at fault. So they are only passed over,
// and only by this process, and the state that the child gets in their place is held against history like any other.
import type { Rewrite } from '../../ports/state-history.js';
import { describeRewrite } from '../../format/heartbeat/child-report.js';
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import type { Height } from '../../protocol/types.js';

/** After so many wrong ones, no more of that version are fetched, and then none at all. A backup may hold thousands. */
const MOST_OF_A_VERSION = 3;
const MOST = 12;

export class WrongSnapshots {
  /** What became of the first one. */
  first: string | undefined;
  /** The version that wrote each. */
  private readonly writers = new Map<string, string | undefined>();
  private version: string | undefined;
  /** The difference may be in the logic. Then a later snapshot must not carry the child past that block. */
  private ceiling: Height = Infinity;

  get isOfOwnVersion(): boolean {
    return [...this.writers.values()].includes(this.version);
  }

  has(id: string): boolean {
    return this.writers.has(id) || heightOfSnapshot(id) >= this.ceiling;
  }

  /** Whether a snapshot of this version is still worth a download. */
  mayFetch(writer: string | undefined): boolean {
    const all = [...this.writers.values()];
    return all.length < MOST && all.filter((one) => one === writer).length < MOST_OF_A_VERSION;
  }

  /** Returns what to tell. */
  add(id: string, writer: string | undefined, rewrite: Rewrite): string {
    const height = heightOfSnapshot(id);
    this.writers.set(id, writer);
    if (rewrite.isOfLoad !== true) this.ceiling = Math.min(this.ceiling, height);
    const told = `the snapshot at height ${height} gives a wrong state: ${describeRewrite(rewrite)}`;
    this.first ??= told;
    return told;
  }

  /** The child has caught up without them, so its logic was not at fault. */
  outlived(): void {
    this.ceiling = Infinity;
  }

  /** Another build gets every snapshot anew. */
  offeredTo(version: string | undefined): void {
    if (version === this.version) return;
    this.version = version;
    this.writers.clear();
    this.first = undefined;
    this.ceiling = Infinity;
  }
}
