// Do random faults ever break a promise? The first test runs new seeds. The others are fixed seeds that once failed or
// cover much (broken.test.ts tests the simulation itself).
import { describe, expect, it } from 'vitest';
import { withInsertionSort } from '../support/insertion-sort.js';
import { check } from './checkers/index.js';
import { checkNewSeeds, failures } from './new-seeds.js';
import { drawScenario } from './plan.js';
import { run } from './world.js';

describe('simulation', () => {
  it('new seeds → no anomaly', () => checkNewSeeds(0, 20));

  it.each([
    [84, false], // a candidate below the retained range of the store was called damaged
    [88, false], // a store was emptied while it was the only one
    [5259, true], // a node that forgot all but a raised epoch was never re-admitted
    // an answer was under way while its sender lost its disk, and was checked against the store of that later time
    [3844402034323518, false],
    [79002326, false], // an orphan at the lowest height that the others show: its parent is in a store
    [55, true],
    [541, false],
    [15, false],
  ])('seed %i (lost memory: %s) → no anomaly', async (seed, memory) => {
    expect((await failures(seed, memory)).anomalies).toEqual([]);
  });

  it('a sequencer is paused during a recovery and the removal of two nodes → it ends, and follows again', async () => {
    expect((await failures(2787163312157229, true, true)).anomalies).toEqual([]);
  });

  it('a store fails while its sequencer takes over → no anomaly', async () => {
    expect(check((await run(drawScenario(26, { memory: false, writeErrors: true }))).history)).toEqual([]);
  });

  it('the same seed twice, with two sort algorithms → exactly the same history', async () => {
    const scenario = drawScenario(77, { memory: true });
    const one = await run(scenario);
    const two = await withInsertionSort(() => run(scenario));
    expect(two.history).toEqual(one.history);
    expect(one.history.entries.length).toBeGreaterThan(500);
  });

  it('two sort algorithms → the same scenarios', async () => {
    const draw = () => Array.from({ length: 200 }, (_, seed) => drawScenario(seed, { memory: true, members: true }));
    expect(await withInsertionSort(draw)).toEqual(draw());
  });
});
