// @module-tag slow
// Does a fleet place its lanes by the rules of docs/LANES.md, and leave them alone otherwise? The real engine with the
// default timing, in virtual time.
import { expect, it } from 'vitest';
import { placementOrder } from '../../../src/core/fleet/placement.js';
import { LaneReader } from '../../../src/core/inspect/survey/reader.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY } from '../../support/memory/virtual-cluster.js';
import { VirtualFleet, type VirtualProcess } from '../../support/memory/virtual-fleet.js';

const LANES = Array.from({ length: 12 }, (_, i) => `tile-${i}`);
const LEASE_MS = 3000;

const firstOf = (lane: string, ...ids: string[]) =>
  placementOrder(
    lane,
    ids.map((id) => ({ id, capacity: 1, priority: 0, draining: false, runs: () => true })),
  )[0]!.id;
const shareOf = (id: string, ...ids: string[]) => LANES.filter((lane) => firstOf(lane, ...ids) === id).sort();
const movedSince = (fleet: VirtualFleet, at: number) =>
  fleet
    .takeovers(at)
    .map(({ lane }) => lane)
    .sort();
const portsOf = (fleet: VirtualFleet, lane: string) =>
  fleet.servers.get(lane)!.map((server) => new MemoryNode(server, { ...IDENTITY, lane }, fleet.clock));

function expectPlaced(fleet: VirtualFleet, ...ids: string[]): void {
  expect(LANES.map((lane) => fleet.leaderOf(lane))).toEqual(LANES.map((lane) => firstOf(lane, ...ids)));
}

async function settled(...ids: string[]) {
  const fleet = new VirtualFleet(LANES);
  const [a, b] = ids.map((id) => fleet.start(id));
  await fleet.clock.advance(5 * LEASE_MS);
  expectPlaced(fleet, ...ids);
  return { fleet, a: a!, b: b!, since: fleet.clock.now() };
}

function drain({ fleet }: VirtualProcess, waits: boolean): { over: boolean } {
  const state = { over: false };
  void fleet.drain(new AbortController().signal, () => waits).then(() => (state.over = true));
  return state;
}

async function viewOf(fleet: VirtualFleet, lane: string, node = 0) {
  const reply = await portsOf(fleet, lane)[node]!.call({ script: 'inspect' }, 100);
  if (reply.outcome !== 'accepted') throw new Error(reply.outcome);
  return reply.value;
}

function readerOf({ clock }: VirtualFleet, ports: MemoryNode[]): LaneReader {
  return new LaneReader({
    cluster: '',
    pattern: '*',
    limitMs: 100,
    clock,
    signal: new AbortController().signal,
    openLane: () => ports,
    nodes: [],
    wanted: (lane) => lane !== '',
    openLaneNode: () => Promise.reject(new Error('no other member')),
  });
}

it('quiet lanes → renewals and readings of the lease at shared moments, and nothing else', async () => {
  const { fleet, since } = await settled('a', 'b', 'c');
  await fleet.clock.advance(4 * LEASE_MS);
  const calls = fleet.calls.filter(({ at }) => at > since);
  const count = (script: string) => calls.filter((one) => one.script === script).length / LANES.length / 3;
  expect(new Set(calls.map(({ script }) => script))).toEqual(new Set(['extend_lock', 'read_lease']));
  expect(count('extend_lock'), 'twice a lease').toBe(8);
  expect(count('read_lease'), 'of both followers together').toBeLessThanOrEqual(3.5);
  expect(new Set(calls.map(({ at }) => at)).size).toBeLessThanOrEqual(160);
  expect((await viewOf(fleet, 'tile-0')).sequencers.map(({ id }) => id)).toEqual(['a', 'b', 'c']);
});

it('a quiet lane is read at any moment between two renewals → OK', async () => {
  const { fleet } = await settled('a', 'b');
  const reader = readerOf(fleet, portsOf(fleet, 'tile-0'));
  for (let ms = 0; ms < LEASE_MS; ms += 50) {
    const read = reader.each([fleet.entries.get('tile-0')!], ({ view }) => view.reasonCode);
    await fleet.clock.advance(50);
    expect(await read).toEqual(['OK']);
  }
});

