import { expect, test } from 'vitest';
import { storedTerms } from '../../../../src/core/lane/stored-terms.js';

/** A store whose block h has the epoch `epochAt(h)`. It counts its reads. */
function storeOf(first: number, head: number, epochAt: (height: number) => number) {
  const store = {
    reads: 0,
    first: () => first,
    head: () => ({ height: head, hash: '', timestamp: 0, epoch: 0 }),
    header: (height: number) => {
      store.reads++;
      const header = { height, hash: '', parent: '', timestamp: 10 * height, epoch: epochAt(height), size: 0 };
      return height >= first && height <= head ? header : undefined;
    },
  };
  return store;
}

test.each([
  // One digit for each block: its epoch, or 0 when it is not known. `~`: it may have begun earlier.
  ['1112225', 1, '5:7-7 2:4-6 1:1-3'],
  ['1112225', 2, '5:7-7 2:4-6 1:~2-3'],
  ['1101002020', 1, '2:~7-9 1:1-4'],
  ['5566122', 1, '2:6-7 1:5-5 6:3-4 5:1-2'],
  ['000', 1, ''],
])('terms: epochs %s from block %i → %s', (epochs, first, expected) => {
  const terms = storedTerms(
    storeOf(first, epochs.length, (height) => Number(epochs[height - 1])),
    Infinity,
    10,
  );
  const shown = terms.map((one) => `${one.epoch}:${one.trimmed ? '~' : ''}${one.heightFrom}-${one.heightTo}`);
  expect(shown.join(' ')).toBe(expected);
});

test('terms: a year of blocks → found with a few reads, below a height and up to a limit', () => {
  const store = storeOf(1, 31_000_000, (height) => Math.ceil(height / 1e7));
  expect(storedTerms(store, 25_000_000, 2)).toMatchObject([
    { epoch: 3, heightFrom: 20_000_001, heightTo: 24_999_999, gapBeforeMs: 10 },
    { epoch: 2, heightFrom: 10_000_001, heightTo: 20_000_000 },
  ]);
  expect(store.reads).toBeLessThan(300);
});
