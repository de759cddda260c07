// Records the progress of a stream's submission. A checkpoint counts the items with receipts, and hashes the bytes that
// they were cut from. A later run continues after it only if its input still begins with exactly those bytes.
import { createHash } from 'node:crypto';
import { advice, seq } from '../errors/steps.js';
import { EXIT, SeqError } from '../errors/errors.js';
import type { Receipt } from '../ports/ports.js';
import { SUBMIT_MISSING_LINES } from '../errors/remedies.js';
import type { RawItem } from './item-reader.js';

/** Everything before this point has been sequenced. `--resume` goes on from here. */
export interface Checkpoint {
  items: number;
  bytes: number;
  /** SHA-256 of those bytes of the input. */
  sha256: string;
  /** False when the last item was a line that the input ended without a newline. */
  terminated: boolean;
  first: Receipt | null;
  last: Receipt | null;
}

export const NOTHING_DONE: Checkpoint = {
  items: 0,
  bytes: 0,
  sha256: createHash('sha256').digest('hex'),
  terminated: true,
  first: null,
  last: null,
};

export class Checkpoints {
  readonly #hash = createHash('sha256');
  current = NOTHING_DONE;
  /** How many of the items an earlier run has sequenced. */
  resumed = 0;

  constructor(private readonly binary: boolean) {}

  /** The input after `from`. Throws INPUT_CHANGED. `onResumed` is called once the beginning is checked. */
  async *skip(input: AsyncIterable<Buffer>, from: Checkpoint, onResumed: () => void): AsyncGenerator<Buffer> {
    let left = from.bytes;
    const adopt = (): void => {
      if (this.resumed > 0) return;
      if (this.#hash.copy().digest('hex') !== from.sha256) throw inputChanged(from.bytes, 'their SHA-256 has changed');
      const { items, bytes, sha256, terminated, first, last } = from;
      this.current = { items, bytes, sha256, terminated, first, last };
      this.resumed = items;
      onResumed();
    };
    for await (const chunk of input) {
      let rest = chunk.subarray(left);
      this.#hash.update(chunk.subarray(0, left));
      left -= chunk.length - rest.length;
      if (left > 0) continue;
      adopt();
      if (rest.length > 0 && !this.current.terminated) {
        // The last line had no newline when it was sequenced. A newline now only ends it. Any other byte means that it
        // was half a line.
        if (rest[0] !== 0x0a)
          throw inputChanged(
            from.bytes,
            `line ${from.items} had no newline when it was sequenced, and more text has been appended to it since`,
          );
        this.current = { ...this.current, bytes: this.current.bytes + 1, terminated: true };
        this.#hash.update('\n');
        rest = rest.subarray(1);
      }
      if (rest.length > 0) yield rest;
    }
    if (left > 0) throw inputChanged(from.bytes, `the input now has only ${from.bytes - left} bytes`);
    adopt();
  }

  /** These items have these receipts; null for one that the producer has refused. Throws OUT_OF_ORDER. */
  advance(items: readonly RawItem[], receipts: readonly (Receipt | null)[]): void {
    let { bytes, first, last, terminated } = this.current;
    for (const [at, receipt] of receipts.entries()) {
      const { data, consumed, number } = items[at]!;
      if (receipt && last && !isBehind(receipt, last))
        throw outOfOrder(`${this.binary ? 'frame' : 'line'} ${number}`, receipt, last);
      terminated = this.binary || consumed > data.length;
      if (this.binary) this.#hash.update(lengthPrefix(data));
      this.#hash.update(data);
      if (!this.binary && terminated) this.#hash.update('\n');
      bytes += consumed;
      first ??= receipt;
      last = receipt ?? last;
    }
    const sha256 = this.#hash.copy().digest('hex');
    this.current = { items: this.current.items + receipts.length, bytes, sha256, terminated, first, last };
  }
}

/** The error of --resume when the first `bytes` bytes of the input have changed. */
export function inputChanged(bytes: number, why: string): SeqError {
  return new SeqError({
    code: 'INPUT_CHANGED',
    exit: EXIT.data,
    message: `the first ${bytes} bytes of the input have changed since they were submitted`,
    why,
    changed: 'nothing',
    next: [
      advice(SUBMIT_MISSING_LINES),
      advice('to sequence the whole input again on purpose, omit --resume and use a new --key-prefix'),
    ],
  });
}

function outOfOrder(name: string, receipt: Receipt, last: Receipt): SeqError {
  return new SeqError({
    code: 'OUT_OF_ORDER',
    exit: EXIT.bug,
    message:
      `${name} was sequenced out of order, at height ${receipt.height} index ${receipt.index}, ` +
      `although the previous item is at height ${last.height} index ${last.index}`,
    why:
      "either an earlier submission used this item's key, the block producer accepted the previous " +
      'item only on a retry, or the sequencer reordered a request',
    changed: 'some',
    next: [seq('stream tail', { items: true, from: receipt.height }), advice(SUBMIT_MISSING_LINES)],
  });
}

function lengthPrefix(data: Buffer): Buffer {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(data.length);
  return length;
}

/** True when `one` has a later place in the chain than `other`. */
function isBehind(one: Receipt, other: Receipt): boolean {
  return one.height > other.height || (one.height === other.height && one.index > other.index);
}
