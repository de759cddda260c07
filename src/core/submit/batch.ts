// Picks and encodes the items of the next request. A batch takes the items of the waiting calls in their order, up to a
// size that grows while requests succeed, and shrinks when one is too large or too slow, or the inbox is full.
// Retried and fresh items never share a batch, because the age of a retry applies to its whole request.
import { isUtf8 } from 'node:buffer';
import { asBuffer, itemDigest } from '../format/chain/items.js';
import type { RemoteStatus } from '../sequencer-api/sequencer-client.js';
import type { SendTime } from './attempts.js';
import type { Call, Outgoing } from './call.js';
import { itemChangedFault, itemTooLargeFault, type Fault } from './faults.js';
import type { MemoryShares } from './memory-shares.js';

type Limits = RemoteStatus['limits'];

export interface BatchSize {
  items: number;
  /** The sum of `sizeOf`. */
  bytes: number;
}

/** The items of one call in a batch, from `from` to before `to`. */
export interface Part {
  call: Call;
  from: number;
  to: number;
}

export interface Batch extends BatchSize {
  parts: Part[];
  /** NDJSON. */
  body: Buffer;
  /** The oldest attempt that may have committed any of its items. Undefined if they are fresh. */
  firstAttempt: SendTime | undefined;
}

const FIRST: BatchSize = { items: 4000, bytes: 1024 * 1024 };
const LARGEST: BatchSize = { items: 16_000, bytes: 4 * 1024 * 1024 };
const LINE_FRAMING_BYTES = 24;
const LEAST_BUSY_BYTES = 64 * 1024;
/** Above this, a batch's size may be what makes it slow. */
const LARGE_BYTES = 64 * 1024;
/** A large batch that takes longer than this is followed by a smaller one, and only half of it lets batches grow. */
const SLOW_MS = 30_000;
/** The first items of a batch that timed out are probably committed, and a small batch fetches their receipts. */
const UNCONFIRMED_ITEMS = 32;
/** A batch that fails sooner has not failed for its size. */
const SLOW_FAILURE_MS = 2000;
/** On a slower line, a batch that leaves behind a batch of this size tends to arrive first, and is refused. */
const OVERTAKEN = { bytes: 256 * 1024, belowBytesPerMs: 200, cautionMs: 30_000 };

/** About what the item takes in a request. Escapes or base64 may add 40 %. */
export function sizeOf({ key, bytes }: Outgoing): number {
  return Buffer.byteLength(key) + bytes + LINE_FRAMING_BYTES;
}

/** The largest data that fits into one block with this key. */
export function mostBytes(key: string, limits: Limits): number {
  return limits.maxItemBytes + limits.maxKeyBytes - Buffer.byteLength(key);
}

export class Batcher {
  #size = FIRST;
  /** What a batch never grows beyond. A proxy may take less than the sequencers do. */
  #most = LARGEST;
  /** Until then, batches overlap only while they are small. Infinity: the line is not known to be fast. */
  #cautiousUntil = Infinity;

  constructor(private readonly shares?: MemoryShares) {}

