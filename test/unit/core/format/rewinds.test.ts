// The last height that a lost cursor has in common with the chain, after a series of recoveries.
import { expect, test } from 'vitest';
import { carryRewinds, findCommonHeight } from '../../../../src/core/format/chain/rewinds.js';
import { beganText } from '../../../../src/core/protocol/provenance.js';

type History = Parameters<typeof carryRewinds>[0];

/** The heights at which generations 2, 3, … began. A negative one is that of a lossless recovery. */
function recoverAt(heights: number[]): History {
  return heights.reduce<History>(
    (before, height, at) => ({
      ...carryRewinds(before),
      began: beganText(at + 2, { height: Math.abs(height), hash: 'a'.repeat(64) }),
      ...(height < 0 && { lossless: `${at + 1}-${at + 2}` }),
    }),
    {},
  );
}

test.each([
  ['no recovery', [], 1, undefined],
  ['only a lossless recovery', [-5], 1, undefined],
  ['a restore that kept that height', [50], 1, undefined],
  ['a restore', [5], 1, 5],
  ['a restore between power cuts', [-3, 5, -9], 1, 5],
  ['two restores while the consumer was away', [5, 9], 1, 5],
  ['two restores, and the consumer ran between them', [5, 9], 2, 9],
  ['a second restore to an earlier time', [9, 5], 2, 5],
  ['a cursor that is older than its checkpoint', [5, 9], 3, 5],
  ['a lane that was created again', [0], 1, 0],
])('block 50 is lost: %s', (_, heights, validIn, expected) => {
  expect(findCommonHeight(recoverAt(heights), 50, validIn)).toBe(expected);
});

test('100 restores → the setting is bounded, and the common height is never too high', () => {
  const history = recoverAt(Array.from({ length: 100 }, (_, at) => at + 1));
  expect(history.rewinds!.split(',')).toHaveLength(16);
  expect([1, 40, 90, 100].map((validIn) => findCommonHeight(history, 500, validIn))).toEqual([1, 1, 90, 100]);
});
