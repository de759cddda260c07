// @module-tag slow
// Stories of damaged nodes (docs/PROOF.md), on fixed seeds.
import { expect, test } from 'vitest';
import { rehearse } from '../support/stories/rehearse.js';

/** Each has found a fault. */
const REGRESSIONS = [31, 62, 111, 215, 222, 562, 694, 745, 828, 963, 1376, 1515, 1565];

test('nodes are damaged at random → one repair, or the printed steps, lead to a clean verify', async () => {
  const seeds = [...Array.from({ length: 20 }, (_, at) => at + 1), ...REGRESSIONS];
  expect(await rehearse('--damage', '--only', seeds.join())).toContain(`\n${seeds.length} passed, 0 failed\n`);
});

test('a corrupt entry costs a node its vote, as in release 0.8.0 → a story fails', async () => {
  const printed = await rehearse('--damage', '--fault', 'corrupt-entry-costs-vote', '--seeds', '40', '--first');
  expect(printed).toContain('fails: one repair is not enough');
});
