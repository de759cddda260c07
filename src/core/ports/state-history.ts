// The port through which a lane's store keeps what the child made of each block (format/chain/state-history.ts).
import type { Height, Hash } from '../protocol/types.js';

export interface HistoryReader {
  /** Undefined: the child said nothing of this block, the block is trimmed, or the record is in dispute. */
  get(height: Height): HistoryRecord | undefined;
  /** The records of a range, by height. It is faster than `get` for each height. */
  getRange?(from: Height, to: Height): Map<Height, HistoryRecord>;
  mark(): HistoryMark;
}

const READ_AHEAD_HEIGHTS = 1024;

/** As `history.get`, for ascending heights up to `to`. */
export function readingAhead(history: HistoryReader, to: Height): HistoryReader['get'] {
  let records: Map<Height, HistoryRecord> | undefined;
  let readTo = 0;
  return (height) => {
    if (height > readTo) {
      readTo = Math.min(to, height + READ_AHEAD_HEIGHTS - 1);
      records = history.getRange?.(height, readTo);
    }
    return records ? records.get(height) : history.get(height);
  };
}

/**
 * Readers of this process see every change at once. Changes reach the disk with the next block, when the lane has been
 * quiet for a moment, and when the store is closed. A disk that fails is reported by the next append.
 */
export interface StateHistory extends HistoryReader {
  /** Adds or replaces the record of a block that was appended. */
  keep(record: HistoryRecord): void;
  note(mark: HistoryMark): void;
  /** Removes the records above this height that were kept so far. */
  forgetAbove(height: Height): void;
  /** Resolves when every change so far is synced, or has failed. */
  flush(): Promise<void>;
}

/** What a child said about one block. It may have said any part of it. */
export interface Applied {
  /** Of its state after the block. */
  digest?: string | undefined;
  /** `hashResults` of the block's results. */
  results?: string | undefined;
  /** The block that it wished for. It is no part of history: only `seq replay` warns when a build drops the wish. */
  wakeAt?: number | undefined;
  /** As in its hello. */
  version?: string | undefined;
}

/** `awaited`: the child may yet give the digest of this block. `late`: it has, so the block is judged a second time. */
export type DigestStage = 'awaited' | 'late';

export interface HistoryRecord extends Applied {
  height: Height;
  /** Of the block. */
  hash: Hash;
}

/** What holds for all records of a lane. */
export interface HistoryMark {
  /** The replicas have agreed on the records up to this height. Those above are this replica's own word. */
  agreed: Height;
  /** This replica's state is in dispute, so the records above `agreed` are no history. */
  disputed: boolean;
  /** Rises whenever agreed records are replaced or withdrawn. A copy of them is outdated then. */
  revision: number;
  /** `--trust-state` has let another build begin at this height. The records below may be of other logic. */
  trustedFrom?: Height | undefined;
  /** The child's state goes back to this. It is kept, because a child with a state of its own replays nothing. */
  rewrite?: Rewrite | undefined;
}

/** The first block that a child has replayed to something else than its record. */
export interface Rewrite {
  height: Height;
  recorded: Applied;
  replayed: Applied;
  /** The replicas had agreed on the record. */
  wasAgreed: boolean;
  /** The child has not replayed the block, but has loaded the snapshot at its height. */
  isOfLoad?: boolean | undefined;
  /** The child had no snapshot, while the last leader ran the same version from one. Only a report has this. */
  lacksSnapshot?: boolean | undefined;
}
