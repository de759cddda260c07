// What a frame of the journal holds: blocks of any lanes, in the order in which they were appended.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import type { KeyLimits } from '../../../core/protocol/key-window.js';
import { HEADER_BYTES, decodeHeader, encodeHeader, type StoredHeader } from '../records/records.js';

export interface JournalEntry {
  lane: string;
  block: CommittedBlock;
  header: StoredHeader;
  /** As they were at the append, so that a start arrives at the same window and the same receipts. */
  limits: KeyLimits;
}

/** The lane's name and the block's payload follow the header. */
const AT = { height: 0, dedupItems: 8, dedupMs: 16, laneLength: 24, header: 26, lane: 26 + HEADER_BYTES };

export const entryBytes = ({ lane, header }: JournalEntry): number => AT.lane + Buffer.byteLength(lane) + header.size;

export function encodeEntries(entries: readonly JournalEntry[]): Buffer {
  const out = Buffer.allocUnsafe(entries.reduce((sum, entry) => sum + entryBytes(entry), 0));
  let start = 0;
  for (const { lane, block, header, limits } of entries) {
    const laneLength = out.write(lane, start + AT.lane);
    out.writeDoubleBE(block.height, start + AT.height);
    out.writeDoubleBE(limits.dedupItems, start + AT.dedupItems);
    out.writeDoubleBE(limits.dedupMs, start + AT.dedupMs);
    out.writeUInt16BE(laneLength, start + AT.laneLength);
    out.set(encodeHeader(header), start + AT.header);
    out.set(block.data, start + AT.lane + laneLength);
    start += AT.lane + laneLength + header.size;
  }
  return out;
}

/** The payload of a frame whose checksums are right. */
export function decodeEntries(payload: Buffer): JournalEntry[] {
  const entries: JournalEntry[] = [];
  for (let rest = payload; rest.length > 0;) {
    const header = decodeHeader(rest.readDoubleBE(AT.height), rest.subarray(AT.header, AT.lane))!;
    const { height, hash, parent, timestamp, epoch, size } = header;
    const dataAt = AT.lane + rest.readUInt16BE(AT.laneLength);
    entries.push({
      lane: rest.toString('utf8', AT.lane, dataAt),
      block: { height, hash, parent, timestamp, epoch, data: rest.subarray(dataAt, dataAt + size) },
      header,
      limits: { dedupItems: rest.readDoubleBE(AT.dedupItems), dedupMs: rest.readDoubleBE(AT.dedupMs) },
    });
    rest = rest.subarray(dataAt + size);
  }
  return entries;
}
