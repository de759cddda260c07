// A follower forwards a submission to the leader, once. The hop header ends a loop of two sequencers that each take the
// other for the leader. Each hop has its own connection, so that "not sent" is always certain.
import { httpCall, transferMs, type HttpAnswer, type HttpCall } from '../../base/http-call.js';

export const HOP_HEADER = 'seq-hop';
/** On every answer of a sequencer: its id. */
export const ID_HEADER = 'seq-id';
/** Receipts of a full batch are far smaller. A larger answer does not come from a sequencer. */
const MAX_REPLY_BYTES = 16 * 1024 * 1024;

/**
 * `signal` is aborted (with the reason) when the caller gives up, or when another leader is seen. `chain` is named,
 * because a sequencer of another lane may have taken the leader's address, and this token is valid there too.
 */
export function forward(chain: string, to: Omit<HttpCall, 'path' | 'method' | 'maxReplyBytes'>): Promise<HttpAnswer> {
  return httpCall({
    ...to,
    path: `/v1/submit?chain=${encodeURIComponent(chain)}`,
    method: 'POST',
    headers: { ...to.headers, [HOP_HEADER]: '1' },
    limitMs: to.limitMs + transferMs(to.body?.length ?? 0),
    sliding: true,
    maxReplyBytes: MAX_REPLY_BYTES,
  });
}
