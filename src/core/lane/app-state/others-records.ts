// What other sequencers have recorded (docs/EXEC.md, "History"). A store that has missed blocks, such as a new one, is
// no way around their records. Replicas of one version vote on the blocks that they apply together. Another version has
// no vote against the leader's: callers have got its results.
import type { ChainStore } from '../../ports/ports.js';
import type { Applied, Rewrite } from '../../ports/state-history.js';
import { readCarriedHistory, type CarriedHistory } from '../../format/node-records/carried-history.js';
import { differences } from '../../format/chain/state-history.js';
import type { Height } from '../../protocol/types.js';

/** What a quorum of nodes shows. */
export interface Shown {
  head: Height;
  hasLeader: boolean;
  /** Of the other sequencers that run. */
  rewrites: readonly Rewrite[];
  /** The texts of format/node-records/carried-history.ts. */
  carried: readonly string[];
}

export class OthersRecords {
  /** The head of the chain when this process first saw it. */
  missedUpTo: Height = Infinity;
  rewrites: readonly Rewrite[] = [];
  /** What the nodes carry, whole. */
  newest: CarriedHistory | undefined;
  private hadLeader = false;
  /** What the nodes have shown of the missed blocks, and of later ones. */
  private carried: CarriedHistory | undefined;
  private live: CarriedHistory | undefined;
  /** The records of the blocks that the last leader has led. */
  private led: CarriedHistory | undefined;

  /** `isTrusted`: the operator has said that this build is meant to differ from what the nodes carry. */
  constructor(
    private readonly store: Pick<ChainStore, 'header'>,
    private readonly isTrusted: boolean,
  ) {}

  /** The blocks of which the nodes have shown a record. */
  get carriedHeights(): Height[] {
    return this.carried?.records.map(({ height }) => height) ?? [];
  }

  hasDigestOf(height: Height): boolean {
    return this.carried?.records.some((one) => one.height === height && one.digest !== undefined) === true;
  }

  /** The later blocks of which a leader of another version has shown a record. */
  liveHeights(version: string | undefined): Height[] {
    return this.live === undefined || this.live.version === version
      ? []
      : this.live.records.map(({ height }) => height);
  }

  /** `above`: the records up to this block are known to be right. */
  take({ head, hasLeader, rewrites, carried }: Shown, above: Height): void {
    if (this.missedUpTo === Infinity) this.hadLeader = hasLeader;
    this.missedUpTo = Math.min(this.missedUpTo, head);
    this.rewrites = rewrites;
    const read = [...new Set(carried)].flatMap((text) => readCarriedHistory(text) ?? []);
    const [newest] = read.sort((one, other) => other.head - one.head);
    this.newest = newest ?? this.newest;
    if (newest === undefined || this.isTrusted) return;
    this.led = { ...newest, records: newest.records.filter(({ height }) => height > newest.ledAbove) };
    const records = newest.records.filter(({ height }) => height > above && height <= this.missedUpTo);
    if (records.length > 0) this.carried = { ...newest, records };
    // What the leader has made of older blocks is a replay, and no caller has got it.
    const liveAbove = Math.max(this.missedUpTo, newest.ledAbove);
    this.live = { ...newest, records: newest.records.filter(({ height }) => height > liveAbove) };
  }

  /** Another sequencer has made the same of this block, and that differs from its record. */
  sharedRewrite(height: Height, replayed: Applied): Rewrite | undefined {
    const theirs = this.rewrites.find(
      (other) =>
        other.height === height &&
        (other.wasAgreed || other.recorded.version !== replayed.version) &&
        differences(other.recorded, replayed).length > 0 &&
        differences(other.replayed, replayed).length === 0,
    );
    return theirs && { ...theirs, replayed };
  }

  /** The nodes carry another record of this block. */
  carriedRewrite(height: Height, replayed: Applied): Rewrite | undefined {
    // A replica that joins a running leader of its own version is a voter, and may outvote that leader.
    if (this.hadLeader && this.carried?.version === replayed.version) return undefined;
    return this.rewriteIn(this.carried, height, replayed);
  }

  /** A leader of another version has made something else of this block. */
  liveRewrite(height: Height, replayed: Applied): Rewrite | undefined {
    return this.live?.version === replayed.version ? undefined : this.rewriteIn(this.live, height, replayed);
  }

  /** The first record of this store that a standby has made, where a leader of another version has made another. */
  overruled(own: (height: Height) => Applied | undefined): Rewrite | undefined {
    const { led } = this;
    if (led?.version === undefined) return undefined;
    for (const { height } of led.records) {
      const { digest, results, version = led.version } = own(height) ?? {};
      const rewrite = version === led.version ? undefined : this.rewriteIn(led, height, { digest, results, version });
      if (rewrite !== undefined) return rewrite;
    }
    return undefined;
  }

  /** The last leader had another state after one of these empty blocks, which this child did not get. */
  skippedRewrite({ above, upTo }: { above: Height; upTo: Height }, unchanged: Applied): Rewrite | undefined {
    const { led } = this;
    const skipped = led?.records.findLast(({ height }) => height > above && height <= upTo);
    return skipped && this.rewriteIn(led, skipped.height, unchanged);
  }

  private rewriteIn(carried: CarriedHistory | undefined, height: Height, replayed: Applied): Rewrite | undefined {
    const record = carried?.records.find((one) => one.height === height);
    if (record === undefined) return undefined;
    const recorded = { digest: record.digest, results: record.results, version: carried?.version };
    const parts = differences(recorded, replayed);
    if (parts.length === 0 || this.store.header(height)?.hash.startsWith(record.hash) !== true) return undefined;
    // A digest is the leader's word, which the others may refute. Results are not put to a vote.
    return { height, recorded, replayed, wasAgreed: !parts.includes('digest') };
  }
}
