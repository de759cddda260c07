// @module-tag slow
// Stories of everyday faults (docs/PROOF.md), on fixed seeds.
import { expect, test } from 'vitest';
import { rehearse } from '../support/stories/rehearse.js';

const FAILED_BEFORE = {
  'the fleet dies before it has announced itself in the default lane': 275,
  'a node is lost while the default lane has no leader': 528,
  'one server is retired, and another is unreachable': 1303,
  'all groups are down, and the first is lost': 969,
  'a fleet hands a lane back to a process without --http': 1050,
  'a lost group is emptied beside a mistyped one': 1451,
  'a node is unreachable while a cordoned host is down': 393,
  'a full node costs only some lanes their quorum': 1274,
  'an unreachable node costs only some lanes their quorum': 1557,
};

test('everyday faults: the operator follows the first step → every story ends well', async () => {
  const seeds = [...Array.from({ length: 12 }, (_, at) => at + 1), ...Object.values(FAILED_BEFORE)];
  expect(await rehearse('--everyday', '--only', seeds.join())).toMatch(/^21 passed, 0 failed\n$/m);
});

const APPLICATIONS_FAILED_BEFORE = {
  'snapshots crash the children of a fleet, and the failovers hide that': 11,
  'snapshots crash three children at different heights': 21,
  'the leader has lost its child, and a standby its address': 37,
  'the failed child of one lane keeps the shared store over its bound': 48,
  'a corrected child waits for the end of its cool-down': 170,
  'a snapshot falls due while the child of a frozen lane is unavailable': 166,
  'the leader has lost its --keep, and a standby its address': 314,
  'the only registered store is on a host that is down for maintenance': 560,
  'the leader has lost its child during a hold': 1449,
  'a group is lost, and the children of the other are unavailable': 1487,
  'a snapshot succeeds again in a resting lane': 1714,
  'a store without its earlier --backup exceeds --keep': 28,
  'the keys of a frozen lane keep its stores over their bound': 1031,
  'a group is lost, and the child of a standby in the other group is unavailable': 836,
};

test('faults of an application: the operator follows the first step → every story ends well', async () => {
  const seeds = Object.values(APPLICATIONS_FAILED_BEFORE).join();
  expect(await rehearse('--everyday', '--applications', '--only', seeds)).toMatch(/^14 passed, 0 failed\n$/m);
});

test('everyday faults: the order of the steps is reversed → a story fails', async () => {
  const printed = await rehearse('--everyday', '--fault', 'steps-reversed', '--seeds', '24', '--first');
  expect(printed).toMatch(/^seed \d+ \(.*\) fails: the steps /m);
});
