// Routes a submission: to this sequencer while it leads, otherwise to the leader that it sees. While nobody leads, the
// submission waits for the next leader, as long as a lease and a takeover last. A submission that certainly was not
// accepted is offered again. A submission that may have been accepted is offered again only when all its items have
// keys, because the next leader recognises keys. Otherwise its outcome is unknown (I10).
// Such an offer states the age of the first one, because the keys may have left the de-duplication window since.
import { Cancellation } from '../net/cancellation.js';
import { isBeyondWindow, type Answered, type HttpAnswer } from '../net/http-answer.js';
import type { BatchOrder, Clock, Item, SequencerApi, SequencerStatus, SubmitOutcome } from '../ports/ports.js';
import { RETRY_AGE_HEADER } from '../format/http/routes.js';
import { requireTrustedAnswer, requireTrustedOutcomes } from './doubtful-attempt.js';
import { failureOf, HttpError, outcomeUnknown, unavailable } from './envelope.js';
import { firstErrorOf, readForwarded } from './forwarded-answer.js';
import {
  formatAge,
  formatTimeLeft,
  RESULT_TIMEOUT_HEADER,
  type ForwardRequest,
  type LeaderPort,
} from './leader-port.js';

export interface RoutingOptions {
  api: SequencerApi;
  clock: Clock;
  leaders: LeaderPort;
  /** A submission whose outcome is not known after this time is answered as unknown. */
  submitMs: number;
  /** How long a submission is kept for the next leader when nobody accepts it. */
  holdMs: number;
}

export interface Submission {
  items: Item[];
  body: Buffer;
  /** Its place among the caller's batches. It is not passed on to another sequencer. */
  order: BatchOrder | undefined;
  /** Headers that are passed on to another sequencer. */
  headers: Record<string, string>;
  /** By `clock.now()`, when the wait for results ends. */
  resultsDueAt?: number | undefined;
  /** By `clock.now()`, the start of the first attempt that may have been accepted. Routing sets it for its own. */
  firstSentAt: number | undefined;
  /**
   * The submission comes from a sequencer that took this one for the leader. Unless this one is about to lead, that
   * sequencer gets a refusal at once, and keeps the submission itself.
   */
  hopped: boolean;
  caller: Caller;
}

export interface Caller {
  readonly isDisconnected: boolean;
  /** Returns the function that removes the listener. */
  onDisconnect(listener: () => void): () => void;
}

export type RoutedSubmission =
  | { by: 'self'; outcomes: SubmitOutcome[] }
  /**
   * `repeated`: an earlier offer may have been accepted. Then the duplicates in its receipts may be this very
   * submission.
   */
  | { by: 'leader'; id: string; answer: Answered; repeated: boolean };

type Taker = { name: string; leader: { id: string; url: string } | null };

/** A leader that did not accept is asked again after this time, as long as it is seen to lead. */
const SAME_AGAIN_MS = 500;
/** How long a stopping process waits to see the next leader. */
const STOPPING_HOLD_MS = 500;
/** A leader that was just succeeded still answers for what it committed, within this time. */
const LAST_ANSWER_MS = 100;
/** Items without a key cannot be offered to its successor. Only that answer can tell their outcome. */
const LAST_KEYLESS_ANSWER_MS = 1000;

/** Null while no leader is known. */
function takerOf(status: SequencerStatus): Taker | null {
  const { id, role, epoch, leader } = status;
  if (role === 'leader') return { name: `${id}/${epoch}`, leader: null };
  if (role === 'promoting' || leader === null || leader.id === id || leader.url === '') return null;
  return { name: `${leader.id}/${leader.epoch}`, leader };
}

/** True when somebody leads, or is about to lead, as far as this sequencer knows. */
function worthKeeping(status: SequencerStatus): boolean {
  const { id, role, leader, ready } = status;
  if (leader !== null && leader.id !== id && role === 'follower') return leader.url !== '';
  return role === 'leader' || role === 'promoting' || ready || status.canTakeOver === true;
}

/** Throws the answer when it is useless to read the submission or to keep it. */
export function refuseInVain(status: SequencerStatus, hopped: boolean): void {
  if (status.role === 'leader') return;
  if (hopped && status.role !== 'promoting')
    throw unavailable(
      'NOT_LEADER',
      `${status.id} does not lead`,
      'another sequencer forwarded the request here, but the leader has just changed',
      200,
    );
  if (!worthKeeping(status)) throw nobody(status);
}

function nobody(status: SequencerStatus): HttpError {
  const { id, role, leader, why } = status;
  if (role === 'stopping') return unavailable('STOPPING', `${id} is stopping`, 'send the request to another sequencer');
  if (role === 'follower' && leader !== null && leader.id !== id && leader.url === '')
    return unavailable(
      'NO_LEADER',
      `the leader ${leader.id} has no address to forward to`,
      'the leader announces no HTTP address, or the nodes have no recent heartbeat from it',
    );
  return unavailable(
    'NO_LEADER',
    'there is no leader right now',
    role === 'promoting'
      ? `${id} is being promoted`
      : why || 'the last lease expired or was released; a new leader is about to be elected',
    500,
  );
}

