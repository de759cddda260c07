// Errors of the HTTP interface: one JSON shape, and one status for each kind of failure. `retryable` means that the
// same request may be sent again: true only when nothing was accepted, or when its key makes that safe.
import type { SubmitOutcome } from '../ports/ports.js';
import type { ErrorCode } from '../errors/error-codes.js';
import { EXIT, SeqError } from '../errors/errors.js';
import { RAISE_BLOCK_LIMIT } from '../errors/remedies.js';
import { BlockPending } from '../ports/store-backfill.js';
import { BlockTrimmed } from '../ports/trimmed.js';
import type { Body, ErrorFacts } from '../format/http/bodies.js';
import { presentBody } from '../format/http/present-body.js';

export interface HttpFailure {
  status: number;
  code: ErrorCode;
  message: string;
  why: string;
  next: string[];
  retryable: boolean;
  retryAfterMs?: number;
  facts?: ErrorFacts;
}

/** Thrown inside handlers; the server's error handler turns it into the reply. */
export class HttpError extends Error {
  constructor(readonly failure: HttpFailure) {
    super(failure.message);
    this.name = 'HttpError';
  }
}

/** `moved` is for the last line of a block feed. */
export function envelope(failure: HttpFailure, moved?: Body<'Error'>['moved']): Body<'Error'> {
  const { code, message, why, next, retryable } = failure;
  const { line, changed, limit, head, floor, firstHeight, firstTimestamp, leader, url, exists, dedupWindowMs } =
    failure.facts ?? {};
  const facts = { line, changed, limit, firstHeight, firstTimestamp, head, floor, leader, url, exists, dedupWindowMs };
  return presentBody('Error', { moved, error: { code, message, why, next, retryable, ...facts } });
}

/** Retry-After counts whole seconds, and at least 1. */
export function retryAfter(failure: Pick<HttpFailure, 'status' | 'retryAfterMs'>): string | undefined {
  if (failure.status !== 503 && failure.retryAfterMs === undefined) return undefined;
  return String(Math.max(1, Math.ceil((failure.retryAfterMs ?? 1000) / 1000)));
}

export function malformed(message: string, why: string, next: string[] = [], facts?: ErrorFacts): HttpError {
  return new HttpError({ status: 400, code: 'MALFORMED', message, why, next, retryable: false, facts });
}

export function unavailable(code: ErrorCode, message: string, why: string, retryAfterMs = 1000): HttpError {
  return new HttpError({
    status: 503,
    code,
    message,
    why,
    next: ['send the same request again after the time in Retry-After'],
    retryable: true,
    retryAfterMs,
  });
}

export function stopping(): HttpError {
  return unavailable('STOPPING', 'this sequencer is stopping', 'ask another one');
}

export function outcomeUnknown(why: string, keyed: boolean): HttpFailure {
  return {
    status: 504,
    code: 'OUTCOME_UNKNOWN',
    message: 'it is unknown whether this submission was sequenced',
    why,
    retryable: keyed,
    next: keyed
      ? ['send the item again with the same key; within the de-duplication window, it is sequenced at most once']
      : [
          'look for the item in the block feed before sending it again, because a duplicate cannot be ' +
            'detected without a key',
        ],
  };
}

function keyMayBeForgotten(why: string, dedupWindowMs: number): HttpFailure {
  const next = [
    'send the item again only if seq trace KEY --search shows that no block since the first attempt has it',
  ];
  return { ...outcomeUnknown(why, false), next, facts: { dedupWindowMs } };
}

const REFUSED: Record<
  Extract<SubmitOutcome, { outcome: 'refused' }>['reason'],
  { status: number; code: ErrorCode; message: string; retryable: boolean; next: string }
> = {
  'not-leader': {
    status: 503,
    code: 'NOT_LEADER',
    message: 'this sequencer is not the leader',
    retryable: true,
    next: 'send the request again; another sequencer is the leader, or is about to be',
  },
  busy: {
    status: 503,
    code: 'BUSY',
    message: "the leader's queue of pending items is full",
    retryable: true,
    next: 'send the request again after the time in Retry-After',
  },
  frozen: {
    status: 503,
    code: 'LANE_FROZEN',
    message: 'an operator has frozen the lane, so it accepts no new items',
    retryable: true,
    next: 'send the request again after the time in Retry-After',
  },
  stopping: {
    status: 503,
    code: 'STOPPING',
    message: 'this sequencer is stopping',
    retryable: true,
    next: 'send the request to another sequencer',
  },
  'too-large': {
    status: 413,
    code: 'ITEM_TOO_LARGE',
    message: 'the item does not fit into one block',
    retryable: false,
    next: `split the item, or ${RAISE_BLOCK_LIMIT}`,
  },
  'set-aside': {
    status: 422,
    code: 'ITEM_SET_ASIDE',
    message: 'the block producer fails on this item, so it was not sequenced',
    retryable: false,
    next: 'change the item and send it alone, or fix the child process and send the item again after 30 s or more',
  },
  'by-producer': {
    status: 422,
    code: 'ITEM_REFUSED',
    message: 'the block producer refused this item, so it was not sequenced',
    retryable: false,
    next: 'change the item, and send it alone; its key may be used again',
  },
  'key-conflict': {
    status: 409,
    code: 'KEY_CONFLICT',
    message: 'this key was already used for different data',
    retryable: false,
    next:
      "give only this item a new key; if the key is a batch's Idempotency-Key, leave out the lines that have " +
      'receipts, and send the others under a new one',
  },
};

/** The answer for an item that was not committed. */
export function failureOf(outcome: Exclude<SubmitOutcome, { outcome: 'committed' }>, keyed: boolean): HttpFailure {
  if (outcome.outcome === 'unknown')
    return outcome.dedupWindowMs === undefined
      ? outcomeUnknown(outcome.why, keyed)
      : keyMayBeForgotten(outcome.why, outcome.dedupWindowMs);
  const { next, ...fixed } = REFUSED[outcome.reason];
  return { ...fixed, why: outcome.why, next: [next], retryAfterMs: outcome.retryAfterMs };
}

/** Accepts anything that a handler may throw. An unexpected error is reported as a bug, without its details. */
export function failureFrom(error: unknown): HttpFailure {
  if (error instanceof HttpError) return error.failure;
  if (error instanceof SeqError) {
    const status =
      error.exit === EXIT.notFound
        ? 404
        : error.exit === EXIT.data || error.exit === EXIT.usage
          ? 400
          : error.retryable
            ? 503
            : 500;
    return {
      status,
      code: error.code,
      message: error.message,
      why: error.why,
      next: error.next,
      retryable: error.retryable,
      ...((error instanceof BlockTrimmed || error instanceof BlockPending) && { facts: error.facts }),
    };
  }
  const { statusCode, message } = (error ?? {}) as { statusCode?: unknown; message?: unknown };
  if (typeof statusCode === 'number' && statusCode >= 400 && statusCode < 500) {
    return {
      status: statusCode,
      code: 'BAD_REQUEST',
      message: String(message),
      why: 'the request is not valid HTTP, or is not valid for this API',
      next: [],
      retryable: false,
    };
  }
  return {
    status: 500,
    code: 'BUG',
    message: 'this request hit a bug in the sequencer',
    why: 'see its log',
    next: ['report the bug with the log lines around this time'],
    retryable: false,
  };
}
