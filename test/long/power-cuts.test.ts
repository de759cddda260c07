// How soon does a cluster with automatic recovery commit again after a power cut, and is anything lost or doubled?
// The times are printed, and not asserted.
import { test } from 'vitest';
import { withLab } from '../support/lab.js';
import { powerCuts } from '../support/store/power-cuts.js';
import { scaled } from '../support/scale.js';

const ROUNDS = scaled(5);

test.each([
  { persist: 'none', lanes: 1 },
  { persist: 'always', lanes: 1 },
  { persist: 'none', lanes: 100 },
  { persist: 'always', lanes: 100 },
] as const)(
  'power cuts: persistence $persist, $lanes lanes → the same clients go on, and every item is there once',
  ({ persist, lanes }) =>
    withLab(
      { autoRecover: true, persist, eager: true, ttlMs: 3000, blockTimeMs: 1000, ...(lanes > 1 && { lanes }) },
      async (lab) => {
        const { backMs, items } = await powerCuts(lab, ROUNDS);
        const sorted = backMs.toSorted((a, b) => a - b);
        const times = `median ${sorted[ROUNDS >> 1]} ms, longest ${sorted.at(-1)} ms`;
        console.log(`${persist}, ${lanes} lanes: ${ROUNDS} cuts, ${items} items; back after: ${times}`);
      },
    ),
  120_000 + ROUNDS * 60_000,
);
