import { expect, test } from 'vitest';
import { onlyHolds, runPattern, selectionPattern } from '../../../../src/core/fleet/run-pattern.js';

test.each([
  { pattern: '*', served: ['t-1', 'default'], holds: true },
  { pattern: 'default', served: ['default'], holds: true },
  { pattern: '_default', served: [''], holds: false },
  { pattern: 't-*, _default', served: ['', 't-1'], holds: false },
])('--lanes $pattern → serves $served', ({ pattern, served, holds }) => {
  expect(['', 't-1', 'default'].filter(runPattern(pattern))).toEqual(served);
  expect(onlyHolds(pattern, '')).toBe(holds);
});

test.each([
  ['*', ['', 't-1']],
  ['t-*', ['t-1']],
  ['_default', ['']],
  ['_default,t-*', ['', 't-1']],
])('a change with --lanes %s → reaches %j', (pattern, lanes) => {
  expect(['', 't-1'].filter(selectionPattern(pattern))).toEqual(lanes);
});

test.each(['', '_default,', '_def*', '_fleet'])('--lanes %j → BAD_LANE', (pattern) => {
  expect(() => runPattern(pattern)).toThrow(expect.objectContaining({ code: 'BAD_LANE' }));
});
