// The history records of a lane in a backup (format/chain/state-history.ts). They are agreed later than their blocks,
// and may be replaced, so they are kept apart. Each carries the time at which it was saved, and the newest of a height
// counts. An entry is height (6 bytes), time (6), size (4) and the record. An empty one withdraws a record.
import type { Height } from '../../protocol/types.js';
import { digestOf, digits, pack, type NewFile } from './files.js';
import type { Range } from '../ranges.js';

/** No file reaches across a multiple of this. So all records of a height are found in the files of one span. */
const SPAN = 65_536;
const HEAD_BYTES = 16;

export interface HistoryEntry {
  height: Height;
  savedAtMs: number;
  record: Buffer;
}

export function spanOf(height: Height): Range {
  const from = height - (height % SPAN);
  return { from, to: from + SPAN - 1 };
}

export function inSpans({ from, to }: Range): Range[] {
  const ranges: Range[] = [];
  for (let next = from; next <= to; next = spanOf(next).to + 1)
    ranges.push({ from: next, to: Math.min(to, spanOf(next).to) });
  return ranges;
}

export const historyFrom = (folder: string, height: Height): string => `${folder}/history/${digits(height, 16)}`;

export function encodeEntries(entries: readonly HistoryEntry[]): Buffer {
  const plain = Buffer.allocUnsafe(entries.reduce((sum, { record }) => sum + HEAD_BYTES + record.length, 0));
  let at = 0;
  for (const { height, savedAtMs, record } of entries) {
    at = plain.writeUIntBE(height, at, 6);
    at = plain.writeUIntBE(savedAtMs, at, 6);
    at = plain.writeUInt32BE(record.length, at);
    at += record.copy(plain, at);
  }
  return plain;
}

export function* decodeEntries(plain: Buffer): Generator<HistoryEntry> {
  for (let at = 0; at + HEAD_BYTES <= plain.length;) {
    const end = at + HEAD_BYTES + plain.readUInt32BE(at + 12);
    const record = plain.subarray(at + HEAD_BYTES, end);
    yield { height: plain.readUIntBE(at, 6), savedAtMs: plain.readUIntBE(at + 6, 6), record };
    at = end;
  }
}

/** The result does not depend on the order in which entries are added. */
export class NewestEntries {
  private readonly byHeight = new Map<Height, HistoryEntry>();

  add(entries: Iterable<HistoryEntry>): void {
    for (const entry of entries) {
      const held = this.byHeight.get(entry.height);
      const order = held ? entry.savedAtMs - held.savedAtMs || entry.record.compare(held.record) : 1;
      if (order > 0) this.byHeight.set(entry.height, entry);
    }
  }

  get(height: Height): HistoryEntry | undefined {
    return this.byHeight.get(height);
  }

  sorted(): HistoryEntry[] {
    return [...this.byHeight.values()].sort((a, b) => a.height - b.height);
  }
}

/** The range says which heights were looked at. A child need not have said anything about each. */
export async function historyFile(folder: string, { from, to }: Range, plain: Buffer): Promise<NewFile> {
  const bytes = await pack(plain);
  return { name: `${historyFrom(folder, from)}-${digits(to, 16)}-${await digestOf(bytes)}.gz`, bytes };
}
