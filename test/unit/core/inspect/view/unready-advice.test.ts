// The advice for sequencers that run but are not ready.
import { expect, test } from 'vitest';
import { stepLine } from '../../../../../src/core/errors/step-lines.js';
import { waitOrHelp } from '../../../../../src/core/inspect/view/findings/leader.js';
import type { SequencerRow } from '../../../../../src/core/inspect/view/sequencers/presence.js';

const loading = { loading: true };

test.each([
  [{ a: loading, b: loading }, 'wait, because a, b are still loading'],
  [{ a: loading, b: undefined }, 'fix the reason why b is not ready'],
  [{ a: { ...loading, snapshots: 'no snapshot is usable' } }, 'fix the reason why a is not ready'],
])('the children %j → %s', (children, text) => {
  const rows = Object.entries(children).map(([id, child]) => ({ id, child, ready: false, why: '' }) as SequencerRow);
  expect(stepLine(waitOrHelp(rows, 't-1')).text).toContain(text);
});

test('a child is loading, and no running sequencer has a trimmed block → waiting is not advised', () => {
  const rows = [{ id: 'a', child: loading, ready: false, why: '' } as SequencerRow];
  expect(stepLine(waitOrHelp(rows, 't-1', 111)).text).toContain('fix the reason why a is not ready');
});
