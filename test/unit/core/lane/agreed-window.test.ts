// Which de-duplication window does a store have, after what its sequencer has learnt and single nodes have shown?
import { expect, test } from 'vitest';
import type { ChainStore } from '../../../../src/core/ports/ports.js';
import { DEFAULT_AGREED, firstConfiguration } from '../../../../src/core/protocol/configuration.js';
import { AgreedWindow } from '../../../../src/core/lane/agreed-window.js';

// A step is: who says it, the epoch of the configuration, its window.
test.each([
  ['one node cannot shorten it', 'agreed 1 10, shown 2 5', 10],
  ['the configuration that counts can', 'agreed 1 10, agreed 2 5', 5],
  ['an older probe does not undo what a node has shown', 'agreed 1 10, shown 2 99, agreed 1 10', 99],
  ['nor does a node that lags', 'agreed 1 10, shown 3 99, shown 2 10', 99],
  ['an edited text is given up for the true one of its version', 'agreed 1 5, agreed 1 10', 10],
])('window: %s', (_, steps, expected) => {
  let kept = 0;
  const window = new AgreedWindow({ keepKeys: ({ dedupMs }) => void (kept = dedupMs) } as ChainStore);
  for (const [who, epoch, ms] of steps.split(', ').map((step) => step.split(' ')))
    window[who as 'agreed' | 'shown'](
      firstConfiguration([], { ...DEFAULT_AGREED, dedupMs: Number(ms) }, Number(epoch)),
    );
  expect(kept).toBe(expected);
});
