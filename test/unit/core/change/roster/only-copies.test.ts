// The warning of `lane drain` and `store forget` about blocks that no remaining store has.
import { expect, test } from 'vitest';
import { onlyCopyWarnings, type LaneCopies } from '../../../../../src/core/change/roster/only-copies.js';

type Store = LaneCopies['running'][number];

const older = (id: string): Store => ({ id, height: 90, margin: 'inside' });
const from = (id: string, heightFrom: number): Store => ({ ...older(id), heightFrom });
const copying = (id: string, height: number): Store => ({ ...from(id, 1), height, margin: 'outside' });

test.each<[string, Store[], floor: number | undefined, RegExp?]>([
  ['another store has everything', [from('a', 1), from('b', 40), from('c', 1)], 100],
  ['both stores begin at the same block', [from('a', 40), from('b', 40)], 100],
  ['two stores have everything together', [from('a', 1), from('b', 40), copying('c', 39)], 100],
  ['the nodes have everything', [from('a', 1), older('b')], 0],
  ['the other store begins higher', [from('a', 5), from('b', 40)], 100, /has the only .* 5 to 39 of lane x/],
  ['the other store is still copying', [from('a', 1), copying('b', 30)], 100, /has the only .* 31 to 100 /],
  ['a gap between two stores', [from('a', 1), from('b', 40), copying('c', 9)], 100, /has the only .* 10 to 39 /],
  ['the complete store leaves too', [from('a', 1), from('b', 40), from('leaving', 1)], 100, /has the only .* 1 to 39 /],
  ['an older release leaves', [older('a'), from('b', 40)], 100, /may have .* 1 to 39 /],
  ['an older release leaves a complete store behind', [older('a'), from('b', 1)], 100],
  ['an older release remains', [from('a', 1), older('b')], 100, /may have .* 1 to 100 .* on b /],
  ['the store is absent', [from('b', 40)], 100, /may have .* 1 to 39 /],
  ['the store is absent, and another is complete', [from('b', 1)], 100],
  ['the lane has no quorum', [], undefined, /may have .*no quorum/],
])('retiring a store: %s', (_, running, floor, warning = undefined) => {
  const warnings = onlyCopyWarnings({ name: 'a', sequencer: 'a', leaving: ['leaving'] }, [
    { lane: 'x', floor, running },
  ]);
  expect(warnings).toEqual(warning ? [expect.stringMatching(warning)] : []);
});
