// How a command asks the leader for a change: it leaves a request on the nodes, and reads the leader's answer from
// their audit trail. So a command that waits for the effect can show a refusal at once.
import { EXIT, SeqError } from '../errors/errors.js';
import type { Clock, NodePort, Random } from '../ports/ports.js';
import { seq, type NextStep } from '../errors/steps.js';
import { answerText, isRefusal, type LeaderAnswer } from '../format/node-records/leader-answer.js';
import { askAll } from '../nodes/ask-all.js';
import { rejectIfDenied } from '../nodes/denied-write.js';
import { pause, poll, type Waiter } from '../base/pause.js';
import { answerTo } from '../nodes/records/requests.js';
import { describeReplies } from '../protocol/describe.js';
import type { LeaderRequest, NodeCall, NodeReply } from '../protocol/types.js';
import { shortenReason } from './operator-change.js';

/** The leader's refusal is taken as final when it has the same words this many times in a row. */
const FINAL_AFTER = 3;
/** How often a command that waits reads the answers of the leader. */
const READ_EVERY_MS = 250;

interface Readers {
  nodes: readonly NodePort[];
  limitMs: number;
  clock: Clock;
}

export interface AskingOptions extends Readers, Waiter {
  random: Random;
  operator: { by: string };
  reason: string;
}

export type Wish = Pick<LeaderRequest, 'kind' | 'to' | 'plan'>;
type Leader = { id: string; epoch: number };
export type Replies = { node: string; reply: NodeReply<unknown> }[];

export async function callAll(readers: Readers, call: NodeCall): Promise<Replies> {
  const replies = await askAll(readers.nodes, (node) => node.call(call, readers.limitMs), readers);
  return replies.map((reply, at) => ({ node: readers.nodes[at]!.id, reply }));
}

/**
 * Leaves a request that expires after `ttlMs`. A node checks that this leader holds its lock in the same step that
 * stores the request: a check here would be a moment too early.
 */
export async function leaveRequest(
  options: AskingOptions,
  { id: leader, epoch }: Leader,
  wish: Wish,
  ttlMs: number,
): Promise<{ id: string; replies: Replies }> {
  const reason = shortenReason(options.reason);
  const request = { id: options.random.hex(8), ...wish, by: options.operator.by, reason, epoch };
  const expect = { leader, epoch };
  const call = { script: 'request_leader', request, ttlMs: Math.max(1, Math.round(ttlMs)), expect } as const;
  return { id: request.id, replies: await callAll(options, call) };
}

export function withdrawRequest(readers: Readers, id: string): Promise<Replies> {
  return callAll(readers, { script: 'clear_request', id });
}

/**
 * Null when some node took the call, or may have taken it. That is enough: the leader reads all nodes. Throws
 * NODE_DENIED if only a silent node may have taken a call that the others denied.
 */
export function notTaken(replies: Replies, leader: Leader, what: string, next: NextStep): SeqError | null {
  const reasons = replies.map(({ reply }) => (reply.outcome === 'refused' ? reply.reason : null));
  if (reasons.includes(null)) {
    rejectIfDenied(replies.map(({ reply }) => reply));
    return null;
  }
  const moved = reasons.includes('EXPECTATION') || reasons.includes('FENCING_ERROR');
  return new SeqError({
    code: moved ? 'EXPECTATION' : 'REQUEST_REFUSED',
    exit: moved ? EXIT.precondition : EXIT.tryAgain,
    message: `every node rejected the ${what} (${describeReplies(replies, replies.length)})`,
    why: moved
      ? `${leader.id} is no longer the leader in epoch ${leader.epoch}`
      : 'the nodes rejected the request before anything was written',
    changed: 'nothing',
    next: [next],
    retryable: true,
  });
}

/** What one look at the nodes showed: the effect, or the leader who should be asked now (null: nobody). */
type Look<Result> = { done: Result } | { ask: Leader | null };

