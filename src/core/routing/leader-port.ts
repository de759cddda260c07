// The port through which a follower calls the leader of its lane. adapters/peer-client/http-leaders.ts implements it.
import type { Cancellation } from '../net/cancellation.js';
import type { HttpAnswer } from '../net/http-answer.js';

/** Marks a request of a sequencer. It ends a loop of two sequencers that each take the other for the leader. */
export const HOP_HEADER = 'seq-hop';
/** Marks a request that a process of another group has relayed. Its value is the cluster's id. */
export const RELAY_HEADER = 'seq-relay';
/** Every answer of a sequencer carries its id in this header. */
export const ID_HEADER = 'seq-id';

/** On a forwarded or relayed submission: how many ms are left for its results. */
export const RESULT_TIMEOUT_HEADER = 'seq-result-timeout';

/** The value of `RESULT_TIMEOUT_HEADER`. */
export function formatTimeLeft(dueAt: number, now: number): string {
  return String(Math.max(0, Math.floor(dueAt - now)));
}

/** The value of `RETRY_AGE_HEADER`. */
export function formatAge(sentAt: number, now: number): string {
  return String(Math.ceil(now - sentAt));
}

interface LeaderRequest {
  url: string;
  /** `CLUSTER/LANE`. A sequencer of another lane may have taken the leader's address, and must refuse the request. */
  chain: string;
  timeoutMs: number;
}

/**
 * - `repeatable`: on a keep-alive connection, where any failure is `unknown`. The request must be safe to repeat.
 * - `withheld`: on a keep-alive connection, and the body waits for `100 Continue`. A failure before that is `not-sent`.
 * - `separate`: on a connection of its own. A failure to connect is `not-sent`.
 */
export type Delivery = 'repeatable' | 'withheld' | 'separate';

export interface ForwardRequest extends LeaderRequest {
  body: Buffer;
  headers: Record<string, string>;
  delivery: Delivery;
  /** Its reason becomes the `why` of the answer. */
  cancellation: Cancellation;
  /** Called once the leader may be able to act on the request. */
  onSent(): void;
}

export interface HeadRequest extends LeaderRequest {
  /** How long the previous request of this lane took. A slow link gets more time before it counts as dead. */
  previousMs: number;
  /** The reason of an abort becomes the `why` of the answer. */
  signal: AbortSignal;
}

export interface LeaderPort {
  /** Sends a submission once. The outcome `not-sent` is certain. */
  forward(request: ForwardRequest): Promise<HttpAnswer>;
  /** Asks the leader to confirm its head on a quorum. */
  head(request: HeadRequest): Promise<HttpAnswer>;
}
