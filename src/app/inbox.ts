// Reads the messages of `seq` and hands them over one at a time, in order. The exception is a slow snapshot, which
// pauses between its steps so that the other lanes are served. The messages of its own lane wait for its end.
import type { Readable } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { parseExact } from '../core/format/json/exact-json.js';
import type { Message } from './lanes.js';

/** Long enough for a block to be produced, committed and applied. */
const PAUSE_MS = 20;
/** A snapshot that is faster than this never pauses. */
const MIN_WORK_MS = 30;

export class Inbox {
  private readonly chunks: AsyncIterator<string>;
  private readonly waiting: Message[] = [];
  private lineStart = '';
  /** A read that has outlasted a pause is still under way. */
  private reading: Promise<boolean> | undefined;

  constructor(
    input: Readable,
    private readonly handle: (message: Message) => Promise<void>,
  ) {
    this.chunks = input.setEncoding('utf8')[Symbol.asyncIterator]();
  }

  /** Resolves when the input has ended, and every message is handled. */
  async serve(): Promise<void> {
    while (await this.read()) while (this.waiting.length > 0) await this.handle(this.waiting.shift()!);
  }

  /** Returns the function that a snapshot of `lane` awaits between its steps. */
  createPause(lane: string): () => Promise<void> {
    const heldLanes = new Set([lane]);
    let resumedAt = performance.now();
    return async () => {
      if (performance.now() - resumedAt < MIN_WORK_MS) return;
      // A rejection that the snapshot has left unhandled must not reach another lane.
      await nextTurn();
      const hasEnded = sleep(PAUSE_MS, false);
      do await this.serveExcept(heldLanes);
      while (await Promise.race([hasEnded, this.read()]));
      resumedAt = performance.now();
    };
  }

  /** A second snapshot waits too, with its lane, because each holds a copy of its state in memory. */
  private async serveExcept(heldLanes: Set<string>): Promise<void> {
    for (let at = 0; at < this.waiting.length;) {
      const message = this.waiting[at]!;
      if (message.type === 'snapshot') heldLanes.add(message.lane);
      if (heldLanes.has(message.lane)) at++;
      else await this.handle(this.waiting.splice(at, 1)[0]!);
    }
  }

  /** Resolves with false at the end of the input. */
  private read(): Promise<boolean> {
    return (this.reading ??= this.chunks.next().then(({ done, value }) => {
      this.reading = undefined;
      if (done) return false;
      // Not node:readline: it also ends a line at U+2028, which a key or a query may hold.
      const lines = value.split('\n');
      lines[0] = this.lineStart + lines[0];
      this.lineStart = lines.pop()!;
      for (const line of lines) this.waiting.push(parseMessage(line));
      return true;
    }));
  }
}

/** Only a query can hold a large integer, so blocks are not searched for one. */
function parseMessage(line: string): Message {
  const message = JSON.parse(line) as Message;
  return message.type === 'query' ? (parseExact(line) as Message) : message;
}