export async function routeSubmission(submission: Submission, options: RoutingOptions): Promise<RoutedSubmission> {
  const { api, clock, holdMs, submitMs } = options;
  const { items, hopped } = submission;
  if (submission.order?.after !== undefined) {
    // Neither kept nor forwarded: only the term that has the batch before it can take it.
    const outcomes = await settle(clock, submitHere(options, submission), items.length, submitMs);
    return { by: 'self', outcomes };
  }
  const keyed = items.every(hasKey);
  const endAt = clock.now() + submitMs;
  let keepUntil = Infinity;
  let passed = { name: '', until: 0 };
  let mayBeIn = '';
  let refusal: HttpError | undefined;
  let submitted: Promise<SubmitOutcome[]> | undefined;
  for (;;) {
    const status = api.status();
    const offeredAt = clock.now();
    const taker = takerOf(status);
    if (submitted === undefined) {
      if (hopped) refuseInVain(status, hopped);
      if (taker?.leader === null && !skips(passed, taker, offeredAt)) submitted = submitHere(options, submission);
    }
    if (submitted) {
      const outcomes = await settle(clock, submitted, items.length, endAt - clock.now());
      submitted = undefined;
      passed = { name: taker?.name ?? '', until: clock.now() + SAME_AGAIN_MS };
      // It may be in a block that this sequencer cannot answer for any more. The current leader recognises it by its
      // keys.
      const unknown = unknownOnly(outcomes);
      if (unknown !== undefined && keyed && api.status().role !== 'leader' && clock.now() < endAt) {
        if (hopped) throw new HttpError(outcomeUnknown(unknown, keyed));
        mayBeIn = unknown;
        submission.firstSentAt ??= offeredAt;
        continue;
      }
      const first = outcomes[0];
      // Nothing was accepted and the term is gone: the next leader may get the submission, as if it had just arrived.
      if (
        first?.outcome !== 'refused' ||
        !outcomes.every(
          (one) => one.outcome === 'refused' && (one.reason === 'not-leader' || one.reason === 'stopping'),
        )
      ) {
        if (mayBeIn !== '') requireTrustedOutcomes(outcomes, mayBeIn);
        return { by: 'self', outcomes };
      }
      refusal = new HttpError(failureOf(first, keyed));
      continue;
    }
    if (taker?.leader && !skips(passed, taker, clock.now())) {
      const delivery = !keyed ? 'withheld' : mayBeIn === '' ? 'repeatable' : 'separate';
      const answer = await passOn(submission, taker.leader, options, { timeoutMs: endAt - clock.now(), delivery });
      if (answer.outcome === 'answered') {
        const read = readForwarded(answer, taker.leader, items.length);
        const why = read.outcome === 'unknown' ? read.why : keyed ? untold(answer, taker.leader.id) : '';
        if (why !== '') {
          if (!keyed || submission.caller.isDisconnected) throw new HttpError(outcomeUnknown(why, keyed));
          mayBeIn = why;
          submission.firstSentAt ??= offeredAt;
        } else if (read.outcome === 'final') {
          if (mayBeIn !== '') requireTrustedAnswer(answer, mayBeIn);
          return { by: 'leader', id: taker.leader.id, answer, repeated: mayBeIn !== '' };
        } else if (read.outcome === 'refused') {
          if (!read.refusal.failure.retryable && mayBeIn === '') throw read.refusal;
          refusal = read.refusal;
        }
      } else if (answer.outcome === 'unknown') {
        if (!keyed || submission.caller.isDisconnected) throw new HttpError(outcomeUnknown(answer.why, keyed));
        mayBeIn = answer.why;
        submission.firstSentAt ??= offeredAt;
        // A keep-alive connection may have died while the leader is well, so a new one is tried at once.
        if (delivery === 'repeatable' && clock.now() < endAt) continue;
      } else {
        refusal = unavailable('NO_LEADER', `the leader ${taker.leader.id} could not be reached`, answer.why, 500);
      }
      passed = { name: taker.name, until: clock.now() + SAME_AGAIN_MS };
      continue;
    }
    const now = clock.now();
    keepUntil = Math.min(
      keepUntil,
      endAt,
      now + (status.role === 'stopping' ? Math.min(holdMs, STOPPING_HOLD_MS) : holdMs),
    );
    // It led a moment ago. Its successor may not be visible yet.
    const worth = worthKeeping(status) || passed.name.startsWith(`${status.id}/`);
    if (now >= keepUntil || !worth || submission.caller.isDisconnected)
      throw mayBeIn !== '' ? new HttpError(outcomeUnknown(mayBeIn, keyed)) : (refusal ?? nobody(status));
    ({ submitted } = await nextTaker(
      options,
      submission,
      passed,
      Math.min(keepUntil, taker ? passed.until : Infinity) - now,
    ));
  }
}

function submitHere(
  { api, clock }: RoutingOptions,
  { items, order, firstSentAt }: Submission,
): Promise<SubmitOutcome[]> {
  if (firstSentAt !== undefined) order = { ...order, retryAgeMs: clock.now() - firstSentAt };
  return order ? api.submitInOrder(items, order) : api.submit(items);
}

