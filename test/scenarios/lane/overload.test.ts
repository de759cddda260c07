// @module-tag slow
// Slow, overloaded and unavailable children (docs/EXEC.md, docs/HTTP.md "Overload"). The real engine, in virtual time.
import { describe, expect, test } from 'vitest';
import { DEFAULT_LIMITS, DEFAULT_TIMING } from '../../../src/core/timings/config.js';
import type { ChainStore, Item, SubmitOutcome } from '../../../src/core/ports/ports.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { execProducer } from '../../../src/core/child/exec.js';
import { ChainMaker, keyed, text } from '../../support/states/blocks.js';
import { ManualClock } from '../../support/memory/manual-clock.js';
import { TimedChild, type Behaviour } from '../../support/children/timed-child.js';
import { IDENTITY } from '../../support/memory/virtual-cluster.js';
import { VirtualFleet } from '../../support/memory/virtual-fleet.js';

const { ttlMs } = DEFAULT_TIMING;
const { maxBlockBytes } = DEFAULT_LIMITS;
const PRODUCERS = { apply: applyProducer, exec: execProducer };
const KINDS = ['apply', 'exec'] as const;
const itemsOf = (count: number): Item[] => Array<Item>(count).fill({ data: text('x') });
const nameOf = (one: SubmitOutcome): string => (one.outcome === 'refused' ? one.reason : one.outcome);

interface Setup extends Behaviour {
  kind: keyof typeof PRODUCERS;
  lanes?: string[];
  ids?: string;
  eager?: boolean;
  maxQueueMs?: number;
  syncMs?: number;
}

async function start({ kind, lanes = ['busy'], ids = 'a', eager = true, maxQueueMs, syncMs, ...behaviour }: Setup) {
  const fleet = new VirtualFleet(lanes);
  const { clock } = fleet;
  const children = new Map([...ids].map((id) => [id, new TimedChild(clock, { ...behaviour })]));
  for (const [id, { spawn }] of children) {
    const host = new ChildHost({ spawn, clock, id, manyLanes: true, maxBlockBytes });
    const producer = (lane: string, chain: ChainStore) =>
      PRODUCERS[kind]({ host, clock, chain, maxBlockBytes, identity: { ...IDENTITY, lane } });
    fleet.start(id, { producer, eager, maxQueueMs, syncMs });
  }
  await clock.advance(15_000);
  const startedAt = clock.now();
  const sequencerOf = (lane: string, id = fleet.leaderOf(lane) ?? 'a') =>
    fleet.processes.find((one) => one.id === id)!.lanes.get(lane)!;
  const eventsSince = (since = startedAt) => fleet.events.flatMap(({ at, event }) => (at >= since ? event : []));
  /** The times are Infinity until they are known. */
  const submit = (items: Item[], lane = 'busy') => {
    const sequencer = sequencerOf(lane);
    const request = { at: clock.now(), outcomes: [] as SubmitOutcome[], receiptMs: Infinity, appliedMs: Infinity };
    void sequencer.submit(items).then(async (outcomes) => {
      const last = outcomes.at(-1)!;
      Object.assign(request, { outcomes, receiptMs: clock.now() - request.at });
      if (last.outcome === 'committed' && (await sequencer.machine!.includes(last.receipt.height, 60_000)) === '')
        request.appliedMs = clock.now() - request.at;
    });
    return request;
  };
  const termEnds = () => eventsSince().flatMap((event) => (event.type === 'leadership-ended' ? event.code : []));
  return { fleet, clock, children, child: children.get('a')!, sequencerOf, submit, eventsSince, termEnds };
}

