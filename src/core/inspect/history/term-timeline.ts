// Builds the list of a lane's terms (docs/PROTOCOL.md section 9). The term log is the source. Heights that it does not
// cover are described by what the nodes and the stores still hold. Pure.
import type { StoredTerm } from '../../ports/ports.js';
import { generationOf } from '../../format/chain/generation.js';
import {
  extendTerm,
  type EpochBound,
  type RecordedTerm,
  type TermEndCause,
} from '../../format/node-records/recorded-terms.js';
import type { Epoch, Height } from '../../protocol/types.js';
import { UNKNOWN_LEADER } from './terms.js';

/** Consecutive blocks of one term, or of terms that cannot be told apart. */
export interface Span {
  epoch: Epoch;
  leader: string;
  /** The blocks do not prove who produced them. `epoch` is an upper bound. */
  copied: boolean;
  /** The term may have begun below `heightFrom`. */
  trimmed: boolean;
  heightFrom: Height;
  heightTo: Height;
  /** The timestamps of its first and last block, ms. */
  firstAt: number;
  lastAt: number;
  /** The time between the previous term's last block and its first block. Null when that is not known. */
  gapBeforeMs: number | null;
  record?: RecordedTerm;
}

export interface Term extends Omit<Span, 'record'> {
  /** Only in the history of many lanes. */
  lane?: string;
  blocks: number;
  /** Its leader recorded the term. Otherwise it is inferred from blocks. */
  recorded: boolean;
  /** The term may have continued above `heightTo`. */
  truncated: boolean;
  /** A fleet makes no blocks in an idle lane, so `gapBeforeMs` is only an upper bound of the failover. */
  mayHaveIdled?: true;
  /** This term holds the lease now. */
  current: boolean;
  /** Why it ended, in words. '' when that is not known. */
  ended: string;
  /** Null for the current term, and when its leader recorded nothing. */
  endCause: TermEndCause | null;
  /** The code that its leader recorded for the end, or ''. */
  endCode: string;
  /** The underlying cause of a failure, as its leader saw it. '' for any other end. */
  endDetail: string;
  /** Null for the current term. If its leader recorded no time: the start of the next term, or its own last block. */
  endedAt: number | null;
  /** The present for the current term, else the end that its leader recorded. Absent if only its blocks show a time. */
  ledUntil?: number | undefined;
}

/** A committed block, with the epoch that its entries show (`epochOfBlock`). */
export interface SeenBlock {
  height: Height;
  timestamp: number;
  epoch: Epoch;
  copied: boolean;
}

export class TermTimeline {
  private readonly recorded: Span[];
  private readonly inferred: (Span & { openMs?: number })[] = [];
  /** The index of the first recorded term that begins above the last block that was added. */
  private next = 0;
  private previous: SeenBlock | undefined;

  /** `head`: the highest block on any node. */
  constructor(
    records: readonly RecordedTerm[],
    private readonly cluster: string,
    head: Height,
    private readonly maxProducerEpoch: EpochBound = (_, epoch) => epoch,
  ) {
    // A recovery may have discarded the newest blocks of an earlier generation.
    const limit = (record: RecordedTerm): Height => (this.isOfEarlierGeneration(record) ? head : Infinity);
    this.recorded = records
      .filter((record) => record.heightFrom <= limit(record))
      .map((record) => {
        const { epoch, leader, heightFrom, firstAt, lastAt, gapBeforeMs } = record;
        const heights = { heightFrom, heightTo: Math.min(record.heightTo, limit(record)) };
        return { epoch, leader, copied: false, trimmed: false, ...heights, firstAt, lastAt, gapBeforeMs, record };
      });
  }

  /** Blocks come in ascending order. */
  add(block: SeenBlock): void {
    const { height, timestamp, epoch } = block;
    while (height >= (this.recorded[this.next]?.heightFrom ?? Infinity)) this.next++;
    const term = this.recorded[this.next - 1];
    if (term && (height <= term.heightTo || this.maxProducerEpoch(this.cluster, epoch) === term.epoch)) {
      extendTerm(term, height, timestamp);
      // This block proves that the same term produced all blocks below it, whatever epoch their copies have.
      while ((this.inferred.at(-1)?.heightFrom ?? 0) > term.heightFrom) this.inferred.pop();
    } else if (epoch > 0) this.infer(block, term?.heightTo ?? 0);
    this.previous = block;
  }