it('work comes to a quiet lane without --eager, at any moment → its block is made within a block time', async () => {
  const fleet = new VirtualFleet(['tile-0']);
  const a = fleet.start('a', { eager: false });
  for (let afterMs = 0; afterMs < LEASE_MS / 2; afterMs += 100) {
    await fleet.clock.advance(2 * LEASE_MS + afterMs);
    let answered = false;
    void a.lanes
      .get('tile-0')!
      .submit([{ data: Buffer.from('move') }])
      .then(() => (answered = true));
    await fleet.clock.advance(1000);
    expect(answered, `after ${afterMs} ms`).toBe(true);
  }
  expect(fleet.takeovers(0)).toHaveLength(1);
});

it('a process dies → each of its lanes goes to the next in rank when its lease ends, and no other lane moves', async () => {
  const { fleet, a, since } = await settled('a', 'b', 'c');
  a.dead = true;
  await fleet.clock.advance(LEASE_MS + 10);
  expectPlaced(fleet, 'b', 'c');
  await fleet.clock.advance(5 * LEASE_MS);
  expect(movedSince(fleet, since)).toEqual(shareOf('a', 'a', 'b', 'c'));
  expect(await viewOf(fleet, 'tile-0')).toMatchObject({
    sequencers: [{ id: 'b' }, { id: 'c' }],
    absent: [{ id: 'a' }],
  });
});

it.each(['r1', 'r2', 'r3'])('a process dies while %s hangs → its lanes are led when their leases end', async (node) => {
  const { fleet, a, b } = await settled('a', 'b');
  b.unreached = [node];
  a.dead = true;
  await fleet.clock.advance(LEASE_MS + 100);
  expectPlaced(fleet, 'b');
});

it.each(['r1', 'r2', 'r3'])(
  'a process renews on %s alone, and dies → its lanes are led within two leases',
  async (node) => {
    const { fleet, a } = await settled('a', 'b');
    a.unreached = ['r1', 'r2', 'r3'].filter((id) => id !== node);
    await fleet.clock.advance(1900);
    a.dead = true;
    await fleet.clock.advance(2 * LEASE_MS - 1900);
    expectPlaced(fleet, 'b');
  },
);

it('a process with many lanes dies → all are led in time, work is committed at once, empty blocks follow', async () => {
  const fleet = new VirtualFleet(Array.from({ length: 150 }, (_, i) => `tile-${i}`));
  const [a, b, c] = ['a', 'b', 'c'].map((id) => fleet.start(id));
  await fleet.clock.advance(5 * LEASE_MS);
  const lanes = fleet.lanes.filter((lane) => fleet.leaderOf(lane) === 'a');
  const statusOf = (one: VirtualProcess, lane: string) => one.lanes.get(lane)!.status();
  const unwritten = () =>
    lanes.filter((lane) => [b!, c!].every((one) => statusOf(one, lane).height === statusOf(a!, lane).height));
  a!.dead = true;
  await fleet.clock.advance(LEASE_MS + 10);
  expect(lanes.map((lane) => fleet.leaderOf(lane))).toEqual(lanes.map((lane) => firstOf(lane, 'b', 'c')));
  const [working, ...quiet] = unwritten();
  expect(quiet).not.toEqual([]);
  void (fleet.leaderOf(working!) === 'b' ? b! : c!).lanes.get(working!)!.submit([{ data: Buffer.from('x') }]);
  await fleet.clock.advance(10);
  expect(unwritten()).toEqual(quiet);
  await fleet.clock.advance(LEASE_MS);
  expect(unwritten()).toEqual([]);
  for (const lane of lanes) {
    const { leader, hash } = statusOf(b!, lane);
    expect(statusOf(c!, lane)).toMatchObject({ leader, hash });
  }
});

