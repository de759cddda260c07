// What one node answered when it was asked for its state.
import type { EntriesRead, NodeReply, NodeView } from '../protocol/types.js';

/** The answer of one node, or the fact that it did not answer. */
export interface NodeProbe {
  id: string;
  /** Without secrets. */
  url: string;
  reply: NodeReply<NodeView>;
  /** How long the answer took. null when there was none. */
  rttMs: number | null;
  /** Why there was no answer at the first try, when the second one was answered. */
  firstTry?: string;
  /** When the node was asked, on the monotonic clock of the process that asked. Absent when nobody recorded it. */
  askedAt?: number;
  /** The header of its head entry. It is read only when the heads alone do not settle what is committed. */
  headEntry?: NodeReply<EntriesRead>;
  /**
   * For a node that is behind: what a node that has the committed head holds at the head of this one. It is read only
   * when a second probe still shows this node behind.
   */
  chainAtHead?: NodeReply<EntriesRead>;
}
