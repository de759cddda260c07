// Submits a stream of items through a session, one call after the other. The stream is read ahead while a call is under
// way, within a bound. A slow input (somebody types, or a pipe trickles) gives small calls at once, a fast input large
// ones. A reading error comes only after every item before it has its receipt.
import { SeqError } from '../errors/errors.js';
import type { RemoteStatus } from '../sequencer-api/sequencer-client.js';
import { isRecorded } from './attempts.js';
import { sizeOf, type BatchSize } from './batch.js';
import type { CallOptions, Outgoing, Progress } from './call.js';
import { interruptedFault } from './faults.js';
import type { MemoryShares } from './memory-shares.js';
import { onAbort } from './on-abort.js';
import type { Session } from './session.js';

export interface StreamOptions<Item> extends Omit<CallOptions, 'onReceipts' | 'onRefused' | 'sequenced'> {
  limits: RemoteStatus['limits'];
  /** Awaited before each call, and at the end. */
  between?(): Promise<unknown>;
  /** Called before each call, with the number of its last item. */
  onSending?(lastItem: number): void;
  /** `items` are those that have the receipts. */
  onReceipts(items: readonly Item[], progress: Progress): void;
  /** With it, the stream continues after an item that the producer has refused. */
  onRefused?: ((item: Item, reason: string) => void) | undefined;
}

const LINGER_MS = 5;
const READ_AHEAD_BYTES = 4 * 1024 * 1024;

/** Rejects as a call of the session does, and with what reading has thrown. */
export async function submitStream<Item extends Outgoing>(
  session: Session,
  source: AsyncIterable<Item[]>,
  { limits, between, onSending, onReceipts, onRefused, ...options }: StreamOptions<Item>,
): Promise<{ items: number; retries: number }> {
  const { signal } = options;
  session.shares?.join();
  const queue = new ReadAhead(source, session.shares);
  const unwatch = signal && onAbort(signal, () => queue.stop());
  const done = { items: 0, retries: 0 };
  let lastNumber = 0;
  try {
    for (;;) {
      await between?.();
      const items = signal?.aborted ? [] : await queue.next(session.batchSize(limits));
      if (signal?.aborted) {
        const changed = (options.hasChanged?.() ?? done.items > 0) ? 'some' : 'nothing';
        throw new SeqError({ ...interruptedFault(lastNumber, signal.reason), changed });
      }
      if (items.length === 0) return done;
      onSending?.(items.at(-1)!.number);
      let refused = 0;
      const { retries } = await session.submit(items, {
        ...options,
        earlierAttempts: options.hasChanged?.() ? options.earlierAttempts?.filter(isRecorded) : options.earlierAttempts,
        sequenced: done.items,
        onReceipts: (progress) =>
          onReceipts(items.slice(progress.from, progress.from + progress.receipts.length), progress),
        onRefused: onRefused && ((at, reason) => ((refused += 1), onRefused(items[at]!, reason))),
      });
      done.items += items.length - refused;
      done.retries += retries;
      lastNumber = items.at(-1)!.number;
    }
  } finally {
    unwatch?.();
    queue.stop();
    session.shares?.leave();
  }
}

class ReadAhead<Item extends Outgoing> {
  readonly #items: Item[] = [];
  #bytes = 0;
  #isStopped = false;
  #hasEnded = false;
  #failure: { error: unknown } | undefined;
  #waiting: (() => void)[] = [];

  constructor(
    source: AsyncIterable<Item[]>,
    private readonly shares: MemoryShares | undefined,
  ) {
    void this.#pump(source);
  }

  stop(): void {
    this.#isStopped = true;
    this.#notify();
  }

  /** Waits for the first item, then a moment for more. Empty: the input has ended, or the reading was stopped. */
  async next(most: BatchSize): Promise<Item[]> {
    while (this.#items.length === 0 && !this.#hasEnded && !this.#isStopped) await this.#change();
    if (this.#isStopped) return [];
    // This bounds the whole wait. Otherwise a source that never pauses would be waited for until the batch is full.
    const until = performance.now() + LINGER_MS;
    for (
      let left = LINGER_MS;
      left > 0 && !this.#hasEnded && this.#items.length < most.items && this.#bytes < most.bytes;
      left = until - performance.now()
    )
      await this.#change(left);
    let count = 0;
    let bytes = 0;
    for (const item of this.#items) {
      const size = sizeOf(item);
      if (count > 0 && (count >= most.items || bytes + size > most.bytes)) break;
      count += 1;
      bytes += size;
    }
    if (count === 0 && this.#failure) throw this.#failure.error;
    this.#bytes -= bytes;
    const batch = this.#items.splice(0, count);
    this.#notify();
    return batch;
  }

  async #pump(source: AsyncIterable<Item[]>): Promise<void> {
    try {
      for await (const items of source) {
        for (const item of items) {
          this.#items.push(item);
          this.#bytes += sizeOf(item);
        }
        this.#notify();
        while (this.#bytes >= Math.min(READ_AHEAD_BYTES, this.shares?.bytes ?? Infinity) && !this.#isStopped)
          await this.#change();
        if (this.#isStopped) return;
      }
    } catch (error) {
      this.#failure = { error };
    }
    this.#hasEnded = true;
    this.#notify();
  }

  #notify(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }

  #change(limitMs?: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = limitMs === undefined ? undefined : setTimeout(resolve, limitMs);
      this.#waiting.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }
}
