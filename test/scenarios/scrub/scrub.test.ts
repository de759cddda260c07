// @module-tag slow
import { expect, test } from 'vitest';
import { rehearse } from '../../support/stories/rehearse.js';

test('the scrub finds damage, status remembers it until it is cured, and a healthy cluster raises no alarm', async () => {
  expect(await rehearse('--scrub')).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
