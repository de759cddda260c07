// @module-tag slow
// Checks the model checker itself. Its fast exploration must visit as many states as the direct one.
import { expect, it } from 'vitest';
import { explore, exploreDirectly } from './explore.js';
import { BASE, type ModelConfig } from './state.js';

it.each<[string, Partial<ModelConfig>]>([
  ['lost calls and late ones', { strays: 1, giveUps: 1 }],
  ['an expired lock', { strays: 0, giveUps: 0, expiries: 1, staleStores: false }],
  ['a raised epoch', { strays: 0, giveUps: 0, raises: 1, staleStores: false }],
  ['a second server behind one id', { strays: 1, giveUps: 0, twins: 1, staleStores: false }],
  ['other lists of nodes', { strays: 0, giveUps: 0, otherLists: true, staleStores: false }],
  ['one member more or less', { nodes: 2, strays: 0, giveUps: 0, heights: 2, resizes: 1, staleStores: false }],
  ['a wipe', { strays: 0, giveUps: 0, wipes: 1, staleStores: false }],
])('model: %s, explored in pieces and as whole states → the same number of states', (_, bounds) => {
  const cfg: ModelConfig = { ...BASE, name: 'equal', sameTerms: false, patient: false, ...bounds };
  expect(explore(cfg).states).toBe(exploreDirectly(cfg).states);
});