it('submissions wait at a process that is not next in rank → it sees each new leader within moments', async () => {
  const fleet = new VirtualFleet(Array.from({ length: 150 }, (_, i) => `tile-${i}`));
  const [a, b] = ['a', 'b', 'c'].map((id) => fleet.start(id));
  await fleet.clock.advance(5 * LEASE_MS);
  const since = fleet.clock.now();
  const lanes = fleet.lanes.filter((lane) => fleet.leaderOf(lane) === 'a' && firstOf(lane, 'b', 'c') === 'c');
  const seenAt = new Map<string, number>();
  // Its own record lives on, so nobody is warned before the leases end.
  a!.unreached = [...fleet.lanes];
  for (const lane of lanes)
    b!.lanes.get(lane)!.onLeadership(({ leader }) => leader?.id === 'c' && seenAt.set(lane, fleet.clock.now()));
  await fleet.clock.advance(2 * LEASE_MS);
  const late = fleet.takeovers(since).filter(({ lane, at }) => lanes.includes(lane) && !(seenAt.get(lane)! < at + 50));
  expect([late, seenAt.size]).toEqual([[], lanes.length]);
});

it('the leader and the next in rank die together → the third one leads every lane within a lease and a turn', async () => {
  const { fleet, a, b } = await settled('a', 'b', 'c');
  a.dead = b.dead = true;
  await fleet.clock.advance(LEASE_MS + 260);
  expectPlaced(fleet, 'c');
});

it('a third process joins → it gets its share, each lane once and verified', async () => {
  const { fleet, a, b, since } = await settled('a', 'b');
  fleet.start('c');
  await fleet.clock.advance(LEASE_MS - 10);
  expect(movedSince(fleet, since), 'the fleet has not been steady for a lease').toEqual([]);
  await fleet.clock.advance(6 * LEASE_MS);
  expectPlaced(fleet, 'a', 'b', 'c');
  expect(movedSince(fleet, since)).toEqual(shareOf('c', 'a', 'b', 'c'));
  expect(new Set([...a.handed, ...b.handed].map(({ outcome }) => outcome))).toEqual(new Set(['moved']));
});

it('a newcomer is busy → it gets no lane but one that is pinned to it, and its share when it is calm', async () => {
  const { fleet, since } = await settled('a', 'b');
  const c = Object.assign(fleet.start('c'), { busy: true });
  const share = shareOf('c', 'a', 'b', 'c');
  fleet.pin(share[0]!, 'c');
  await fleet.clock.advance(6 * LEASE_MS);
  expect(movedSince(fleet, since)).toEqual([share[0]]);
  c.busy = false;
  await fleet.clock.advance(LEASE_MS);
  expect(movedSince(fleet, since)).toEqual(share);
});

it('a newcomer stays busy → it gets its share after twenty leases', async () => {
  const { fleet } = await settled('a', 'b');
  fleet.start('c').busy = true;
  await fleet.clock.advance(19 * LEASE_MS);
  expectPlaced(fleet, 'a', 'b');
  await fleet.clock.advance(2 * LEASE_MS);
  expectPlaced(fleet, 'a', 'b', 'c');
});

it('a drain while a newcomer is busy → the lanes go to the process that has time', async () => {
  const { fleet, a } = await settled('a', 'b');
  fleet.start('c').busy = true;
  await fleet.clock.advance(LEASE_MS);
  drain(a, true);
  await fleet.clock.advance(200);
  expectPlaced(fleet, 'b');
});

it('only the leader has read a pin → the lane stays until its successor ranks alike', async () => {
  const { fleet, a, since } = await settled('a', 'b');
  const lane = shareOf('a', 'a', 'b')[0]!;
  fleet.pin(lane, 'b', [a]);
  await fleet.clock.advance(5 * LEASE_MS);
  expect(movedSince(fleet, since)).toEqual([]);
  fleet.pin(lane, 'b');
  await fleet.clock.advance(1500);
  expect(fleet.takeovers(since)).toMatchObject([{ lane, id: 'b' }]);
});

it('the process of a pin dies and returns → another one leads meanwhile, and gives the lane back', async () => {
  const { fleet, b } = await settled('a', 'b');
  const lane = shareOf('a', 'a', 'b')[0]!;
  fleet.pin(lane, 'b');
  await fleet.clock.advance(LEASE_MS);
  b.dead = true;
  await fleet.clock.advance(LEASE_MS + 10);
  expect(fleet.leaderOf(lane)).toBe('a');
  fleet.start('b');
  await fleet.clock.advance(5 * LEASE_MS);
  expect(fleet.leaderOf(lane)).toBe('b');
});

