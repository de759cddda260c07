// `seq cluster set --auto-recover` must leave no store behind that could recover without another one that leads.
import { expect, test } from 'vitest';
import { holdingAsOn, notJoined, requireOffInStore } from '../../../../../src/core/change/roster/auto-recover.js';
import { EMPTY_ROSTER } from '../../../../../src/core/protocol/roster.js';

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
  if (isRefused) expect(check).toThrow(/no sequencer has recorded in its store/);
  else expect(check).not.toThrow();
});

test.each([
  // A node shows the hold (h), shows none (-), or is silent (?).
  ['hh?', 1500],
  ['h--', 0],
  ['--?', 0],
  ['h-?', undefined],
  ['-??', undefined],
])('the roster has a hold, and the nodes are %s → its end becomes %s', (nodes, untilMs) => {
  const members = [...nodes].map((is) => ({
    reply: { outcome: is === '?' ? 'unknown' : 'accepted', value: { hold: is === 'h' ? { pttlMs: 500 } : null } },
  }));
  const change = holdingAsOn([{ lane: 'x', members }] as never, { clock: { wall: () => 1000 } } as never);
  const holds = new Map([['x', { by: 'a', reason: 'work', untilMs: 9000, turn: 1 }]]);
  expect(change({ ...EMPTY_ROSTER, holds }).holds?.get('x')?.untilMs).toBe(untilMs);
});
