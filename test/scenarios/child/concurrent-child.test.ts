// A child that serves its lanes concurrently hangs or loads slowly (docs/EXEC.md, "Scheduling and timeouts"). Virtual time.
import { expect, test } from 'vitest';
import type { ChildEvents } from '../../../src/core/ports/child-process.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import { readChildReport } from '../../../src/core/format/heartbeat/child-report.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { describeTimeout, FLUSH_HINT, requestOf } from '../../../src/core/child/timeouts.js';
import { SimClock } from '../../sim/sim-clock.js';
import { ChainMaker, text } from '../../support/states/blocks.js';

const REPLIES: Record<string, string> = { open: 'opened', committed: 'ack', snapshot: 'snapshotted' };

/** The item `slow` takes 7 s in the background, `block` hangs the process, `print me` is printed, and `crash` ends it. Lane `a` opens last. */
function fleet(openMs = 600, names = ['a', 'b', 'c']) {
  const clock = new SimClock();
  const ends: number[] = [];
  const logged: string[] = [];
  const spawn = (_: unknown, events: ChildEvents) => {
    const freeAt = new Map<string, number>();
    let isBlocked = false;
    const say = (ms: number, message: object) =>
      clock.after(ms, () => isBlocked || runToCompletion(events.line(JSON.stringify(message))));
    say(0, { type: 'hello', protocol: 2, features: ['snapshot'] });
    const send = (line: string) => {
      const { type, lane, items } = JSON.parse(line);
      const item = items && atob(items[0].data);
      isBlocked ||= item === 'block';
      if (item === 'print me') clock.after(0, () => runToCompletion(events.line(item)));
      if (item === 'crash') clock.after(0, () => events.ended('ended with exit code 1', null));
      const ms = item === 'slow' ? 7000 : type === 'open' && lane === 'a' ? openMs : 1;
      freeAt.set(lane, Math.max(freeAt.get(lane) ?? 0, clock.now()) + ms);
      if (type in REPLIES) say(freeAt.get(lane)! - clock.now(), { type: REPLIES[type], lane, height: 0 });
      return true;
    };
    return {
      send,
      stderrTail: 'an item on stderr',
      allowMore() {},
      onDrain() {},
      end: async () => void ends.push(clock.now()),
    };
  };
  const shared = { clock, maxBlockBytes: 4096 };
  const host = new ChildHost({ ...shared, spawn, id: 'a', manyLanes: true, warn: (line) => logged.push(line) });
  const open = (lane: string) => {
    const maker = new ChainMaker();
    const blocks: ReturnType<ChainMaker['block']>[] = [];
    const chain = { head: () => ({ height: blocks.length }), get: (height: number) => blocks[height - 1] };
    const producer = applyProducer({ ...shared, host, chain, identity: { cluster: 'c1.1', lane } });
    const { replica } = producer.machine;
    const add = (item: string) => {
      blocks.push(maker.block([{ data: text(item) }]));
      void producer.committed(blocks.at(-1)!);
    };
    const snapshot = () => replica.snapshot('draft').catch(() => undefined);
    return { add, snapshot, report: () => readChildReport(JSON.stringify(replica.report()))! };
  };
  const lanes = Object.fromEntries(names.map((name) => [name, open(name)]));
  return { clock, ends, logged, lanes: lanes as Record<'a' | 'b' | 'c', ReturnType<typeof open>> };
}

test.each([
  ['behind the block that hangs', 'b', 0],
  ['in an idle lane, after the child fell silent', 'c', 3000],
] as const)(
  'a snapshot is due %s → the hang is still found within the timeout of a block',
  async (_, lane, afterMs) => {
    const { clock, ends, lanes } = fleet();
    await clock.runUntil(1000);
    lanes.a.add('slow');
    lanes.b.add('block');
    clock.after(afterMs, () => void lanes[lane].snapshot());
    await clock.runUntil(12_000);
    expect(ends[0]).toBe(11_050);
  },
);

test.each([
  ['print me', ['b'], 'print me', ['b']],
  ['print me', ['a', 'b'], 'print me', []],
  ['crash', ['b'], 'an item on stderr', ['b']],
  ['crash', ['a', 'b'], 'an item on stderr', []],
])('%s, in a child of the lanes %j → "%s" is in the reports of %j', async (item, names, quoted, expected) => {
  const { clock, lanes } = fleet(600, names);
  await clock.runUntil(1000);
  lanes.b.add(item);
  await clock.runUntil(1010);
  const failures = Object.entries(lanes).map(([name, lane]) => ({ name, ...lane.report().failure }));
  expect(failures.filter(({ why }) => why === undefined)).toEqual([]);
  expect(failures.filter((one) => JSON.stringify(one).includes(quoted)).map(({ name }) => name)).toEqual(expected);
});

test('a shared child prints a stray line → the log of the process quotes it', async () => {
  const { clock, lanes, logged } = fleet();
  await clock.runUntil(1000);
  lanes.b.add('print me');
  await clock.runUntil(1010);
  expect(logged).toContainEqual(expect.stringContaining('"print me"'));
});

test('a snapshot is due while the child is silent → it is taken after the next reply', async () => {
  const { clock, ends, lanes } = fleet();
  await clock.runUntil(1000);
  lanes.a.add('slow');
  let takenAt: number | undefined;
  clock.after(3000, () => void lanes.c.snapshot().then((taken) => (takenAt = taken && clock.now())));
  await clock.runUntil(60_000);
  expect([takenAt, ends]).toEqual([8001, []]);
});

test.each([
  [9000, 5000, true],
  [9000, 9500, undefined],
  [60_000, 15_000, undefined],
])('an open of %i ms, at %i ms → loading: %s', async (openMs, atMs, loading) => {
  const { clock, lanes } = fleet(openMs);
  await clock.runUntil(atMs);
  expect(lanes.a.report().loading).toBe(loading);
});

test.each([
  [0, false, FLUSH_HINT],
  [0, true, 'within 10000 ms'],
  [3_000_000, false, 'within 13000 ms (the timeout is 10 s plus 1 s per MB, and the snapshot has 3000000 bytes)'],
])('an open of %i bytes times out, the child has replied before: %s → "%s"', (bytes, hasReplied, end) => {
  const asked = requestOf({ type: 'open', cluster: 'c1.1', id: 'a', bytes }, {}, false)!;
  const message = describeTimeout({ ...asked, lane: '', sentAt: 0, state: 'live' }, hasReplied);
  expect(message.slice(-end.length)).toBe(end);
});
