// The content of a block, and its hash. The hash covers everything in which two blocks can differ (docs/PROTOCOL.md
// section 2). So everywhere else, "the same hash" means "the same block".
import { createHash } from 'node:crypto';
import type { Block, Hash, Height } from '../../protocol/types.js';
import { sha256 } from './sha256.js';
import { writeU64 } from './u64.js';

const BLOCK_TAG = Buffer.from('seq/block/1\0');
const GENESIS_TAG = Buffer.from('seq/genesis/1\0');

/**
 * Tag, height, parent, timestamp, digest of the data. One buffer serves every block, because a commit waits for its
 * hash.
 */
const HEAD = Buffer.alloc(BLOCK_TAG.length + 8 + 32 + 8 + 32);
BLOCK_TAG.copy(HEAD);

/** Most blocks of a quiet lane are empty. */
const EMPTY_DIGEST = Buffer.from('e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855', 'hex');

/** SHA-256("seq/block/1" 0x00 ‖ height u64be ‖ parent ‖ timestamp u64be ‖ SHA-256(data)), as 64 hex digits. */
export function blockHash(block: Omit<Block, 'hash'>): Hash {
  const at = writeHead(block);
  if (block.data.length === 0) HEAD.set(EMPTY_DIGEST, at);
  else HEAD.write(sha256(block.data, 'hex'), at, 32, 'hex');
  return sha256(HEAD, 'hex');
}

/** As `blockHash`, for a caller that has only the SHA-256 of the data. */
export function blockHashOf(block: Omit<Block, 'hash' | 'data'>, dataDigest: Uint8Array): Hash {
  const head = HEAD.subarray(0, writeHead(block));
  return createHash('sha256').update(head).update(dataDigest).digest('hex');
}

function writeHead({ height, parent, timestamp }: Omit<Block, 'hash' | 'data'>): number {
  const parentAt = writeU64(HEAD, height, BLOCK_TAG.length);
  // `write` stops at text that is not hex. Clear the rest, so that no bytes of the previous block stay in the buffer.
  const written = HEAD.write(parent, parentAt, 32, 'hex');
  if (written < 32) HEAD.fill(0, parentAt + written, parentAt + 32);
  return writeU64(HEAD, timestamp, parentAt + 32);
}

/** The parent of block 1. It depends on the cluster and the lane, so that chains of two clusters never link. */
export function genesisHash(clusterId: string, lane: string): Hash {
  return createHash('sha256').update(GENESIS_TAG).update(clusterId).update('\0').update(lane).digest('hex');
}

/** Builds a block and computes its hash. */
export function makeBlock(parts: Omit<Block, 'hash'>): Block {
  return { ...parts, hash: blockHash(parts) };
}

/**
 * The stream id after which the entries of `height` begin; an id is `<height>-<epoch>`. `<height>-0` would not do: an
 * old stream may have a recovered entry under epoch 0, and a tail excludes the id that it is given.
 */
export function idBelow(height: Height): string {
  return `${height - 1}-18446744073709551615`;
}
