// A node that lets its time run out once is asked again before a verdict, and both tries are told.
import { expect, test } from 'vitest';
import { systemClock } from '../../../../../src/core/base/system-clock.js';
import type { NodePort } from '../../../../../src/core/ports/ports.js';
import type { NodeReply } from '../../../../../src/core/protocol/types.js';
import { inspectCluster } from '../../../../../src/core/inspect/view/inspect.js';
import { initialState, reduce } from '../../../../../src/tui/model/lane.js';
import { Poller } from '../../../../../src/tui/sources/poller.js';
import { ChainWriter } from '../../../../support/store/chain-writer.js';
import { MemoryNode, MemoryServer } from '../../../../support/memory/memory-node.js';
import { ManualClock } from '../../../../support/memory/manual-clock.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const LATE: NodeReply<never> = { outcome: 'unknown', step: 'call', cause: 'no answer', late: 'once', limitMs: 100 };
const REFUSED: NodeReply<never> = { outcome: 'unknown', step: 'connect', cause: 'ECONNREFUSED', limitMs: 100 };

/** Three nodes with one block. r3 answers its next calls with these replies. `calls`: how often it was asked. */
async function threeNodes(replies: NodeReply<never>[]) {
  const nodes = [1, 2, 3].map(
    (at) =>
      new MemoryNode(new MemoryServer(`r${at}`, () => performance.now()), { cluster: CLUSTER, lane: '' }, systemClock),
  );
  const writer = new ChainWriter(nodes, CLUSTER);
  await writer.bootstrap();
  await writer.lead();
  await writer.write();
  const [r1, r2, r3] = nodes as [MemoryNode, MemoryNode, MemoryNode];
  const asked = { calls: 0 };
  const plain = r3.call.bind(r3);
  const call = (...args: Parameters<NodePort['call']>) => Promise.resolve(replies[asked.calls++] ?? plain(...args));
  const busy: NodePort = Object.assign(r3, { call });
  const write = () => writer.write();
  return { nodes: [r1, r2, busy], asked, write, close: () => Promise.all(nodes.map((node) => node.close())) };
}

async function seen(replies: NodeReply<never>[]) {
  const { nodes, asked, close } = await threeNodes(replies);
  const view = await inspectCluster({ nodes, limitMs: 100, clock: systemClock });
  await close();
  return { view, row: view.nodes[2]!, calls: asked.calls };
}

test.each([
  ['answers at once', [], 'OK', ''],
  ['is late once', [LATE], 'OK', 'responded at the second attempt (no response within 100 ms)'],
  ['is late twice', [LATE, LATE], 'DOWN', 'no response within 100 ms in 2 attempts'],
  ['refuses the connection', [REFUSED], 'DOWN', 'connection failed: ECONNREFUSED'],
])('second try: r3 %s → its state, and both tries told', async (_name, replies, state, note) => {
  const { view, row } = await seen(replies);
  expect([row.state, row.note]).toEqual([state, note]);
  expect(view.findings.some((finding) => finding.code === 'NODE_DOWN')).toBe(state === 'DOWN');
});

test.each([
  [50, 'responded at the second attempt (connected, but no response within 100 ms)'],
  [500, 'connected, but no response within 100 ms in 2 attempts'],
])('second try: the connection is open %i ms after the first limit → %s', async (openAt, note) => {
  const { nodes: real, close } = await threeNodes([]);
  const clock = new ManualClock();
  const late = { outcome: 'unknown', step: 'handshake', cause: 'no answer', late: 'once', limitMs: 100 } as const;
  const [one, two, three] = await Promise.all(real.map((node) => node.call({ script: 'inspect' }, 60_000)));
  const opening = async () =>
    clock.now() < openAt ? { ...late, cause: 'connecting for 101 ms already', late: 'opening' } : one;
  const nodes = [
    { id: 'r1', url: '', call: opening },
    { id: 'r2', url: '', call: async () => two },
    { id: 'r3', url: '', call: async () => three },
  ] as unknown as NodePort[];
  const view = inspectCluster({ nodes, limitMs: 100, clock, known: new Map([['r1', late]]) });
  for (let turns = 0; turns < 3; turns++) await clock.advance(100);
  expect((await view).nodes[0]?.note).toBe(note);
  await close();
});

