import { expect, test } from 'vitest';
import type { CommittedBlock } from '../../src/core/base/ports.js';
import { BlockTrimmed } from '../../src/core/base/trimmed.js';
import { joined, provenRange, type ReadBlocks } from '../../src/core/nodes/proven-range.js';
import { ChainMaker, keyed } from '../support/blocks.js';

const chainOf = (word: string, forksAt = 1): CommittedBlock[] => {
  const maker = new ChainMaker();
  return Array.from({ length: 20 }, (_, at) => maker.block(keyed(at + 1 >= forksAt ? word : 'k')));
};
const CHAIN = chainOf('k');

/** Its first block is the next of `firsts` at each reading. */
function source(firsts: number[], head = 20, chain = CHAIN): ReadBlocks {
  return async function* (from, to) {
    const first = firsts.length > 1 ? firsts.shift()! : firsts[0]!;
    if (from < first) throw new BlockTrimmed(from, first, 'here');
    yield* chain.slice(from - 1, Math.min(to, head));
  };
}

test.each<[string, ReadBlocks, boolean, string]>([
  ['one source', source([1]), false, '1-20'],
  ['a backup below a trimmed store', joined([source([8]), source([1], 12)]), false, '1-20'],
  ['a gap between them', joined([source([14]), source([1], 12)]), false, 'nothing: which now begins at height 14'],
  [
    'a backup of another chain',
    joined([source([8]), source([1], 12, chainOf('x', 5))]),
    false,
    'nothing: does not link',
  ],
  ['another chain', source([1], 20, chainOf('x', 19)), false, 'nothing: its block 20 has hash'],
  ['a source that ends early', source([1], 19), false, 'nothing: the source ended at block 19'],
  ['trimmed between the two readings', source([1, 6]), false, 'nothing: which now begins at height 6'],
  ['the same, for a store that may begin anew', source([1, 6]), true, '6-20'],
])('proof in pieces: %s', async (_name, read, maySkip, expected) => {
  const got: CommittedBlock[] = [];
  const range = { after: { height: 0, hash: CHAIN[0]!.parent }, to: 20, anchor: CHAIN[19]!.hash, pieceBytes: 2000 };
  const take = async (): Promise<void> => {
    const mismatch = (what: string): Error => new Error(what);
    for await (const block of provenRange(read, { ...range, maySkipTo: () => maySkip, mismatch })) got.push(block);
  };
  if (expected.startsWith('nothing: ')) await expect(take()).rejects.toThrow(expected.slice('nothing: '.length));
  else await take();
  expect(got).toEqual(expected.startsWith('nothing') ? [] : CHAIN.slice(parseInt(expected) - 1));
});
