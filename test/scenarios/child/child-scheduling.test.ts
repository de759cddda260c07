// What the lanes of one serial child wait for (docs/EXEC.md, "Scheduling and timeouts"). Virtual time.
import { expect, test } from 'vitest';
import type { ChildEvents } from '../../../src/core/ports/child-process.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import { makeBlock } from '../../../src/core/format/chain/block.js';
import { encodeItems } from '../../../src/core/format/chain/items.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { execProducer } from '../../../src/core/child/exec.js';
import type { LoadProgress } from '../../../src/core/child/load-progress.js';
import { SimClock } from '../../sim/sim-clock.js';
import { ChainMaker } from '../../support/states/blocks.js';
import { MemoryStore } from '../../support/memory/memory-store.js';

const REPLIES = { open: 'opened', committed: 'ack', produce: 'block', query: 'answer', snapshot: 'snapshotted' };
type Times = Partial<Record<keyof typeof REPLIES, number>>;

function fleet(count: number, times: Times, backlog = 0) {
  const clock = new SimClock();
  const progress: LoadProgress[] = [];
  const failures: string[] = [];
  const spawn = (_: unknown, events: ChildEvents) => {
    let freeAt = 0;
    const say = (ms: number, message: object) => {
      freeAt = Math.max(freeAt, clock.now()) + ms;
      clock.after(freeAt - clock.now(), () => runToCompletion(events.line(JSON.stringify(message))));
    };
    say(0, { type: 'hello', protocol: 2, features: ['query', 'snapshot'] });
    const send = (line: string) => {
      const { type, lane, id, height = 0 } = JSON.parse(line) as { type: keyof Times; lane: ''; id: 1; height?: 1 };
      if (type in REPLIES) say(times[type] ?? 1, { type: REPLIES[type], lane, id, height, data: '', taken: 0 });
      return true;
    };
    return { send, stderrTail: undefined, allowMore() {}, onDrain() {}, async end() {} };
  };
  const shared = { clock, maxBlockBytes: 4096 };
  const host = new ChildHost({ ...shared, spawn, id: 'a', manyLanes: true, progress: (one) => progress.push(one) });
  const maker = new ChainMaker();
  const blocks = Array.from({ length: backlog }, () => maker.block());
  const lanes = Array.from({ length: count }, (_, at) => {
    const chain = { head: () => ({ height: at === 0 ? 0 : backlog }), get: (height: number) => blocks[height - 1] };
    const lane = execProducer({ ...shared, host, chain, identity: { cluster: 'c1.1', lane: `l${at}` } });
    lane.onFailure((why) => failures.push(why));
    return lane;
  });
  const timed = async (work: Promise<unknown>): Promise<number> => {
    const from = clock.now();
    let isDone = false;
    void work.catch(() => {}).then(() => (isDone = true));
    await clock.runUntil(from + 60_000, () => isDone);
    return clock.now() - from;
  };
  const isReady = () => lanes.every((lane) => lane.ready().ready);
  return { clock, host, lanes, progress, failures, timed, isReady };
}

test('100 lanes load for 600 ms each → ready after their sum, with progress and without a failure', async () => {
  const { clock, progress, failures, isReady } = fleet(100, { open: 600 });
  await clock.runUntil(200_000, isReady);
  expect([clock.now(), failures]).toEqual([60_000, []]);
  await clock.runUntil(200_000);
  expect([progress[0], progress.at(-1)]).toMatchObject([
    { ready: 8, total: 100, pace: ', 1.6/s, 58 s left' },
    { ready: 100 },
  ]);
});

test('a child replays a long chain → its readiness has the rate and the time left', async () => {
  const { clock, lanes } = fleet(2, { open: 0, committed: 100 }, 600);
  await clock.runUntil(20_001);
  expect(lanes[1]!.ready()).toEqual({
    ready: false,
    why: 'the producer has applied block 200 of 600, 10/s, 40 s left',
  });
});

test.each<[string, Times, number, number]>([
  ['load', { open: 600 }, 0, 600],
  ['catch up', { committed: 200 }, 100, 400],
])(
  'the other lanes %s → a query of a serving lane waits for one or two of their requests',
  async (_, times, backlog, ms) => {
    const { clock, lanes, failures, timed, isReady } = fleet(50, times, backlog);
    await clock.runUntil(2000);
    const ask = () => timed(lanes[0]!.machine.query('1', 0, 60_000));
    expect(await ask()).toBeLessThanOrEqual(2 * ms + 2);
    for (let round = 0; round < 20; round++) {
      await clock.runUntil(clock.now() + 170);
      expect(await ask()).toBeLessThanOrEqual(ms + 2);
    }
    expect([isReady(), failures]).toEqual([false, []]);
  },
);

test.each(['during', 'after'])(
  'a produce %s a long snapshot outlasts the lease → the lane stays open',
  async (when) => {
    const { clock, lanes, timed, isReady } = fleet(2, { snapshot: 20_000, produce: 300 });
    await clock.runUntil(100);
    const snapshot = lanes[1]!.machine.replica.snapshot('draft');
    if (when === 'after') await timed(snapshot);
    const made = lanes[0]!.produce({ height: 1, parent: '', epoch: 1, deadlineMs: 20, items: [] });
    await timed(made);
    expect([(await made).taken, isReady(), lanes[0]!.machine.replica.report().failure]).toEqual([0, true, undefined]);
  },
);

test('16 slow queries of a lane are ahead of its block → the sequencer does not step down', async () => {
  const times = { query: 1 };
  const { clock, host, timed } = fleet(0, times);
  const chain = new MemoryStore({ cluster: 'c1', lane: 'l0', clock });
  const lane = applyProducer({ host, clock, chain, maxBlockBytes: 4096, identity: { cluster: 'c1.1', lane: 'l0' } });
  const failures: string[] = [];
  lane.onFailure((why) => failures.push(why));
  const ask = (count: number) => Promise.all(Array.from({ length: count }, () => lane.machine.query('1', 0, 60_000)));
  await clock.runUntil(1000);
  await timed(ask(100));
  times.query = 2000;
  void ask(16);
  const data = encodeItems([{ data: Buffer.from('a') }]);
  const block = { ...makeBlock({ height: 1, parent: chain.head().hash, timestamp: 1000, data }), epoch: 1 };
  await timed(chain.append(block));
  void lane.committed(block);
  expect(await timed(lane.machine.results([{ height: 1, index: 0 }], 60_000))).toBeGreaterThan(30_000);
  expect(failures).toEqual([]);
});
