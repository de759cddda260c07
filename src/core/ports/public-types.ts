// The types of the ports that the package exports. They stand apart, so that its declarations reach no other port and
// need no types of Node.
import type { Standing } from '../protocol/standing.js';
import type { AdmissionState, Block, Epoch, Hash, Height } from '../protocol/types.js';

export interface CommittedBlock extends Block {
  /** The epoch under which it was committed. 0 when only the fact of its commitment is known. */
  epoch: Epoch;
}

/**
 * The state of a node as one sequencer sees it. A follower has the node's own report of its admission, or none
 * (`unknown`, `refused`). A leader has the node's standing in its term.
 */
export type SeenNodeState = 'unknown' | 'refused' | AdmissionState | Standing;

/** What one running sequencer says about itself. */
export interface SequencerStatus {
  id: string;
  role: 'follower' | 'promoting' | 'leader' | 'stopping';
  cluster: string;
  lane: string;
  /** Highest synced block in the local store. */
  height: Height;
  hash: Hash;
  /** The lowest block of the local store, and the lowest that its remembered keys need. */
  firstHeight?: Height;
  keysFrom?: Height;
  /** Present only while the store is below this height, and so may lack remembered keys. */
  keysWholeAt?: Height;
  /** Present while the blocks from this height up to `firstHeight` are being copied into the store. */
  backfillTo?: Height;
  /** Present while no source supplies the blocks below `firstHeight`. */
  backfillSuspended?: boolean;
  /** Present if only the backfill keeps this follower from being `ready`. It leads if no ready follower does. */
  canTakeOver?: boolean;
  /** Epoch of the term that this process holds. 0 when it holds none. */
  epoch: Epoch;
  /** The fencing token of that term. Absent when it does not lead. */
  fence?: string;
  /** The ms of lease validity that are left, as this process counts them. 0 when it does not lead. */
  leaseMs: number;
  /** The leader, as far as this process sees it. */
  leader: { id: string; epoch: Epoch; url: string } | null;
  /** Highest committed height seen on the nodes. */
  seenHeight: Height;
  /**
   * True when this sequencer could lead: its store is at the head, its producer is ready, and q nodes answer. Otherwise
   * `why` says what is missing.
   */
  ready: boolean;
  why: string;
  /**
   * Why this sequencer could not be promoted although it is ready: a hold, a hand-over to another one, locks that no
   * lease explains. '' when a living leader is all that stands in the way, and while it leads.
   */
  blocked: string;
  /** The nodes as this process sees them. */
  nodes: { id: string; state: SeenNodeState; why: string }[];
  /** The configuration that it counts by, as text. A recovery takes the agreed settings from it. */
  config?: string;
  /** `<a>-<b>`: the recoveries from generation a to generation b have lost nothing that was acknowledged. */
  lossless?: string;
  /** Present at the leader of a frozen lane: the Unix time at which the freeze expires. */
  frozenUntilMs?: number;
  /** Which generation the head of its store is of. A recovery ranks chains by it. */
  provenance?: { generation: number; timeUs?: string | undefined };
  inbox: { items: number; bytes: number; limitBytes: number };
  startedAtMs: number;
  /** Monotonic ms since the last turn of the main loop (livez). */
  loopAgeMs: number;
}