  size({ maxBatchItems, maxBodyBytes }: Limits): BatchSize {
    const bytes = Math.min(this.#size.bytes, maxBodyBytes / 1.5, this.shares?.bytes ?? Infinity);
    return { items: Math.min(this.#size.items, maxBatchItems), bytes };
  }

  answered(batch: BatchSize, tookMs: number): void {
    if (batch.bytes > OVERTAKEN.bytes) {
      if (batch.bytes / tookMs < OVERTAKEN.belowBytesPerMs) this.#cautiousUntil = Infinity;
      else if (this.#cautiousUntil === Infinity) this.#cautiousUntil = 0;
    }
    if (tookMs > SLOW_MS) this.#shrinkBelow(batch);
    if (tookMs > SLOW_MS / 2) return;
    const { items, bytes } = this.#size;
    this.#size = { items: Math.min(this.#most.items, items * 2), bytes: Math.min(this.#most.bytes, bytes * 2) };
  }

  /** A limit of this caller, a proxy or a sequencer may have cut it off. True: the next is smaller. */
  failed(batch: BatchSize, tookMs: number): boolean {
    if (tookMs <= SLOW_FAILURE_MS) return false;
    this.#shrinkBelow(batch);
    return batch.items > 1 && batch.bytes > this.#size.bytes;
  }

  /** This batch's outcome is unknown. After so long, the lane may be too slow to commit that many items in time. */
  unconfirmed({ items }: BatchSize, tookMs: number): void {
    if (tookMs <= SLOW_MS / 2) return;
    this.#size = { ...this.#size, items: Math.min(this.#size.items, items, UNCONFIRMED_ITEMS) };
  }

  /** This batch was sent in vain, because the one before it had not been taken when it arrived. */
  cameTooEarly({ bytes }: BatchSize): void {
    if (bytes > OVERTAKEN.bytes)
      this.#cautiousUntil = Math.max(this.#cautiousUntil, performance.now() + OVERTAKEN.cautionMs);
  }

  /** Whether a batch may leave behind `last`. Batches that share a slow line take as long as one of their sum. */
  mayFollow(last: BatchSize, flyingBytes: number): boolean {
    if (this.shares && flyingBytes >= this.shares.bytes) return false;
    if (performance.now() >= this.#cautiousUntil) return true;
    return last.bytes <= OVERTAKEN.bytes && flyingBytes < this.#size.bytes / 2;
  }

  #shrinkBelow({ bytes }: BatchSize): void {
    if (bytes <= LARGE_BYTES) return;
    this.#size = { ...this.#size, bytes: Math.min(this.#size.bytes, Math.ceil(bytes / 2)) };
    this.#cautiousUntil = Infinity;
  }

  /** The inbox had no room for this batch. */
  slowDown(refused: BatchSize): void {
    this.#size = {
      items: Math.ceil(Math.min(refused.items, this.#size.items) / 2),
      bytes: Math.min(this.#most.bytes, Math.max(LEAST_BUSY_BYTES, Math.ceil(this.#size.bytes / 2))),
    };
  }

  /** From now on, a batch has at most half of this batch's items or bytes. */
  cap(what: keyof BatchSize, refused: BatchSize): void {
    this.#most = { ...this.#most, [what]: Math.min(this.#most[what], Math.ceil(refused[what] / 2)) };
    this.#size = { ...this.#size, [what]: Math.min(this.#size[what], this.#most[what]) };
  }

  /**
   * Takes the next items that are not in flight, and marks them as sent. Undefined when there are none. An item that
   * cannot be sent goes to `refuse`, once the earlier items of its call have their receipts.
   */
  cut(calls: Iterable<Call>, limits: Limits, refuse: (call: Call, fault: Fault) => void): Batch | undefined {
    const most = this.size(limits);
    const parts: Part[] = [];
    let text = '';
    let items = 0;
    let bytes = 0;
    let isFull = false;
    let firstAttempt: SendTime | undefined;
    for (const call of calls) {
      const from = call.sent;
      for (; call.sent < call.items.length; call.sent += 1) {
        const item = call.items[call.sent]!;
        const size = sizeOf(item);
        const attempt = call.firstAttemptOf(call.sent);
        const isOtherKind = (attempt === undefined) !== (firstAttempt === undefined);
        isFull = items > 0 && (isOtherKind || items >= most.items || bytes + size > most.bytes);
        if (isFull) break;
        const fault = faultOf(call, item, limits);
        if (fault) {
          if (call.sent === call.done) refuse(call, fault);
          break;
        }
        if (attempt && attempt.sentAt < (firstAttempt?.sentAt ?? Infinity)) firstAttempt = attempt;
        text += lineOf(item);
        items += 1;
        bytes += size;
      }
      if (call.sent > from) parts.push({ call, from, to: call.sent });
      if (isFull) break;
    }
    return items === 0 ? undefined : { parts, items, bytes, firstAttempt, body: Buffer.from(text, 'utf8') };
  }
}

function faultOf(call: Call, { number, key, data, bytes, digest }: Outgoing, limits: Limits): Fault | undefined {
  if (bytes > limits.maxItemBytes && bytes > mostBytes(key, limits))
    return itemTooLargeFault(call.nameOf(number), bytes, `with this key, at most ${mostBytes(key, limits)} bytes fit`);
  if (digest !== undefined && (data.length !== bytes || itemDigest(data as Uint8Array) !== digest))
    return itemChangedFault(call.nameOf(number));
  return undefined;
}

function lineOf({ key, data, bytes }: Outgoing): string {
  const text = typeof data === 'string' ? data : isUtf8(data) ? asBuffer(data).toString('utf8') : undefined;
  if (text !== undefined) {
    const quoted = JSON.stringify(text);
    // Text that is mostly escapes grows six-fold, base64 only by a third. Half of a surrogate pair is escaped, and no
    // sequencer takes that: as bytes it is U+FFFD, as everywhere in Node.
    const escapes = quoted.length - text.length - 2;
    if (escapes === 0 || (escapes <= bytes * 0.4 + 12 && !quoted.includes('\\ud')))
      return `{"key":${JSON.stringify(key)},"data":${quoted}}\n`;
  }
  const raw = typeof data === 'string' ? Buffer.from(data, 'utf8') : asBuffer(data);
  return `{"key":${JSON.stringify(key)},"base64":"${raw.toString('base64')}"}\n`;
}
