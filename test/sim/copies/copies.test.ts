// @module-tag slow
// I20 for a few seeds. `npm run sim -- --copies` is the search, and broken.mjs has the mutants that it must find.
import { expect, test } from 'vitest';
import { runStory } from './story.js';

test('a machine is destroyed while a sequencer is stopped → no receipt is lost, or the cap was reported', async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 12; seed++) {
    const { anomalies, isAboveCap, lostReceipts } = await runStory(seed);
    expect(anomalies, `npm run sim -- --copies --seed ${seed}`).toEqual([]);
    outcomes.add(lostReceipts > 0 ? 'lost' : isAboveCap ? 'copied' : 'retained');
  }
  expect([...outcomes].sort()).toEqual(['copied', 'lost', 'retained']);
});
