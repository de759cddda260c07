// What other sequencers have recorded of the blocks that were committed without this one (docs/EXEC.md, "History"). A
// store without records, such as a new one, is no way around them. Blocks that all apply together are left to the vote.
import type { ChainStore } from '../../base/ports.js';
import type { Applied, Rewrite } from '../../base/state-history.js';
import { readCarriedHistory, type CarriedHistory } from '../../format/carried-history.js';
import { differences } from '../../format/state-history.js';
import type { Height } from '../../protocol/types.js';

/** What a quorum of nodes shows. */
export interface Shown {
  head: Height;
  hasLeader: boolean;
  /** Of the other sequencers that run. */
  rewrites: readonly Rewrite[];
  /** The texts of format/carried-history.ts. */
  carried: readonly string[];
}

export class MissedBlocks {
  /** The head of the chain when this process first saw it. */
  upTo: Height = Infinity;
  rewrites: readonly Rewrite[] = [];
  private hadLeader = false;
  private carried: CarriedHistory | undefined;

  constructor(private readonly store: Pick<ChainStore, 'header'>) {}

  /** The blocks of which the nodes have shown a record. */
  get carriedHeights(): Height[] {
    return this.carried?.records.map(({ height }) => height) ?? [];
  }

  /** `above`: the records up to this block are known to be right. */
  take({ head, hasLeader, rewrites, carried }: Shown, above: Height): void {
    if (this.upTo === Infinity) this.hadLeader = hasLeader;
    this.upTo = Math.min(this.upTo, head);
    this.rewrites = rewrites;
    if (above >= this.upTo) return;
    const read = [...new Set(carried)].flatMap((text) => readCarriedHistory(text) ?? []);
    const [newest] = read.sort((one, other) => other.head - one.head);
    const records = newest?.records.filter(({ height }) => height > above && height <= this.upTo) ?? [];
    if (newest !== undefined && records.length > 0) this.carried = { ...newest, records };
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
    const { version, records } = this.carried ?? {};
    const record = records?.find((one) => one.height === height);
    // A replica that joins a running leader of its own version is a voter, and may outvote that leader.
    if (record === undefined || (this.hadLeader && version === replayed.version)) return undefined;
    if (this.store.header(height)?.hash.startsWith(record.hash) !== true) return undefined;
    const recorded = { digest: record.digest, results: record.results, version };
    const parts = differences(recorded, replayed);
    // A digest is the leader's word, which the others may refute. Results are not put to a vote.
    return parts.length === 0 ? undefined : { height, recorded, replayed, wasAgreed: !parts.includes('digest') };
  }
}
