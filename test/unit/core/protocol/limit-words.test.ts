// How messages name the limit that a silent node exceeded.
import { expect, test } from 'vitest';
import { describeReply } from '../../../../src/core/protocol/describe.js';
import { noAnswer } from '../../../../src/core/protocol/no-answer.js';

test('unknown: what is left of a limit is told in whole milliseconds', () => {
  expect(describeReply(noAnswer('call', 99.99856200000022))).toBe('no response within 100 ms');
});
