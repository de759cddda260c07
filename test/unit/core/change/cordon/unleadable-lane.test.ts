import { expect, test } from 'vitest';
import { isUnleadable } from '../../../../../src/core/change/cordon/cordon-checks.js';
import type { SequencerLane } from '../../../../../src/core/change/cordon/sequencer-lanes.js';

const ready = (id: string) => ({ id, ready: true });
const unready = (id: string) => ({ id, ready: false });
const failing = (id: string) => ({ id, ready: false, child: { failure: { why: 'it crashed', isOver: false } } });

test.for<[string, object, boolean]>([
  ['every child fails', {}, true],
  ['the leader holds the lease while its child fails', { leader: 'a' }, true],
  ['the sequencer itself could lead', { own: ready('a') }, false],
  ['another one could', { others: [ready('b')] }, false],
  ['the leader is only stalled', { leader: 'a', own: unready('a') }, false],
  ['the leader sends no heartbeat', { leader: 'a', own: undefined }, false],
  ['failover is paused', { held: true }, false],
  ['too few nodes respond', { hasQuorum: false }, false],
])('%s', ([, facts, expected]) => {
  const lane = { hasQuorum: true, held: false, leader: null, own: failing('a'), others: [failing('b')], ...facts };
  expect(isUnleadable(lane as unknown as SequencerLane)).toBe(expected);
});