describe.each(KINDS)('%s', (kind) => {
  test.each([
    { items: 2500, itemMs: 5, eager: true, withinMs: 13_000 },
    { items: 2500, itemMs: 5, eager: false, measuredItems: 12, withinMs: 14_000 },
    { items: 200, itemMs: 100, eager: false, withinMs: 22_000 },
    { items: 200, itemMs: 100, eager: true, withinMs: 21_000 },
    { items: 10_000, itemMs: 0.001, eager: false, withinMs: 1200 },
    // Smaller blocks would not help these.
    { items: 2500, itemMs: 0, fixedMs: 400, eager: true, withinMs: 3500 },
    { items: 2500, itemMs: 0, fixedMs: 400, eager: true, lanes: ['busy', 'idle'], withinMs: 5000 },
    { items: 20_000, itemMs: 1, fixedMs: 50, eager: true, withinMs: 21_500 },
  ])('a burst %j → applied in one term', async ({ items, withinMs, measuredItems = 1, ...setup }) => {
    const { clock, submit, termEnds } = await start({ kind, ...setup });
    submit(itemsOf(measuredItems));
    await clock.advance(1500);
    const burst = submit(itemsOf(items));
    await clock.advance(30_000);
    expect(termEnds()).toEqual([]);
    expect(burst.appliedMs).toBeLessThan(withinMs);
  });

  test.each([
    { times: 2, busy: 1, ids: 'a' },
    { times: 10, busy: 1, ids: 'a' },
    { times: 10, busy: 1, ids: 'ab' },
    { times: 10, busy: 4, ids: 'ab' },
    // The leaders have unequal shares of these lanes, and must still divide the child's time equally among them.
    { times: 2, busy: 8, ids: 'ab', receiptsMs: 3500 },
    // One round of turns takes a second, and so does each request at its lane's share of the child.
    { times: 10, busy: 20, ids: 'a', receiptsMs: 6000 },
  ])(
    'overload %j → the child is used, receipts are timely, and a quiet lane is served',
    async ({ times, busy, ids, receiptsMs = 4000 }) => {
      const lanes = Array.from({ length: busy }, (_, at) => `busy-${at}`);
      const site = await start({ kind, ids, itemMs: 5, lanes: [...lanes, 'quiet'], maxQueueMs: 2000 });
      const { clock, submit } = site;
      const requests = [];
      const quiet = [];
      for (let tick = 0; tick < 200; tick++) {
        for (const lane of lanes) requests.push(submit(itemsOf((20 * times) / busy), lane));
        if (tick % 3 === 0) quiet.push(submit(itemsOf(1), 'quiet'));
        await clock.advance(100);
      }
      const served = requests.filter(({ appliedMs }) => appliedMs < Infinity).flatMap(({ outcomes }) => outcomes);
      await clock.advance(5000);
      const after = submit(itemsOf(1), lanes[0]);
      await clock.advance(100);
      expect(site.termEnds()).toEqual([]);
      expect(new Set(requests.flatMap(({ outcomes }) => outcomes.map(nameOf)))).toEqual(new Set(['committed', 'busy']));
      expect(served.length).toBeGreaterThan(0.85 * 4000);
      expect(Math.max(...requests.map(({ receiptMs }) => receiptMs))).toBeLessThan(receiptsMs);
      expect(Math.max(...quiet.map(({ appliedMs }) => appliedMs))).toBeLessThan(1000);
      expect(after.appliedMs).toBeLessThan(50);
    },
  );

  test('a child with a thread for each lane → the lanes do not take turns', async () => {
    const lanes = [...'abcdef'];
    const { clock, submit } = await start({ kind, lanes, itemMs: 5, isParallel: true });
    const bursts = lanes.map((lane) => submit(itemsOf(1000), lane));
    await clock.advance(30_000);
    expect(Math.max(...bursts.map(({ appliedMs }) => appliedMs))).toBeLessThan(6500);
  });

  test('the child hangs while lanes wait for their turns → every lane loses its leader', async () => {
    const lanes = [...'abcde'];
    const { clock, submit, child, fleet } = await start({ kind, lanes, itemMs: 5 });
    for (const lane of lanes) submit(itemsOf(2000), lane);
    await clock.advance(2000);
    child.behaviour.itemMs = Infinity;
    await clock.advance(14_000);
    const ended = fleet.events.filter(({ event }) => event.type === 'leadership-ended');
    expect(new Set(ended.map(({ lane }) => lane))).toEqual(new Set(lanes));
  });

  test('unavailable without a request → the lane is handed over, and the child runs on', async () => {
    const { clock, fleet, children, sequencerOf, termEnds } = await start({ kind, ids: 'ab', itemMs: 0 });
    const first = fleet.leaderOf('busy')!;
    const child = children.get(first)!;
    child.say({ type: 'unavailable', reason: 'the signer is down' });
    await clock.advance(ttlMs / 3);
    expect(fleet.leaderOf('busy')).toBe(first === 'a' ? 'b' : 'a');
    await clock.advance(20_000);
    expect(termEnds()).toEqual(['PRODUCER_UNAVAILABLE']);
    const why = expect.stringContaining('the signer is down');
    expect(sequencerOf('busy', first).status()).toMatchObject({ ready: false, why });
    child.say({ type: 'available', lane: 'busy' });
    await clock.advance(100);
    expect([sequencerOf('busy', first).status().ready, child.starts]).toEqual([true, 1]);
  });
});

