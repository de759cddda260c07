// The port through which a lane's store keeps what the child made of each block (format/state-history.ts).
import type { HistoryMark, HistoryRecord } from '../format/state-history.js';
import type { Height } from '../protocol/types.js';

export interface HistoryReader {
  /** Undefined: the child said nothing of this block, the block is trimmed, or the record is in dispute. */
  get(height: Height): HistoryRecord | undefined;
  mark(): HistoryMark;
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