  /** Ascending. `leaderOf` names the leaders of inferred terms. */
  spans(leaderOf: (epoch: Epoch) => string): Span[] {
    const inferred = this.inferred.map(({ openMs: _, ...span }) =>
      span.copied ? span : { ...span, leader: leaderOf(span.epoch) },
    );
    return [...this.recorded, ...inferred].sort((a, b) => a.heightFrom - b.heightFrom);
  }

  private isOfEarlierGeneration(record: RecordedTerm): boolean {
    return generationOf(record.cluster) < generationOf(this.cluster);
  }

  /** `recordedTo`: the highest recorded block below this one. */
  private infer(block: SeenBlock, recordedTo: Height): void {
    const { height, timestamp } = block;
    const following = this.recorded[this.next]?.record;
    // A recorded term that has not begun at this height has only copied the block, or has proposed it again.
    const bounds = following?.cluster === this.cluster ? epochBoundsBelow(following, height) : [];
    const epoch = this.maxProducerEpoch(this.cluster, Math.min(block.epoch, ...bounds));
    const copied = block.copied || epoch < block.epoch;
    const last = this.inferred.at(-1);
    const open = last && last.heightFrom > recordedTo ? last : undefined;
    // Epochs never decrease, so this block's epoch also bounds the copies below it.
    if (open?.copied) open.epoch = Math.min(open.epoch, epoch);
    const continues = open !== undefined && epoch <= open.epoch;
    if (continues && (copied || !open.copied)) {
      // The first block may be the previous term's last one, proposed again with its old timestamp. So the outage was
      // either before or after that block.
      if (open.heightTo === open.heightFrom && open.openMs !== undefined)
        open.gapBeforeMs = Math.max(open.openMs, timestamp - open.lastAt);
      return extendTerm(open, height, timestamp);
    }
    const parent = this.previous?.height === height - 1 ? this.previous : undefined;
    this.inferred.push({
      epoch,
      leader: UNKNOWN_LEADER,
      copied,
      trimmed: continues || (height - 1 > recordedTo && !parent),
      heightFrom: height,
      heightTo: height,
      firstAt: timestamp,
      lastAt: timestamp,
      gapBeforeMs: null,
      ...(parent && !continues && !copied && { openMs: Math.max(0, timestamp - parent.timestamp) }),
    });
  }
}

/** Upper bounds for the epoch that produced a block below this term, from what its leader saw before it wrote. */
function epochBoundsBelow({ epoch, stampsBelow }: RecordedTerm, height: Height): Epoch[] {
  return [epoch - 1, ...stampsBelow.flatMap(([stamped, stampedHeight]) => (stampedHeight >= height ? stamped : []))];
}

/** The index of the highest span that has unlisted heights directly below it. -1 when all heights are listed. */
export function highestHole(spans: readonly Span[]): number {
  return spans.findLastIndex((span, i) => span.heightFrom > (spans[i - 1]?.heightTo ?? 0) + 1);
}

/** Fills unlisted heights with the terms that the stores show. `spans` stays in ascending order. */
export function addStoredTerms(spans: Span[], stored: readonly StoredTerm[]): void {
  for (const { epoch, leader, heightFrom, heightTo, firstAt, lastAt, trimmed, gapBeforeMs } of stored) {
    const at = spans.findIndex((span) => span.heightFrom > heightFrom);
    const below = spans[at - 1];
    const above = spans[at];
    if (above === undefined) continue;
    const fits = heightTo < above.heightFrom;
    const start = {
      heightFrom,
      firstAt,
      trimmed: trimmed === true,
      gapBeforeMs: Number.isFinite(gapBeforeMs) ? gapBeforeMs : null,
    };
    if (below && below.heightTo >= heightFrom) {
      if (fits && epoch === below.epoch && !below.copied) extendTerm(below, heightTo, lastAt);
    } else if (fits)
      spans.splice(at, 0, { ...start, epoch, leader: leader || UNKNOWN_LEADER, copied: false, heightTo, lastAt });
    else if (epoch === above.epoch && above.trimmed) Object.assign(above, start);
  }
}
