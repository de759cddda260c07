// The response of a feed of many lanes. Its writers take turns in the order of their arrival, and only the one whose
// turn it is may read a block from the store. So a backlog starves no other lane, and the feed holds one such block.
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { PIECE_BYTES, type Piece } from '../feed/feed.js';
import { jsonLine } from '../json-line.js';
import type { TimeSlicer } from '../limits/time-slicer.js';

/** A first-in, first-out mutex. */
export class TurnQueue {
  #last: Promise<unknown> = Promise.resolve();

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(work);
    this.#last = result.then(ignore, ignore);
    return result;
  }
}

function ignore(): void {}

export class FeedOutput {
  /** How many blocks have been written. */
  blocks = 0;
  readonly #turns = new TurnQueue();
  #isInTurn = false;
  /** Small blocks of many lanes are sent together. */
  #buffered = '';
  /** The lines that wait for the end of a turn, during which a line may be half written. */
  #deferred = '';

  constructor(
    private readonly response: ServerResponse,
    private readonly options: { pace: TimeSlicer; stallMs: number; over: AbortSignal },
  ) {}

  get isBlocked(): boolean {
    return this.response.writableNeedDrain;
  }

  /** Only `work` may call `write`. It does not run if the feed is over by then. */
  inTurn(work: () => Promise<void>): Promise<void> {
    return this.#turns.run(async () => {
      const { pace, over } = this.options;
      if (this.isBlocked) await this.#drained();
      const turn = pace.turn();
      if (turn !== undefined) await turn;
      if (over.aborted) return;
      this.#isInTurn = true;
      try {
        await work();
      } finally {
        this.#isInTurn = false;
        this.#append(this.#deferred);
        this.#deferred = '';
      }
    });
  }

  /** A piece is written whole also when the feed ends meanwhile, so that the last line begins on a line of its own. */
  async write(pieces: Iterable<Piece>): Promise<void> {
    this.blocks += 1;
    for (const piece of pieces) {
      if (this.options.over.aborted) return;
      for (const part of piece) {
        this.#append(part);
        if (this.#buffered.length < PIECE_BYTES) continue;
        const bytes = Buffer.from(this.#take());
        for (let at = 0; at < bytes.length && !this.response.destroyed; at += PIECE_BYTES)
          if (!this.response.write(bytes.subarray(at, at + PIECE_BYTES))) await this.#drained();
        await this.options.pace.turn();
      }
    }
  }

  /** Writes a short line after everything that was written before. Without a value, it is a heartbeat. */
  writeLine(value?: object): void {
    if (this.options.over.aborted) return;
    const line = `${value ? jsonLine(value) : ''}\n`;
    if (this.#isInTurn) this.#deferred += line;
    else this.#append(line);
  }

  /** Call it once the feed is over. Returns the text that is not sent yet. */
  finish(): Promise<string> {
    return this.#turns.run(async () => this.#take());
  }

  #append(text: string): void {
    if (this.#buffered === '' && text !== '') process.nextTick(this.#flush);
    this.#buffered += text;
  }

  readonly #flush = (): void => {
    if (this.#buffered !== '') this.response.write(this.#take());
  };

  #take(): string {
    const text = this.#buffered;
    this.#buffered = '';
    return text;
  }

  async #drained(): Promise<void> {
    const { stallMs, over } = this.options;
    const stalled = setTimeout(() => this.response.req.socket.destroy(), stallMs);
    await once(this.response, 'drain', { signal: over }).catch(ignore);
    clearTimeout(stalled);
  }
}
