// Stories of everyday faults (docs/PROOF.md), on fixed seeds.
import { expect, test } from 'vitest';
import { rehearse } from '../support/rehearse.js';

test('everyday faults: the operator follows the first step → every story ends well', async () => {
  expect(await rehearse('--everyday', '--seeds', '24')).toMatch(/^24 passed, 0 failed\n$/m);
}, 300_000);

test('everyday faults: the order of the steps is reversed → a story fails', async () => {
  const printed = await rehearse('--everyday', '--fault', 'steps-reversed', '--seeds', '24', '--first');
  expect(printed).toMatch(/^seed \d+ \(.*\) fails: the steps /m);
}, 300_000);
