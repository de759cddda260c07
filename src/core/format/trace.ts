// The question and the answer of `GET /v1/trace` (docs/HTTP.md), for the route and for `seq trace`.
import type { BlockTimes } from '../base/ports.js';

export type WantedItem = { key: string } | { height: number; index: number };

export interface TraceAnswer {
  id: string;
  lane: string;
  /** Only a leader is sure to have every block that is committed. */
  role: string;
  nowMs: number;
  /** Submissions to this port before this time are forgotten. null: none came. */
  rememberedSinceMs: number | null;
  key: string | null;
  /** Where it is in the chain, as far as this store knows. */
  item: { height: number; index: number } | null;
  /** The item waits for its commit here, even if its caller has timed out. Absent before release 0.5.0. */
  queued?: boolean;
  /** What this store remembers of the key is damaged, and is being repaired. */
  damaged: boolean;
  /** `items`: how many the block holds. null: its data has no format that this version knows. */
  block: { height: number; hash: string; epoch: number; timestamp: number; items: number | null } | null;
  times: Pick<BlockTimes, 'proposedMs' | 'committedMs' | 'syncedMs'> | null;
  submissions: SubmittedItem[];
}

/** One item of a submission. */
export interface SubmittedItem {
  receivedMs: number;
  from: 'client' | 'sequencer';
  forwardedTo: string | null;
  answeredMs: number | null;
  /** `committed`, `duplicate`, `forwarded` (the leader's answer), or the code of the error. null: it waits. */
  answer: string | null;
}
