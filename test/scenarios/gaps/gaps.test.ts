// @module-tag slow
// Lanes whose trimmed blocks are lost, with the shipped commands and hosts in virtual time (gaps/stories.ts).
import { expect, test } from 'vitest';
import { rehearse } from '../../support/stories/rehearse.js';

test('a gap has a way out, which loses only what its plan states', async () => {
  expect(await rehearse('--gaps')).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});

test('without the setting `abandoned`, a store that returns revives its chain', async () => {
  expect(await rehearse('--gaps', 'one lane:', '--fault', 'abandoned-store-leads')).toMatch(/^0 passed, 1 failed$/m);
});
