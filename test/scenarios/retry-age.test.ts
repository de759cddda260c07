// A retry whose key may have been forgotten adds nothing (docs/PROTOCOL.md section 6), whoever leads by then.
import { expect, test } from 'vitest';
import type { SubmitOutcome } from '../../src/core/base/ports.js';
import { checkRetryAge } from '../../src/core/lane/lead/retry-age.js';
import { keyed } from '../support/blocks.js';
import { MemoryStore } from '../support/memory-store.js';
import { CLUSTER, VirtualCluster } from '../support/virtual-cluster.js';

const DAY_MS = 86_400_000;

/** Two sequencers that remember two keys. The standby's wall clock is a day ahead. */
async function startLane() {
  const cluster = new VirtualCluster();
  const store = () => new MemoryStore({ cluster: CLUSTER, lane: '', clock: cluster.clock, keepItems: 2 });
  const a = cluster.start('a', store());
  await cluster.until(() => cluster.leader() === a, 5000);
  const b = cluster.start('b', store(), { wallAheadMs: () => DAY_MS });
  const submit = async (keys: string, retryAgeMs?: number): Promise<string> => {
    let outcomes: SubmitOutcome[] | undefined;
    const { sequencer } = cluster.leader()!;
    void sequencer.submitInOrder(keyed(...keys.split(' ')), { retryAgeMs }).then((all) => (outcomes = all));
    await cluster.until(() => outcomes !== undefined, 5000);
    return outcomes!.map(describeOutcome).join(' ');
  };
  return { cluster, a, b, submit };
}

function describeOutcome(one: SubmitOutcome): string {
  if (one.outcome === 'committed') return one.duplicate ? 'known' : 'added';
  return one.outcome === 'unknown' && one.dedupWindowMs !== undefined ? 'too-old' : one.outcome;
}

test.each(['nothing', 'a failover', 'a leap of the clocks'])(
  'retry age: eviction, then %s → the item is not added twice',
  async (event) => {
    const { cluster, a, b, submit } = await startLane();
    const sentAt = cluster.clock.now();
    await submit('payment');
    await submit('x y');
    if (event === 'a failover') {
      void a.sequencer.stop('STOPPED', 'the test says so');
      await cluster.until(() => cluster.leader() === b, 5000);
    }
    if (event === 'a leap of the clocks') cluster.nodeAheadMs.push(DAY_MS, DAY_MS, DAY_MS);
    await cluster.clock.advance(10_000);
    expect(await submit('payment y', cluster.clock.now() - sentAt)).toBe('too-old known');
    expect(await submit('recent', 5000)).toBe('added');
    expect(await submit('payment'), 'without an age').toBe('added');
  },
);

test('retry age: only keyless blocks have left the window → a retry of any age is added', async () => {
  const { cluster, a, submit } = await startLane();
  await cluster.clock.advance(3000);
  expect(a.store.keysFrom()).toBeGreaterThan(10);
  expect(await submit('payment', 7 * DAY_MS)).toBe('added');
});

test.each([
  [0, 0, false],
  [100, 200, false],
  [100, 201, true],
  [60_000, 62_000, false],
  [60_000, 62_001, true],
])('retry age: %i ms in a window of %i ms → certainly new: %s', (ageMs, lengthMs, isNew) => {
  expect(checkRetryAge(ageMs, { height: 1, timestamp: 0, cause: 'count', lengthMs }) === undefined).toBe(isNew);
});