function hasKey({ key }: Item): boolean {
  return key !== undefined;
}

function skips(passed: { name: string; until: number }, taker: Taker, now: number): boolean {
  return taker.name === passed.name && now < passed.until;
}

/**
 * Resolves when another sequencer is seen to lead, when waiting becomes useless, or after `ms`. When this sequencer
 * itself begins to lead, the items are submitted within that very call, in the order in which submissions came. So they
 * are in its first block.
 */
function nextTaker(
  options: RoutingOptions,
  submission: Submission,
  passed: { name: string },
  ms: number,
): Promise<{ submitted?: Promise<SubmitOutcome[]> }> {
  const { api, clock } = options;
  const { hopped, caller } = submission;
  return new Promise((resolve) => {
    const finish = (found: { submitted?: Promise<SubmitOutcome[]> }): void => {
      stop();
      cancelTimer();
      unwatchCaller();
      resolve(found);
    };
    const none = (): void => finish({});
    const stop = api.onLeadership((status) => {
      const taker = takerOf(status);
      if (taker && taker.name !== passed.name)
        finish(taker.leader === null ? { submitted: submitHere(options, submission) } : {});
      else if (!worthKeeping(status) || (hopped && status.role !== 'promoting')) finish({});
    });
    const cancelTimer = clock.after(Math.max(0, ms), none);
    const unwatchCaller = caller.onDisconnect(none);
  });
}

/** The outcomes, or unknown for all when they do not come in time. */
function settle(
  clock: Clock,
  submitted: Promise<SubmitOutcome[]>,
  count: number,
  limitMs: number,
): Promise<SubmitOutcome[]> {
  return new Promise((resolve, reject) => {
    const cancelTimer = clock.after(Math.max(0, limitMs), () => {
      const why = `the item's commit was not confirmed within ${Math.round(limitMs)} ms`;
      resolve(new Array<SubmitOutcome>(count).fill({ outcome: 'unknown', why }));
    });
    submitted.then(cancelTimer, cancelTimer);
    submitted.then(resolve, reject);
  });
}

/** Why the outcome of some items is unknown, when nothing else prevented the others. */
function unknownOnly(outcomes: readonly SubmitOutcome[]): string | undefined {
  let why: string | undefined;
  for (const one of outcomes) {
    if (one.outcome === 'unknown' && one.dedupWindowMs !== undefined) return undefined;
    if (one.outcome === 'unknown') why ??= one.why;
    else if (one.outcome === 'refused' && one.reason !== 'not-leader' && one.reason !== 'stopping') return undefined;
  }
  return why;
}

/** One offer to the leader. It is aborted when the caller goes away, and soon after another leader is seen. */
async function passOn(
  submission: Submission,
  leader: { id: string; url: string },
  options: RoutingOptions,
  { timeoutMs, delivery }: Pick<ForwardRequest, 'timeoutMs' | 'delivery'>,
): Promise<HttpAnswer> {
  const { api, clock, leaders } = options;
  const { body, items, caller, resultsDueAt, firstSentAt } = submission;
  let { headers } = submission;
  if (resultsDueAt !== undefined)
    headers = { ...headers, [RESULT_TIMEOUT_HEADER]: formatTimeLeft(resultsDueAt, clock.now()) };
  if (firstSentAt !== undefined) headers = { ...headers, [RETRY_AGE_HEADER]: formatAge(firstSentAt, clock.now()) };
  const cancellation = new Cancellation();
  let cancelAbort: (() => void) | undefined;
  let isSent = false;
  const stop = api.onLeadership((status) => {
    // Compare ids, not epochs: a leader that renewed its term still answers for what it accepted.
    const leads = status.role !== 'promoting' && status.leader?.id === leader.id;
    const abort = (): void => cancellation.abort(`${leader.id} no longer leads`);
    if (leads) {
      cancelAbort?.();
      cancelAbort = undefined;
    } else if (isSent)
      cancelAbort ??= clock.after(items.every(hasKey) ? LAST_ANSWER_MS : LAST_KEYLESS_ANSWER_MS, abort);
    // A leader that was sent nothing has nothing to answer for, and must not get the items in the meantime.
    else abort();
  });
  const left = (): void => cancellation.abort('the client disconnected');
  const unwatchCaller = caller.onDisconnect(left);
  try {
    if (caller.isDisconnected) left();
    const { cluster, lane } = api.status();
    return await leaders.forward({
      url: leader.url,
      chain: `${cluster}/${lane}`,
      body,
      headers,
      timeoutMs,
      delivery,
      cancellation,
      onSent: () => void (isSent = true),
    });
  } finally {
    stop();
    cancelAbort?.();
    unwatchCaller();
  }
}

/** A leader that cannot tell the outcome may have ceased to lead. Its successor knows the items by their keys. */
function untold(answer: Extract<HttpAnswer, { outcome: 'answered' }>, leader: string): string {
  return answer.status === 504 && !isBeyondWindow(firstErrorOf(answer))
    ? `the leader ${leader} could not determine the outcome`
    : '';
}
