// The two ways in which a program submits: a call with its items, and a stream. Both go through one session. A program
// may use its buffer again as soon as a call returns, so bytes are copied. Above a size limit they are not copied until
// they are sent, and a digest makes sure that what is sent then is what was given.
import { isUtf8 } from 'node:buffer';
import { itemDigest } from '../core/format/chain/items.js';
import { SeqError } from '../core/errors/errors.js';
import { sizeOf } from '../core/submit/batch.js';
import type { Caller, Outgoing, Progress, Sequenced } from '../core/submit/call.js';
import { submitStream } from '../core/submit/item-stream.js';
import type { MemoryShares } from '../core/submit/memory-shares.js';
import type { Session } from '../core/submit/session.js';
import { itemOf, type Wishes } from './arguments.js';
import type { ItemReceipt, SubmitResult } from './types.js';
import { UnconfirmedKeys } from './unconfirmed-keys.js';

const MOST_COPIED_BYTES = 32 * 1024 * 1024;
/** A source that never waits is read in steps of this size. */
const STEP_BYTES = 256 * 1024;

/** What the waiting calls of all lanes have copied. */
export interface Copies {
  bytes: number;
}

export class Submitter {
  readonly unconfirmed = new UnconfirmedKeys();

  constructor(
    private readonly session: Session,
    readonly copies: Copies,
    readonly withAdvice: (error: unknown) => unknown,
  ) {}

  /** Throws USAGE before anything is sent. */
  submit(given: readonly unknown[], signal: AbortSignal | undefined, wishes: Wishes): Promise<ItemReceipt[]> {
    const items = [...given].map((item, at) => itemOf(item, at + 1));
    if (items.length === 0 && !signal?.aborted) return Promise.resolve([]);
    return new Promise((resolve, reject) => {
      const submission = new Submission(items, signal, wishes, this);
      submission.resolve = resolve;
      submission.reject = reject;
      this.session.start(items, submission);
    });
  }

  async submitEach(
    source: Iterable<unknown> | AsyncIterable<unknown>,
    signal: AbortSignal,
    onReceipt: ((receipt: ItemReceipt) => unknown) | undefined,
    { wantsResults, onRefused, earlierAttempts }: Wishes,
  ): Promise<SubmitResult> {
    const handlers = new Handlers();
    try {
      const { limits } = await this.session.connect({ signal });
      return await submitStream(this.session, itemsFrom(source, this.session.shares), {
        signal,
        limits,
        wantsResults,
        earlierAttempts,
        onRefused: onRefused && (({ key }, reason) => handlers.track(onRefused({ key, reason }))),
        between: () => handlers.finished(signal),
        onReceipts(items, { receipts }) {
          for (const [at, receipt] of receipts.entries()) handlers.track(onReceipt?.(receiptOf(items[at]!, receipt)));
        },
      });
    } catch (error) {
      throw this.withAdvice(error);
    }
  }
}

/** One call of `submit`. It is a class without closures, because very many may wait at once. */
class Submission implements Caller {
  resolve!: (receipts: ItemReceipt[]) => void;
  reject!: (error: unknown) => void;
  readonly #startedAtWallMs = Date.now();
  #copied = 0;
  #receipts: ItemReceipt[] | undefined;
  #handlers: Handlers | undefined;

