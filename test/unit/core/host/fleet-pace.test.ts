import { expect, test } from 'vitest';
import { Pace } from '../../../../src/core/host/fleet/pace.js';
import { Slots } from '../../../../src/core/host/fleet/slots.js';
import { pause } from '../../../../src/core/base/pause.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';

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

test.each([
  [1, 400],
  [100, 48],
  [500, 16],
])('pace: a thousand lanes poll nodes that answer after %i ms → %i probes in the first second', async (ms, most) => {
  const clock = new ManualClock();
  const { gates } = new Pace(clock);
  let sent = 0;
  for (let lane = 0; lane < 1000; lane++)
    gates.probe(() => {
      sent += 1;
      return pause(clock, ms);
    }, 'routine');
  await clock.advance(1000);
  expect(sent).toBe(most);
});

test.each([
  [15, 400, 'later'],
  [16, 32, 'later'],
  [16, 400, 'first'],
])('pace: %i lanes change their leader → %i %s presence records in that second', async (lanes, most, which) => {
  const clock = new ManualClock();
  const { gates } = new Pace(clock);
  for (let lane = 0; lane < lanes; lane++) gates.promotion((done) => done(), false);
  let sent = 0;
  for (let lane = 0; lane < 1000; lane++) gates.announce(async () => void (sent += 1), which === 'first');
  await clock.advance(990);
  expect(sent).toBe(most);
});

test('promotions: four begin together, more when they are slow; waiting work needs only a free slot', async () => {
  const clock = new ManualClock();
  const { promotion } = new Pace(clock).gates;
  const running: (() => void)[] = [];
  for (let lane = 0; lane < 40; lane++) promotion((done) => running.push(done), false);
  expect(running).toHaveLength(4);
  running.shift()!();
  expect(running).toHaveLength(4);
  promotion((done) => running.push(done), true);
  expect(running).toHaveLength(5);
  await clock.advance(1000);
  expect(running).toHaveLength(16);
});

test('regains: the nodes answered after seconds, and are quick again → the next lanes do not wait that out', async () => {
  const clock = new ManualClock();
  const pace = new Pace(clock);
  let sent = 0;
  pace.lagMs = 3000;
  for (let lane = 0; lane < 40; lane++) pace.gates.regain(() => (sent += 1), false);
  await clock.advance(2000);
  expect(sent).toBe(8);
  pace.lagMs = 1;
  await clock.advance(1000);
  expect(sent).toBe(40);
});