describe.each(KINDS)('%s without --eager', (kind) => {
  const heightsOf = ({ outcomes }: { outcomes: SubmitOutcome[] }) => [
    ...new Set(outcomes.map((one) => (one.outcome === 'committed' ? one.receipt.height : NaN))),
  ];

  test.each([
    { before: [], items: 300 },
    { before: [], items: 10_000 },
    { before: [1, 1, 1], items: 3000, fixedMs: 20 },
    { before: [1, 4], items: 3000, fixedMs: 300 },
    { before: [], items: 3000, itemMs: 0.2 },
    { before: [1], items: 300, fixedMs: 2, lanes: [...'abcdefgh'] },
    { before: ['hiccup', 1], items: 3000, fixedMs: 2 },
  ])('a fast child %j → one block for each block time', async ({ before, items, lanes = ['busy'], ...setup }) => {
    const { clock, submit } = await start({ kind, lanes, eager: false, itemMs: 0.001, slowMs: 400, ...setup });
    for (const count of before) {
      submit(typeof count === 'number' ? itemsOf(count) : keyed('slow'), lanes[0]);
      await clock.advance(2000);
    }
    const requests = lanes.map((): ReturnType<typeof submit>[] => []);
    for (let second = 0; second < 5; second++) {
      lanes.forEach((lane, at) => requests[at]!.push(submit(itemsOf(items), lane)));
      await clock.advance(1020);
    }
    await clock.advance(2000);
    for (const heights of requests.map((ofLane) => ofLane.flatMap(heightsOf)))
      expect(heights.map((height) => height - heights[0]!)).toEqual([0, 1, 2, 3, 4]);
  });

  test.each([
    { ids: 'a', cheapItems: 0 },
    { ids: 'ab', cheapItems: 0 },
    { ids: 'a', cheapItems: 7000 },
    { ids: 'ab', cheapItems: 0, lanes: ['busy', 'idle'] },
  ])('an unforeseen slow burst %j → applied, and the next one costs no term', async ({ cheapItems, ...setup }) => {
    const site = await start({ kind, eager: false, itemMs: 0, ...setup });
    const { clock, submit, termEnds } = site;
    const sendBurst = async (count: number, itemMs: number) => {
      for (const child of site.children.values()) child.behaviour.itemMs = itemMs;
      const items = keyed(...Array.from({ length: count }, (_, at) => `${clock.now()}-${at}`));
      let request = submit(items);
      for (let second = 0; second < 30; second++) {
        await clock.advance(1000);
        if (request.outcomes.map(nameOf).includes('not-leader')) request = submit(items);
      }
      const heights = heightsOf(request);
      expect(new Set(request.outcomes.map(nameOf))).toEqual(new Set(['committed']));
      expect(await site.sequencerOf('busy').machine!.includes(heights.at(-1)!, 0)).toBe('');
      return heights;
    };
    if (cheapItems > 0) await sendBurst(cheapItems, 0);
    await sendBurst(2500, 5);
    const lostTerms = termEnds().length;
    const replicas = setup.ids.length * (setup.lanes?.length ?? 1);
    expect(termEnds().filter((code) => code !== 'REQUESTED').length).toBeLessThanOrEqual(replicas);
    await sendBurst(300, 0);
    await sendBurst(2500, 5);
    expect(termEnds()).toHaveLength(lostTerms);
    await sendBurst(300, 0);
    await clock.advance(600_000);
    expect(await sendBurst(3000, 0)).toHaveLength(1);
  });

  test('overload of a child that was measured in another lane → no term ends, and that lane is served', async () => {
    const lanes = [...'abcd'];
    const site = await start({ kind, eager: false, itemMs: 5, lanes: [...lanes, 'quiet'], maxQueueMs: 2000 });
    const quiet = [site.submit(itemsOf(12), 'quiet')];
    await site.clock.advance(2000);
    const requests = [];
    for (let second = 0; second < 20; second++) {
      requests.push(...lanes.map((lane) => site.submit(itemsOf(500), lane)));
      quiet.push(site.submit(itemsOf(1), 'quiet'));
      await site.clock.advance(1000);
    }
    await site.clock.advance(15_000);
    expect(site.termEnds()).toEqual([]);
    expect(new Set(requests.flatMap(({ outcomes }) => outcomes.map(nameOf)))).toEqual(new Set(['committed', 'busy']));
    expect(Math.max(...quiet.map(({ appliedMs }) => appliedMs))).toBeLessThan(4000);
  });
});

