// The port through which a leading lane gets its share of the child's time (docs/EXEC.md, "Block size and turns").
import type { Height } from '../protocol/types.js';

export interface TurnRequest {
  /** The number of items that are waiting for a block now. */
  queued(): number;
  /** A block with this much work need not be split. 0 with `--eager`. */
  blockTimeMs: number;
  /** The work of a block must fit well within this time. */
  leaseMs: number;
  /** After this time the lane must build a block, however small (I8). */
  timeoutMs: number;
}

export interface ChildPace {
  /** The maximum number of items in the next block, which may be 0. A promise means that the lane has to wait. */
  requestTurn(request: TurnRequest): number | Promise<number>;
  /** The block of the last turn is being written, with this many items. */
  proposed(height: Height, items: number): void;
  /** The term has ended. A pending request resolves with 0. */
  cancelTurns(): void;
  /** The estimated time of the child's work on this lane's turns. */
  readonly grantedMs: number;
  /** The total time that the child has spent on this lane's blocks. */
  readonly workedMs: number;
  /** How long the child needs for the unapplied items and this many more. 0 while its speed is unknown. */
  estimateWaitMs(queued: number): number;
}
