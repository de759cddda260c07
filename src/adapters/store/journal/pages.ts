// The layout of the journal's file (FORMATS.md): a ring of numbered pages, each in two copies side by side. One sync
// writes one frame, which takes whole pages, so a torn write cannot reach a frame that was synced before. Nothing here
// reads or writes the disk.
import { itemDigest } from '../../../core/format/chain/items.js';

const PAGE_BYTES = 4096;
/** Both copies of a page. */
export const PAIR_BYTES: number = 2 * PAGE_BYTES;
export const RING_PAGES = 1024;
export const JOURNAL_BYTES: number = RING_PAGES * PAIR_BYTES;
/** Beyond this size, a transaction of LMDB is no slower than writing everything three times. */
export const FRAME_PAGES = 128;

export const ID_BYTES = 8;
const CHECKSUM_BYTES = 16;
const NUMBER_BYTES = 6;
/** The checksum covers the rest of the page, up to the end of its payload. */
const AT = { id: 16, frame: 24, index: 30, count: 32, length: 34, payload: 36 };
const PAYLOAD_BYTES = PAGE_BYTES - AT.payload;

export interface Page {
  /** A frame has the number of its first page. Numbers rise for as long as the journal exists. */
  frame: number;
  index: number;
  /** The pages of its frame. */
  count: number;
  payload: Buffer;
}

export const pagesFor = (bytes: number): number => Math.max(1, Math.ceil(bytes / PAYLOAD_BYTES));

export const offsetOf = (page: number): number => (page % RING_PAGES) * PAIR_BYTES;

/** Fills the start of `out`, and returns that part. */
export function encodeFrame(out: Buffer, { id, frame }: { id: Buffer; frame: number }, payload: Buffer): Buffer {
  const count = pagesFor(payload.length);
  for (let index = 0; index < count; index++) {
    const page = out.subarray(index * PAIR_BYTES, index * PAIR_BYTES + PAGE_BYTES);
    const length = payload.copy(page, AT.payload, index * PAYLOAD_BYTES);
    page.fill(0, AT.payload + length);
    id.copy(page, AT.id);
    page.writeUIntBE(frame, AT.frame, NUMBER_BYTES);
    page.writeUInt16BE(index, AT.index);
    page.writeUInt16BE(count, AT.count);
    page.writeUInt16BE(length, AT.length);
    page.write(checksumOf(page), 0, 'hex');
    page.copy(out, index * PAIR_BYTES + PAGE_BYTES);
  }
  return out.subarray(0, count * PAIR_BYTES);
}

/** The first whole copy that is of this journal, and of a frame that `wanted` takes. */
export function decodePair(pair: Buffer, id: Buffer, wanted: (frame: number) => boolean): Page | undefined {
  for (let start = 0; start + PAGE_BYTES <= pair.length; start += PAGE_BYTES) {
    const page = pair.subarray(start, start + PAGE_BYTES);
    const frame = page.readUIntBE(AT.frame, NUMBER_BYTES);
    if (id.compare(page, AT.id, AT.id + ID_BYTES) !== 0 || !wanted(frame)) continue;
    if (page.toString('hex', 0, CHECKSUM_BYTES) !== checksumOf(page)) continue;
    const payload = page.subarray(AT.payload, endOf(page));
    return { frame, index: page.readUInt16BE(AT.index), count: page.readUInt16BE(AT.count), payload };
  }
  return undefined;
}

/**
 * The frame that both copies name, also when no checksum holds: its write has begun. One changed bit cannot make them
 * agree on a frame that was never written.
 */
export function namedFrame(pair: Buffer, id: Buffer): number | undefined {
  if (pair.length < PAIR_BYTES || id.compare(pair, AT.id, AT.frame) !== 0) return undefined;
  const agree = pair.compare(pair, PAGE_BYTES + AT.id, PAGE_BYTES + AT.index, AT.id, AT.index) === 0;
  return agree ? pair.readUIntBE(AT.frame, NUMBER_BYTES) : undefined;
}

const endOf = (page: Buffer): number => AT.payload + page.readUInt16BE(AT.length);

const checksumOf = (page: Buffer): string =>
  itemDigest(page.subarray(CHECKSUM_BYTES, endOf(page))).slice(0, 2 * CHECKSUM_BYTES);
