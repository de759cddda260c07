// The sizes that the HTTP interface accepts, so that no caller can grow the memory without a bound. `/v1/status`
// publishes them as `limits`, and `seq submit` cuts its batches to them.
import { MAX_KEY_BYTES } from '../../../core/format/chain/items.js';
import { MIB } from '../../../core/timings/config.js';

export { MAX_KEY_BYTES };

/** Bytes of a block kept free for its framing: version tag, item count, the length prefixes of one item. */
const BLOCK_FRAMING_BYTES = 64;

export interface HttpLimits {
  maxBlockBytes: number;
  /** Most lines in one NDJSON request. */
  maxBatchItems: number;
  /** Largest request body, bytes. */
  maxBodyBytes: number;
  /** Bytes of request bodies that one lane holds at once, at most (shares.ts). Beyond its share it answers 503. */
  maxHeldBytes: number;
  /** Consumers of one lane at once. */
  maxFeeds: number;
  /** Feeds of one lane that each hold a block of their own: those for replication, and as many for ranges. */
  maxRangeFeeds: number;
  /** Bytes of large blocks that the consumers of one lane hold together (large-blocks.ts). */
  maxFeedBlockBytes: number;
}

export const MAX_CONSUMERS = 1024;
/** A third of 256 MiB, because a block is also held as text while it is written. */
const FEED_BLOCK_BYTES = Math.floor((256 * MIB) / 3);

export function httpLimits(maxBlockBytes: number, maxFeeds: number = MAX_CONSUMERS): HttpLimits {
  // An item of the largest size must fit even when JSON escapes double it, with its key and braces.
  const maxBodyBytes = Math.max(4 * MIB, 2 * maxBlockBytes + 64 * 1024);
  return {
    maxBlockBytes,
    maxBatchItems: 20_000,
    maxBodyBytes,
    maxHeldBytes: Math.max(32 * MIB, 2 * maxBodyBytes),
    maxFeeds,
    maxRangeFeeds: Math.max(4, Math.min(64, Math.floor(FEED_BLOCK_BYTES / maxBlockBytes))),
    maxFeedBlockBytes: Math.max(FEED_BLOCK_BYTES, 4 * maxBlockBytes),
  };
}

/** The largest item that fits into one block with a key of that many bytes. */
export function maxItemBytes(maxBlockBytes: number, keyBytes: number): number {
  return Math.max(0, maxBlockBytes - BLOCK_FRAMING_BYTES - keyBytes);
}