test.each([
  { kind: 'apply', pauseMs: 0, items: 3000, itemMs: 5, eager: true },
  { kind: 'apply', pauseMs: 500, items: 700, itemMs: 30, eager: true },
  { kind: 'exec', pauseMs: 500, items: 2000, itemMs: 5, eager: true },
] as const)('cheap items turn expensive %j → applied in one term', async ({ pauseMs, items, itemMs, ...setup }) => {
  const { clock, child, submit, termEnds } = await start({ ...setup, itemMs: 0.001 });
  const cheap = submit(itemsOf(7000));
  while (cheap.appliedMs === Infinity) await clock.advance(10);
  await clock.advance(pauseMs);
  child.behaviour.itemMs = itemMs;
  const burst = submit(itemsOf(items));
  await clock.advance(30_000);
  expect(termEnds()).toEqual([]);
  expect(burst.appliedMs).toBeLessThan(items * itemMs + 1500);
});

test.each([
  { ids: 'a', terms: 2 },
  { ids: 'ab', terms: 3 },
])('a producer needs five leases for one item %j → set aside', async ({ ids, terms }) => {
  const { clock, submit, termEnds, sequencerOf } = await start({ kind: 'exec', ids, itemMs: 0, slowMs: 5 * ttlMs });
  let request = submit(keyed('slow'));
  for (let tick = 0; tick < 300; tick++) {
    await clock.advance(100);
    if (request.outcomes.map(nameOf).includes('not-leader')) request = submit(keyed('slow'));
  }
  const failures = termEnds().filter((code) => code !== 'REQUESTED');
  expect([request.outcomes.map(nameOf), failures.length]).toEqual([['set-aside'], terms]);
  expect(sequencerOf('busy', 'a').machine!.replica!.report().failure?.why).toContain('it was making block');
});

test.each([
  { itemMs: 0, readEveryMs: 64, syncMs: 100 },
  { itemMs: 25, syncMs: 150 },
])('slow sequencers %j → lanes do not queue for an idle child', async (setup) => {
  const lanes = Array.from({ length: 20 }, (_, at) => `lane-${at}`);
  const { clock, submit } = await start({ kind: 'apply', ids: 'ab', lanes, ...setup });
  const requests = [];
  for (let tick = 0; tick < 300; tick++) {
    requests.push(submit(itemsOf(1), lanes[tick % lanes.length]));
    await clock.advance(35);
  }
  await clock.advance(5000);
  expect(Math.max(...requests.map(({ appliedMs }) => appliedMs))).toBeLessThan(300);
});

