import { expect, test } from 'vitest';
import { Slots } from '../../src/core/fleet/process/slots.js';

function queue(most: number) {
  const slots = new Slots(most);
  const running = new Map<string, () => void>();
  return { running, take: (name: string, urgent = false) => slots.take((done) => running.set(name, done), urgent) };
}

test('slots: waiting work goes first, then the order of arrival; who has left is passed over', () => {
  const { running, take } = queue(1);
  take('first');
  const leave = take('gone');
  take('quiet');
  take('busy', true);
  leave();
  expect([...running.keys()]).toEqual(['first']);
  for (const done of running.values()) done();
  expect([...running.keys()]).toEqual(['first', 'busy', 'quiet']);
});

test('slots: one that is given back twice is one slot', () => {
  const { running, take } = queue(1);
  for (const name of ['a', 'b', 'c']) take(name);
  running.get('a')!();
  running.get('a')!();
  expect([...running.keys()]).toEqual(['a', 'b']);
});
