// A retry whose key may have been forgotten adds nothing (docs/PROTOCOL.md section 6), whoever leads by then.
import { expect, test } from 'vitest';
import type { SubmitOutcome } from '../../../src/core/ports/ports.js';
import { advice, seq } from '../../../src/core/errors/steps.js';
import { inspectCluster } from '../../../src/core/inspect/view/inspect.js';
import { stepsForAllLanes } from '../../../src/core/inspect/view/planner/lane-steps.js';
import { AgreedWindow } from '../../../src/core/lane/agreed-window.js';
import { parseConfiguration } from '../../../src/core/protocol/configuration.js';
import { checkRetryAge } from '../../../src/core/lane/lead/retry-age.js';
import { keyed } from '../../support/states/blocks.js';
import { MemoryStore } from '../../support/memory/memory-store.js';
import { CLUSTER, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const DAY_MS = 86_400_000;

/** Two sequencers that remember two keys. The standby's wall clock is a day ahead. */
async function startLane(keepMs = DAY_MS) {
  const cluster = new VirtualCluster();
  const store = () => new MemoryStore({ cluster: CLUSTER, lane: '', clock: cluster.clock, keepItems: 2, keepMs });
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
  const inspect = () => inspectCluster({ nodes: b.nodes, limitMs: 50, clock: cluster.clock });
  return { cluster, a, b, submit, inspect };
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

test('status: the count cuts the window short → a notice with its cure, until the window has five minutes', async () => {
  const { cluster, submit, inspect } = await startLane();
  await submit('payment');
  await cluster.clock.advance(2000);
  expect((await inspect()).dedupWindow).toEqual({ lengthMs: null, limitedByCount: false });
  await submit('x y');
  await cluster.clock.advance(8500);
  // The agreed limit is a million keys, so only a --keep size can explain a window of 11 s.
  expect(await inspect()).toMatchObject({
    dedupWindow: { lengthMs: expect.closeTo(10_600, -2), limitedByCount: true },
    notices: [
      {
        code: 'DEDUP_WINDOW_SHORT',
        next: [advice('restart a with a larger --keep'), { fallback: true }],
      },
    ],
  });
  cluster.nodeAheadMs.push(300_000, 300_000, 300_000);
  await cluster.clock.advance(3000);
  const { dedupWindow, notices = [] } = await inspect();
  expect([dedupWindow?.limitedByCount, notices.map(({ code }) => code)]).toEqual([true, []]);
});

test('status: a window that its own duration keeps short → no notice', async () => {
  const { cluster, submit, inspect } = await startLane(1000);
  await submit('payment');
  await cluster.clock.advance(4000);
  const { dedupWindow, notices = [] } = await inspect();
  expect([dedupWindow, notices]).toEqual([{ lengthMs: expect.closeTo(4000, -2), limitedByCount: false }, []]);
});

test('heartbeat: the limit is raised → it is not blamed until the next eviction', async () => {
  const { a, submit } = await startLane();
  const window = new AgreedWindow(a.store);
  const isBlamedUnder = (limit: number): boolean => {
    window.agreed(parseConfiguration(`1.${limit} dedup-ms=1 dedup-items=${limit} max-block=1024 | r1=n0@redis://r1`));
    return window.facts().evictedByCount === true;
  };
  await submit('payment');
  await submit('x y');
  expect([isBlamedUnder(1), isBlamedUnder(2)]).toEqual([true, false]);
  await submit('v w');
  expect(isBlamedUnder(2)).toBe(true);
});

test.each([
  ['the same limit', 2, true],
  ['a higher limit', 3, false],
  ['the advised limit', 1_000_000, false],
])('heartbeat: a restart under %s (%i) → the limit is blamed: %s', async (_, limit, isBlamed) => {
  const { a, submit } = await startLane();
  await submit('payment');
  await submit('x y');
  const window = new AgreedWindow(a.store);
  window.agreed(parseConfiguration(`1.1 dedup-ms=9999 dedup-items=${limit} max-block=1024 | r1=n0@redis://r1`));
  expect(window.facts().evictedByCount === true).toBe(isBlamed);
});

test('status: several lanes have short windows → one step, for those whose limit is the cause', () => {
  const raise = seq('cluster set', { 'dedup-items': 1_000_000 });
  const lanes = [raise, raise, advice('upgrade a')].map((step, at) => ({ lane: `l${at}`, next: [step] }));
  expect(stepsForAllLanes(lanes[0]!, lanes)).toEqual([seq('cluster set', { ...raise.flags, lanes: 'l0,l1' })]);
});