test('a block hangs both children at every attempt → another lane waits only for its stepdown', async () => {
  const site = await start({ kind: 'apply', ids: 'ab', lanes: ['busy', 'quiet'], itemMs: 0, slowMs: Infinity });
  site.submit(keyed('slow'));
  const requests = [];
  for (let second = 0; second < 400; second++) {
    requests.push(site.submit(itemsOf(1), 'quiet'));
    await site.clock.advance(1000);
  }
  const outages = requests.map(({ appliedMs }) => (appliedMs < 1000 ? ' ' : 'x')).join('');
  expect([...site.children.values()].map(({ starts }) => starts)).toEqual([4, 4]);
  expect(Math.max(...outages.split(' ').map(({ length }) => length))).toBeLessThanOrEqual(12);
});

describe('--max-queue-time', () => {
  test('beyond it → new items are refused, known keys are not, and no batch may follow', async () => {
    const { clock, submit, sequencerOf } = await start({ kind: 'apply', itemMs: 5, maxQueueMs: 2000 });
    submit([...keyed('committed'), ...itemsOf(2000), ...keyed('queued')]);
    await clock.advance(1000);
    const first = sequencerOf('busy').submitInOrder(keyed('new', 'committed', 'queued', 'newer'), { batch: '1' });
    await clock.advance(10_000);
    const second = await sequencerOf('busy').submitInOrder(keyed('newest'), { batch: '2', after: '1' });
    expect([...(await first), ...second].map(nameOf)).toEqual(['busy', 'committed', 'committed', 'busy', 'not-leader']);
    expect((await first)[0]).toMatchObject({ retryAfterMs: expect.toSatisfy((ms) => ms >= 7000 && ms <= 8000) });
  });

  test.each([
    ['25 s of work, by default', { itemMs: 5 }, 5600, 'committed'],
    ['35 s of work, by default', { itemMs: 5 }, 7600, 'busy'],
    ['a slow signer but cheap items', { itemMs: 0, fixedMs: 900, maxQueueMs: 2000 }, 5000, 'committed'],
    ['seven full blocks', { itemMs: 0, maxTaken: 10, eager: false, maxQueueMs: 2000 }, 100, 'busy'],
    ['only the block time', { itemMs: 0, maxTaken: 10, eager: false, maxQueueMs: 1 }, 45, 'committed'],
  ])('ahead of a request: %s', async (_, setup, items, expected) => {
    const { clock, submit } = await start({ kind: 'exec', ...setup });
    submit(itemsOf(items));
    await clock.advance(4100);
    const request = submit(itemsOf(1));
    await clock.advance(30_000);
    expect(request.outcomes.map(nameOf)).toEqual([expected]);
  });
});

