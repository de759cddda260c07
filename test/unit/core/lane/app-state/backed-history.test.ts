// When must a child wait for the history records of the backup?
import { expect, test } from 'vitest';
import { BackedHistory, type BackedHistoryOptions } from '../../../../../src/core/lane/app-state/backed-history.js';

test.each([
  ['before the process started', 500, true],
  ['after the process started, and before it opened the lane', 1500, false],
])('backed history: a block from %s', (_name, timestamp, isAwaited) => {
  const options = {
    store: { header: () => ({ timestamp }) },
    history: { mark: () => ({ agreed: 0 }), get: () => undefined },
    backup: { startedAtMs: 1000 },
    clock: { wall: () => 2000 },
  };
  expect(new BackedHistory(options as unknown as BackedHistoryOptions).isAwaited(1)).toBe(isAwaited);
});
