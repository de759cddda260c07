// The record with which `seq store forget` declares a store lost.
import { expect, test } from 'vitest';
import {
  FINAL_RECORD_TTL_MS as DAY_MS,
  forgottenRecord,
  isForgotten,
  withEndedAsAbsent,
} from '../../../../src/core/format/heartbeat/final-record.js';
import { presenceRecord } from '../../../../src/core/format/heartbeat/presence.js';
import { OtherStores } from '../../../../src/core/lane/copies/other-stores.js';
import type { NodeView } from '../../../../src/core/protocol/types.js';

const NOW_MS = 10 * DAY_MS;
type Absent = NonNullable<NodeView['absent']>;
const viewOf = (fields: Partial<NodeView>) => ({ timeMs: NOW_MS, sequencers: [], ...fields }) as unknown as NodeView;

function declared(absent: Absent, laterMs = 0): NodeView {
  const record = { ...forgottenRecord('a', [viewOf({ absent })]), pttlMs: DAY_MS - laterMs };
  return withEndedAsAbsent(viewOf({ sequencers: [record], timeMs: NOW_MS + laterMs }));
}

test.each<[string, Absent]>([
  ['stopped', [{ id: 'a', seenAtMs: NOW_MS - 5000 }]],
  ['failed', [{ id: 'a', seenAtMs: NOW_MS - 5000, lastWord: 'STORE_FAILED: the disk is full' }]],
  ['no longer listed', []],
])('a sequencer that is %s is declared lost → the nodes list it as before', (_, absent) => {
  const view = declared(absent);
  expect([view.sequencers, view.absent, isForgotten([view], 'a')]).toEqual([[], absent, true]);
  expect(declared(absent, DAY_MS - 1000).absent).toEqual([]);
});

test.each([
  [-1, true],
  [1, false],
])('another node has a heartbeat %d ms after the declaration → it counts: %s', (afterMs, counts) => {
  const other = viewOf({ absent: [{ id: 'a', seenAtMs: NOW_MS + afterMs }] });
  expect(isForgotten([declared([]), other], 'a')).toBe(counts);
});

test('a leader expects no copy from a store that was declared lost, until its sequencer runs again', () => {
  const absent = [{ id: 'a', seenAtMs: NOW_MS - 5000 }];
  const identity = { id: 'a', pid: 1, version: '', url: '', configDigest: '' };
  const heartbeat = { ...presenceRecord({ ...identity, role: 'follower', height: 0, facts: {} }), pttlMs: 3000 };
  const others = new OtherStores('leader');
  const statesAfter = (...views: NodeView[]) => (others.learn(views), others.all.map(({ state }) => state));
  expect(statesAfter(viewOf({ absent }))).toEqual(['stopped']);
  expect([statesAfter(declared(absent), viewOf({ absent })), others.stoppedText()]).toEqual([[], '']);
  expect(statesAfter(declared(absent), viewOf({ sequencers: [heartbeat] }))).toEqual(['following']);
});
