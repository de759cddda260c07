// @module-tag slow
// The search of test/model/locks.ts, and the proof that it can find something: each rule is switched off in turn.
// SEQ_SEEDS=… sets the number of seeds.
import { expect, test } from 'vitest';
import type { LockMutant } from '../support/memory/memory-locks.js';
import { exploreLocks, pauseMachine, removeNodesOfLease } from './locks.js';

const SEEDS = Number(process.env['SEQ_SEEDS'] ?? 8);

test.each([false, true])(
  `locks: ${SEEDS} seeds, fences above the clocks: %s → one holder at a time, fences grow, no lasting stall`,
  async (withoutClocks) => {
    let grants = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const outcome = await exploreLocks(seed, { withoutClocks });
      expect(outcome.violations, `seed ${seed}`).toEqual([]);
      grants += outcome.grants;
    }
    expect(grants).toBeGreaterThan(2 * SEEDS);
  },
);

/** The search begins at a seed that is known to find it, and goes on if the model has changed since. */
test.each<[keyof LockMutant, string, number]>([
  ['noDoubtAfterAdmission', 'I14', 8],
  ['vouchesWithoutWait', 'I14', 3],
  ['vouchesWithoutFence', 'I15', 2],
])('locks: the mutant %s → breaks %s', async (rule, invariant, first) => {
  const search = { withoutClocks: invariant === 'I15', mutant: { [rule]: true } };
  let found: string | undefined;
  for (let seed = first; found === undefined && seed < first + 400; seed++)
    found = (await exploreLocks(seed, search)).violations[0];
  expect(found).toMatch(new RegExp(`^${invariant}:`));
});

test.each([3, 5])('locks: two of %i nodes are removed, both with the lease → no second holder', async (nodes) => {
  expect(await removeNodesOfLease(nodes)).toEqual({ violations: [], grants: 1, changes: 2 });
  for (const rule of ['noDoubtAfterRemoval', 'seesAcrossRemovals'] as const)
    expect((await removeNodesOfLease(nodes, { [rule]: true })).violations, rule).toEqual([
      expect.stringMatching(/^I14:/),
    ]);
});

test.each(['holds', 'has ended'] as const)(
  "locks: the holder's machine was paused with its clock, and a successor %s → lost at the first renewal",
  async (successor) => expect(await pauseMachine(successor)).toBe(true),
);
