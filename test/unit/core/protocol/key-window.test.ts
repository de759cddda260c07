// Which limit evicts a block's keys?
import { expect, test } from 'vitest';
import { evictionCause } from '../../../../src/core/protocol/key-window.js';

const DAY_MS = 86_400_000;

test.each([
  ['few newer keys', 1_000_000, DAY_MS, 999_999, DAY_MS, undefined],
  ['beyond the duration', 1_000_000, DAY_MS, 0, DAY_MS + 1, 'age'],
  ['many newer keys, within the floor', 1_000_000, DAY_MS, 50_000_000, 300_000, undefined],
  ['many newer keys, beyond the floor', 1_000_000, DAY_MS, 1_000_000, 300_001, 'count'],
  ['a lower limit has no floor', 999_999, DAY_MS, 999_999, 0, 'count'],
  ['a short duration is the floor', 1_000_000, 60_000, 2_000_000, 60_000, undefined],
  ['the floor does not exceed the duration', 1_000_000, 60_000, 2_000_000, 60_001, 'age'],
])('key window: %s', (_, dedupItems, dedupMs, newerKeys, ageMs, cause) => {
  expect(evictionCause({ dedupItems, dedupMs }, { newerKeys, isOlderThan: (ms) => ageMs > ms })).toBe(cause);
});