/** A watch of three nodes that all answered. */
async function watching(held: NodeReply<never>[]) {
  const { nodes, asked, write, close } = await threeNodes(held);
  let state = initialState({
    nodes,
    at: systemClock.now(),
    wall: systemClock.wall(),
    summarize: {},
  });
  const poller = new Poller({
    nodes,
    limitMs: 100,
    clock: systemClock,
    state: () => state,
    dispatch: (input) => (state = reduce(state, input)),
  });
  await poller.poll();
  const end = async () => {
    poller.stop();
    await close();
  };
  return { asked, poller, write, row: () => state.data.view!.nodes[2]!, watched: () => state.data, close: end };
}

// The watch asks as `seq status` does.
test.each([
  ['answers at once', [], ['OK'], [], 1],
  ['is late once', [LATE], ['OK'], ['r3 responded at the second attempt (no response within 100 ms)'], 2],
  ['is late twice', [LATE, LATE], ['DOWN'], ['r3 is unreachable (no response within 100 ms in 2 attempts)'], 2],
  ['is late for two probes', [LATE, LATE, LATE, LATE], ['DOWN', 'DOWN'], [expect.stringMatching(/^r3 is unre/)], 4],
  ['refuses the connection', [REFUSED], ['DOWN'], ['r3 is unreachable (connection failed: ECONNREFUSED)'], 1],
])(
  'watch: r3 %s, after it answered → its state in the same probe, and it is told',
  async (_name, replies, states, told, calls) => {
    const held: NodeReply<never>[] = [];
    const { asked, poller, row, watched, close } = await watching(held);
    const seenBefore = watched().events.length;
    expect(row().state).toBe('OK');
    const before = asked.calls;
    held.length = before;
    held.push(...replies);
    for (const expected of states) {
      await poller.poll();
      expect(row().state).toBe(expected);
    }
    const news = watched()
      .events.slice(0, watched().events.length - seenBefore)
      .filter(({ kind }) => kind === 'node');
    expect([news.map(({ text }) => text), asked.calls - before]).toEqual([told, calls]);
    expect(watched().view!.verdict).toBe(states.includes('DOWN') ? 'WARN' : 'OK');
    await close();
  },
);

// A burst: many blocks between two probes of the watch. What stands still for one probe is no alarm.
test('watch: r3 stalls for one limit in the middle of a burst → OK throughout, and nothing but the second try is told', async () => {
  const held: NodeReply<never>[] = [];
  const { asked, poller, watched, write, close } = await watching(held);
  const seenBefore = watched().events.length;
  for (const late of [false, true, false, false]) {
    for (let block = 0; block < 20; block += 1) await write();
    if (late) {
      held.length = asked.calls;
      held.push(LATE);
    }
    await poller.poll();
    expect([watched().view!.verdict, watched().view!.reason]).toEqual(['OK', expect.any(String)]);
  }
  expect(watched().view!.committed!.height).toBe(81);
  const news = watched().events.slice(0, watched().events.length - seenBefore);
  expect(news.filter(({ level }) => level === 'warn' || level === 'crit')).toEqual([]);
  expect(news.map(({ text }) => text)).toEqual([expect.stringMatching(/^r3 responded at the second attempt /)]);
  await close();
});

test.each([
  ['is resumed', [], { state: 'OK' }],
  ['is killed', [REFUSED, REFUSED], { state: 'DOWN', hangs: false, note: 'connection failed: ECONNREFUSED' }],
])('watch: r3 hangs, and then %s → the next poll says so', async (_, replies, expected) => {
  const held: NodeReply<never>[] = [];
  const { asked, poller, row, close } = await watching(held);
  held.length = asked.calls;
  held.push(LATE, LATE, ...replies);
  await poller.poll();
  expect(row()).toMatchObject({ state: 'DOWN', hangs: true });
  await poller.poll();
  expect(row()).toMatchObject(expected);
  await close();
});

test('watch: r3 hangs → one poll waits for it and names it, and the next one does not wait', async () => {
  const held: NodeReply<never>[] = [];
  const { asked, poller, row, close } = await watching(held);
  const second = Promise.withResolvers<NodeReply<never>>();
  held.length = asked.calls;
  held.push(LATE, second.promise as never, new Promise(() => {}) as never);
  const polled = poller.poll();
  await expect.poll(() => poller.awaitedNodes, { interval: 1 }).toEqual(['r3']);
  second.resolve(LATE);
  await polled;
  await poller.poll();
  expect([row().state, poller.awaitedNodes, asked.calls]).toEqual(['DOWN', [], held.length]);
  await close();
});
