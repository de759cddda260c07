// What a sequencer says about its child. format/heartbeat/child-report.ts reads it from a presence record, and puts it
// into words.
import type { Rewrite } from './state-history.js';

/**
 * What `seq replay` needs to give a child the same blocks again, except the child's command: that stays on its host.
 */
export interface ReplayPlan {
  store: string;
  /** The child had begun from a snapshot. */
  fromSnapshot: boolean;
}

export interface ChildFailure {
  /** What happened, and what the child was doing. It may quote the child (text/child-text.ts). */
  why: string;
  /** The end of its stderr. It may hold items or secrets, so it is for those who may read the lane. */
  lastWords?: string | undefined;
  /** A child has caught up since. */
  isOver: boolean;
  /** Absent where the blocks alone do not show it again. */
  replay?: ReplayPlan | undefined;
  /** The child has ended or hangs at a message of that lane. */
  otherLane?: string | undefined;
  /** The child failed at a block that no replica is known to have applied, so this build is no worse than the last. */
  isPoison?: true | undefined;
  /** The child was writing a snapshot of this lane. */
  isOfSnapshot?: true | undefined;
  /** The whole length of the cool-down or suspension, while the next start waits for its end. */
  restartDelayMs?: number | undefined;
}

export interface ChildReport {
  /** As in its last hello. */
  version?: string | undefined;
  /** The last one. */
  failure?: ChildFailure | undefined;
  /** How far it is behind its sequencer's store, while that matters. */
  behind?: string | undefined;
  /** The child's reason, quoted, while it says that it cannot lead. */
  unavailable?: string | undefined;
  /** Blocks wait for it, and it is not known yet whether it keeps up. */
  busy?: true | undefined;
  /** It is starting, loading its state or catching up, and has not failed at that. */
  loading?: true | undefined;
  /** Mistakes that do not end it. */
  warnings?: readonly string[] | undefined;
  /** Why its snapshots are of no use, while that lasts. */
  snapshots?: string | undefined;
  rewrite?: Rewrite | undefined;
}
