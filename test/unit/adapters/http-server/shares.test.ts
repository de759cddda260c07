// How the lanes of one server divide its body memory.
import { expect, test } from 'vitest';
import { Shares } from '../../../../src/adapters/http-server/limits/shares.js';

// The lanes take one unit each, in turns, until none gets more. A list names the limit of each lane.
test.each([
  [[120], [120]],
  [
    [120, 120],
    [80, 80],
  ],
  [
    [120, 120, 120],
    [60, 60, 60],
  ],
  [
    [300, 20],
    [290, 20],
  ],
])('shares: busy lanes with limits %j → they hold %j, and an idle lane has room', (limits, expected) => {
  const shares = new Shares();
  const held = limits.map(() => 0);
  for (let round = 0; round < 1000; round++)
    for (const [lane, limit] of limits.entries()) {
      if (!shares.hasRoom(`${lane}`, 1, limit)) continue;
      shares.add(`${lane}`, 1);
      held[lane]! += 1;
    }
  expect(held).toEqual(expected);
  expect(shares.hasRoom('idle', 20, 20)).toBe(true);
});
