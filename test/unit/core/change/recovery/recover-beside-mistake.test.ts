// The steps of a recovery that replaces a mistaken cluster.
import { expect, test } from 'vitest';
import { seq } from '../../../../../src/core/errors/steps.js';
import { startStore } from '../../../../../src/core/change/recovery/doubts.js';
import { withoutSequencerStarts } from '../../../../../src/core/change/recovery/next-steps.js';

test('a plan beside a mistaken cluster lacks two stores → one step passes them, and none starts a sequencer', () => {
  const starts = ['b', 'c'].map((name) => startStore({ name, host: name, dir: '/store' }));
  expect(withoutSequencerStarts([...starts, seq('status')])).toMatchObject([
    { action: { type: 'pass-stores' } },
    seq('status'),
  ]);
});
