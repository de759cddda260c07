// @module-tag slow
// The child of `seq run --apply` as a real process: what it is told, and what becomes of its results and answers.
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { applyProducer } from '../../../../src/core/child/apply.js';
import { childSpawner } from '../../../../src/adapters/child/child-process.js';
import { ChildHost } from '../../../../src/core/child/child-host.js';
import type { MachineOptions } from '../../../../src/core/child/child-machine.js';
import type { Producer } from '../../../../src/core/ports/ports.js';
import type { ResultCode } from '../../../../src/core/ports/state-machine.js';
import { makeBlock } from '../../../../src/core/format/chain/block.js';
import { encodeExec, encodeItems } from '../../../../src/core/format/chain/items.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { MemoryStore } from '../../../support/memory/memory-store.js';
import { eventually } from '../../../support/patience.js';

const CHILD = fileURLToPath(new URL('../../../support/children/apply-child.mjs', import.meta.url));
const LIMIT_MS = 120_000;
const producers: Producer[] = [];
afterEach(() => Promise.all(producers.splice(0).map((producer) => producer.close())));

function hostOf(plan: object = {}, manyLanes = false): ChildHost {
  const child = { command: process.execPath, args: [CHILD, JSON.stringify(plan)], killAfterMs: 100, log: () => {} };
  return new ChildHost({
    spawn: childSpawner({ ...child, clock: systemClock }),
    id: 'seq-a',
    manyLanes,
    applies: true,
    clock: systemClock,
    maxBlockBytes: 4096,
  });
}

/** `before`: the data of the blocks that the store has when the child starts. */
async function start(host = hostOf(), options: Partial<MachineOptions> = {}, before: Uint8Array[] = []) {
  const store = new MemoryStore({ cluster: 'c1', lane: '', clock: systemClock });
  const append = async (data: Uint8Array) => {
    const { height, hash } = store.head();
    const block = { ...makeBlock({ height: height + 1, parent: hash, timestamp: 1000 + height, data }), epoch: 1 };
    await store.append(block);
    return block;
  };
  for (const data of before) await append(data);
  const failures: string[] = [];
  const warnings: string[] = [];
  const producer = applyProducer({
    host,
    identity: { cluster: 'c1.1', lane: '' },
    clock: systemClock,
    chain: store,
    maxBlockBytes: 4096,
    restartMs: 1,
    warn: (text: string) => warnings.push(text),
    ...options,
  });
  producers.push(producer);
  producer.onFailure((why) => failures.push(why));
  const { machine } = producer;
  return {
    machine,
    failures,
    warnings,
    ready: () => eventually(() => expect(machine.ready()).toEqual({ ready: true })),
    ask: (query: unknown) => machine.query(JSON.stringify(query), store.head().height, LIMIT_MS),
    resultAt: async (height: number) => (await machine.results([{ height, index: 0 }], LIMIT_MS))[0],
    /** Does not wait for the child. */
    append: async (item: string) => void producer.committed(await append(batch(item))),
    async commit(...items: string[]) {
      const block = await append(batch(...items));
      await producer.committed(block);
      const places = items.map((_, index) => ({ height: block.height, index }));
      return { block, results: await machine.results(places, LIMIT_MS) };
    },
  };
}

const batch = (...items: string[]) => encodeItems(items.map((item) => ({ key: item, data: Buffer.from(item) })));
const answerOf = (outcome: object): unknown => JSON.parse((outcome as { json: string }).json);
const unknown = (code: ResultCode, why: RegExp) => ({ code, unknown: expect.stringMatching(why) as string });

test('apply: a long chain of mostly empty blocks → only items reach the child; the state is at the head', async () => {
  const lane = await start(hostOf(), {}, [batch('a'), ...Array.from({ length: 2500 }, () => batch())]);
  await lane.ready();
  const { block, results } = await lane.commit('b', 'c');
  await lane.commit();
  expect(results).toEqual([{ json: '{"count":2,"item":"b"}' }, { json: '{"count":3,"item":"c"}' }]);
  expect(await lane.resultAt(1)).toEqual({ json: '{"count":1,"item":"a"}' });
  const outcome = await lane.ask('heard');
  expect(outcome).toMatchObject({ outcome: 'answered', height: 2503 });
  const { height, hash, parent, timestamp } = block;
  const items = ['b', 'c'].map((key) => ({ key, data: btoa(key) }));
  expect(answerOf(outcome)).toEqual([
    expect.objectContaining({ height: 1 }),
    { type: 'committed', lane: '', height, hash, parent, timestamp, items },
  ]);
});

