// @module-tag slow
// Slow, hanging and crashing children of many lanes. A few seeds: `npm run sim -- --children` is the search.
import { expect, test } from 'vitest';
import { drawPlan } from './plan.js';
import { runChildren } from './world.js';

test('npm run sim -- --children --seeds 100 → no sound lane or snapshot is blamed, and every fault is found', async () => {
  const faults = new Set<string>();
  for (let seed = 1; seed <= 100; seed++) {
    const plan = drawPlan(seed);
    const { anomalies, trace } = await runChildren(plan);
    expect({ seed, anomalies }).toEqual({ seed, anomalies: [] });
    if (trace.faultAt !== undefined) faults.add(plan.fault!.how);
    if (trace.longBlocks > 0) faults.add('long block');
    if (trace.declinedBlocks > 0) faults.add('unavailable');
  }
  expect([...faults].sort()).toEqual(['crash', 'failed', 'hang', 'kill', 'lane hang', 'long block', 'unavailable']);
});

test.each([1403, 1423, 1527])(
  'seed %i, a crash before the child has shown that it is concurrent → the blame is corrected, and costs no snapshot',
  async (seed) => {
    const { anomalies, trace } = await runChildren(drawPlan(seed));
    expect([trace.isUndecidable, anomalies]).toEqual([true, []]);
  },
);
