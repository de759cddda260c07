// @module-tag slow
// Changes that are refused or interrupted, with the shipped commands and hosts in virtual time (refusals/stories.ts).
import { expect, test } from 'vitest';
import { rehearse } from '../../support/stories/rehearse.js';

test('a refused change changes nothing, and a half-applied setting is a warning', async () => {
  expect(await rehearse('--refusals')).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
