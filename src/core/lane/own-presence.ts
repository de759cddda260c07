// The statistics in this sequencer's presence record (docs/PROTOCOL.md section 2): how fast it commits, how large its
// blocks are, and what the nodes retain. It is for people who read the nodes. No decision depends on it.
import type { Limits } from '../timings/config.js';
import type { ChainStore } from '../ports/ports.js';
import type { SequencerFacts } from '../format/heartbeat/presence.js';
import type { RetentionMargin } from './follow/retention-margin.js';

/** A leader's record summarises the latency of this many commits. */
const SUMMARISED_COMMITS = 16;
/** A leader's record summarises the size and pace of this many blocks. */
const SUMMARISED_BLOCKS = 32;

export class OwnPresence {
  /** Commit latencies of the newest blocks of this term, ms. */
  private commits: readonly number[] = [];
  /** The sizes that the last record summarised. They are not read from the store again. */
  private told = { from: 0, sizes: [] as number[] };

  constructor(
    private readonly store: ChainStore,
    private readonly limits: Limits,
  ) {}

  led(): void {
    this.commits = [];
  }

  committed(commitMs: number): void {
    this.commits = [...this.commits.slice(1 - SUMMARISED_COMMITS), commitMs];
  }

  /** What the nodes retain, where that is too little or soon will be for this store. Also a leader's own figures. */
  facts(leads: boolean, shortage: { blocks: number; why: string } | null, margin: RetentionMargin): SequencerFacts {
    return {
      ...this.commitLatency(leads),
      ...(leads ? this.newestBlocks() : {}),
      ...(leads && shortage
        ? {
            retention: shortage.blocks,
            retentionWhy:
              `the nodes retain only ${shortage.blocks} of ${this.limits.retainBlocks} blocks because ` + shortage.why,
          }
        : {}),
      ...(!leads && margin !== 'inside' ? { margin } : {}),
    };
  }

  /** Median and greatest commit latency of the newest own blocks. Null when there are none. */
  private commitLatency(leads: boolean): SequencerFacts {
    const sorted = leads ? [...this.commits].sort((a, b) => a - b) : [];
    return { commitMs: sorted[Math.floor((sorted.length - 1) / 2)] ?? null, commitMaxMs: sorted.at(-1) ?? null };
  }

  /** Size and pace of the newest blocks. Forecasts of memory and disk need them. */
  private newestBlocks(): SequencerFacts {
    const { store } = this;
    const { height } = store.head();
    const first = store.header(Math.max(store.first(), height - SUMMARISED_BLOCKS + 1));
    const last = store.header(height);
    if (!first || !last || last.height === first.height) return {};
    const count = last.height - first.height;
    const { from, sizes: known } = this.told;
    const sizeAt = (at: number): number => known[at - from] ?? store.header(at)?.size ?? 0;
    const sizes = Array.from({ length: count }, (_, i) => sizeAt(first.height + 1 + i));
    this.told = { from: first.height + 1, sizes };
    const bytes = sizes.reduce((sum, size) => sum + size);
    return {
      blockBytes: Math.round(bytes / count),
      blockEveryMs: Math.max(1, Math.round((last.timestamp - first.timestamp) / count)),
    };
  }
}
