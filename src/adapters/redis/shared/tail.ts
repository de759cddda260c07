// The tails of many lanes: one XREAD for the streams of busy lanes, and one for those that have long been quiet. The
// cost of an XREAD grows with the number of its streams, and it ends with the first entry, so a busy lane must not
// share it with a thousand quiet ones. A stream that is asked for while an XREAD waits is part of the next one. No rule
// of safety depends on when a follower reads.
import { isCut, send, unknown, type Answer, type Connection } from '../connection.js';
import { list, text } from '../replies.js';

export interface TailQuestion {
  stream: string;
  admission: string;
  after: string;
  count: number;
  waitMs: number;
}

export interface TailRead {
  /** As XREAD gives them. Null: nothing came. */
  entries: unknown[] | null;
  /** Four fields of the record, then INFO server and replication, read after the entries on the same connection. */
  record: unknown[];
}

interface Waiting {
  question: TailQuestion;
  askedAt: number;
  dueAt: number;
  take(answer: Answer<TailRead>): void;
}

/** One XREAD after the other, over one connection. */
interface Reader {
  line: Connection;
  /** By stream. */
  waiting: Map<string, Waiting>;
  /** One XREAD waits at most this long, so that a stream that is asked for meanwhile does not wait longer. */
  blockMs(): number;
  running: boolean;
  /** Entries of all streams together that one XREAD asks for, since answers were cut off. */
  shrunk?: { entries: number; until: number };
}

const BUSY_BLOCK_MS = 50;
/** The quiet XREAD waits this long while only few streams could want to change over to it. */
const QUIET_BLOCK_MS = 5000;
const FEW_STREAMS = 8;
/** A stream is quiet when nothing has come for this long. */
const QUIET_MS = 1000;
/** A lane that got entries asks again within this time. Then one XREAD serves all of them. */
const GATHER_MS = 4;
/** The pause between two XREADs grows with their streams, so that they take a bounded share of the server's time. */
const PAUSE_MS_A_STREAM = 0.1;
/** When many lanes are at work, they are read more rarely. Their blocks then share reads, and syncs of the store. */
const REST_MS_A_LANE = 3;
const MOST_REST_MS = 60;
/** When one quiet lane after the other gets a block, as in a takeover, the quiet XREAD pauses so much longer. */
const STIRRED_MS_A_STREAM = 0.5;
const MOST_STIRRED_MS = 400;
/** The number of quiet lanes that get their entries in one turn of the event loop. Other lanes commit between turns. */
const WOKEN_A_TURN = 16;
const SLACK_MS = 1000;
/** After an answer was cut off, reads stay smaller for this long. */
const SHRUNK_MS = 5000;

export class SharedTail {
  private readonly busy: Reader;
  private readonly quiet: Reader;

  constructor(busy: Connection, quiet: Connection) {
    this.busy = {
      line: busy,
      waiting: new Map(),
      blockMs: () => BUSY_BLOCK_MS + this.busy.waiting.size,
      running: false,
    };
    this.quiet = {
      line: quiet,
      waiting: new Map(),
      blockMs: () => (this.busy.waiting.size > FEW_STREAMS ? QUIET_MS : QUIET_BLOCK_MS),
      running: false,
    };
  }

  /**
   * A stream has one reader. When it asks anew, its former question ends as unknown. A promise that has waited long
   * keeps its value until a full collection, so it gets what `parse` makes of the answer.
   */
  read<T>(question: TailQuestion, parse: (answer: Answer<TailRead>) => T | Promise<T>): Promise<T> {
    const { stream, waitMs } = question;
    const former = this.busy.waiting.get(stream) ?? this.quiet.waiting.get(stream);
    if (former)
      this.settle(former, {
        answered: false,
        reply: unknown('call', 'a newer read of the stream replaced this one', former.question.waitMs),
      });
    return new Promise((resolve, reject) => {
      const askedAt = performance.now();
      const take = (answer: Answer<TailRead>): void => {
        try {
          resolve(parse(answer));
        } catch (error) {
          reject(error as Error);
        }
      };
      this.busy.waiting.set(stream, { question, askedAt, dueAt: askedAt + waitMs, take });
      void this.run(this.busy);
    });
  }

  /** Ends this question as unknown, if it still waits. A later question for the same stream is not affected. */
  cancel(question: TailQuestion): void {
    const one = this.busy.waiting.get(question.stream) ?? this.quiet.waiting.get(question.stream);
    if (one?.question !== question) return;
    this.settle(one, { answered: false, reply: unknown('call', 'the lane has stopped reading', question.waitMs) });
  }

