// The blocks below a store have no records. A child that replays them is held to the digest in the newest snapshot.
import { expect, test } from 'vitest';
import type { StateHistory } from '../../../../../src/core/ports/state-history.js';
import { HistoryWatch, type HistoryOptions } from '../../../../../src/core/lane/app-state/history-watch.js';

test.each([
  ['the same state', '21', false, undefined],
  ['another state', '42', false, 9],
  ['another state, with --trust-state', '42', true, undefined],
  ['no digest', undefined, false, undefined],
])('a child replays the blocks below the store to %s', (_, digest, trustsState, differsAt) => {
  let mark = { agreed: 0, disputed: false, revision: 0 };
  const history = { get() {}, keep() {}, async flush() {}, mark: () => mark, note: (next: never) => (mark = next) };
  const store = { first: () => 10, head: () => ({ height: 10 }), header() {} };
  const options = { store, clock: { now: () => 0 }, emit() {}, trustsState } as unknown as HistoryOptions;
  const watch = new HistoryWatch(options, history as unknown as StateHistory, () => {});
  watch.offered({ height: 9, path: '', bytes: 0, version: '1', state: '21' });
  watch.opened({ height: 0, loaded: { version: '2' }, snapshot: undefined });
  watch.judge(7, { digest, version: '2' });
  watch.reached(7);
  expect(watch.rewrite).toBeUndefined();
  // The blocks 8 to 10 are empty, and the child does not get them.
  watch.reached(10);
  expect(watch.rewrite?.height).toBe(differsAt);
});
