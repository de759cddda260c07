// A store may be ahead of a probe that was sent before its last block came. Only a later probe must show that block.
import { expect, test } from 'vitest';
import type { ProbeResult } from '../../../../../src/core/nodes/probe.js';
import { SetBack } from '../../../../../src/core/lane/follow/set-back.js';

function probeOf(sentAt: number, head: number): ProbeResult {
  const reply = { outcome: 'accepted', value: { admission: 'admitted', head, sequencers: [] } };
  return { sentAt, replies: [reply, reply] } as unknown as ProbeResult;
}

test.each([
  ['the same probe, when the lock has gone', 1, undefined],
  ['a later probe', 2, true],
])('set back: the nodes show 7, the store has 8; then %s', (_, sentAt, certain) => {
  const setBack = new SetBack('a', 7);
  expect(setBack.judge(probeOf(1, 7), 8, 2)).toBeNull();
  expect(setBack.judge(probeOf(sentAt, 7), 8, 2)?.certain).toBe(certain);
});
