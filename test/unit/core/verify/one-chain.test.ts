// Which copies of a lane count as one chain without a gap.
import { expect, test } from 'vitest';
import { emptyCopy, type LaneCopy } from '../../../../src/core/verify/lane-copy.js';
import type { NodeCopy } from '../../../../src/core/verify/node-copy.js';
import { checkOneChain } from '../../../../src/core/verify/one-chain.js';

interface Held {
  ranges: [from: number, to: number][];
  /** From this height on, its blocks are those of another chain. */
  forkAt?: number;
  isUnread?: true;
}

const NODES: Held = { ranges: [[91, 100]] };
const of = (from: number, to: number, forkAt?: number): Held => ({ ranges: [[from, to]], forkAt });

function copyOf(name: string, { ranges, forkAt = Infinity, isUnread }: Held): LaneCopy {
  const copy = emptyCopy({ kind: 'store', name }, '');
  if (isUnread) copy.problems.push({ result: 'unchecked', code: 'NOT_CHECKED', height: null, why: '', next: [] });
  return {
    ...copy,
    ranges: ranges.map(([from, to]) => ({ from, to })),
    readHash: async (height) =>
      ranges.some(([from, to]) => from - 1 <= height && height <= to) ? `${height} ${height >= forkAt}` : undefined,
  };
}

test.each<[string, Record<string, Held>, string[], nodesNow?: number]>([
  ['equal copies', { a: of(1, 100), b: of(1, 100) }, []],
  ['a standby that lags', { a: of(1, 100), b: of(1, 20) }, []],
  ['copies that only touch', { a: of(51, 90), b: of(1, 50) }, []],
  ['a trimmed beginning', { a: of(60, 100) }, []],
  ['a store that has grown since the nodes were read', { a: of(1, 120) }, [], 120],
  ['a store above the nodes', { a: of(1, 120) }, ['a damaged CHAIN_MISMATCH 120']],
  ['a fork beside a valid store', { a: of(1, 100, 95), b: of(1, 100) }, ['a damaged CHAIN_MISMATCH 100']],
  ['a fork below the nodes', { a: of(1, 100), b: of(1, 50), c: of(1, 70, 60) }, ['c damaged CHAIN_MISMATCH 70']],
  ['a gap of one block', { a: of(52, 100), b: of(1, 50) }, ['b damaged CHAIN_GAP 51']],
  ['a gap below the nodes', { a: of(1, 80) }, ['a damaged CHAIN_GAP 81']],
  [
    'a gap that a store fills',
    {
      a: of(15, 100),
      b: {
        ranges: [
          [1, 20],
          [40, 100],
        ],
      },
    },
    [],
  ],
  [
    'a gap that an unread store may fill',
    { a: of(1, 80), b: { ranges: [], isUnread: true } },
    ['a unchecked CHAIN_GAP 81', 'b unchecked NOT_CHECKED null'],
  ],
])('%s', async (_, held, expected, nodesNow = 100) => {
  const nodes: NodeCopy = { ...copyOf('nodes', NODES), endsBelow: async (height) => nodesNow < height };
  const copies = [nodes, ...Object.entries(held).map(([name, one]) => copyOf(name, one))];
  await checkOneChain(copies, nodes);
  const found = copies.flatMap(({ location, problems }) =>
    problems.map(({ result, code, height }) => `${location.name} ${result} ${code} ${height}`),
  );
  expect(found).toEqual(expected);
});
