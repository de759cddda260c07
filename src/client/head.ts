// The confirmed head: asks the leader, and waits for one. Calls that wait share one request.
import { SeqError } from '../core/errors/errors.js';
import { callRoute } from '../core/sequencer-api/call-route.js';
import { LANE_ADDRESS, type StatusAnswer } from '../core/sequencer-api/sequencer-client.js';
import { isLessPrivate } from '../core/sequencer-api/forwarding-addresses.js';
import { hostOf } from '../core/sequencer-api/sequencer-probes.js';
import type { Fault } from '../core/submit/faults.js';
import { onAbort } from '../core/submit/on-abort.js';
import { whyNobody, type Sequencers, type Target } from '../core/submit/sequencers.js';
import { MAX_BALANCED_SEQUENCERS } from '../core/submit/balancer-rotation.js';
import { Patience, noSequencer } from './retry.js';
import type { ConfirmedHead } from './types.js';

const HEAD_MS = 10_000;
const TURNS_AT_ONE_SEQUENCER = 2;

type Up = Extract<StatusAnswer, { answered: true }>;

/** The head, or why it is not known. `nobody`: no sequencer has answered. */
type Attempt = { head: ConfirmedHead } | { head?: undefined; why: string; nobody: boolean; hopeless?: Fault };

/** `by`: the sequencer that has confirmed the head, or has said that it cannot. */
type HeadAnswer = ({ head: ConfirmedHead } | { head?: undefined; why: string }) & { by?: string | undefined };

interface SharedAttempt {
  result: Promise<Attempt>;
  callers: number;
  stop: AbortController;
}

export class Heads {
  /** The attempt that has not begun yet. A call may join only that one: its head is confirmed after the call began. */
  #next: SharedAttempt | undefined;
  #running: Promise<unknown> = Promise.resolve();
  /** The address that confirmed the last head. `isBalancer`: more than one sequencer has answered there. */
  #last: { url: string; isBalancer: boolean } | undefined;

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
    // The last address is asked alone first, so that a silent one does not delay every call.
    const last = this.#last;
    this.#last = undefined;
    const known = last && (await sequencers.askOne(last.url, signal));
    const isShort = known?.answered && (isLeading(known) || last?.isBalancer);
    const answers = isShort ? [known] : await sequencers.ask(signal);
    const up = answers.filter((answer) => answer.answered);
    const first = leaderOf(up);
    let said = first || isShort ? undefined : await askNamedLeader(up, sequencers, signal);
    if (said?.head) return { head: said.head };
    for (const { url, status } of first ? [first] : up.filter((one) => mayBeBalancer(one, answers))) {
      const own = await askInTurns({ url, status }, sequencers, signal);
      // The follower itself was not meant. If it leads by now, the next attempt finds it by its status.
      if (!first && own.by === status.id) continue;
      if (own.head) {
        this.#last = { url, isBalancer: own.by !== status.id || (url === last?.url && last.isBalancer) };
        return { head: own.head };
      }
      said ??= own;
    }
    const why = said?.why ?? whyNobody(answers);
    return { why, nobody: up.length === 0, hopeless: sequencers.hopeless(answers) };
  }
}

function isLeading({ status }: Up): boolean {
  return status.role === 'leader' && status.leaseMs > 0;
}

function leaderOf(up: readonly Up[]): Up | undefined {
  return up.filter(isLeading).sort((a, b) => b.status.epoch - a.status.epoch)[0];
}

/** Asks the leader that a follower names. Undefined when nobody names one. */
async function askNamedLeader(
  up: readonly Up[],
  sequencers: Sequencers,
  signal: AbortSignal,
): Promise<HeadAnswer | undefined> {
  const seen = up.flatMap(({ url: from, status: { leader, id } }) =>
    leader !== null && leader.id !== id && leader.url !== '' ? [{ ...leader, from }] : [],
  );
  const [named] = seen.sort((a, b) => b.epoch - a.epoch);
  if (named === undefined) return undefined;
  // A process that is being drained answers with LANE_MOVED, and later calls need that when it has ended.
  if (LANE_ADDRESS.test(named.from)) await askHead(named.from, sequencers, signal);
  if (sequencers.access.token !== undefined && isLessPrivate(named.from, named.url))
    return { why: `the leader ${named.id} is at ${named.url}, and the token is not sent without TLS` };
  if (sequencers.gateway.hasHeaders && isLessPrivate(named.from, named.url))
    return { why: `the leader ${named.id} is at ${named.url}, and \`headers\` are not sent without TLS` };
  // A head does not say of which chain it is.
  const there = await sequencers.askOne(named.url, signal);
  return there.answered ? askInTurns(there, sequencers, signal) : { why: whyNobody([there]) };
}

/** A follower has answered here, and its leader is at none of the caller's other addresses. */
function mayBeBalancer({ url: own, status: { leader } }: Up, answers: readonly StatusAnswer[]): boolean {
  return leader !== null && !answers.some(({ url }) => url !== own && hostOf(url) === hostOf(leader.url));
}

/** Asks again while others than the leader answer at this address, as behind a balancer that takes turns. */
async function askInTurns({ url, status }: Target, sequencers: Sequencers, signal: AbortSignal): Promise<HeadAnswer> {
  const leader = status.role === 'leader' ? status.id : status.leader?.id;
  const met = new Set([status.id]);
  for (let turn = 1; ; turn += 1) {
    // A balancer of connections has tied each kept one to its sequencer.
    const answer = await askHead(url, sequencers, signal, turn === 1 ? 'kept' : 'new');
    if (answer.head) sequencers.turns.recordDelivered();
    else if (answer.by === undefined && !sequencers.gateway.findRefusal(hostOf(url))) sequencers.turns.recordLost(url);
    if (answer.head || answer.by === undefined || answer.by === leader) return answer;
    met.add(answer.by);
    if (turn >= (met.size > 1 ? MAX_BALANCED_SEQUENCERS : TURNS_AT_ONE_SEQUENCER)) return answer;
  }
}

async function askHead(
  url: string,
  { access, forwarding, probes }: Sequencers,
  signal: AbortSignal,
  connection: 'kept' | 'new' = 'kept',
): Promise<HeadAnswer> {
  const reply = await callRoute('getHead', {
    url,
    ...access,
    agents: connection === 'kept' ? access.agents : undefined,
    timeoutMs: probes.timeoutMsFor(url, HEAD_MS),
    sliding: true,
    signal,
  });
  if (reply.outcome !== 'accepted' && reply.outcome !== 'refused') return { why: reply.why };
  const by = reply.response.headers['seq-id']?.toString();
  if (reply.outcome === 'accepted') return { head: reply.value, by };
  forwarding.noteMove(url, reply.error);
  return { why: reply.why, by: reply.error.code === 'NOT_CONFIRMED' ? by : undefined };
}

function notConfirmed(giveUpMs: number, why: string): SeqError {
  return new SeqError({
    code: 'NOT_CONFIRMED',
    message: `the newest committed block could not be confirmed for ${giveUpMs} ms`,
    why,
    changed: 'nothing',
    next: [],
    retryable: true,
  });
}

function interrupted(reason: unknown): SeqError {
  return new SeqError({
    code: 'INTERRUPTED',
    message: 'the call was cancelled before the newest committed block was confirmed',
    why: reason instanceof Error ? reason.message : 'the caller cancelled the call',
    cause: reason,
    changed: 'nothing',
    next: [],
    retryable: true,
  });
}
