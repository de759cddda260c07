// The confirmed head: asks the leader, and waits for one. Calls that wait share one request.
import { SeqError } from '../core/base/errors.js';
import { sequencerErrorOf, describeForeignAnswer, parseObject } from '../core/base/http-answer.js';
import { httpCall } from '../core/base/http-call.js';
import { LANE_ADDRESS, type StatusAnswer } from '../core/nodes/sequencer-client.js';
import { isLessPrivate } from '../core/nodes/forwarding-addresses.js';
import type { Fault } from '../core/submit/faults.js';
import { onAbort } from '../core/submit/on-abort.js';
import { whyNobody, type Sequencers } from '../core/submit/sequencers.js';
import { Patience, noSequencer } from './retry.js';
import type { ConfirmedHead } from './types.js';

const HEAD_MS = 10_000;
const MAX_REPLY_BYTES = 64 * 1024;

type Up = Extract<StatusAnswer, { answered: true }>;

/** The head, or why it is not known. `nobody`: no sequencer has answered. */
type Attempt = { head: ConfirmedHead } | { head?: undefined; why: string; nobody: boolean; hopeless?: Fault };

interface SharedAttempt {
  result: Promise<Attempt>;
  callers: number;
  stop: AbortController;
}

export class Heads {
  /** The attempt that has not begun yet. A call may join only that one: its head is confirmed after the call began. */
  #next: SharedAttempt | undefined;
  #running: Promise<unknown> = Promise.resolve();
  /** The address that confirmed the last head. */
  #leader: string | undefined;

  constructor(
    private readonly sequencers: Sequencers,
    private readonly giveUpMs: number,
  ) {}

  async confirmed(signal: AbortSignal): Promise<ConfirmedHead> {
    const patience = new Patience(this.giveUpMs, signal);
    for (;;) {
      const attempt = await this.once(signal);
      if (attempt === undefined) throw interrupted(signal.reason);
      if (attempt.head) return { ...attempt.head };
      const { why, nobody, hopeless } = attempt;
      if (hopeless) throw new SeqError({ ...hopeless, changed: 'nothing' });
      if (patience.isOver) throw nobody ? noSequencer(this.giveUpMs, why) : notConfirmed(this.giveUpMs, why);
      await patience.wait();
    }
  }

  /** One attempt, which all calls that wait share. Undefined when the signal is aborted. */
  once(signal: AbortSignal): Promise<Attempt | undefined> {
    if (signal.aborted) return Promise.resolve(undefined);
    const shared = (this.#next ??= this.#queue());
    shared.callers += 1;
    return new Promise((resolve, reject) => {
      const unwatch = onAbort(signal, () => {
        resolve(undefined);
        if ((shared.callers -= 1) > 0) return;
        if (this.#next === shared) this.#next = undefined;
        shared.stop.abort();
      });
      shared.result.finally(unwatch).then(resolve, reject);
    });
  }

  #queue(): SharedAttempt {
    const stop = new AbortController();
    const result = this.#running.then(() => {
      if (this.#next?.stop === stop) this.#next = undefined;
      return this.#attempt(stop.signal);
    });
    this.#running = result.catch(() => {});
    return { result, callers: 0, stop };
  }

  async #attempt(signal: AbortSignal): Promise<Attempt> {
    const { sequencers } = this;
    // The last leader is asked alone first, so that a silent address does not delay every call.
    const known = this.#leader === undefined ? undefined : await sequencers.askOne(this.#leader, signal);
    const answers = known?.answered && isLeading(known) ? [known] : await sequencers.ask(signal);
    const up = answers.filter((answer) => answer.answered);
    const answer = (await askLeader(up, sequencers, signal)) ?? whyNobody(answers);
    this.#leader = typeof answer === 'string' ? undefined : leaderOf(up)?.url;
    if (typeof answer !== 'string') return { head: answer };
    return { why: answer, nobody: up.length === 0, hopeless: sequencers.hopeless(answers) };
  }
}

function isLeading({ status }: Up): boolean {
  return status.role === 'leader' && status.leaseMs > 0;
}

function leaderOf(up: readonly Up[]): Up | undefined {
  return up.filter(isLeading).sort((a, b) => b.status.epoch - a.status.epoch)[0];
}

/** Asks the leader: one that was given, or the one that a follower names. Null when nobody names one. */
async function askLeader(
  up: readonly Up[],
  sequencers: Sequencers,
  signal: AbortSignal,
): Promise<ConfirmedHead | string | null> {
  const first = leaderOf(up);
  if (first) return askHead(first.url, sequencers, signal);
  const seen = up.flatMap(({ url: from, status: { leader, id } }) =>
    leader !== null && leader.id !== id && leader.url !== '' ? [{ ...leader, from }] : [],
  );
  const [named] = seen.sort((a, b) => b.epoch - a.epoch);
  if (named === undefined) return null;
  // A process that is being drained answers with LANE_MOVED, and later calls need that when it has ended.
  if (LANE_ADDRESS.test(named.from)) await askHead(named.from, sequencers, signal);
  if (sequencers.access.token !== undefined && isLessPrivate(named.from, named.url))
    return `${named.id} leads at ${named.url}, and the token is not sent without TLS`;
  // A head does not say of which chain it is.
  const there = await sequencers.askOne(named.url, signal);
  return there.answered ? askHead(there.url, sequencers, signal) : whyNobody([there]);
}

/** The head, or why it is not known. */
async function askHead(
  url: string,
  { access, forwarding }: Sequencers,
  signal: AbortSignal,
): Promise<ConfirmedHead | string> {
  const answer = await httpCall({
    url,
    path: '/v1/head',
    ...access,
    limitMs: HEAD_MS,
    connectMs: HEAD_MS,
    maxReplyBytes: MAX_REPLY_BYTES,
    signal,
  });
  if (answer.outcome !== 'answered') return answer.why;
  const said = parseObject(answer.body);
  const error = sequencerErrorOf(said);
  if (error) forwarding.noteMove(url, error);
  if (error) return `${error.message} (${error.why})`;
  const { height, hash, epoch } = said ?? {};
  return answer.status === 200 &&
    Number.isSafeInteger(height) &&
    Number.isSafeInteger(epoch) &&
    typeof hash === 'string' &&
    /^[0-9a-f]{64}$/.test(hash)
    ? { height: height as number, hash, epoch: epoch as number }
    : describeForeignAnswer(answer);
}

function notConfirmed(giveUpMs: number, why: string): SeqError {
  return new SeqError({
    code: 'NOT_CONFIRMED',
    message: `the committed head could not be confirmed for ${giveUpMs} ms`,
    why,
    changed: 'nothing',
    next: [],
    retryable: true,
  });
}

function interrupted(reason: unknown): SeqError {
  return new SeqError({
    code: 'INTERRUPTED',
    message: 'the call was ended before the head was confirmed',
    why: reason instanceof Error ? reason.message : 'the caller asked for it',
    cause: reason,
    changed: 'nothing',
    next: [],
    retryable: true,
  });
}
