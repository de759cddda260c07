// @module-tag slow
// I19 under random faults. broken.mjs has the mutants that the checker must find.
import { expect, test } from 'vitest';
import { check } from './checkers/index.js';
import { withFreeze } from './freeze.js';
import { drawScenario } from './plan.js';
import { run } from './world.js';

test('no item commits above a confirmed freeze, and every item commits after it', async () => {
  let confirmed = 0;
  for (let seed = 1; seed <= 12; seed++) {
    const { history } = await run(withFreeze(drawScenario(seed, { memory: seed % 2 === 1 })));
    expect(check(history), `npm run sim -- --freeze --memory=mixed --seed ${seed}`).toEqual([]);
    if (history.entries.some(({ is }) => is === 'freeze')) confirmed += 1;
  }
  expect(confirmed).toBeGreaterThanOrEqual(6);
});
