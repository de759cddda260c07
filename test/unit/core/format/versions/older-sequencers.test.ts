// Comparing the release in a heartbeat.
import { expect, test } from 'vitest';
import { isOlderRelease, runsReleaseBefore } from '../../../../../src/core/format/versions/older-sequencers.js';

test.each<[version: string, isUnsupported: boolean, isBeforeOne: boolean]>([
  ['0.1.0', true, true],
  ['0.8.12', true, true],
  ['0.9.0', false, true],
  ['0.10.0', false, true],
  ['1.0.0-rc.1', false, false],
  ['1.0.0', false, false],
  ['10.0.0', false, false],
  ['', false, false],
])('release %j → unsupported: %s, before 1.0.0: %s', (version, isUnsupported, isBeforeOne) => {
  expect([isOlderRelease({ version }), runsReleaseBefore({ version }, '1.0.0')]).toEqual([isUnsupported, isBeforeOne]);
});
