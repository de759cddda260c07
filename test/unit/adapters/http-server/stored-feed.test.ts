// Feeds of a lane that is only stored, and the final block that `lane rm` records (docs/HTTP.md, "Removed lanes").
import { expect, test } from 'vitest';
import { requireOnStoredChain, storedSource } from '../../../../src/adapters/http-server/feed/stored-feed.js';
import { finalBlockOf } from '../../../../src/core/change/lanes/retire-lane.js';
import { entryText, parseEntry } from '../../../../src/core/fleet/entries.js';
import type { StoredLane } from '../../../../src/core/host/directory.js';
import type { FoundLane } from '../../../../src/core/nodes/discovery/find-lane.js';
import { failureFrom } from '../../../../src/core/routing/envelope.js';
import { blocksOf, CHAIN, type CopyShape } from '../../../support/states/block-copies.js';

const UNKNOWN = '3 removed 0a at=1 by=x';
const FINAL = `${UNKNOWN} final=20-${CHAIN.at(-1)!.hash.slice(0, 16)}`;

function stored(text: string, shape: CopyShape = {}): StoredLane {
  const blocks = blocksOf(shape);
  const entry = parseEntry({ name: 'x', text })!;
  const read = (from: number) => blocks.slice(from - 1);
  return { lane: 'x', cluster: 'c.1', entry, firstHeight: 1, height: blocks.length, maxBlockBytes: 1024, read };
}

test('the final block survives in the text of an entry', () => {
  expect(entryText(stored(FINAL).entry!)).toBe(FINAL);
});

test.each([
  ['below the final block', FINAL, 'STATE_NOT_READY', true],
  ['while the removal is in progress', '2 closed 0a at=1 by=x', 'STATE_NOT_READY', true],
  ['without a final block', UNKNOWN, 'LANE_REMOVED', false],
])('a store ends %s → its feed ends with an error', async (_, text, code, retryable) => {
  const feed = storedSource(stored(text, { head: 9 }))
    .follow(9, new AbortController().signal)
    [Symbol.asyncIterator]();
  expect((await feed.next()).value).toEqual(CHAIN[8]);
  expect(await feed.next().catch(failureFrom)).toMatchObject({ code, retryable });
});

test.each([
  ['a cursor of the chain', stored(FINAL), CHAIN[9]!, undefined],
  ['a cursor of another chain', stored(FINAL), blocksOf({ forksAt: 5 })[9]!, 409],
  ['a cursor above the final block', stored(FINAL), blocksOf({ head: 21 })[20]!, 409],
  ['a cursor above an incomplete store', stored(FINAL, { head: 5 }), CHAIN[9]!, 503],
  ['an unknown final block', stored(UNKNOWN, { forksAt: 5 }), CHAIN[9]!, 503],
  ['a store of an abandoned chain', stored(FINAL, { forksAt: 15 }), CHAIN[9]!, 503],
])('the start of a stored feed: %s', async (_, lane, block, status) => {
  const start = async (): Promise<void> => requireOnStoredChain(lane, { ...block, index: 0 });
  expect(await start().catch((error: unknown) => failureFrom(error).status)).toBe(status);
});

const ADMITTED = { admission: 'admitted', cluster: 'c.1' };
const retired = (head: number, headHash = `${head}f`) => ({ cluster: 'retired:c.1', head, headHash, headEpoch: 1 });
const ALL = [ADMITTED, ADMITTED, ADMITTED];

function found(views: (object | null)[]): FoundLane {
  const members = views.map((view, at) => ({
    reply: view
      ? { outcome: 'accepted', value: { node: `r${at}`, incarnation: 'i', ...view } }
      : { outcome: 'unknown' },
  }));
  return { cluster: 'c.1', members } as FoundLane;
}

test.each([
  ['one node lags', ALL, [retired(6), retired(7), retired(7)], 7],
  ['one node is silent', ALL, [retired(6), retired(7), null], 7],
  ['two nodes are silent', ALL, [retired(6), null, null], undefined],
  ['a concurrent removal emptied two nodes', ALL, [retired(6), retired(0, ''), retired(0, '')], undefined],
  ['a node had lost data', [ADMITTED, { admission: 'restarted' }, null], [retired(6), retired(2), null], undefined],
])('the final height: %s', (_, before, after, height) => {
  expect(finalBlockOf(found(before), found(after))?.height).toBe(height);
});
