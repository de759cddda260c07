// A repeated cordon may replace the reason, so its answer names the earlier state and does not claim that nothing changed.
import { expect, test } from 'vitest';
import { cordonResult } from '../../../../src/cli/present/cluster/cordon.js';
import { given } from '../../../../src/core/errors/steps.js';

const standby = { id: 'a', running: true, ready: true, lanes: [], successors: [], dryRun: false, warnings: [] };

test.each([
  [true, true, ['cordoned', 'a']],
  [true, false, ['cordoned', 'a (it was cordoned already)']],
  [false, true, ['uncordoned', 'a']],
  [false, false, ['uncordoned', 'a (it was not cordoned)']],
])('cordoned: %s, changed: %s', (cordoned, changed, fact) => {
  expect(cordonResult({ ...standby, cordoned, changed }, given('cordon', 'a')).facts?.[0]).toEqual(fact);
});
