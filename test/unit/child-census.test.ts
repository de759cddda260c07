// Whether a lane has a child, by the presence records of its sequencers.
import { expect, test } from 'vitest';
import { HOST_TIMES } from '../../src/core/base/times.js';
import { hasChildIn, watchChildren } from '../../src/core/host/child-census.js';
import type { NodeView, Presence } from '../../src/core/protocol/types.js';
import { ManualClock } from '../support/manual-clock.js';

const record = (id: string, extra: Record<string, string> = { format: '3' }) => ({ id, extra }) as Presence;
const WITH_CHILD = record('b', { format: '3', child: '{}' });

test.each<[string, Presence[], NodeView['absent'], boolean | undefined]>([
  ['has none', [record('b')], [], false],
  ['has one', [WITH_CHILD], [{ id: 'c', seenAtMs: 1 }], true],
  ['is of an earlier release', [record('b', { format: '2' })], [], undefined],
  ['is away', [], [{ id: 'b', seenAtMs: 1 }], undefined],
  ['is away on this node only', [], [{ id: 'a', seenAtMs: 1 }], false],
  ['is a process of a fleet that has left the lane', [], [{ id: 'b', seenAtMs: 1, lanes: 'many' }], false],
])('census: another sequencer %s', (_name, sequencers, absent = [], expected) =>
  expect(hasChildIn([{ sequencers: [record('a')] }, { sequencers, absent }])).toBe(expected),
);

test('census: twenty lanes → eight in a turn, and nothing is noted without a quorum or after the stop', async () => {
  const clock = new ManualClock();
  const noted: string[] = [];
  const lanes = Array.from({ length: 20 }, (_, at) => ({
    name: `t-${at}`,
    views: async () => (at === 0 ? undefined : [{ sequencers: [record('a')] }]),
  }));
  const stop = watchChildren({ clock, lanes: () => [...lanes], note: async (lane) => void noted.push(lane) });
  const counts: number[] = [];
  for (let turn = 1; turn <= 4; turn++) {
    if (turn === 4) stop();
    await clock.advance(HOST_TIMES.censusMs);
    counts.push(noted.length);
  }
  expect([counts, new Set(noted).size]).toEqual([[7, 15, 22, 22], 19]);
});
