// `seq cluster set --auto-recover` must leave no store behind that could recover without another one that leads.
import { expect, test } from 'vitest';
import { notJoined, requireOffInStore } from '../../src/core/change/auto-recover.js';
import { EMPTY_ROSTER } from '../../src/core/protocol/roster.js';

test.each([
  [['a', 'b'], ['a', 'b'], []],
  [['a', 'b'], ['b'], ['a']],
  [['a', 'a'], ['a'], ['a']],
  [['a', 'a'], ['a', 'a'], []],
])('on: %j run, %j have joined → %j are awaited', (running, joined, awaited) =>
  expect(notJoined(running, joined)).toEqual(awaited),
);

test.each([
  // An odd switch is on.
  [[], false],
  [[1], true],
  [[1, 1], true],
  [[1, 2], false],
])('off: the members have synced the switches %j → refused: %s', (switches, isRefused) => {
  const posts = switches.map((switched, at) => ({ id: `${at}`, joined: true, roster: { ...EMPTY_ROSTER, switched } }));
  const check = () => requireOffInStore({ posts, roster: { ...EMPTY_ROSTER, switched: 2 } } as never);
  if (isRefused) expect(check).toThrow(/no store of the roster has synced/);
  else expect(check).not.toThrow();
});
