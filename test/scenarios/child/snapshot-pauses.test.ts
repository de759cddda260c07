// A child that serves other lanes during a snapshot is still serial (docs/LIMITS.md, "A child that serves many lanes").
import { expect, test } from 'vitest';
import { PendingRequests, type RequestKind } from '../../../src/core/child/pending-requests.js';
import { SimClock } from '../../sim/sim-clock.js';

/** Requests and replies are written as "KIND LANE". */
function send(...requests: string[]) {
  const traits = { isConcurrent: false, overlapsBlocks: false };
  const pending = new PendingRequests(new SimClock(), traits, { settled() {}, timedOut() {}, unresponsive() {} });
  const parse = (text: string) => text.split(' ') as [RequestKind, string];
  for (const [kind, lane] of requests.map(parse))
    pending.add({ kind, lane, timeoutMs: 1000, sentAt: 0, state: 'live' });
  const reply = (text: string) => pending.answered(parse(text)[1], parse(text)[0]);
  return { traits, pending, reply };
}

test.each([
  [['snapshot a', 'committed a', 'committed b'], 'committed b', false, false, undefined],
  [['snapshot a', 'committed a', 'committed b'], 'committed a', true, false, 0],
  [['committed a', 'snapshot a', 'committed b'], 'committed b', true, true, 0],
  [['snapshot a', 'committed c', 'committed b'], 'committed b', true, true, 0],
])('%j, and the reply to %s → concurrent: %s', (requests, replied, isConcurrent, overlapsBlocks, workMs) => {
  const { traits, pending, reply } = send(...requests);
  reply(replied);
  expect([traits, pending.lastWorkMs]).toEqual([{ isConcurrent, overlapsBlocks }, workMs]);
});

test('the lane is closed during its snapshot, and another is served → its late replies count for the old session', () => {
  const { pending, reply } = send('snapshot a', 'committed a', 'committed b');
  pending.cancel('a');
  expect(['committed b', 'snapshot a', 'committed a'].map(reply)).toEqual([true, false, false]);
  expect(pending.head).toBeUndefined();
});
