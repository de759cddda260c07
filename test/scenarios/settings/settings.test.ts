// @module-tag slow
// One wrong flag on one host, for every setting, and the planned changes that must stay quiet (settings/stories.ts).
import { expect, test } from 'vitest';
import { SETTINGS } from '../../../src/cli/support/flags/settings-table.js';
import { rehearse } from '../../support/stories/rehearse.js';
import { ROWS } from './rows.js';

test('settings: every setting has a row that says what a mistake in it does', () => {
  expect(Object.keys(ROWS).sort()).toEqual(SETTINGS.map(({ name }) => name).sort());
});

test('settings: a mistake on one host is harmless, refused or named, and planned changes raise no warning', async () => {
  expect(await rehearse('--settings')).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