it('a newcomer fails whenever it leads → the lane is handed to it ever more rarely', async () => {
  const lane = shareOf('b', 'a', 'b')[0]!;
  const fleet = new VirtualFleet([lane]);
  const a = fleet.start('a');
  await fleet.clock.advance(LEASE_MS);
  fleet.start('b', { producer: { produce: () => Promise.reject(new Error('broken')) } });
  await fleet.clock.advance(40 * LEASE_MS);
  // After 3, 6 and 12 leases. The next one rests for 24.
  expect(a.handed.map(({ outcome }) => outcome)).toEqual(['unconfirmed', 'unconfirmed', 'unconfirmed']);
  expect(fleet.leaderOf(lane)).toBe('a');
});

it('a drain → every lane goes to the next in rank at once, and none comes back', async () => {
  const { fleet, a, since } = await settled('a', 'b', 'c');
  const state = drain(a, true);
  await fleet.clock.advance(200);
  expect([state.over, a.fleet.remaining().lanes]).toEqual([true, 0]);
  await fleet.clock.advance(5 * LEASE_MS);
  expectPlaced(fleet, 'b', 'c');
  expect(movedSince(fleet, since)).toEqual(shareOf('a', 'a', 'b', 'c'));
});

it.each([
  ['takes it', false, 'OK'],
  ['is dead', true, 'NO_LEADER'],
])('a lane is read in the middle of a hand-over, and its successor %s', async (_, dead, expected) => {
  const { fleet, a, b } = await settled('a', 'b');
  const lane = shareOf('a', 'a', 'b')[0]!;
  const reader = readerOf(fleet, portsOf(fleet, lane));
  b.dead = dead;
  void a.lanes.get(lane)!.handOver(['b'], 'test', false);
  for (let turn = 0; turn < 100 && fleet.leaderOf(lane) === 'a'; turn++) await Promise.resolve();
  const read = reader.each([fleet.entries.get(lane)!], ({ view }) => view.reasonCode);
  // The grace period of a handover, and the second reading.
  await fleet.clock.advance(1300);
  expect(await read).toEqual([expected]);
});

it('a server shows a lane, but not whether it takes writes → the lane is not called OK', async () => {
  const { fleet } = await settled('a', 'b');
  const ports = portsOf(fleet, 'tile-0');
  const send = ports[0]!.call.bind(ports[0]);
  ports[0]!.call = async (call, limitMs) =>
    'brief' in call
      ? send(call, limitMs)
      : { outcome: 'unknown', step: 'call', cause: 'no answer', late: 'once', limitMs };
  const read = readerOf(fleet, ports).each([fleet.entries.get('tile-0')!], ({ view }) => view.verdict);
  await fleet.clock.advance(LEASE_MS);
  expect(await read).toEqual(['WARN']);
});

it('all processes get a signal together → nothing is handed to and fro, and every drain ends', async () => {
  const { fleet, a, b, since } = await settled('a', 'b');
  const states = [drain(a, false), drain(b, false)];
  await fleet.clock.advance(1000);
  expect(states).toEqual([{ over: true }, { over: true }]);
  expect(movedSince(fleet, since)).toEqual([]);
});

it('a drain with a lane on hold → that lane is led on until the hold ends', async () => {
  const { fleet, a } = await settled('a', 'b');
  const lane = shareOf('a', 'a', 'b')[0]!;
  for (const port of portsOf(fleet, lane))
    await port.call({ script: 'set_hold', by: 'op', reason: 'test', ttlMs: 3 * LEASE_MS }, 100);
  const state = drain(a, true);
  await fleet.clock.advance(2 * LEASE_MS);
  expect([state.over, a.fleet.remaining().lanes, fleet.leaderOf(lane)]).toEqual([false, 1, 'a']);
  await fleet.clock.advance(2 * LEASE_MS);
  expect([state.over, fleet.leaderOf(lane)]).toEqual([true, 'b']);
});

it('a drained process loses a lane that nobody else can lead → it stays, and leads the lane again', async () => {
  const fleet = new VirtualFleet(['tile-0']);
  const a = fleet.start('a');
  fleet.start('b', { producer: { ready: () => ({ ready: false, why: 'broken' }) } });
  await fleet.clock.advance(LEASE_MS);
  const state = drain(a, true);
  for (const server of fleet.servers.get('tile-0')!)
    server.state.lock = { owner: 'a/former', expiresAtMs: fleet.clock.wall() + 2 * LEASE_MS };
  await fleet.clock.advance(4 * LEASE_MS);
  expect([state.over, fleet.takeovers(LEASE_MS).map(({ id }) => id)]).toEqual([false, ['a']]);
});

