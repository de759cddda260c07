// The queries of one lane on their way to the child. Blocks and queries share one pipe and usually one thread, so few
// queries are sent ahead, and only one while answers are slow. A query at which the child hangs or crashes gets a final
// error: repeated at the other sequencers, it would bring down every replica.
import { createHash } from 'node:crypto';
import type { Clock } from '../ports/ports.js';
import type { QueryOutcome } from '../ports/state-machine.js';
import type { Height } from '../protocol/types.js';

export const MAX_ANSWER_BYTES = 4 * 1024 * 1024;
const MOST_SENT = 16;
/** Of all lanes together. One lane whose queries hang in a thread leaves room for the others. */
const MOST_SENT_BY_ALL = 2 * MOST_SENT;
const SLOW_MS = 10;
/** A query at which the child has failed twice does not reach it for this time. */
const SET_ASIDE_MS = 60_000;
const MOST_SUSPECTS = 1000;

/** What the lanes of one child share. */
export class QueryPipe {
  sent = 0;
  /** The lanes that wait for room, in the order of their turns. */
  readonly waiting = new Set<() => void>();

  get isFull(): boolean {
    return this.sent >= MOST_SENT_BY_ALL;
  }

  giveTurns(): void {
    for (const send of this.waiting) {
      if (this.isFull) return;
      this.waiting.delete(send);
      send();
    }
  }
}

export interface QueriesOptions {
  clock: Clock;
  pipe: QueryPipe;
  mostSent?: number;
  /** The child's time for a query, which child-host.ts enforces. */
  answerMs: number;
  /** The last block that was sent to the child, and the last one that it has applied. */
  told(): Height;
  applied(): Height;
  send(id: number, json: string): void;
  /** The child owes an older reply, in any lane. */
  isBehindOthers(id: number): boolean;
}

interface Query {
  json: string;
  atLeast: Height;
  /** Set when it is sent: the child applies the blocks up to this one first. */
  behind: Height;
  /** Only the first call counts. */
  resolve(outcome: QueryOutcome): void;
}

export class Queries {
  private readonly waiting = new Set<Query>();
  /** By id, the oldest first. */
  private readonly sent = new Map<number, Query>();
  private readonly suspects = new Map<string, { why: string; asideUntil: number }>();
  private lastId = 0;
  private window = 1;
  /** When the child could begin with the oldest query. */
  private beganAt = 0;
  private readonly turn = (): void => this.sendNext();

  constructor(private readonly options: QueriesOptions) {}

  ask(json: string, atLeast: Height, limitMs: number): Promise<QueryOutcome> {
    const { clock, answerMs } = this.options;
    const suspect = this.suspects.size === 0 ? undefined : this.suspects.get(nameOf(json));
    if (suspect !== undefined && clock.now() < suspect.asideUntil)
      return Promise.resolve({
        outcome: 'failed',
        why: `the child process has failed twice on this query: ${suspect.why}`,
      });
    return new Promise((resolve) => {
      let cancel = clock.after(limitMs, () => {
        // The child's own timeout decides. A transient error now would send a query that hangs it to the next replica.
        if (query === this.inWork()) cancel = clock.after(2 * answerMs, () => this.giveUp(query, limitMs));
        else this.giveUp(query, limitMs);
      });
      const query: Query = { json, atLeast, behind: 0, resolve: (outcome) => (cancel(), resolve(outcome)) };
      this.waiting.add(query);
      this.sendNext();
    });
  }

  /** The child has applied more blocks. `before`: the last one that it had applied until now. */
  applied(before: Height): void {
    const [oldest] = this.sent.values();
    if (oldest !== undefined && before < oldest.behind) this.beganAt = this.options.clock.now();
    this.sendNext();
  }

  /** This unanswered query was sent before the block. */
  isAheadOf(id: number, height: Height): boolean {
    return (this.sent.get(id)?.behind ?? Infinity) < height;
  }

