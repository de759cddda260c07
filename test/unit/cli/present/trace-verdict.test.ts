// What `seq trace` says of an item that was not found: "no" only when somebody answered who must have it.
import { expect, test } from 'vitest';
import { traceResult } from '../../../../src/cli/present/trace.js';
import { stepFields } from '../../../../src/core/errors/step-lines.js';
import type { ItemTrace } from '../../../../src/core/inspect/trace/trace.js';

const witness = { id: 'seq-a', url: '', clockAheadMs: 0, clockErrorMs: 1, rememberedSinceMs: null };
const none: ItemTrace = {
  key: 'k',
  item: null,
  waits: false,
  leads: true,
  damaged: [],
  steps: [],
  uncheckedTo: 0,
  sources: [witness],
  silent: [],
};

test.each<[string, Partial<ItemTrace>, number, string]>([
  ['a leader and everybody else answer', {}, 1, 'ITEM_NOT_SEEN'],
  ['… and one has it, without an answer yet', { waits: true }, 1, 'ITEM_WAITS'],
  ['no leader answers: a follower may be behind', { leads: false }, 3, 'ITEM_UNKNOWN'],
  ['one does not answer', { silent: [{ url: 'http://b', why: 'silent' }] }, 3, 'ITEM_UNKNOWN'],
  ['a store is damaged there', { damaged: ['seq-a'] }, 3, 'ITEM_UNKNOWN'],
  ['nobody answers', { sources: [], leads: false }, 3, 'ITEM_UNKNOWN'],
])('%s → %i', (_what, given, exit, code) => {
  const { exit: said, verdict } = traceResult({ ...none, ...given }, { key: 'k' });
  expect([said, verdict?.reasonCode]).toEqual([exit, code]);
});

test('not seen → it speaks for those that were asked alone', () => {
  expect(traceResult(none, { key: 'k' }).verdict?.reason).toBe(
    'k is not in the chain of any sequencer that was queried (seq-a), and none has a record of receiving it',
  );
});

test.each([
  ['no key is forgotten', 0, false],
  ['older keys are forgotten', 50, true],
  ['an older release does not say', undefined, true],
])(
  'not seen, and %s → absent, and a search is offered only if it could find the key',
  (_what, uncheckedTo, mayBeForgotten) => {
    const { data, exit, next = [] } = traceResult({ ...none, uncheckedTo }, { key: '-k' });
    expect({ exit, ...data }).toMatchObject({ exit: 1, state: 'absent', mayBeForgotten });
    expect(stepFields(next).next).toEqual(mayBeForgotten ? ['seq trace --search -- -k'] : []);
  },
);

test.each([
  [9, true],
  [10, false],
])('no item in block %i, and the stores begin at 10 → it may exist: %s', (height, mayBeForgotten) => {
  const { data, next = [] } = traceResult({ ...none, key: null, firstHeight: 10 }, { height, index: 0 });
  expect(data).toMatchObject({ mayBeForgotten });
  expect(stepFields(next).next[0]).toBe(mayBeForgotten ? 'seq stream tail --items --from 9 --to 9' : 'seq status');
});