it('the successor dies as a drain begins → no lane is without a leader for half a lease, and the third gets all', async () => {
  const { fleet, a, b } = await settled('a', 'b', 'c');
  b.dead = true;
  const state = drain(a, true);
  await fleet.clock.advance(LEASE_MS / 2);
  expect(shareOf('a', 'a', 'b', 'c').filter((lane) => fleet.leaderOf(lane) === undefined)).toEqual([]);
  await fleet.clock.advance(3 * LEASE_MS);
  expect(state.over).toBe(true);
  expectPlaced(fleet, 'c');
});

it('a second process with one id → it starts no lane; after a kill the id is free again', async () => {
  const { fleet, a, since } = await settled('a');
  const twin = fleet.start('a');
  await fleet.clock.advance(LEASE_MS);
  expect([twin.duplicate, twin.lanes.size, a.duplicate, movedSince(fleet, since)]).toEqual([true, 0, false, []]);
  a.dead = true;
  const next = fleet.start('a');
  await fleet.clock.advance(LEASE_MS + 10);
  expect(next.duplicate).toBe(false);
  expectPlaced(fleet, 'a');
});

it('two processes with one id start at one moment → exactly one stays', async () => {
  const fleet = new VirtualFleet(LANES);
  const both = [fleet.start('a'), fleet.start('a')];
  await fleet.clock.advance(3 * LEASE_MS);
  expect(both.filter(({ duplicate }) => duplicate)).toHaveLength(1);
});

it('a server restarts empty → every lane is admitted there with its presence records, and followers go on', async () => {
  const { fleet, a, b, since } = await settled('a', 'b');
  for (const servers of fleet.servers.values()) servers[2]!.restart('none');
  await fleet.clock.advance(3 * LEASE_MS);
  for (const lane of LANES) {
    expect(await viewOf(fleet, lane, 2)).toMatchObject({
      admission: 'admitted',
      sequencers: [{ id: 'a' }, { id: 'b' }],
    });
    expect(a.lanes.get(lane)!.status().hash).toBe(b.lanes.get(lane)!.status().hash);
  }
  expect(movedSince(fleet, since)).toEqual([]);
});

it('a server of many lanes restarts empty → re-admissions go before presence records, which follow', async () => {
  const lanes = Array.from({ length: 150 }, (_, i) => `tile-${i}`);
  const fleet = new VirtualFleet(lanes);
  for (const id of ['a', 'b']) fleet.start(id);
  await fleet.clock.advance(8 * LEASE_MS);
  const since = fleet.clock.now();
  for (const servers of fleet.servers.values()) servers[2]!.restart('none');
  await fleet.clock.advance(4 * LEASE_MS);
  const calls = fleet.calls.filter(({ at }) => at > since);
  const admittedAt = calls.findLast(({ script }) => script === 'admit')!.at;
  const records = calls.filter(({ script, at }) => script === 'announce' && at < admittedAt).length / 3;
  expect(records).toBeLessThan(lanes.length / 2);
  for (const lane of lanes)
    expect(await viewOf(fleet, lane, 2)).toMatchObject({
      admission: 'admitted',
      sequencers: [{ id: 'a' }, { id: 'b' }],
    });
});

it('a server is silent → the term logs, which wait for it, do not hold up the presence records', async () => {
  const lanes = Array.from({ length: 96 }, (_, i) => `tile-${i}`);
  const fleet = new VirtualFleet(lanes);
  const [a, b] = ['a', 'b'].map((id) => fleet.start(id));
  await fleet.clock.advance(2 * LEASE_MS);
  a!.unreached = b!.unreached = ['r3'];
  drain(a!, true);
  await fleet.clock.advance(4000);
  for (const lane of lanes)
    expect((await viewOf(fleet, lane)).sequencers.find(({ id }) => id === 'b')).toMatchObject({ role: 'leader' });
});