test('apply: the feature empty-blocks → it gets them; without the feature query → it is not asked', async () => {
  const timers = await start(hostOf({ features: ['query', 'empty-blocks'] }), {}, [batch()]);
  const mute = await start(hostOf({ features: [] }));
  await Promise.all([timers.ready(), mute.ready()]);
  expect(answerOf(await timers.ask('heard'))).toEqual([expect.objectContaining({ height: 1, items: [] })]);
  expect(await mute.ask('count')).toMatchObject({ outcome: 'unsupported' });
});

test('apply: results that cannot be used → unknown with the reason, and the child goes on', async () => {
  const lane = await start();
  await lane.ready();
  const cases: [items: string[], results: object[]][] = [
    [
      ['large', 'a'],
      [unknown('RESULT_TOO_LARGE', /70002 bytes, and the limit is 65536/), { json: '{"count":2,"item":"a"}' }],
    ],
    [
      ['few', 'b'],
      [
        unknown('RESULT_MALFORMED', /1 results for the 2 items of block 2/),
        unknown('RESULT_MALFORMED', /1 results for the 2 items/),
      ],
    ],
    [['text'], [unknown('RESULT_MALFORMED', /no list/)]],
    [['none'], [unknown('RESULT_NOT_GIVEN', /gave no results/)]],
    [['huge'], [unknown('RESULT_TOO_LARGE', /more than 16 MiB of results \(the limit\)/)]],
    [['2^63-1'], [{ json: '{"count":8,"item":9223372036854775807}' }]],
  ];
  for (const [items, results] of cases) expect((await lane.commit(...items)).results).toEqual(results);
  expect(await lane.ask('larger')).toMatchObject({ outcome: 'too-large' });
  expect(await lane.ask('huge')).toMatchObject({ outcome: 'too-large' });
  expect(answerOf(await lane.ask('count'))).toMatchObject({ count: 8 });
  expect([lane.failures, lane.warnings.length]).toEqual([[], 3]);
});

test('apply: a result is NaN, as Python writes it → unknown, and the lane goes on', async () => {
  const lane = await start();
  await lane.ready();
  expect((await lane.commit('NaN')).results).toEqual([unknown('RESULT_MALFORMED', /not JSON/)]);
  expect([(await lane.commit('a')).results, lane.failures]).toEqual([[{ json: '{"count":2,"item":"a"}' }], []]);
});

test('apply: the state is in doubt → it gives no result, and has them again afterwards', async () => {
  const lane = await start();
  const { results } = await lane.commit('a');
  lane.machine.replica.doubt('no majority');
  expect([await lane.resultAt(1), await lane.machine.includes(1, 0)]).toEqual([
    unknown('RESULT_IN_DOUBT', /no majority/),
    'no majority',
  ]);
  lane.machine.replica.doubt('');
  expect(await lane.resultAt(1)).toEqual(results[0]);
});

test('apply: the child is killed and gives another result the second time → the first one stays', async () => {
  const lane = await start();
  await lane.ready();
  const { results } = await lane.commit('pid');
  process.kill(answerOf(results[0]!) as number, 'SIGKILL');
  await eventually(() => expect(lane.failures).toHaveLength(1));
  // This one waits for the next child.
  expect((await lane.commit('a')).results).toEqual([{ json: '{"count":2,"item":"a"}' }]);
  expect(await lane.resultAt(1)).toEqual(results[0]);
});

test('apply: the child begins with a later state → earlier results are unknown', async () => {
  const lane = await start(hostOf({ opened: 1 }), {}, [batch('a')]);
  expect(await lane.resultAt(1)).toEqual(
    unknown('RESULT_NOT_KEPT', /started from a state that already included block 1/),
  );
});

test.each([
  ['crash', /exit code 3/],
  ['hang', /did not answer a query within/],
])('query: %s → it alone fails for good, and after the second time it reaches no child', async (query, why) => {
  const lane = await start(hostOf(), query === 'hang' ? { answerMs: 1000 } : {});
  await lane.commit('a');
  for (const failures of [1, 2]) {
    await lane.ready();
    const [bad, innocent] = await Promise.all([lane.ask(query), lane.ask('count')]);
    expect(bad).toEqual({ outcome: 'failed', why: expect.stringMatching(why) as string });
    expect([innocent.outcome, lane.failures.length]).toEqual(['down', failures]);
  }
  await lane.ready();
  expect(await lane.ask(query)).toMatchObject({ outcome: 'failed', why: expect.stringContaining('twice') as string });
  expect([answerOf(await lane.ask('count')), lane.failures.length]).toMatchObject([{ count: 1 }, 2]);
});

test('query: six different ones crash the child → no cool-down', async () => {
  const lane = await start(hostOf(), { coolDownMs: 2 * LIMIT_MS });
  for (let at = 1; at <= 6; at++) {
    await lane.ready();
    expect(await lane.ask(`crash ${at}`)).toMatchObject({ outcome: 'failed' });
  }
  await lane.ready();
});

