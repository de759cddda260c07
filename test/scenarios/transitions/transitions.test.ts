// @module-tag slow
// Commands and hosts that meet a cluster between two states, in virtual time (transitions/stories.ts).
import { expect, test } from 'vitest';
import { rehearse } from '../../support/stories/rehearse.js';

test('a cluster between two states is waited for, or described correctly', async () => {
  expect(await rehearse('--transitions')).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