  /** False when no query has this id. `json` is null for a line that was too long to be read. */
  answered(id: number, json: string | null): boolean {
    const query = this.sent.get(id);
    if (query === undefined) return false;
    this.sent.delete(id);
    this.options.pipe.sent--;
    if (this.suspects.size > 0) this.suspects.delete(nameOf(query.json));
    query.resolve(
      json === null || Buffer.byteLength(json) > MAX_ANSWER_BYTES
        ? { outcome: 'too-large', why: `an answer is limited to ${MAX_ANSWER_BYTES} bytes` }
        : { outcome: 'answered', height: this.options.applied(), json },
    );
    const isSlow = this.options.clock.now() - this.beganAt > SLOW_MS;
    this.window = isSlow ? 1 : Math.min(this.options.mostSent ?? MOST_SENT, this.window + 1);
    this.beganAt = this.options.clock.now();
    this.options.pipe.giveTurns();
    this.sendNext();
    return true;
  }

  /** Nothing else is ahead of a query. */
  get isInWork(): boolean {
    return this.inWork() !== undefined;
  }

  /** The child has failed. `mayBlame`: it was not killed from outside. True when the query in its hands is blamed. */
  failed(why: string, mayBlame: boolean): boolean {
    const culprit = mayBlame ? this.inWork() : undefined;
    if (culprit !== undefined) {
      const name = nameOf(culprit.json);
      const asideUntil = this.suspects.delete(name) ? this.options.clock.now() + SET_ASIDE_MS : -Infinity;
      this.suspects.set(name, { why, asideUntil });
      if (this.suspects.size > MOST_SUSPECTS) this.suspects.delete(this.suspects.keys().next().value!);
      culprit.resolve({ outcome: 'failed', why });
    }
    this.close(`its child failed: ${why}`);
    return culprit !== undefined;
  }

  /** Answers that the child still owes are dropped when they come. */
  refuseAll(why: string): void {
    for (const query of [...this.sent.values(), ...this.waiting]) query.resolve({ outcome: 'down', why });
    this.waiting.clear();
  }

  /** The child's session has ended, and it owes no answer. */
  close(why: string): void {
    const { clock, pipe } = this.options;
    this.refuseAll(why);
    pipe.sent -= this.sent.size;
    this.sent.clear();
    this.window = 1;
    // Not at once: if the child has failed as a whole, the other lanes are about to hear of it.
    if (pipe.waiting.size > 0) clock.after(0, () => pipe.giveTurns());
  }

  private sendNext(): void {
    const { applied, told, send, pipe } = this.options;
    for (const query of this.waiting) {
      if (this.sent.size >= this.window) return;
      if (query.atLeast > applied()) continue;
      if (pipe.isFull) return void pipe.waiting.add(this.turn);
      pipe.sent++;
      this.waiting.delete(query);
      query.behind = told();
      this.sent.set(++this.lastId, query);
      send(this.lastId, query.json);
      if (this.sent.size === 1) this.beganAt = this.options.clock.now();
    }
  }

  /** The query that nothing else is ahead of. */
  private inWork(): Query | undefined {
    const [[id, oldest] = []] = this.sent;
    if (id === undefined || oldest === undefined) return undefined;
    return oldest.behind <= this.options.applied() && !this.options.isBehindOthers(id) ? oldest : undefined;
  }

  private giveUp(query: Query, limitMs: number): void {
    const applied = this.options.applied();
    const within = `within ${Math.round(limitMs)} ms`;
    query.resolve(
      this.waiting.delete(query) && applied < query.atLeast
        ? {
            outcome: 'behind',
            why: `its application state is at block ${applied}, and did not reach block ${query.atLeast} ${within}`,
          }
        : { outcome: 'busy', why: `its child process did not start on this query ${within}` },
    );
  }
}

function nameOf(json: string): string {
  return createHash('sha256').update(json).digest('base64');
}
