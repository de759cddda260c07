// @module-tag slow
// The incident timeline of `seq history --since`, recorded by real sequencers in virtual time.
import { expect, test } from 'vitest';
import { parseTimeWindow } from '../../../src/cli/support/flags/time-window.js';
import type { NodePort } from '../../../src/core/ports/ports.js';
import {
  readEventRecords,
  writeEventRecord,
  type EventRecord,
} from '../../../src/core/format/node-records/event-record.js';
import { EventRecorder } from '../../../src/core/host/events/event-recorder.js';
import { EventSampler } from '../../../src/core/host/events/event-sampler.js';
import { readChanges } from '../../../src/core/inspect/history/audit-log.js';
import { readHistory, type History, type HistoryOptions } from '../../../src/core/inspect/history/history.js';
import { groupAcrossLanes, timelineOf } from '../../../src/core/inspect/history/timeline.js';
import { ManualClock } from '../../support/memory/manual-clock.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';
import type { SeqEvent } from '../../../src/core/ports/events.js';

const log = { line: (_level: string, message: string) => expect.unreachable(message) };

class World {
  readonly cluster = new VirtualCluster({ limits: { retainBlocks: 200 }, timing: { blockTimeMs: 150 } });
  readonly clock = this.cluster.clock;

  async start(id: string): Promise<VirtualSequencer> {
    const { cluster, clock } = this;
    const one = cluster.start(id);
    const lane = { store: one.store, nodes: () => one.nodes, status: () => one.sequencer.status() };
    const recorder = new EventRecorder({ id, identity: IDENTITY, clock, timeoutMs: 50, isFleetLane: false, ...lane });
    const sampler = new EventSampler({ clock, log, mainLane: '', recorderOf: () => recorder });
    one.events.push = (event) => (sampler.observe('', event), 0);
    void sampler.run(new AbortController().signal);
    await clock.advance(1500);
    return one;
  }

  /** Cuts these sequencers off from exactly these nodes, for long enough to be recorded. */
  async cut(ids: string[], sequencers = this.cluster.sequencers): Promise<void> {
    for (const { nodes } of sequencers) for (const node of nodes) node.setCut(ids.includes(node.id));
    await this.clock.advance(5000);
  }

  async read(options: Partial<HistoryOptions> = {}): Promise<History> {
    const { cluster, clock } = this;
    const nodes = cluster.servers.map((server) => new MemoryNode(server, IDENTITY, clock));
    const fixed = { nodes, clock, limitMs: 100, strangers: [], limit: 1000, progress: () => {} };
    const reading = readHistory({ ...fixed, clean: (value) => value, ...options });
    await clock.advance(100);
    return reading;
  }

  /** Oldest first. */
  async summary(options: Partial<HistoryOptions> = {}): Promise<string[]> {
    const { timeline } = await this.read(options);
    return timeline.map(({ subject, phase, code }) => `${subject} ${phase} ${code}`.trim()).reverse();
  }
}

async function twoSequencers(): Promise<{ world: World; a: VirtualSequencer; b: VirtualSequencer }> {
  const world = new World();
  return { world, a: await world.start('a'), b: await world.start('b') };
}

test('a healthy cluster records no event', async () => {
  const { world } = await twoSequencers();
  await world.clock.advance(10_000);
  expect(await world.summary()).toEqual(['a began']);
});

test('a lost node is recorded once, and the records survive a rolling restart of empty nodes', async () => {
  const { world } = await twoSequencers();
  await world.cut(['r3']);
  await world.cut([]);
  for (const server of world.cluster.servers) {
    server.restart('none');
    await world.clock.advance(3000);
  }
  expect((await world.summary()).filter((line) => line.startsWith('r'))).toEqual([
    'r3 began NODE_DOWN',
    'r3 ended NODE_DOWN',
    'r1 readmitted',
    'r2 readmitted',
    'r3 readmitted',
  ]);
  expect(world.cluster.servers.map(({ state }) => state.events.length)).toEqual([5, 5, 5]);
});

test('the record of a re-admission says whether the server had restarted', async () => {
  const { world } = await twoSequencers();
  const [r1, r2, r3] = world.cluster.servers;
  r1!.restart('none');
  await world.clock.advance(3000);
  r2!.state.entries.length = 0;
  await world.clock.advance(3000);
  expect(
    readEventRecords(r3!.state.events, IDENTITY.cluster).filter(({ phase }) => phase === 'readmitted'),
  ).toMatchObject([
    { node: 'r1', message: expect.stringContaining('had restarted') },
    { node: 'r2', message: expect.stringContaining('without a restart') },
  ]);
});

