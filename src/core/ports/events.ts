// The events of a sequencer: each of its state changes is one of these. Logs, metrics, the TUI and the simulator's
// histories all use them.
import type { ErrorCode } from '../errors/error-codes.js';
import type { SeenNodeState } from './ports.js';
import type { StepdownCode, TermAlarmCode, TermEndCode } from '../protocol/term-codes.js';
import type { Epoch, Hash, Height } from '../protocol/types.js';

/** What a sequencer warns of: its term, its clock, its store's distance from the nodes, or a fetch that failed. */
export type AlarmCode =
  | TermAlarmCode
  | ErrorCode
  | 'CATCH_UP_FAILED'
  | 'DISK_LOW'
  | 'NODE_ADDRESS'
  | 'NOT_CONFIGURED'
  | 'RETRY_BACKOFF'
  | 'STORE_STALLED'
  | 'LINK_TOO_SLOW'
  | 'READS_CUT';

/** Why a process stopped. */
export type StopCode = StepdownCode | ErrorCode;

export interface LeaderChange {
  /** '' when there was no previous leader, or when it is not known. */
  from: string;
  to: string;
  epoch: Epoch;
  /**
   * Why the previous term ended. `lost`: its leader crashed or was cut off. `recovery`: a recovery followed it.
   * `first`: there was no previous term. A term without a recorded cause gives `released` if its lease
   * cannot have expired, or else `unknown`.
   */
  cause: 'handover' | 'shutdown' | 'failure' | 'lost' | 'recovery' | 'first' | 'released' | 'unknown';
  reason: string;
  unplanned: boolean;
  /** The first block of the new leader. */
  height: Height;
  /** The time between that block and the previous one. Null when it is not known. */
  gapMs: number | null;
}

export type SeqEvent =
  | { type: 'started'; id: string; cluster: string; lane: string; height: Height }
  | { type: 'role'; from: string; to: 'follower' | 'promoting' | 'leader' | 'stopping'; epoch: Epoch; reason: string }
  | { type: 'promotion-failed'; reason: string; code: TermEndCode }
  | { type: 'leadership-ended'; epoch: Epoch; code: TermEndCode; reason: string; heldMs: number }
  | { type: 'term-renewed'; from: Epoch; to: Epoch; reason: string }
  | ({ type: 'leader-changed' } & LeaderChange)
  /** The leader has replaced an uncommitted block (`orphan`) on a node with its own block (`hash`). */
  | { type: 'orphan-replaced'; node: string; height: Height; orphan: Hash; hash: Hash }
  | { type: 'proposed'; height: Height; hash: Hash; epoch: Epoch; items: number }
  | {
      type: 'committed';
      height: Height;
      hash: Hash;
      epoch: Epoch;
      by: 'leader' | 'follower';
      items: number;
      bytes: number;
      commitMs: number;
    }
  | { type: 'stored'; height: Height }
  /** A block of the local store is damaged, or it is right again. */
  | { type: 'store'; state: 'damaged' | 'repaired'; height: Height; why: string }
  /** `routine`: what a node says to a sequencer that loses an election, or wins it before this node has answered. */
  | {
      type: 'node';
      node: string;
      state: SeenNodeState | 'moved' | 'member';
      why: string;
      routine?: boolean;
      respondsAgain?: boolean;
    }
  /** The local store now starts at this block. With `cause`, its backfill could not get further. */
  | { type: 'store-begun'; height: Height; why: string; cause?: HistorySkipCause }
  /** The progress of a long catch-up from peers or the backup. */
  | { type: 'catch-up'; phase: 'verifying' | 'copying'; height: Height; to: Height; why: string }
  /** The store's backfill has got down to `height`. It expects to end at `to`. */
  | { type: 'store-backfill'; height: Height; to: Height; why: string }
  /** A peer or the backup could not supply a block, and another copy was used. */
  | { type: 'copy-skipped'; source: string; height: Height; why: string }
  | { type: 'backfill'; node: string; from: Height; to: Height; head: Height }
  | { type: 'alarm'; code: AlarmCode; reason: string; node?: string; height?: Height }
  /**
   * The number of blocks that this leader keeps on the nodes (`to`), and the number that it was configured to keep
   * (`of`).
   */
  | { type: 'window'; from: number; to: number; of: number; why: string }
  /** `replay`: the command that shows a failure again. */
  | {
      type: 'producer';
      state: 'ready' | 'failed' | 'restarted' | 'unavailable' | 'available';
      why: string;
      replay?: string;
    }
  /** Of the child's state. `offered`: to the child, in `open`. */
  | { type: 'snapshot'; state: 'taken' | 'fetching' | 'offered'; height: Height; why: string }
  | { type: 'request'; id: string; kind: string; outcome: string; by: string }
  | { type: 'fatal-error'; code: ErrorCode; reason: string }
  | { type: 'stopped'; code: StopCode; reason: string };

/** Why a new store lacks old blocks. `no-leader` occurs only in recorded events. */
export type HistorySkipCause = 'no-space' | 'no-source' | 'no-leader';

export type EmitEvent = (event: SeqEvent) => void;
