// Asks the application's state a query, at any sequencer that can answer it (docs/APPLICATIONS.md). A query changes
// nothing, so it is repeated freely, except after the error that says that a child has failed at it.
import type { RouteQuery } from '../format/http/routes.js';
import { hasLongInteger, parseExact } from '../format/json/exact-json.js';
import { backoffMs, jittered } from '../protocol/backoff.js';
import { isErrorCode } from '../errors/error-codes.js';
import { EXIT, SeqError, type ExitCode } from '../errors/errors.js';
import { sequencerErrorOf, describeForeignAnswer, parseObject, type SequencerError } from '../net/http-answer.js';
import { advice } from '../errors/steps.js';
import { pause } from '../base/pause.js';
import { systemClock } from '../base/system-clock.js';
import type { Height } from '../protocol/types.js';
import { accessFault, interruptedFault, isAccessCode, type Fault } from './faults.js';
import { onAbort } from './on-abort.js';
import { whyNobody, type Sequencers, type Target } from './sequencers.js';
import { REQUEST_TIMING, MonitoredRequest } from './monitored-request.js';

export interface QueryRequest {
  json: string;
  /** A height or a cursor. Absent: the read is linearizable. */
  after?: string | undefined;
  signal: AbortSignal;
}

/** `body`: the sequencer's JSON, in which numbers have all their digits. */
export interface Answered {
  height: Height;
  answer: unknown;
  body: string;
}

/** `lacks`: this sequencer answers no queries at all. */
type Attempt = Answered | { problem: string; lacks?: boolean };

const BACKOFF = { firstMs: 20, mostMs: 1000 };
/** These come with 4xx, and another sequencer may answer. */
const PASSING = new Set(['LANE_NOT_FOUND', 'LANE_MOVED', 'WRONG_CLUSTER', 'REQUEST_TIMEOUT']);
const EXITS = new Map<string, ExitCode>([
  ['TOKEN_SCOPE', EXIT.denied],
  ['CURSOR_LOST', EXIT.precondition],
  ['BLOCK_TRIMMED', EXIT.notFound],
]);

export class Querier {
  /** The sequencer that answered last. */
  #known: Target | undefined;
  /** Calls that wait at the same time share their questions for a status. */
  readonly #shared = new Map<string, Promise<unknown>>();

  constructor(
    private readonly sequencers: Sequencers,
    private readonly giveUpMs: number,
  ) {}

