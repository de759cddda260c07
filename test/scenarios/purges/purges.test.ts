// @module-tag slow
// Purges through kills, power cuts, recoveries and restore drills (purges/stories.ts).
import { expect, test } from 'vitest';
import { rehearse } from '../../support/stories/rehearse.js';

test('purges: a store deletes a lane if and only if its own cluster has marked it', async () => {
  expect(await rehearse('--purges')).toMatch(/^[1-9]\d* passed, 0 failed\n$/m);
});
