// Classifies the answer to a forwarded submission. Only a complete set of receipts or sequencer errors is trusted. A
// proxy's refusal (3xx or 4xx) proves that nothing was accepted. After any other answer the outcome is unknown, because
// the request may have reached the leader.
import type { ErrorCode } from '../errors/error-codes.js';
import {
  sequencerErrorOf,
  describeForeignAnswer,
  parseObject,
  refusedOnTheWay,
  type Answered,
  type SequencerError,
} from '../net/http-answer.js';
import { HttpError, unavailable } from './envelope.js';
import { ID_HEADER } from './leader-port.js';

export type ForwardedAnswer =
  /** The caller gets it as it is. */
  | { outcome: 'final' }
  /** No item was accepted. */
  | { outcome: 'refused'; refusal: HttpError }
  | { outcome: 'unknown'; why: string };

/** A 503 with one of these codes says that no item was accepted. */
export const NOT_TAKEN: readonly ErrorCode[] = ['NOT_LEADER', 'NO_LEADER', 'STOPPING'];

export function readForwarded(answer: Answered, leader: { id: string; url: string }, items: number): ForwardedAnswer {
  const by = answer.headers[ID_HEADER];
  if (!isWhole(answer.body, items)) {
    const why = describeForeignAnswer(answer);
    if (by !== undefined || !refusedOnTheWay(answer)) return { outcome: 'unknown', why };
    return {
      outcome: 'refused',
      refusal:
        answer.status === 413 ? tooLarge(leader, why) : otherAddress(leader, 'a proxy or another server', `${why}; `),
    };
  }
  // Another sequencer that took the items in is their leader by now.
  if (by !== undefined && by !== leader.id && answer.status === 503)
    return { outcome: 'refused', refusal: otherAddress(leader, String(by)) };
  const error = [404, 421, 503].includes(answer.status) ? sequencerErrorOf(parseObject(answer.body)) : undefined;
  if (error?.code === 'WRONG_CLUSTER')
    return { outcome: 'refused', refusal: otherAddress(leader, 'a sequencer of a different chain') };
  // The leader has restarted, or the lane has left its group.
  const code = error?.code === 'LANE_NOT_FOUND' ? 'NOT_LEADER' : NOT_TAKEN.find((one) => one === error?.code);
  return error && code
    ? { outcome: 'refused', refusal: unavailable(code, error.message, error.why, 500) }
    : { outcome: 'final' };
}

/** The error in the first line, which has given a failed submission its status. */
export function firstErrorOf({ body }: Answered): SequencerError | undefined {
  const end = body.indexOf(0x0a);
  return sequencerErrorOf(parseObject(end < 0 ? body : body.subarray(0, end)));
}

/** One error for all, or a receipt or an error for each. A line of an answer is never empty. */
function isWhole(body: Buffer, items: number): boolean {
  const text = body.toString('utf8');
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  const first = parseObject(lines[0] ?? '');
  if (lines.length === 1 && sequencerErrorOf(first)) return true;
  return lines.length === items && isReceiptOrError(first) && isReceiptOrError(parseObject(lines.at(-1)!));
}

function isReceiptOrError(line: Record<string, unknown> | undefined): boolean {
  return Number.isSafeInteger(line?.['height']) || sequencerErrorOf(line) !== undefined;
}

/** For a 401 or 403 from `target` to the sequencer `self`. */
export function forwardDenied(status: number, target: string, self: string): HttpError {
  const { failure } = unavailable(
    'FORWARD_DENIED',
    `${target} refused the ${status === 401 ? 'token' : 'certificate'} of ${self}`,
    'all sequencers of a cluster need the same --http-token-file, and certificates signed by the same --http-client-ca',
  );
  const next = [`send the same request to ${target}`, `give ${self} and ${target} the same token and CA files`];
  return new HttpError({ ...failure, next });
}

function otherAddress({ id, url }: { id: string; url: string }, who: string, said = ''): HttpError {
  return unavailable(
    'LEADER_ADDRESS',
    `the leader ${id} advertises ${url}, but ${who} responds at that address`,
    `${said}from this sequencer, the address leads to another machine or to a proxy; start the leader with --advertise`,
    500,
  );
}

function tooLarge({ id, url }: { id: string; url: string }, why: string): HttpError {
  return new HttpError({
    status: 413,
    code: 'BODY_TOO_LARGE',
    message: `the body is too large for the proxy in front of the leader ${id} at ${url}`,
    why,
    next: ['send fewer items per request', 'raise the limit of that proxy', 'start the leader with --advertise'],
    retryable: false,
  });
}
