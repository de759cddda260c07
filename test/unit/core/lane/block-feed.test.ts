// A resting lane makes no blocks, and its readers come and go for months.
import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { BlockFeed } from '../../../../src/core/lane/block-feed.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { MemoryStore } from '../../../support/memory/memory-store.js';

test('a reader that waited for a block has gone → nothing of it is kept', async () => {
  const store = new MemoryStore({ cluster: 'c1', lane: '', clock: new ManualClock() });
  const feed = new BlockFeed({ store, clock: systemClock, reached: () => 0, over: () => false });
  const reader = new AbortController();
  const next = feed.follow(1, reader.signal)[Symbol.asyncIterator]().next();
  expect(feed.isFollowed).toBe(true);
  reader.abort();
  expect([(await next).done, feed.isFollowed]).toEqual([true, false]);
});