/** Repeats one request to the current leader until it takes effect. A new request takes the place of the one before. */
export class LeaderAsker {
  /** The id of the request whose answer is due. */
  private request?: string;
  private refusal = '';
  private refusals = 0;
  private askedAt = -Infinity;
  /** The leader that was asked last. */
  asked: Leader = { id: '', epoch: -1 };
  /** Whether the leader took the last request that it answered. */
  taken = false;
  /** What the leader waits for with it, if it says so. */
  waits?: string;

  constructor(private readonly options: AskingOptions) {}

  /** Looks, asks, and looks again. Undefined: there was no effect by `endAt`. A request expires after `ttlMs`. */
  until<Result>(
    wish: Wish,
    pace: { everyMs: number; endAt: number; ttlMs: number },
    look: () => Promise<Look<Result>>,
  ): Promise<Result | undefined> {
    const { clock } = this.options;
    return poll(this.options, pace, async () => {
      const seen = await look();
      if ('done' in seen) return seen.done;
      if (seen.ask === null || clock.now() >= pace.endAt) return undefined;
      const isFirst = this.askedAt === -Infinity;
      const replies = await this.ask(seen.ask, wish, pace.ttlMs);
      // An earlier request may still take effect.
      if (isFirst) rejectIfDenied(replies.map(({ reply }) => reply));
      return undefined;
    });
  }

  async ask(leader: Leader, wish: Wish, ttlMs: number): Promise<Replies> {
    const { id, replies } = await leaveRequest(this.options, leader, wish, ttlMs);
    this.request = id;
    this.asked = leader;
    this.askedAt = this.options.clock.now();
    return replies;
  }

  /** Removes the last request, unless the leader has answered it. */
  async withdraw(): Promise<void> {
    if (this.request !== undefined) await withdrawRequest(this.options, this.request);
  }

  get sinceAskedMs(): number {
    return this.options.clock.now() - this.askedAt;
  }

  /** The leader's answer to the last request. Undefined until it is there, and after it was returned once. */
  async readAnswer(): Promise<LeaderAnswer | undefined> {
    const answer = this.request === undefined ? undefined : await answerTo(this.request, this.options);
    if (answer !== undefined) this.request = undefined;
    return answer;
  }

  /** The refusal of the last request that was answered, with the leader's name. '' when it was not refused. */
  async readRefusal(): Promise<string> {
    const answer = await this.readAnswer();
    if (answer === undefined) return this.refusal;
    this.taken = answer.is === 'taken';
    this.waits = answer.is === 'taken' ? answer.waits : undefined;
    const words = isRefusal(answer) ? `${this.asked.id} ${answerText(answer)}` : '';
    this.refusals = words !== '' && words === this.refusal ? this.refusals + 1 : 1;
    this.refusal = words;
    return words;
  }

  get isRefusedForGood(): boolean {
    return this.refusal !== '' && this.refusals >= FINAL_AFTER;
  }
}

/** Waits for the effect of a request that is made once. Fails as soon as the leader refuses it. */
export async function unlessRefused<Result>(
  readers: Readers,
  { id, leader }: { id: string; leader: string },
  effect: () => Promise<Result>,
): Promise<Result> {
  const over = new AbortController();
  const refusal = async (): Promise<string> => {
    while (!over.signal.aborted) {
      const answer = await answerTo(id, readers);
      if (answer !== undefined && isRefusal(answer)) return answerText(answer);
      await pause(readers.clock, READ_EVERY_MS, over.signal);
    }
    return '';
  };
  const waited = effect().then((result) => ({ result }));
  const first = await Promise.race([waited, refusal()]).finally(() => over.abort());
  if (typeof first !== 'string') return first.result;
  throw refusedByLeader(`${leader} ${first}`, []);
}

/** `done` lists the nodes that the same command has changed before. */
export function refusedByLeader(message: string, done: string[]): SeqError {
  return new SeqError({
    code: 'REQUEST_REFUSED',
    message,
    why: 'only the leader can make this change',
    changed: done.length === 0 ? 'nothing' : 'some',
    changedNodes: done,
    next: [seq('status')],
  });
}
