// @module-tag slow
// Cordons through failovers, restarts, re-admissions and recoveries (cordons/stories.ts).
import { expect, test } from 'vitest';
import { rehearse } from '../../support/stories/rehearse.js';

test('cordons: a cordoned sequencer leads only as the last resort, and no lane stalls for three leases', async () => {
  expect(await rehearse('--cordons')).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
