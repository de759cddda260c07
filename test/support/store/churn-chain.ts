// The chain of test/long/store-kills.test.ts: block H has the key `kH` and 10 KB that do not compress.
import { randomBytes } from 'node:crypto';
import type { CommittedBlock } from '../../../src/core/ports/ports.js';
import { ChainMaker } from '../states/blocks.js';

export const CHURN = { cluster: 'c1', lane: '', keepItems: 20, keepBlocks: 50 };

export function blocksFrom({ height, hash }: { height: number; hash: string }, count: number): CommittedBlock[] {
  const maker = Object.assign(new ChainMaker(), { height, hash });
  return Array.from({ length: count }, () => maker.block([{ key: `k${maker.height + 1}`, data: randomBytes(10_000) }]));
}
