// Whether a lane has a child, by the presence records of its sequencers.
import { expect, test } from 'vitest';
import { HOST_TIMES } from '../../../../src/core/timings/times.js';
import { hasChildIn, watchChildren } from '../../../../src/core/host/child-detection.js';
import type { NodeView, Presence } from '../../../../src/core/protocol/types.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';

const record = (id: string, extra: Record<string, string> = { format: '3' }) => ({ id, extra }) as Presence;
const WITH_CHILD = record('b', { format: '3', child: '{}' });

test.each<[string, Presence[], NodeView['absent'], boolean | undefined]>([
  ['has none', [record('b')], [], false],
  ['has one', [WITH_CHILD], [{ id: 'c', seenAtMs: 1 }], true],
  ['is away', [], [{ id: 'b', seenAtMs: 1 }], undefined],
  ['is away on this node only', [], [{ id: 'a', seenAtMs: 1 }], false],
  ['is a process of a fleet that has left the lane', [], [{ id: 'b', seenAtMs: 1, lanes: 'many' }], false],
])('census: another sequencer %s', (_name, sequencers, absent = [], expected) =>
  expect(hasChildIn([{ sequencers: [record('a')] }, { sequencers, absent }])).toBe(expected),
);

test('census: twenty lanes → all at the start, then eight in a turn, and none without a quorum', async () => {
  const clock = new ManualClock();
  const noted: string[] = [];
  const lanes = Array.from({ length: 20 }, (_, at) => ({
    name: `t-${at}`,
    views: async () => (at === 0 ? undefined : [{ sequencers: [record('a')] }]),
  }));
  const stop = watchChildren({ clock, lanes: () => [...lanes], note: async (lane) => void noted.push(lane) });
  await clock.advance(HOST_TIMES.censusMs);
  expect(new Set(noted.splice(0))).toEqual(new Set(lanes.slice(1).map(({ name }) => name)));
  await clock.advance(HOST_TIMES.censusMs);
  // The lane without a quorum is in this turn.
  expect(noted.splice(0)).toHaveLength(7);
  stop();
  await clock.advance(HOST_TIMES.censusMs);
  expect(noted).toEqual([]);
});
