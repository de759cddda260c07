// The pure parts of overload control. test/scenarios/lane/overload.test.ts runs them in whole sequencers.
import { expect, test } from 'vitest';
import type { RemoteStatus } from '../../../../src/core/sequencer-api/sequencer-client.js';
import { BlockCost } from '../../../../src/core/child/block-cost.js';
import { Suspects } from '../../../../src/core/child/suspects.js';
import { Batcher } from '../../../../src/core/submit/batch.js';
import { keyed } from '../../../support/states/blocks.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';

test.each([
  ['slow items', '16:80 8:40 128:640', 200, 5],
  ['one size only, so the next block is half as large', '16:800', 8, undefined],
  ['one slow block, whose time may be fixed', '1:1500', 2, undefined],
  ['a fixed time', '8:1500 16:1500', 32, 0],
  ['one cheap item', '1:0.1', 128, undefined],
  ['a hiccup', '50:250 200:1000 100:500 200:4000', 50, 5],
  ['a reply that was read together with the previous one', '50:250 200:1000 100:500 200:0', 400, 5],
  ['items that have become slow', '100:1 10000:100 10:50', 160, expect.closeTo(0.005, 3)],
])('%s (items:ms %s) → %i items in a second', (_, samples, items, typicalItemMs) => {
  const cost = new BlockCost();
  for (const sample of samples.split(' ')) cost.record(...(sample.split(':').map(Number) as [number, number]));
  expect([cost.countItemsWithin(1000), cost.typicalItemMs]).toEqual([items, typicalItemMs]);
});

test.each([1, 2, 3, 9])(
  'an outage of %i attempts while a poison item waits → only that item is set aside',
  (outage) => {
    const suspects = new Suspects(new ManualClock());
    const all = keyed('a', 'poison', 'b');
    let waiting = all;
    suspects.failed([], 'down', true);
    for (let attempt = 0; attempt < 20; attempt++) {
      const offered = waiting.slice(0, suspects.offerable(waiting));
      const fails = attempt < outage || offered.some(({ key }) => key === 'poison');
      if (fails) suspects.failed(offered, 'failed', true);
      else suspects.passed(offered, offered.length);
      waiting = waiting.slice(fails ? 0 : offered.length).filter((item) => suspects.refusal(item) === null);
    }
    expect([waiting, all.map((item) => suspects.refusal(item))]).toEqual([[], [null, 'failed', null]]);
  },
);

test.each([
  [3000, 4000],
  [30_000, 32],
])('the outcome of a batch is unknown after %i ms → the next has at most %i items', (tookMs, items) => {
  const batcher = new Batcher();
  batcher.unconfirmed({ items: 4000, bytes: 60_000 }, tookMs);
  expect(batcher.size({ maxBatchItems: 10_000, maxBodyBytes: 2 ** 24 } as RemoteStatus['limits']).items).toBe(items);
});