test('the next leader ends a finding that its predecessor began', async () => {
  const { world, a } = await twoSequencers();
  await world.cut(['r3']);
  void a.sequencer.stop('SIGTERM', 'test');
  await world.clock.advance(15_000);
  await world.cut([]);
  const ofNode = (await world.read()).timeline.filter(({ code }) => code === 'NODE_DOWN');
  expect(ofNode.map(({ phase, by }) => `${phase} ${by}`)).toEqual(['ended b', 'began a']);
});

test.each<[string, (world: World, a: VirtualSequencer) => unknown]>([
  ['another sequencer leads', (_, a) => void a.sequencer.handOver(['b'], 'test', false)],
  ['a second link is cut', (world, a) => world.cut(['r2', 'r3'], [a])],
  ['all its links are cut', (world, a) => world.cut(['r1', 'r2', 'r3'], [a])],
])("a leader's cut link continues while %s, and ends when the link is back", async (_, secondFault) => {
  const { world, a } = await twoSequencers();
  const ofLink = async () => (await world.summary()).filter((line) => /^r3 .* NODE_DOWN/.test(line));
  await world.cut(['r3'], [a]);
  await secondFault(world, a);
  await world.clock.advance(15_000);
  await world.cut(['r3'], [a]);
  expect([world.cluster.leader()!.id, await ofLink()]).toEqual(['b', ['r3 began NODE_DOWN']]);
  const { ongoing } = await world.read({ window: { since: world.clock.wall(), until: Infinity } });
  expect(ongoing).toMatchObject([{ code: 'NODE_DOWN', subject: 'r3' }]);
  await world.cut([]);
  expect(await ofLink()).toEqual(['r3 began NODE_DOWN', 'r3 ended NODE_DOWN']);
});

test('a starting follower ends a finding that reached the nodes after the leader had read them', async () => {
  const world = new World();
  await world.start('a');
  for (const { state } of world.cluster.servers) state.events = [writeEventRecord({ ...RECORD, by: 'b' })];
  await world.start('b');
  await world.clock.advance(3000);
  expect(await world.summary()).toContain('ended HELD');
});

test('an outage that no sequencer could record is inferred from the terms', async () => {
  const world = new World();
  const window = { since: 0, until: Infinity };
  const outages = async () => (await world.summary({ window })).filter((line) => line.includes('NO_LEADER'));
  void (await world.start('a')).sequencer.stop('SIGTERM', 'test');
  await world.clock.advance(20_000);
  expect(await outages()).toEqual(['began NO_LEADER']);
  await world.start('a');
  expect(await outages()).toEqual(['began NO_LEADER', 'ended NO_LEADER']);
});

test('an outage of all nodes is written afterwards, once, and the term names the nodes', async () => {
  const { world } = await twoSequencers();
  const cutAt = world.clock.wall();
  await world.cut(['r1', 'r2', 'r3']);
  await world.cut([]);
  const { timeline, terms } = await world.read();
  const outage = timeline.filter(({ code }) => code === 'NODES_UNREACHED');
  expect(outage.map(({ phase }) => phase)).toEqual(['ended', 'began']);
  expect(outage[1]!.at - cutAt).toBeLessThan(2000);
  expect(terms.at(-1)).toMatchObject({
    ended: 'failure LEASE_EXPIRED',
    endDetail: expect.stringMatching(/^r1, r2, r3 /),
  });
  expect(terms.at(-1)!.endedAt! - cutAt).toBeLessThanOrEqual(500);
});

test('repeated unplanned failovers are a notice that leaves the verdict alone and expires', async () => {
  const { world } = await twoSequencers();
  const { cluster } = world;
  const noticesAfter = async (ms: number): Promise<string[]> => {
    await world.clock.advance(ms);
    const { view } = await world.read();
    expect(view.verdict, view.reason).toBe('OK');
    return view.notices.map(({ code, reason }) => `${code} ${parseInt(reason)}`);
  };
  for (const to of ['b', 'a']) {
    void cluster.leader()!.sequencer.handOver([to], 'test', false);
    expect([await noticesAfter(2000), cluster.leader()!.id]).toEqual([[], to]);
  }
  for (const expected of [[], ['LEADER_FLAPPING 2'], ['LEADER_FLAPPING 3']]) {
    await world.cut(['r1', 'r2', 'r3'], [cluster.leader()!]);
    await world.cut([]);
    expect(await noticesAfter(0)).toEqual(expected);
  }
  cluster.nodeAheadMs.push(...cluster.servers.map(() => 20 * 60_000));
  await world.clock.advance(3000);
  expect((await world.read()).view.notices).toEqual([]);
});

test('a window selects entries and overlapping terms, and a limit says what it has left out', async () => {
  const { world } = await twoSequencers();
  const since = world.clock.wall();
  await world.cut(['r3']);
  const window = { since, until: world.clock.wall() };
  await world.cut([]);
  expect(await world.summary({ window })).toEqual(['r3 began NODE_DOWN']);
  const within = await world.read({ window });
  expect(within).toMatchObject({ terms: [{ leader: 'a' }], completeSince: undefined });
  expect((await world.read({ window: { since: 0, until: 1 } })).terms).toEqual([]);
  expect((await world.read({ limit: 1 })).completeSince).toBe(within.timeline[0]!.at);
});