  private async run(reader: Reader): Promise<void> {
    if (reader.running) return;
    reader.running = true;
    let restMs = 0;
    do {
      await new Promise((resolve) => setTimeout(resolve, GATHER_MS + restMs + reader.waiting.size * PAUSE_MS_A_STREAM));
      // A stream changes over just before the quiet XREAD is sent, so that one of the two always names it.
      if (reader === this.quiet) this.takeQuiet();
      else if (!this.quiet.running && this.goneQuiet().length > 0) void this.run(this.quiet);
      if (reader.waiting.size > 0) restMs = await this.readOnce(reader);
    } while (reader.waiting.size > 0);
    reader.running = false;
  }

  private goneQuiet(): Waiting[] {
    const now = performance.now();
    return [...this.busy.waiting.values()].filter((one) => now - one.askedAt > QUIET_MS && one.dueAt - now > QUIET_MS);
  }

  private takeQuiet(): void {
    for (const one of this.goneQuiet()) {
      this.busy.waiting.delete(one.question.stream);
      this.quiet.waiting.set(one.question.stream, one);
    }
  }

  /** What the next XREAD asks for. Streams that do not all fit take turns, and then none of them blocks. */
  private plan({ waiting, blockMs, shrunk }: Reader): { asked: Waiting[]; count: number; blockMs: number } {
    const now = performance.now();
    const most = shrunk !== undefined && now < shrunk.until ? shrunk.entries : Infinity;
    const asked = [...waiting.values()].slice(0, most);
    const count = asked.reduce((least, one) => Math.min(least, one.question.count), Math.floor(most / asked.length));
    if (asked.length < waiting.size) {
      for (const one of asked) if (waiting.delete(one.question.stream)) waiting.set(one.question.stream, one);
      return { asked, count, blockMs: 1 };
    }
    const dueAt = asked.reduce((least, one) => Math.min(least, one.dueAt), Infinity);
    return { asked, count, blockMs: Math.max(1, Math.min(blockMs(), Math.floor(dueAt - now))) };
  }

  /** Resolves with how much longer the next XREAD may wait, ms. */
  private async readOnce(reader: Reader): Promise<number> {
    const { asked, count, blockMs } = this.plan(reader);
    const answer = await reader.line.stream(blockMs + SLACK_MS, async (client) => {
      const read = await send(client, 'xread', [
        'COUNT',
        count,
        'BLOCK',
        blockMs,
        'STREAMS',
        ...asked.map((one) => one.question.stream),
        ...asked.map((one) => one.question.after),
      ]);
      const found = new Map((read === null ? [] : list(read)).map(pairOf));
      const now = performance.now();
      const told = asked.filter((one) => found.has(one.question.stream) || one.dueAt <= now);
      if (told.length === 0) return [];
      const [server, replication, ...records] = await Promise.all(
        client.together(() => [
          send(client, 'info', ['server']),
          send(client, 'info', ['replication']),
          ...told.map((one) =>
            send(client, 'hmget', [one.question.admission, 'cluster', 'incarnation', 'pending', 'run']),
          ),
        ]),
      );
      return told.map((one, i) => ({
        one,
        read: { entries: found.get(one.question.stream) ?? null, record: [...list(records[i]), server, replication] },
      }));
    });
    if (!answer.answered && isCut(answer.reply)) {
      // One cut is a connection that broke. A second one soon after may be a limit.
      const again = performance.now() < (reader.shrunk?.until ?? 0);
      const entries = again ? Math.ceil((count * asked.length) / 2) : Infinity;
      reader.shrunk = { entries, until: performance.now() + SHRUNK_MS };
    }
    if (answer.answered) await this.deliver(answer.value, reader === this.quiet ? WOKEN_A_TURN : Infinity);
    else for (const one of asked) this.settle(one, answer);
    const brought = answer.answered ? answer.value.flatMap(({ read }) => read.entries?.length ?? []) : [];
    // A stream that brings many entries would fall behind.
    if (brought.length < 2 || brought.some((entries) => entries >= count / 2)) return 0;
    if (reader === this.quiet) return Math.min(MOST_STIRRED_MS, asked.length * STIRRED_MS_A_STREAM);
    return Math.min(MOST_REST_MS, brought.length * REST_MS_A_LANE);
  }

  private async deliver(reads: { one: Waiting; read: TailRead }[], aTurn: number): Promise<void> {
    for (const [at, { one, read }] of reads.entries()) {
      if (at > 0 && at % aTurn === 0) await new Promise((resolve) => setTimeout(resolve, GATHER_MS));
      this.settle(one, { answered: true, value: read });
    }
  }

  private settle(one: Waiting, answer: Answer<TailRead>): void {
    const { stream } = one.question;
    for (const { waiting } of [this.busy, this.quiet]) if (waiting.get(stream) === one) waiting.delete(stream);
    one.take(answer);
  }
}

function pairOf(one: unknown): [string, unknown[]] {
  const [stream, entries] = list(one);
  return [text(stream), list(entries)];
}
