// Cuts a byte stream into items: lines, or frames with a 4-byte big-endian length. A line is an item without its
// newline. A last line without a newline counts, and so does an empty line. It never holds more than one item and one
// chunk. An item over the limit, or a frame that is cut short, ends the reading with its number, before it is read
// whole. All earlier items are handed over first.
import { advice } from '../errors/steps.js';
import { RAISE_BLOCK_LIMIT } from '../errors/remedies.js';
import { SeqError } from '../errors/errors.js';
import { LineSplitter } from '../text/line-splitter.js';

export interface RawItem {
  /** From 1: the line or frame number within the whole input. */
  number: number;
  data: Buffer;
  /** Bytes of the input that it took: data plus newline or length. */
  consumed: number;
}

export interface ReadOptions {
  binary: boolean;
  /** The number of the first item of this stream. */
  firstNumber: number;
  /** Largest item that can be sequenced, given its key's length. */
  limitOf(number: number): number;
}

function tooLarge(number: number, { binary, firstNumber }: ReadOptions, bytes: string, limit: number): SeqError {
  const what = binary ? 'frame' : 'line';
  return new SeqError({
    code: 'ITEM_TOO_LARGE',
    message: `${what} ${number} has ${bytes} bytes; at most ${limit} fit into one block`,
    why: 'one item has to fit into one block together with its key',
    changed: number > firstNumber ? 'some' : 'nothing',
    next: [
      advice(`split ${what} ${number}, or ${RAISE_BLOCK_LIMIT}`),
      ...(binary && number === 1 ? [advice('omit --binary if the items are lines of text')] : []),
    ],
  });
}

/** Items, one array per chunk that completed any. Throws SeqError 65 at the first item that cannot be sent. */
export function readItems(chunks: AsyncIterable<Buffer>, options: ReadOptions): AsyncGenerator<RawItem[]> {
  return options.binary ? readFrames(chunks, options) : readLines(chunks, options);
}

async function* readLines(chunks: AsyncIterable<Buffer>, options: ReadOptions): AsyncGenerator<RawItem[]> {
  let number = options.firstNumber;
  const splitter = new LineSplitter();
  for await (const chunk of chunks) {
    const items: RawItem[] = [];
    let problem: SeqError | undefined;
    for (const data of splitter.split(chunk)) {
      const limit = options.limitOf(number);
      if (data.length > limit) {
        problem = tooLarge(number, options, String(data.length), limit);
        break;
      }
      items.push({ number: number++, data, consumed: data.length + 1 });
    }
    if (splitter.pendingBytes > 0) {
      const limit = options.limitOf(number);
      if (splitter.pendingBytes > limit) problem = tooLarge(number, options, `more than ${limit}`, limit);
    }
    if (items.length > 0) yield items;
    if (problem) throw problem;
  }
  const data = splitter.takePending();
  if (data.length > 0) yield [{ number, data, consumed: data.length }];
}

async function* readFrames(chunks: AsyncIterable<Buffer>, options: ReadOptions): AsyncGenerator<RawItem[]> {
  let number = options.firstNumber;
  let rest: Buffer[] = [];
  let restBytes = 0;
  for await (const chunk of chunks) {
    rest.push(chunk);
    restBytes += chunk.length;
    // A frame's size is known from its first 4 bytes. So chunks are joined once it is complete, not at every chunk.
    if (restBytes < (rest.length === 1 ? 4 : frameNeed(rest))) continue;
    const buffer = rest.length === 1 ? chunk : Buffer.concat(rest, restBytes);
    const items: RawItem[] = [];
    let problem: SeqError | undefined;
    let at = 0;
    while (buffer.length - at >= 4) {
      const length = buffer.readUInt32BE(at);
      const limit = options.limitOf(number);
      if (length > limit) {
        problem = tooLarge(number, options, String(length), limit);
        break;
      }
      if (buffer.length - at < 4 + length) break;
      items.push({ number: number++, data: buffer.subarray(at + 4, at + 4 + length), consumed: 4 + length });
      at += 4 + length;
    }
    restBytes = buffer.length - at;
    rest = restBytes > 0 ? [buffer.subarray(at)] : [];
    if (items.length > 0) yield items;
    if (problem) throw problem;
  }
  if (restBytes === 0) return;
  throw new SeqError({
    code: 'FRAME_TRUNCATED',
    message: `frame ${number} is truncated after ${restBytes} bytes`,
    why: 'the input ended before the frame reached its declared length',
    changed: number > options.firstNumber ? 'some' : 'nothing',
    next: [advice('check how the input was written: each frame is a 4-byte big-endian length and that many bytes')],
  });
}

/** Bytes needed before the pending frame can be complete. */
function frameNeed(rest: Buffer[]): number {
  const first = rest[0];
  return first !== undefined && first.length >= 4 ? 4 + first.readUInt32BE(0) : 4;
}
