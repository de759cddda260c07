// One call of a session: its items, how far they have got, and what is known of their outcome when the call fails.
// Receipts are handed out in the order of the items, each once.
import type { AsyncResource } from 'node:async_hooks';
import { SeqError } from '../errors/errors.js';
import type { Receipt } from '../ports/ports.js';
import { withAttempt, withSendTime, type Attempt, type SendTime } from './attempts.js';
import type { Fault } from './faults.js';

/** An item on its way to a sequencer. */
export interface Outgoing {
  /** From 1, within all that the caller submits together. Messages name the item by it. */
  number: number;
  key: string;
  /** Text is sent as UTF-8. */
  data: string | Uint8Array;
  /** The length of `data` in bytes. */
  bytes: number;
  /** Set where `data` is not a copy, so that its owner may change it: its SHA-256 when the call was made. */
  digest?: string;
}

/** For a call that wants results, it has `result` or `resultUnknown`. */
export interface Sequenced extends Receipt {
  result?: unknown;
  resultUnknown?: string;
  resultCode?: string;
  askAgain?: true;
  /** Beside `result`: the sequencer's JSON, in which numbers have all their digits. */
  line?: string;
}

export type Settled = Sequenced | { refused: string };

export function withoutResult({ height, index, epoch, fence }: Sequenced): Receipt {
  return fence === undefined ? { height, index, epoch } : { height, index, epoch, fence };
}

/** Items from `from` on have their receipts now. */
export interface Progress {
  from: number;
  receipts: readonly Sequenced[];
  /** How many items of the whole request were in the chain already. */
  duplicates: number;
  /** An earlier attempt of this call may have put these items into the chain. */
  resent: boolean;
}

export interface CallOptions {
  signal?: AbortSignal | undefined;
  /** What messages call an item. Default: item. */
  noun?: 'item' | 'line' | 'frame';
  /** How many items earlier calls of the same run have sequenced. */
  sequenced?: number;
  /** Whether the run may have added an item so far. Without it, every receipt counts as a change. */
  hasChanged?(): boolean;
  wantsResults?: boolean | undefined;
  /** What it throws ends this call, and no other. */
  onReceipts?(progress: Progress): void;
  /** With it, the call continues after an item that the producer has refused. `at`: its index in the call. */
  onRefused?: ((at: number, reason: string) => void) | undefined;
  /** Attempts before this call that may have committed its items. */
  earlierAttempts?: readonly Attempt[] | undefined;
  /** When the call fails with nothing in flight, hears which attempts may have committed items. */
  onUnconfirmed?(attempts: readonly Attempt[]): void;
  /** Hears of every attempt that failed. */
  onSetback?(problem: string): void;
}

/** Hears of the end of a call, once. */
export interface Caller extends CallOptions {
  onDone(retries: number): void;
  onFailure(error: unknown): void;
}

export class Call {
  /** The items before `done` have their receipts. Those from there to `sent` are in flight. */
  done = 0;
  sent = 0;
  retries = 0;
  isOver = false;
  /** The AsyncLocalStorage context in which the call was made, if its headers may depend on that. */
  context: AsyncResource | undefined;
  /** Whether a later item is in the chain while an earlier one has no receipt. */
  hasLaterReceipt = false;
  /** The items from `done` to this index may be in the chain, and why that is not known. */
  #doubtUpTo = 0;
  #doubt = '';
  #refused = 0;
  /** Undefined until an attempt may have committed an item that has no receipt. */
  #attempts: readonly (Attempt & SendTime)[] | undefined;
  readonly startedAt = performance.now();

  constructor(
    readonly items: readonly Outgoing[],
    readonly caller: Caller,
    private readonly interrupt: (call: Call, reason: unknown) => void,
  ) {
    this.#attempts = caller.earlierAttempts?.map(withSendTime);
  }

  onAbort(): void {
    this.interrupt(this, this.caller.signal?.reason);
  }

  get sequenced(): number {
    return (this.caller.sequenced ?? 0) + this.done - this.#refused;
  }

  /** '' when the outcome of everything that was sent is known. */
  get doubt(): string {
    return this.#doubtUpTo > this.done ? this.#doubt : '';
  }

  /** The number of the last item with a receipt, in this call or before it. */
  get lastNumber(): number {
    return (this.items[this.done]?.number ?? 1) - 1;
  }

  nameOf(number: number): string {
    return `${this.caller.noun ?? 'item'} ${number}`;
  }

  get attempts(): readonly Attempt[] {
    return this.#attempts ?? [];
  }

  /** The first attempt that may have committed the item at this index. Undefined for a fresh item. */
  firstAttemptOf(at: number): SendTime | undefined {
    if (this.#attempts === undefined) return undefined;
    for (const attempt of this.#attempts) if (attempt.lastItem >= this.items[at]!.number) return attempt;
    return undefined;
  }

  /** A request may have committed the items before the index `upTo`. */
  recordAttempt(upTo: number, { sentAt, sentAtWallMs }: SendTime): void {
    const lastItem = this.items[upTo - 1]!.number;
    this.#attempts = withAttempt(this.#attempts ?? [], { lastItem, sentAt, sentAtWallMs });
  }

  suspect(upTo: number, why: string): void {
    this.#doubtUpTo = Math.max(this.#doubtUpTo, upTo);
    this.#doubt = why;
  }

  /** Throws what the caller's handler throws. */
  acknowledge(given: readonly Sequenced[], duplicates: number): void {
    // Another call in the same batch may have asked for results.
    const unasked = !this.caller.wantsResults && (given[0]?.line ?? given[0]?.resultUnknown) !== undefined;
    const receipts: readonly Sequenced[] = unasked ? given.map(withoutResult) : given;
    const from = this.done;
    this.done += receipts.length;
    this.caller.onReceipts?.({ from, receipts, duplicates, resent: from < this.#doubtUpTo || this.hasLaterReceipt });
  }

  /** The producer has refused the next item. Throws what the caller's handler throws. */
  passRefused(reason: string): void {
    this.#refused += 1;
    this.caller.onRefused?.(this.done++, reason);
  }

  /** What has no receipt is to be sent again. */
  rewind(): void {
    this.sent = this.done;
  }

  errorOf(fault: Fault): SeqError {
    const unknown = this.doubt !== '' || this.sent > this.done;
    const some = this.hasLaterReceipt || (this.caller.hasChanged?.() ?? this.sequenced > 0);
    return new SeqError({ ...fault, changed: unknown ? 'unknown' : some ? 'some' : 'nothing' });
  }
}
