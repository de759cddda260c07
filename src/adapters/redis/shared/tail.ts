// The tails of the lanes on one server: one XREAD for the streams of busy lanes, and one for those that have long been
// quiet. The cost of an XREAD grows with the number of its streams, and it ends with the first entry, so a busy lane
// must not share it with a thousand quiet ones. A stream that is asked for while an XREAD waits is part of the next
// one. No rule of safety depends on when a follower reads.
import { isCut, received, send, unknown, type Answer, type Connection } from '../connection.js';
import type { ReadSize } from '../read-size.js';
import { list, text } from '../replies.js';
import type { Wire } from '../wire/wire.js';

export interface TailQuestion {
  stream: string;
  admission: string;
  after: string;
  count: number;
  waitMs: number;
  /** Learns from every read of this stream, and sizes those that have no other stream. */
  size: ReadSize;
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
  /** The bytes that have arrived of the reply to an XREAD of one stream. */
  arrived?: { stream: string; bytes(): number } | undefined;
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
/** How long after its BLOCK time an XREAD may stay silent. Shared reads wait behind the work of other lanes. */
const SLACK_MS = { alone: 250, shared: 1000 };
/** After an answer was cut off, reads stay smaller for this long. */
const SHRUNK_MS = 5000;

export class Tails {
  private readonly busy: Reader;
  private readonly quiet: Reader;

  /** Without `isShared`, no other stream can join a read, so it starts at once and blocks for its whole wait. */
  constructor(
    busy: Connection,
    quiet: Connection,
    private readonly isShared: boolean,
  ) {
    this.busy = {
      line: busy,
      waiting: new Map(),
      blockMs: () => (isShared ? BUSY_BLOCK_MS + this.busy.waiting.size : Infinity),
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

  /** The bytes that have arrived of a reply that is still under way, if it is known to be for this stream. */
  arrivedBytes(stream: string): number {
    const { arrived } = this.busy;
    return arrived?.stream === stream ? arrived.bytes() : 0;
  }

  private async run(reader: Reader): Promise<void> {
    if (reader.running) return;
    reader.running = true;
    let restMs = 0;
    do {
      if (this.isShared) await this.gather(reader, restMs);
      if (reader.waiting.size > 0) restMs = await this.readOnce(reader);
    } while (reader.waiting.size > 0);
    reader.running = false;
  }

  private async gather(reader: Reader, restMs: number): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, GATHER_MS + restMs + reader.waiting.size * PAUSE_MS_A_STREAM));
    // A stream changes over just before the quiet XREAD is sent, so that one of the two always names it.
    if (reader === this.quiet) this.takeQuiet();
    else if (!this.quiet.running && this.goneQuiet().length > 0) void this.run(this.quiet);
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
    const limit = asked.reduce((least, one) => Math.min(least, one.question.count), Math.floor(most / asked.length));
    const count = asked.length === 1 ? asked[0]!.question.size.asked(limit) : limit;
    if (asked.length < waiting.size) {
      for (const one of asked) if (waiting.delete(one.question.stream)) waiting.set(one.question.stream, one);
      return { asked, count, blockMs: 1 };
    }
    const dueAt = asked.reduce((least, one) => Math.min(least, one.dueAt), Infinity);
    return { asked, count, blockMs: Math.max(1, Math.min(blockMs(), Math.ceil(dueAt - now))) };
  }

  /** Resolves with how much longer the next XREAD may wait, ms. */
  private async readOnce(reader: Reader): Promise<number> {
    const { asked, count, blockMs } = this.plan(reader);
    const only = asked.length === 1 ? asked[0]!.question : undefined;
    const startedAt = performance.now();
    let bytes = 0;
    const answer = await reader.line.stream(blockMs + SLACK_MS[this.isShared ? 'shared' : 'alone'], async (client) => {
      const before = received(client);
      reader.arrived = only && { stream: only.stream, bytes: () => received(client) - before };
      const reads = await readStreams(client, asked, count, blockMs);
      bytes = received(client) - before;
      return reads;
    });
    reader.arrived = undefined;
    if (answer.answered) {
      // The time of a read with several streams says nothing about the size of one.
      for (const { one, read } of answer.value) {
        const isFull = only !== undefined && (read.entries?.length ?? 0) >= count;
        one.question.size.passed(count, isFull, bytes, performance.now() - startedAt);
      }
    } else if (isCut(answer.reply)) {
      for (const { question } of asked) question.size.failed(count, true);
      // One cut is a connection that broke. A second one soon after may be a limit.
      const again = performance.now() < (reader.shrunk?.until ?? 0);
      const entries = again ? Math.ceil((count * asked.length) / 2) : Infinity;
      if (this.isShared) reader.shrunk = { entries, until: performance.now() + SHRUNK_MS };
    } else if (answer.reply.outcome === 'unknown' && answer.reply.step === 'call') only?.size.failed(count, false);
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

/** Returns a read for each stream that has new entries, or whose wait has ended. */
async function readStreams(
  client: Wire,
  asked: Waiting[],
  count: number,
  blockMs: number,
): Promise<{ one: Waiting; read: TailRead }[]> {
  const streams = [...asked.map(({ question }) => question.stream), ...asked.map(({ question }) => question.after)];
  const recordsOf = (some: Waiting[]): Promise<unknown[][]> =>
    readRecords(
      client,
      some.map(({ question }) => question.admission),
    );
  // If the only wait ends with this XREAD, its record is certainly needed, and is read in the same round trip.
  const isLastRead = asked.length === 1 && asked[0]!.dueAt <= performance.now() + blockMs;
  const [reply, allRecords] = await Promise.all(
    client.together(
      () =>
        [
          send(client, 'xread', ['COUNT', count, 'BLOCK', blockMs, 'STREAMS', ...streams]),
          isLastRead ? recordsOf(asked) : Promise.resolve(undefined),
        ] as const,
    ),
  );
  const found = new Map((reply === null ? [] : list(reply)).map(pairOf));
  const now = performance.now();
  const done = isLastRead ? asked : asked.filter((one) => found.has(one.question.stream) || one.dueAt <= now);
  if (done.length === 0) return [];
  const records = allRecords ?? (await recordsOf(done));
  return done.map((one, i) => ({
    one,
    read: { entries: found.get(one.question.stream) ?? null, record: records[i]! },
  }));
}

/**
 * Reads `TailRead.record` for each admission key. Send it after the entries, so that it tells which node they are from.
 */
export async function readRecords(client: Wire, admissionKeys: string[]): Promise<unknown[][]> {
  const [server, replication, ...records] = await Promise.all(
    client.together(() => [
      send(client, 'info', ['server']),
      send(client, 'info', ['replication']),
      ...admissionKeys.map((key) => send(client, 'hmget', [key, 'cluster', 'incarnation', 'pending', 'run'])),
    ]),
  );
  return records.map((record) => [...list(record), server, replication]);
}

function pairOf(one: unknown): [string, unknown[]] {
  const [stream, entries] = list(one);
  return [text(stream), list(entries)];
}
