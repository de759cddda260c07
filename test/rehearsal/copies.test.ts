// @module-tag slow
// Stories with trimming, backups and lost stores (docs/PROOF.md), on fixed seeds. They check I20.
import { expect, test } from 'vitest';
import { rehearse } from '../support/stories/rehearse.js';

test('a machine is lost while the standby is stopped → every receipt stays, or status has warned', async () => {
  // In the last three, all nodes restart and forget the standby before the leader restarts.
  const seeds = [1, 2, 3, 6, 7, 14, 29, 35, 41];
  expect(await rehearse('--copies', '--only', seeds.join())).toContain(`\n${seeds.length} passed, 0 failed\n`);
});

test('the leader trims as release 0.7.0 did → a story fails', async () => {
  const printed = await rehearse('--copies', '--fault', 'uncopied-blocks-trimmed', '--only', '10');
  expect(printed).toContain('fails: below the cap');
});
