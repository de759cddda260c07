// Routes a request for a lane that another group runs (docs/HTTP.md, "Groups"). The group's processes are tried in
// order. A submission that may have been accepted is sent again only if all its items have keys, and is never reported
// as refused afterwards (I10).
import type { ErrorCode } from '../errors/error-codes.js';
import {
  describeForeignAnswer,
  isBeyondWindow,
  parseObject,
  sequencerErrorOf,
  type Answered,
  type HttpAnswer,
} from '../net/http-answer.js';
import type { Clock } from '../ports/ports.js';
import { requireTrustedAnswer } from './doubtful-attempt.js';
import { HttpError, outcomeUnknown, unavailable } from './envelope.js';
import { firstErrorOf, forwardDenied, readForwarded } from './forwarded-answer.js';
import { ID_HEADER } from './leader-port.js';

export interface RelayTarget {
  id: string;
  /** The address of the process, without a lane. */
  url: string;
}

export interface RelayRequest {
  selfId: string;
  lane: string;
  /** Undefined for a read, which is always safe to repeat. */
  submission?: { items: number; isKeyed: boolean; firstSentAt?: number | undefined } | undefined;
  /** Each process is asked for its copy of a removed lane. */
  isRemoved?: boolean | undefined;
  /** How long new rounds begin while the lane is between two processes. With 0, each target is tried once. */
  holdMs: number;
  /** The best target comes first. Called for each round. */
  targets(): readonly RelayTarget[];
  /** `firstSentAt`: the start of the first attempt that may have been accepted, the caller's or the relay's. */
  send(target: RelayTarget, isPooled: boolean, firstSentAt: number | undefined): Promise<HttpAnswer>;
  /** The caller has disconnected, or its time is over. */
  isAbandoned(): boolean;
}

export interface RelayedAnswer {
  target: RelayTarget;
  answer: Answered;
  /** An earlier attempt may have been accepted, so the duplicates in the answer may be this very submission. */
  isRepeated: boolean;
}

type Verdict =
  /** `declined`: this process cannot serve the request, but another one may. */
  | { outcome: 'final' | 'declined'; answer: Answered }
  /** `denied`: only an operator can fix the credentials, so waiting would just multiply the rejected requests. */
  | { outcome: 'unavailable' | 'denied'; error: HttpError }
  | { outcome: 'unknown'; why: string };

const ROUND_PAUSE = { firstMs: 20, maxMs: 320 };
/** A failover or a move ends these. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'LANE_NOT_FOUND',
  'LANE_MOVED',
  'NOT_LEADER',
  'NO_LEADER',
  'STOPPING',
]);
const PROCESS_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'BLOCK_PENDING',
  'BLOCK_TRIMMED',
  'LEADER_ADDRESS',
  'NOT_CONFIRMED',
  'NO_STATE_MACHINE',
  'STATE_DIVERGED',
  'STATE_NOT_READY',
  'STORE_DAMAGED',
  'TOO_MANY_FEEDS',
]);

/** Throws 503 if the request had no effect, and 504 if it may have had one. */
export async function relayRequest(request: RelayRequest, clock: Clock): Promise<RelayedAnswer> {
  const isRepeatable = request.submission?.isKeyed ?? true;
  const holdUntil = clock.now() + request.holdMs;
  let doubt: string | undefined;
  let firstSentAt = request.submission?.firstSentAt;
  const attempt = async (target: RelayTarget, isPooled: boolean): Promise<Verdict> => {
    const sentAt = clock.now();
    const answer = await request.send(target, isPooled, firstSentAt);
    const verdict = classify(answer, target, request);
    if (verdict.outcome === 'unknown') {
      doubt = verdict.why;
      firstSentAt ??= sentAt;
    }
    // A keep-alive connection may have died while its process is well.
    const mayBeStale = isPooled && answer.outcome === 'unknown' && !request.isAbandoned();
    return mayBeStale && request.targets()[0]?.id === target.id ? attempt(target, false) : verdict;
  };
  for (let pauseMs = ROUND_PAUSE.firstMs; ; pauseMs = Math.min(2 * pauseMs, ROUND_PAUSE.maxMs)) {
    let declined: RelayedAnswer | undefined;
    let refusal: HttpError | undefined;
    let isTransient = false;
    for (const target of request.targets()) {
      if (request.isAbandoned()) break;
      const verdict = await attempt(target, isRepeatable);
      if (doubt !== undefined && !isRepeatable) throw new HttpError(outcomeUnknown(doubt, false));
      if ('error' in verdict) refusal = verdict.error;
      isTransient ||= verdict.outcome === 'unavailable';
      if (!('answer' in verdict)) continue;
      const relayed = { target, answer: verdict.answer, isRepeated: doubt !== undefined };
      // A process that has the lane says more than one that lacks it.
      if (verdict.outcome === 'declined') declined = declined?.answer.status === 503 ? declined : relayed;
      else {
        if (doubt !== undefined) requireTrustedAnswer(verdict.answer, doubt);
        return relayed;
      }
    }
    const isWorthWaiting = isTransient || doubt !== undefined;
    if (!isWorthWaiting || clock.now() >= holdUntil || request.isAbandoned()) {
      if (doubt !== undefined) throw new HttpError(outcomeUnknown(doubt, true));
      // A process that did not respond may have the removed lane.
      if (declined && !(request.isRemoved && refusal)) return declined;
      throw refusal ?? unreachable(request.lane, 'no running process of its group advertises an HTTP address');
    }
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
  }
}

function classify(answer: HttpAnswer, target: RelayTarget, request: RelayRequest): Verdict {
  const { selfId, lane, submission, isRemoved } = request;
  const missed = (why: string): Verdict => ({
    outcome: 'unavailable',
    error: unreachable(lane, `${target.id}: ${why}`),
  });
  if (answer.outcome !== 'answered')
    return answer.outcome === 'unknown' && submission ? { outcome: 'unknown', why: answer.why } : missed(answer.why);
  if (answer.status === 504 && isBeyondWindow(firstErrorOf(answer))) return { outcome: 'final', answer };
  const error = answer.status < 300 ? undefined : sequencerErrorOf(parseObject(answer.body));
  if (error) {
    if (answer.status === 401 || answer.status === 403)
      return { outcome: 'denied', error: forwardDenied(answer.status, target.id, selfId) };
    if (TRANSIENT_CODES.has(error.code)) return missed(`${error.message} (${error.why})`);
    if (submission && error.code === 'OUTCOME_UNKNOWN') return { outcome: 'unknown', why: error.why };
    const isDeclined = PROCESS_CODES.has(error.code) || (isRemoved && error.code === 'LANE_REMOVED');
    return { outcome: isDeclined ? 'declined' : 'final', answer };
  }
  if (submission === undefined)
    return ID_HEADER in answer.headers ? { outcome: 'final', answer } : missed(describeForeignAnswer(answer));
  const read = readForwarded(answer, target, submission.items);
  if (read.outcome === 'refused') return { outcome: 'unavailable', error: read.refusal };
  if (read.outcome === 'final' && answer.status === 504 && submission.isKeyed)
    return { outcome: 'unknown', why: `${target.id} could not determine the outcome` };
  return read.outcome === 'final' ? { outcome: 'final', answer } : read;
}

function unreachable(lane: string, why: string): HttpError {
  return unavailable('NO_LEADER', `no process that runs lane ${lane} can serve the request now`, why);
}
