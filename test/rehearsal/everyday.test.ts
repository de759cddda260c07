// @module-tag slow
// Stories of everyday faults (docs/PROOF.md), on fixed seeds.
import { expect, test } from 'vitest';
import { rehearse } from '../support/rehearse.js';

const FAILED_BEFORE = {
  'the fleet dies before it has announced itself in the default lane': 275,
  'a node is lost while the default lane has no leader': 528,
  'one server is retired, and another is unreachable': 1303,
  'all groups are down, and the first is lost': 969,
  'a fleet hands a lane back to a process without --http': 1050,
  'a lost group is emptied beside a mistyped one': 1451,
};

test('everyday faults: the operator follows the first step → every story ends well', async () => {
  const seeds = [...Array.from({ length: 24 }, (_, at) => at + 1), ...Object.values(FAILED_BEFORE)];
  expect(await rehearse('--everyday', '--only', seeds.join())).toMatch(/^30 passed, 0 failed\n$/m);
});

test('everyday faults: the order of the steps is reversed → a story fails', async () => {
  const printed = await rehearse('--everyday', '--fault', 'steps-reversed', '--seeds', '24', '--first');
  expect(printed).toMatch(/^seed \d+ \(.*\) fails: the steps /m);
});