  constructor(
    private readonly items: Outgoing[],
    readonly signal: AbortSignal | undefined,
    private readonly wishes: Wishes,
    private readonly submitter: Submitter,
  ) {
    const { copies } = submitter;
    for (const item of items) {
      if (typeof item.data === 'string') continue;
      if (copies.bytes + this.#copied + item.bytes > MOST_COPIED_BYTES) item.digest = itemDigest(item.data);
      else {
        item.data = copyOfBytes(item.data);
        this.#copied += item.bytes;
      }
    }
    copies.bytes += this.#copied;
  }

  get wantsResults(): boolean {
    return this.wishes.wantsResults;
  }

  get earlierAttempts(): Caller['earlierAttempts'] {
    return this.wishes.earlierAttempts ?? this.submitter.unconfirmed.attemptsOf(this.items);
  }

  get onRefused(): Caller['onRefused'] {
    const { onRefused } = this.wishes;
    return (
      onRefused &&
      ((at, reason) => (this.#handlers ??= new Handlers()).track(onRefused({ key: this.items[at]!.key, reason })))
    );
  }

  onReceipts({ from, receipts }: Progress): void {
    const all = (this.#receipts ??= new Array<ItemReceipt>(this.items.length));
    for (const [at, receipt] of receipts.entries()) all[from + at] = receiptOf(this.items[from + at]!, receipt);
  }

  onDone(): void {
    this.submitter.copies.bytes -= this.#copied;
    this.submitter.unconfirmed.forget(this.items);
    const receipts = this.#receipts ?? [];
    if (this.#handlers === undefined) return this.resolve(receipts);
    // A refused item has left a gap.
    const { signal = new AbortController().signal } = this;
    this.#handlers.finished(signal).then(() => this.resolve(receipts.filter(Boolean)), this.reject);
  }

  onFailure(error: unknown): void {
    this.submitter.copies.bytes -= this.#copied;
    const sentAtWallMs = this.wishes.earlierAttempts?.[0]?.sentAtWallMs ?? this.#startedAtWallMs;
    this.submitter.unconfirmed.recordFailure(this.items, error, sentAtWallMs);
    this.reject(this.submitter.withAdvice(error));
  }
}

function receiptOf({ key }: Outgoing, sequenced: Sequenced): ItemReceipt {
  const { height, index, epoch, fence, line, resultUnknown } = sequenced;
  // A literal takes much less memory than a spread, and a caller may keep very many receipts.
  if (fence !== undefined && (line ?? resultUnknown) === undefined) return { key, height, index, epoch, fence };
  const { line: _line, ...receipt } = sequenced;
  return { key, ...receipt };
}

/** UTF-8 is kept as the text that it is sent as, which takes less memory than a buffer. */
function copyOfBytes(data: Uint8Array): string | Buffer {
  if (data.length > MOST_COPIED_BYTES || !isUtf8(data)) return Buffer.from(data);
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString('utf8');
}

/** The promises that `onReceipt` has returned. Left alone, one that rejects would end the caller's process. */
class Handlers {
  readonly #running: Promise<unknown>[] = [];

  track(result: unknown): void {
    if (typeof (result as PromiseLike<unknown> | null | undefined)?.then !== 'function') return;
    const running = Promise.resolve(result);
    running.catch(() => {}); // `finished` rejects with it
    this.#running.push(running);
  }

  /** Rejects with the first error of a handler. It resolves early when the signal is aborted. */
  async finished(signal: AbortSignal): Promise<void> {
    if (this.#running.length === 0 || signal.aborted) return;
    await new Promise<unknown>((resolve, reject) => {
      signal.addEventListener('abort', resolve);
      void Promise.all(this.#running.splice(0))
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', resolve));
    });
  }
}

/** Checks and copies each item. The items before a failure are handed on first. */
async function* itemsFrom(
  source: Iterable<unknown> | AsyncIterable<unknown>,
  shares: MemoryShares | undefined,
): AsyncGenerator<Outgoing[]> {
  let number = 0;
  if (Symbol.asyncIterator in source) {
    for await (const given of source) yield [copyOf(given, (number += 1))];
    return;
  }
  let step: Outgoing[] = [];
  let bytes = 0;
  try {
    for (const given of source) {
      step.push(copyOf(given, (number += 1)));
      bytes += sizeOf(step.at(-1)!);
      if (bytes < Math.min(STEP_BYTES, shares?.bytes ?? Infinity)) continue;
      yield step;
      step = [];
      bytes = 0;
    }
  } catch (error) {
    yield step;
    throw error;
  }
  yield step;
}

function copyOf(given: unknown, number: number): Outgoing {
  try {
    const item = itemOf(given, number);
    if (typeof item.data !== 'string') item.data = copyOfBytes(item.data);
    return item;
  } catch (error) {
    if (!(error instanceof SeqError) || number === 1) throw error;
    const { code, exit, message, why, steps: next } = error;
    throw new SeqError({ code, exit, message, why, next, changed: 'some' });
  }
}