describe('a failing signer', () => {
  test.each(['failed', 'unavailable'] as const)(
    'both children reply %s for a minute → the waiting items are committed within two leases of its return',
    async (outage) => {
      const { clock, children, submit } = await start({ kind: 'exec', ids: 'ab', itemMs: 0, eager: false });
      const retryFor = async (ms: number) => {
        const requests = [];
        for (let left = ms; left > 0; left -= 100) {
          requests.push(submit(keyed(...'abcdefghij')));
          await clock.advance(100);
        }
        return requests.map(({ outcomes }) => [...new Set(outcomes.map(nameOf))].join());
      };
      for (const child of children.values()) child.behaviour.outage = outage;
      expect(await retryFor(60_000)).not.toContainEqual(expect.stringMatching(/set-aside|committed/));
      for (const child of children.values()) {
        child.behaviour.outage = undefined;
        if (outage === 'unavailable') child.say({ type: 'available' });
      }
      expect(await retryFor(2 * ttlMs)).toContain('committed');
      if (outage === 'unavailable') expect([...children.values()].map(({ starts }) => starts)).toEqual([1, 1]);
    },
  );

  test('one poison item among 500, without --eager → the trials neither throttle the lane nor refuse others', async () => {
    const site = await start({ kind: 'exec', itemMs: 0, fixedMs: 10, poison: 'p', eager: false, maxQueueMs: 2000 });
    const items = keyed(...Array.from({ length: 500 }, (_, at) => (at === 200 ? 'p' : `k${at}`)));
    const others = [];
    let request = site.submit(items);
    for (let tick = 0; tick < 60; tick++) {
      await site.clock.advance(250);
      if (request.outcomes.map(nameOf).includes('not-leader')) request = site.submit(items);
      others.push(site.submit(keyed(`other${tick}`)));
    }
    expect(request.outcomes.map(nameOf)).toEqual(items.map(({ key }) => (key === 'p' ? 'set-aside' : 'committed')));
    expect(others.flatMap(({ outcomes }) => outcomes.map(nameOf))).not.toContain('busy');
    const later = request.outcomes.slice(201).map((one) => one.outcome === 'committed' && one.receipt.height);
    expect(new Set(later).size).toBeLessThan(10);
  });

  test('a request that stops at a set-aside item → its retry keeps the order', async () => {
    const { clock, child, sequencerOf } = await start({ kind: 'exec', itemMs: 0, poison: 'p' });
    const send = async () => {
      const outcomes = sequencerOf('busy').submitInOrder(keyed('a', 'p', 'b'), { stopsAtSetAside: true });
      await clock.advance(2000);
      return outcomes;
    };
    for (let attempt = 0; attempt < 5; attempt++) await send();
    expect((await send()).map(nameOf)).toEqual(['committed', 'set-aside', 'not-leader']);
    const warnings = () => sequencerOf('busy').machine!.replica!.report().warnings ?? [];
    expect(warnings()).toEqual([expect.stringContaining('ITEM_SET_ASIDE')]);
    child.behaviour.poison = undefined;
    await clock.advance(30_000);
    expect(warnings()).toEqual([]);
    const [a, p, b] = (await send()).map((one) => (one.outcome === 'committed' ? one.receipt.height : NaN));
    expect([a! < p!, p! < b!]).toEqual([true, true]);
  });

  test('five items are set aside → one failed trial in 30 s, and all are committed once the child is cured', async () => {
    const { clock, child, submit, termEnds } = await start({ kind: 'exec', itemMs: 0, poison: 'p' });
    const retryFor = async (seconds: number) => {
      let last;
      for (let second = 0; second < seconds; second++) {
        last = submit(keyed('p1', 'p2', 'p3', 'p4', 'p5'));
        await clock.advance(1000);
      }
      return last!.outcomes.map(nameOf);
    };
    expect(await retryFor(25)).toEqual(Array(5).fill('set-aside'));
    const before = termEnds().length;
    await retryFor(120);
    expect(termEnds().length - before).toBe(4);
    child.behaviour.poison = undefined;
    expect(await retryFor(125)).toEqual(Array(5).fill('committed'));
  });
});

test.each([
  { items: 2500, itemMs: 5, timeouts: [], isApplied: true },
  { items: 2500, itemMs: 20, timeouts: [35], isApplied: true },
  { items: 1, itemMs: 25_000, timeouts: [10, 20], isApplied: true },
  { items: 1, itemMs: 100_000, maxAckMs: 120_000, timeouts: [10, 20, 40, 80], isApplied: true },
  { items: 1, itemMs: Infinity, timeouts: [10, 20, 40, 80, 80], isApplied: false },
  { items: 2500, itemMs: 20, maxAckMs: 15_000, timeouts: [15, 15, 15, 15, 15], isApplied: false },
])('two slow blocks in the store: %j', async ({ items, itemMs, maxAckMs, timeouts, isApplied }) => {
  const clock = new ManualClock();
  const maker = new ChainMaker();
  const blocks = [maker.block(itemsOf(items)), maker.block(itemsOf(items))];
  const chain = { head: () => ({ height: 2 }), get: (height: number) => blocks[height - 1] };
  const { spawn } = new TimedChild(clock, { itemMs });
  const host = new ChildHost({ spawn, clock, id: 'a', manyLanes: false, maxBlockBytes });
  const producer = applyProducer({ host, clock, chain, maxBlockBytes, maxAckMs, identity: IDENTITY });
  const seen: number[] = [];
  producer.onFailure((why) => seen.push(Number(/block 1 within (\d+) ms/.exec(why)?.[1]) / 1000));
  await clock.advance(400_000);
  expect([seen.slice(0, 5), producer.ready().ready]).toEqual([timeouts, isApplied]);
});
