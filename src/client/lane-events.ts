// What a program gives to `followLanes` and gets from it. Only types.
import type { ErrorCode } from '../core/errors/error-codes.js';
import type { CallOptions, ChainItem } from './types.js';

export interface FollowLanesOptions extends CallOptions {
  /** The `cursor` that was last saved for each `lane`. A lane without one starts at its first item. */
  cursors?: Readonly<Record<string, string>> | Iterable<readonly [lane: string, cursor: string]>;
  /** As in `FollowOptions`, for the lanes without a cursor. With `cursors`, give the same fixed time at every start. */
  since?: Date | number | string;
  /** With `false`, the loop ends when every lane is at its confirmed head, is complete, or has been reported. */
  follow?: boolean;
  /** A process that sends nothing for this long is left for another one, ms. It sends every second. Default 10,000. */
  idleMs?: number;
  /** Gets each notice once. */
  onNotice?: (notice: LaneNotice) => void;
}

/** The feed omits lanes that match the pattern. It is not a problem, and there is nothing to save. */
export interface LaneNotice {
  /** `scope`: the token narrows the pattern. `skipped`: the consumer has given up open lanes. More may be added. */
  reason: string;
  message: string;
  /** Empty for `scope`, because the token may not know those lanes. */
  lanes: string[];
}

interface EventBase {
  lane: string;
  /** The next event has already arrived, so a consumer may put it into the same transaction. */
  more: boolean;
}

export interface LaneItem extends EventBase, ChainItem {
  type: 'item';
  lane: string;
}

/** The lane is removed, and all its items have been delivered. */
export interface LaneComplete extends EventBase {
  type: 'complete';
  cursor: string;
}

/** Its cursor stands for all finished lanes. Save it under its `lane`, `*`, and only after all earlier events. */
export interface LaneCheckpoint extends EventBase {
  type: 'checkpoint';
  cursor: string;
  /** The lanes whose cursors to delete, in the same transaction or later. */
  forget: string[];
}

/** The lane cannot be delivered, or the list of lanes is in doubt. Every start reports it again. */
export interface LaneProblem extends EventBase {
  type: 'problem';
  code: ErrorCode;
  message: string;
  why: string;
  /** The cause may pass, as when a group is down. The lane then continues by itself. */
  retryable: boolean;
  /**
   * Ends the reports, and returns the cursor to save for `lane`. Call it before you take the next event. An open lane
   * that is `retryable` continues without loss when it is back. Otherwise the missing items are given up: a trimmed
   * lane continues at its first remaining block, and any other lane is skipped from now on.
   */
  acknowledge(): string;
  /** With CURSOR_LOST after a recovery or a restore: the way to continue the lane, instead of `acknowledge`. */
  resume?: {
    /** The consumer's items up to this height are still in the chain. Undo those above it. */
    height: number;
    /** Continues after `height`, and returns the cursor to save for `lane`. Call it before you take the next event. */
    accept(): string;
  };
  /** With CURSOR_LOST for `*`: the removed lanes that `acknowledge` gives up, whether or not they were read. */
  skips?: string[];
  /** With CURSOR_LOST for `*`: the lanes that are held back, and that `acknowledge` starts over. */
  restarts?: string[];
}

export type LaneEvent = LaneItem | LaneComplete | LaneCheckpoint | LaneProblem;
