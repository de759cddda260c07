// @module-tag slow
// A few seeds. `npm run sim -- --backfills` is the search, and broken.mjs has the mutants that it must find.
import { expect, test } from 'vitest';
import { runStory, type Outcome } from './story.js';

test('a backfill restarts while its sources are away → no block within --keep is given up while a store has it', async () => {
  const outcomes: Outcome[] = [];
  for (let seed = 1; seed <= 12; seed++) {
    outcomes.push(await runStory(seed));
    expect(outcomes.at(-1)!.anomalies, `npm run sim -- --backfills --seed ${seed}`).toEqual([]);
  }
  expect(outcomes).toContainEqual(expect.objectContaining({ wasSuspended: true }));
  expect(outcomes).toContainEqual(expect.objectContaining({ endedOnProof: true }));
});
