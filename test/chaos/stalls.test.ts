// Which time without a commit counts as a stall of a healthy cluster?
import { expect, test } from 'vitest';
import { Stalls } from '../../src/lab/chaos/stalls.js';

test.each<[string, string[], number, string]>([
  ['nothing', [], 900, 'a'],
  ['one sequencer and one node', ['a', 'r1'], 900, 'b'],
  ['a node, and the link of one sequencer to another node', ['r1', 'a/r2'], 900, 'b'],
  ['two nodes of three', ['r1', 'r2'], 300, 'a'],
  ['every sequencer', ['a', 'b'], 300, 'a'],
])('stalls: %s under a fault until 600, a commit at 1000', (_what, struck, ms, able) => {
  const stalls = new Stalls(['a', 'b'], ['r1', 'r2', 'r3']);
  const ended = [0, 300, 600, 900, 1000].flatMap(
    (now) => stalls.sample(now, now < 1000 ? 0 : now, (part) => now >= 600 || !struck.includes(part)) ?? [],
  );
  expect(ended).toEqual([{ ms, able }]);
});
