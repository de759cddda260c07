// Recognises a write that the Redis user has no right to make, so that a command neither retries nor waits for it.
import { SeqError } from '../errors/errors.js';
import { advice } from '../errors/steps.js';
import { describeReply } from '../protocol/describe.js';
import { quorumOf } from '../protocol/quorum.js';
import type { NodeReply } from '../protocol/types.js';

/**
 * Throws NODE_DENIED if no node accepted the write and most of them denied it. A wrong password does not count,
 * because a rotation can cause that error briefly.
 */
export function rejectIfDenied(replies: readonly NodeReply<unknown>[]): void {
  const denials = replies.filter((reply) => reply.outcome === 'refused' && reply.reason === 'NOPERM');
  const hasOutcome = (outcome: NodeReply<unknown>['outcome']): boolean =>
    replies.some((one) => one.outcome === outcome);
  if (denials[0] === undefined || denials.length < quorumOf(replies.length) || hasOutcome('accepted')) return;
  throw new SeqError({
    code: 'NODE_DENIED',
    message: 'the Redis user of this command is not permitted to make this change',
    why: describeReply(denials[0]),
    changed: hasOutcome('unknown') ? 'unknown' : 'nothing',
    next: [advice("run the command as the sequencers' Redis user (SEQ_USERNAME and SEQ_PASSWORD_FILE)")],
  });
}