test('snapshot: six fail, with sound blocks between them → no cool-down', async () => {
  const lane = await start(hostOf({ features: ['snapshot'] }), { coolDownMs: 2 * LIMIT_MS, snapshotMs: 1 });
  for (let at = 1; at <= 6; at++) {
    await lane.ready();
    await lane.commit(`item ${at}`);
    await expect(lane.machine.replica.snapshot('never-written')).rejects.toMatchObject({
      code: 'SNAPSHOT_FAILED',
      changed: 'some',
      why: expect.stringContaining('did not finish the snapshot'),
    });
  }
  await lane.ready();
});

test("query: it hangs the child of two lanes → one new child, and the other lane's query may be repeated", async () => {
  const host = hostOf({}, true);
  const laneOf = (lane: string) => start(host, { identity: { cluster: 'c1.1', lane }, answerMs: 1100 });
  const a = await laneOf('a');
  const b = await laneOf('b');
  await Promise.all([a.ready(), b.ready()]);
  const outcomes = await Promise.all([a.ask('hang'), b.ask('count')]);
  expect(outcomes.map(({ outcome }) => outcome)).toEqual(['failed', 'down']);
  expect(b.failures).toEqual([expect.stringContaining('serving another lane, a')]);
  await b.ready();
});

test('query: it waits behind a snapshot for longer than its timeout → busy, and the child goes on', async () => {
  const lane = await start(hostOf({ features: ['query', 'snapshot'] }), { answerMs: 100 });
  await lane.commit('a');
  lane.machine.replica.snapshot('never-written').catch(() => {});
  expect([(await lane.machine.query('"hang"', 0, 400)).outcome, lane.failures]).toEqual(['busy', []]);
});

async function lanesOfOneChild(count: number, options: Partial<MachineOptions> = {}) {
  const host = hostOf({}, true);
  const laneOf = (_: unknown, at: number) => start(host, { identity: { cluster: 'c1.1', lane: `l${at}` }, ...options });
  const lanes = await Promise.all(Array.from({ length: count }, laneOf));
  await Promise.all(lanes.map((lane) => lane.ready()));
  return lanes;
}

test.each([
  ['work 1500', 'answered'],
  ['crash', 'down'],
])("query: it waits behind another lane's item %s → it is not blamed", async (item, outcome) => {
  const [a, b] = await lanesOfOneChild(2, { answerMs: 1000 });
  await a!.append(item);
  expect(await b!.ask('count')).toMatchObject({ outcome });
});

test('query: a burst of slow ones is ahead of a block → the child has its whole time for the block', async () => {
  const lane = await start(hostOf(), { ackMs: 1200 });
  await lane.ready();
  await Promise.all(Array.from({ length: 500 }, () => lane.ask('count')));
  const burst = Array.from({ length: 16 }, () => lane.ask('work 120'));
  await lane.commit('a');
  expect([new Set((await Promise.all(burst)).map(({ outcome }) => outcome)), lane.failures]).toEqual([
    new Set(['answered']),
    [],
  ]);
});

test('query: 50 lanes of one child ask at once → a block waits for 32 of them', async () => {
  const lanes = await lanesOfOneChild(50);
  const asked = lanes.map((lane) => lane.ask('slow'));
  await lanes.at(-1)!.commit('a');
  const counts = (await Promise.all(asked)).map((outcome) => (answerOf(outcome) as { count: number }).count);
  expect(counts).toEqual([...Array<number>(49).fill(0), 1]);
});

test('query: many slow ones wait → a block overtakes them', async () => {
  const lane = await start();
  await lane.ready();
  const flood = Array.from({ length: 20 }, () => lane.ask('slow'));
  await lane.commit('a');
  const counts = (await Promise.all(flood)).map((outcome) => (answerOf(outcome) as { count: number }).count);
  expect(counts).toEqual([0, ...Array<number>(19).fill(1)]);
});

test('query: after a height that does not come → behind', async () => {
  const lane = await start();
  await lane.ready();
  expect(await lane.machine.query('1', 5, 10)).toMatchObject({ outcome: 'behind' });
});

test.each([
  ['it does not flush', hostOf({ silent: true }), { helloMs: 300 }, /must flush its output/],
  ['a block of a producing child', hostOf(), {}, /block 1 was not built by the batch producer/],
])('apply: %s → it is told so', async (_, host, options, why) => {
  const lane = await start(host, options, [encodeExec([], Buffer.from('x'))]);
  await eventually(() => expect(lane.failures[0]).toMatch(why));
});

test('apply: it does not flush, and is started again → the status says so meanwhile', async () => {
  const lane = await start(hostOf({ silent: true }), { helloMs: 300 });
  const why = expect.stringMatching(/has not said hello yet.*must flush/) as string;
  await eventually(() => expect(lane.machine.ready()).toEqual({ ready: false, why }));
});