test('a fleet samples no idle lane, the busy ones in turn, and unhealthy ones without waiting for those', async () => {
  const clock = new ManualClock();
  const sampled: string[] = [];
  const slow = Array.from({ length: 9 }, (_, at) => `slow-${at}`);
  const recorderOf = (lane: string) =>
    ({
      sample: async () => void sampled.push(lane),
      isSettled: true,
      looksUnhealthy: slow.includes(lane),
    }) as EventRecorder;
  const sampler = new EventSampler({ clock, log, mainLane: '', recorderOf });
  void sampler.run(new AbortController().signal);
  const busy = Array.from({ length: 20 }, (_, at) => `busy-${at}`);
  const block = { type: 'proposed', height: 1, hash: '', epoch: 1 } as const;
  for (const lane of ['idle', ...busy, ...slow]) sampler.observe(lane, { type: 'started' } as SeqEvent);
  sampler.observe('idle', { ...block, items: 0 });
  for (const lane of busy) sampler.observe(lane, { ...block, items: 1 });
  await clock.advance(1500);
  expect(sampled).toEqual(['', ...busy.slice(0, 2), ...slow.slice(0, 5)]);
  await clock.advance(10_000);
  expect(sampled.filter((lane) => lane !== '' && !slow.includes(lane))).toEqual(busy);
  expect(sampled).toEqual(expect.arrayContaining(slow));
});

const RECORD: EventRecord = {
  cluster: IDENTITY.cluster,
  at: 1000,
  by: 'a',
  phase: 'began',
  code: 'HELD',
  node: '',
  severity: 'WARN',
  message: 'x',
};

test.each([
  ['another cluster', { cluster: 'other.1' }],
  ['a later phase', { phase: 'paused' }],
  ['a time that is no date', { at: 9e15 }],
  ['a message that is no text', { message: 1 }],
])('a record with %s is skipped', (_name, fields) => {
  const valid = writeEventRecord(RECORD);
  const invalid = `${valid.split(' ')[0]} ${JSON.stringify({ ...RECORD, ...fields })}`;
  expect(readEventRecords([valid, invalid, 'junk'], IDENTITY.cluster)).toEqual([RECORD]);
});

test('one event in many lanes is one row, but a repetition in a lane is not', () => {
  const [entry] = timelineOf([], [RECORD], []);
  const groups = groupAcrossLanes(['x', 'y', 'z', 'x'].map((lane) => ({ ...entry!, lane })));
  expect(groups.map(({ lanes }) => lanes)).toEqual(['x +2', 'x']);
});

test.each([
  [{ since: '1m' }, { since: 40_000, until: Infinity }],
  [{ until: '1970-01-01T01:00:05+01:00' }, { since: -Infinity, until: 5000 }],
  [{}, undefined],
])('the flags %j give the window %j', (flags, window) => {
  expect(parseTimeWindow(flags)?.(100_000)).toEqual(window);
});

test.each([{ since: '8' }, { since: '' }, { until: '2026-02-30 12:00' }, { since: '1h', until: '2h' }])(
  'the flags %j are a usage error',
  (flags) => {
    expect(() => parseTimeWindow(flags)?.(0)).toThrow(expect.objectContaining({ exit: 64 }));
  },
);

test.each([
  [{ what: 'lane move', before: 't-1, t-2', after: 'on b', outcome: 'placed' }, 'placed t-1, t-2 on b'],
  [{ what: 'lane drain', before: 'b leads 2 lanes', after: 'b ends', outcome: 'asked' }, 'requested that b ends'],
])('the entry of %j names its subject', (change, text) => {
  expect(timelineOf([], [], [{ at: '1', ...change }])[0]!.text).toContain(text);
});

test.each([
  ['a recent window', 4990, Infinity, 200, 4801],
  ['an old window', 10, Infinity, 5000, undefined],
  ['an old window, when the long read times out', 10, 2000, 2000, 3001],
])('of 5,000 audit records, %s', async (_, since, maxCount, length, completeSince) => {
  const all = Array.from({ length: 5000 }, (_, at) => ({ at: String(5000 - at) }));
  const readAudit = (count: number) =>
    Promise.resolve(count > maxCount ? { outcome: 'unknown' } : { outcome: 'accepted', value: all.slice(0, count) });
  const options = { window: { since, until: since + 5 }, limit: 20, limitMs: 100, clock: new ManualClock() };
  const changes = await readChanges([{ readAudit } as unknown as NodePort], options);
  expect([changes.records.length, changes.completeSince]).toEqual([length, completeSince]);
});
