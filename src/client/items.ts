// Decodes a block for a program: its items, or the data of a child process.
import { advice } from '../core/errors/steps.js';
import { cursorText } from '../core/format/chain/cursor.js';
import { decodeBlockData, itemDigest } from '../core/format/chain/items.js';
import { SeqError } from '../core/errors/errors.js';
import type { CommittedBlock } from '../core/ports/public-types.js';
import { blockOf } from './arguments.js';
import type { ChainItem } from './types.js';

/** The items of one block. Throws SeqError BLOCK_UNREADABLE when its data has no format that this version knows. */
export function itemsOf(block: CommittedBlock): ChainItem[] {
  const { height, timestamp, data: bytes } = blockOf(block);
  const content = decodeBlockData(bytes);
  if (content.format === 'malformed')
    throw new SeqError({
      code: 'BLOCK_UNREADABLE',
      message: `the data of block ${height} cannot be decoded into items`,
      why: content.why,
      changed: 'nothing',
      next: [
        advice(
          'read the blocks with follow() and decode their data yourself, or use the version of seq that wrote them',
        ),
      ],
    });
  if (content.format === 'exec')
    return content.taken.map(({ key, digest }, index) => ({
      height,
      index,
      key,
      data: null,
      digest,
      timestamp,
      cursor: cursorText(block, index),
    }));
  return content.items.map(({ key, data }, index) => ({
    height,
    index,
    key,
    data,
    digest: itemDigest(data),
    timestamp,
    cursor: cursorText(block, index),
  }));
}

/** The data that a child process put into the block (`--producer exec`). Null for every other block. */
export function childDataOf(block: CommittedBlock): Uint8Array | null {
  const content = decodeBlockData(blockOf(block).data);
  return content.format === 'exec' ? content.data : null;
}