  /** Rejects with a SeqError. */
  async query(request: QueryRequest): Promise<Answered> {
    const { signal } = request;
    const giveUpAt = performance.now() + this.giveUpMs;
    for (let round = 0; ; round++) {
      throwIfAborted(signal);
      const { targets, why, isAll } = await this.#targets(round);
      const misses: Exclude<Attempt, Answered>[] = [];
      for (const target of targets) {
        const attempt = await this.#attempt(target, request);
        if (!('problem' in attempt)) return ((this.#known = target), attempt);
        throwIfAborted(signal);
        if (this.#known === target) this.#known = undefined;
        misses.push(attempt);
      }
      const problems = misses.map(({ problem }) => problem).join('; ');
      if (isAll && misses.length > 0 && misses.every(({ lacks }) => lacks)) throw failed(noStateMachine(problems));
      if (round === 0) continue;
      if (performance.now() >= giveUpAt) throw failed(this.#givingUp(targets.length === 0, problems || why));
      await pause(systemClock, jittered(backoffMs(BACKOFF, round), Math.random()), signal);
    }
  }

  /** At first the sequencer that answered last, or the leader, whose reads are the fastest. Then all. */
  async #targets(round: number): Promise<{ targets: Target[]; why: string; isAll: boolean }> {
    const { sequencers } = this;
    const { signal } = new AbortController();
    if (round === 0) {
      const target = this.#known ?? (await this.#share('search', () => sequencers.search(signal))).target;
      return { targets: target ? [target] : [], why: '', isAll: false };
    }
    const answers = await this.#share('all', () => sequencers.ask(signal));
    const hopeless = sequencers.hopeless(answers);
    if (hopeless) throw failed(hopeless);
    const rank = ({ status }: Target): number => (status.role === 'leader' ? 0 : 1);
    const targets = answers.filter((one) => one.answered).sort((a, b) => rank(a) - rank(b));
    return { targets, why: whyNobody(answers), isAll: true };
  }

  async #attempt({ url, status }: Target, { json, after, signal }: QueryRequest): Promise<Attempt> {
    const { forwarding, access } = this.sequencers;
    const query: RouteQuery<'query'> = { chain: `${status.cluster}/${status.lane}`, after };
    throwIfAborted(signal);
    const post = new MonitoredRequest(this.sequencers, {
      url,
      route: 'query',
      query,
      body: Buffer.from(json),
      contentType: 'application/json',
      timing: REQUEST_TIMING,
    });
    const unwatch = onAbort(signal, () => post.cancel());
    const answer = await post.answer({ misses: 1, patienceMs: Math.min(this.giveUpMs, REQUEST_TIMING.attemptMs) });
    unwatch();
    if (answer.outcome !== 'answered') return { problem: answer.why };
    const body = answer.body.toString('utf8');
    const said = parseObject(body);
    if (answer.status === 200 && said && Number.isSafeInteger(said['height']) && 'answer' in said)
      return { height: said['height'] as Height, answer: exactAnswerOf(said['answer'], body), body };
    const error = sequencerErrorOf(said);
    if (error === undefined) return { problem: describeForeignAnswer(answer) };
    forwarding.noteMove(url, error);
    const problem = `${error.message} (${error.why})`;
    if (answer.status >= 500 || PASSING.has(error.code)) return { problem, lacks: error.code === 'NO_STATE_MACHINE' };
    if (isAccessCode(error.code) && this.sequencers.hasNewerCredentials(access)) return { problem };
    throw failed(accessFault(error.code, [{ url }], problem) ?? refusal(error));
  }

  #share<T>(name: string, ask: () => Promise<T>): Promise<T> {
    const shared = this.#shared;
    if (!shared.has(name))
      shared.set(
        name,
        ask().finally(() => shared.delete(name)),
      );
    return shared.get(name) as Promise<T>;
  }

  #givingUp(nobody: boolean, why: string): Fault {
    return {
      code: nobody ? 'NO_SEQUENCER' : 'STATE_NOT_READY',
      message: `no sequencer answered the query for ${this.giveUpMs} ms`,
      why,
      next: [...this.sequencers.statusSteps, advice('retry the query')],
      retryable: true,
    };
  }
}

/** `parsed` comes from JSON.parse, which rounds large integers. */
function exactAnswerOf(parsed: unknown, body: string): unknown {
  if (!hasLongInteger(body)) return parsed;
  try {
    return (parseExact(body) as { answer: unknown }).answer;
  } catch (error) {
    throw failed({
      code: 'ANSWER_TOO_LARGE',
      exit: EXIT.data,
      message: 'the answer is nested too deeply to be read exactly',
      why: (error as Error).message,
      next: [advice('make the application return a flatter answer')],
    });
  }
}

function refusal({ code, message, why, facts: { next } }: SequencerError): Fault {
  const exit = EXITS.get(code) ?? EXIT.data;
  const steps = Array.isArray(next) ? next.filter((step) => typeof step === 'string').slice(0, 4) : [];
  return { code: isErrorCode(code) ? code : 'REFUSED', exit, message, why, next: steps.map((text) => advice(text)) };
}

function noStateMachine(why: string): Fault {
  return {
    code: 'NO_STATE_MACHINE',
    message: 'none of the reachable sequencers has a child process that supports queries',
    why,
    next: [advice('run the sequencers with --apply -- CMD, where CMD sends "features":["query"] in its hello message')],
  };
}

function throwIfAborted({ aborted, reason }: AbortSignal): void {
  if (!aborted) return;
  const why = reason instanceof Error ? reason.message : 'the caller cancelled it';
  throw failed({
    ...interruptedFault(0, reason),
    message: 'the query was cancelled before it was answered',
    why,
    next: [],
  });
}

function failed(fault: Fault): SeqError {
  return new SeqError({ ...fault, changed: 'nothing' });
}
