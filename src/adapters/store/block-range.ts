// Reads consecutive blocks with one cursor on each table, which is faster than a lookup from the root for each block.
import type { CommittedBlock } from '../../core/ports/ports.js';
import { blockHash } from '../../core/format/chain/block.js';
import type { Height } from '../../core/protocol/types.js';
import type { ChainFile } from './chain-file.js';
import { decodeHeader, heightKey, heightOfKey, type StoredHeader } from './records/records.js';

const MAX_CHUNK_BLOCKS = 256;
/** A chunk ends with the block that reaches this size. */
const MAX_CHUNK_BYTES = 256 * 1024;

/**
 * The first blocks of `from`…`to`, each verified against its hash. The chunk ends before a block that LMDB lacks or
 * that is damaged, and may be empty. The caller then reads that one block, to learn what is wrong with it.
 */
export function readChunk(file: ChainFile, from: Height, to: Height): CommittedBlock[] {
  const blocks: CommittedBlock[] = [];
  try {
    const headers = readHeaders(file, from, Math.min(to - from + 1, MAX_CHUNK_BLOCKS));
    if (headers.length === 0) return blocks;
    for (const { key, value: data } of file.blocks.entries(heightKey(from - 1), headers.length)) {
      const { height, hash, parent, timestamp, epoch } = headers[blocks.length]!;
      const block = { height, hash, parent, timestamp, epoch, data };
      if (heightOfKey(key) !== height || blockHash(block) !== hash) break;
      blocks.push(block);
    }
  } catch {
    // A damaged page must not hide the intact blocks below it.
  }
  return blocks;
}

function readHeaders(file: ChainFile, from: Height, limit: number): StoredHeader[] {
  const headers: StoredHeader[] = [];
  let bytes = 0;
  for (const { key, value } of limit > 0 ? file.headers.entries(heightKey(from - 1), limit) : []) {
    const header = decodeHeader(heightOfKey(key), value);
    if (header?.height !== from + headers.length || bytes >= MAX_CHUNK_BYTES) break;
    headers.push(header);
    bytes += header.size;
  }
  return headers;
}
