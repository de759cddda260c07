// @module-tag slow
// `seq history` and the log line of a leader change, compared with who really produced each block. In virtual time.
import { expect, onTestFinished, test, vi } from 'vitest';
import { lineOf } from '../../../src/adapters/log/lines.js';
import { applyRepair } from '../../../src/core/change/repair/repair.js';
import { readHistory } from '../../../src/core/inspect/history/history.js';
import type { Term } from '../../../src/core/inspect/history/term-timeline.js';
import { MemoryNode, type MemoryServer } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

const cut = ({ nodes }: VirtualSequencer, isCut = true) => nodes.forEach((node) => node.setCut(isCut));

class World {
  readonly cluster: VirtualCluster;

  constructor(retainBlocks = 1000) {
    this.cluster = new VirtualCluster({ limits: { retainBlocks } });
  }

  /** `isOld`: like a release before 0.4.0, it has no term log. */
  start(id: string, isOld = false): VirtualSequencer {
    const one = this.cluster.start(id);
    if (isOld)
      for (const node of one.nodes) {
        const { call } = node;
        node.call = (sent, limitMs) =>
          sent.script === 'term_log'
            ? Promise.resolve({ outcome: 'refused', reason: 'NOPERM', detail: {} })
            : call(sent, limitMs);
      }
    return one;
  }

  async lead(id: string, isOld = false): Promise<VirtualSequencer> {
    const one = this.start(id, isOld);
    await this.cluster.until(() => this.cluster.leader() === one, 5000);
    await this.cluster.clock.advance(1000);
    return one;
  }

  async done<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    await this.cluster.until(() => isOver, 10_000);
    return work;
  }

  stop(one: VirtualSequencer): Promise<void> {
    return this.done(one.sequencer.stop('SIGTERM', 'test'));
  }

  async restartEmpty(server: MemoryServer): Promise<void> {
    server.restart('none');
    await this.cluster.until(() => server.state.record?.pending === '', 10_000);
    await this.cluster.clock.advance(200);
  }

  async rollingRestart(): Promise<void> {
    for (const server of this.cluster.servers) await this.restartEmpty(server);
  }

  async repair(): Promise<void> {
    const { servers, clock } = this.cluster;
    const ignore = () => {};
    const nodes = servers.map((server) => new MemoryNode(server, IDENTITY, clock));
    const repairing = applyRepair({
      nodes, clock, lane: IDENTITY.lane, expectedCluster: IDENTITY.cluster, limitMs: 100, timeoutMs: 10_000,
      random: seededRandom(1), host: 'test', operator: { by: 'test', command: 'repair', host: 'test' }, reason: '', expect: {},
      choose: [], dryRun: false, confirm: async () => {}, progress: ignore, changing: ignore, unchanged: ignore, step: ignore,
    }); // prettier-ignore
    expect((await this.done(repairing)).done).not.toBeNull();
  }

  /** Newest first. */
  async read(identity = IDENTITY): Promise<Term[]> {
    const { servers, clock } = this.cluster;
    const nodes = servers.map((server) => new MemoryNode(server, identity, clock));
    const options = { nodes, clock, limitMs: 100, strangers: [], limit: 1000, progress: () => {} };
    return (await this.done(readHistory({ ...options, clean: (value) => value }))).terms;
  }

  /** Oldest first. Fails if a row credits a block to the wrong leader or epoch, or has a wrong time. */
  async terms(): Promise<Term[]> {
    const { sequencers } = this.cluster;
    const terms = await this.read();
    const producers = new Map<string, string>();
    for (const { id, events } of sequencers)
      for (const event of events) if (event.type === 'proposed') producers.set(event.hash, `${id} ${event.epoch}`);
    const blockAt = (height: number) => sequencers.map(({ store }) => store.header(height)).find(Boolean);
    for (const { leader, epoch, heightFrom, heightTo, firstAt, lastAt, recorded } of terms) {
      if (leader === '?') continue;
      // An inferred term may begin with the block that it proposed again.
      for (let height = heightFrom + (recorded ? 0 : 1); height <= heightTo; height++)
        expect([height, producers.get(blockAt(height)!.hash)]).toEqual([height, `${leader} ${epoch}`]);
      expect([firstAt, lastAt]).toEqual([blockAt(heightFrom)!.timestamp, blockAt(heightTo)!.timestamp]);
    }
    return terms.reverse();
  }

  async summary(): Promise<string[]> {
    return (await this.terms()).map((term) => `${term.leader} ${term.current ? 'current' : term.endCause}`);
  }
}

const changesOf = ({ events }: VirtualSequencer) =>
  events.flatMap((event) =>
    event.type === 'leader-changed' ? `${lineOf(event).level} ${event.from}>${event.to} ${event.cause}` : [],
  );

const isGapless = (terms: Term[]) => terms.every((term, i) => term.heightFrom === (terms[i - 1]?.heightTo ?? 0) + 1);

/** a shuts down, b is cut off for good, c leads. d follows all the time. */
async function threeLeaders(world: World, oldOnes = '') {
  const [a, b, c, d] = ['a', 'b', 'c', 'd'].map((id) => world.start(id, oldOnes.includes(id)));
  await world.cluster.clock.advance(2000);
  await world.stop(a!);
  await world.cluster.clock.advance(3000);
  cut(b!);
  await world.cluster.clock.advance(4000);
  return { a: a!, b: b!, c: c!, d: d! };
}

test.each([1000, 5])('history: %i blocks are retained, and Redis restarts twice → every term', async (retained) => {
  const world = new World(retained);
  await threeLeaders(world);
  expect(await world.summary()).toEqual(['a shutdown', 'b lost', 'c current']);
  const before = (await world.terms()).slice(0, 2);
  await world.rollingRestart();
  await world.rollingRestart();
  const after = await world.terms();
  expect([after.slice(0, 2), after.length, isGapless(after)]).toEqual([before, 3, true]);
  expect(after[2]!.gapBeforeMs).toBeGreaterThanOrEqual(world.cluster.timing.ttlMs);
});

test.each([
  ['every term has a record', '', false],
  ['an older release led in between', 'b', true],
  ['an older release leads now', 'c', true],
])('history: %s → only a term without a record needs the whole streams', async (_, oldOnes, readsAll) => {
  const world = new World();
  const { c } = await threeLeaders(world, oldOnes);
  const { height } = c.store.head();
  const read = vi.spyOn(MemoryNode.prototype, 'read');
  onTestFinished(() => read.mockRestore());
  expect(isGapless(await world.terms())).toBe(true);
  const lowest = Math.min(...read.mock.calls.map(([{ from }]) => from));
  if (readsAll) expect(lowest).toBe(1);
  else expect(lowest).toBeGreaterThanOrEqual(height - 2);
});

test('history: a leader that was cut off comes back → the cause that it recorded', async () => {
  const world = new World();
  const { b } = await threeLeaders(world);
  cut(b, false);
  await world.cluster.clock.advance(2000);
  expect((await world.terms())[1]).toMatchObject({ leader: 'b', endCause: 'failure', ended: 'failure LEASE_EXPIRED' });
});

test('history: all nodes lose the log → the next leader restores it from its store', async () => {
  const world = new World();
  const { c } = await threeLeaders(world);
  for (const { state } of world.cluster.servers) state.terms = [];
  await world.stop(c);
  await world.cluster.clock.advance(1000);
  expect(await world.summary()).toEqual(['a shutdown', 'b lost', 'c shutdown', 'd current']);
});

test.each([
  [false, ['a lost', 'b current']],
  [true, ['? null', 'b current']],
])('history: b backfills r1, then r2 and r3 restart (a is an older release: %s) → %j', async (isOld, expected) => {
  const world = new World();
  const a = await world.lead('a', isOld);
  a.nodes[0]!.setCut(true);
  await world.cluster.clock.advance(1000);
  cut(a);
  const b = world.start('b');
  // A store that has learnt its blocks without their epochs backfills them under its own epoch.
  const get = b.store.get.bind(b.store);
  b.store.get = (height) => get(height) && { ...get(height)!, epoch: 0 };
  await world.cluster.clock.advance(3000);
  for (const server of world.cluster.servers.slice(1)) await world.restartEmpty(server);
  expect(await world.summary()).toEqual(expected);
});

test.each([
  [1000, ['a shutdown', 'b null', 'c current']],
  [5, ['a shutdown', 'c current']],
])('history: an older release leads in between, %i blocks are retained → %j', async (retained, expected) => {
  const world = new World(retained);
  await threeLeaders(world, 'b');
  expect(await world.summary()).toEqual(expected);
});

test.each([
  ['a node lags', [0], 'a lost'],
  // Its lease expires while it still reaches r3, where it records its end.
  ['the last block is uncommitted', [0, 1], 'a failure'],
])('history: the leader crashes, %s, and a repair follows → the repair has no row', async (_what, missing, row) => {
  const world = new World();
  const a = await world.lead('a');
  for (const node of missing) a.nodes[node]!.setCut(true);
  await world.cluster.clock.advance(600);
  cut(a);
  await world.cluster.clock.advance(3000);
  await world.repair();
  const [repaired, ...others] = await world.read();
  expect([repaired!.leader, others]).toEqual(['a', []]);
  await world.lead('b');
  await world.rollingRestart();
  expect(await world.summary()).toEqual([row, 'b current']);
  expect((await world.terms())[0]).toMatchObject({ heightTo: repaired!.heightTo, truncated: false });
});

test('history: a leader crashes before its start record → one row, whose leader becomes unknown', async () => {
  const world = new World();
  await world.stop(await world.lead('a'));
  // Its records never reach the nodes.
  cut(await world.lead('b', true));
  await world.lead('c');
  const rows = async () => (await world.terms()).map((term) => [term.epoch, term.heightFrom, term.heightTo]);
  const before = await rows();
  expect(await world.summary()).toEqual(['a shutdown', 'b null', 'c current']);
  await world.rollingRestart();
  expect((await rows()).slice(0, -1)).toEqual(before.slice(0, -1));
  expect(await world.summary()).toEqual(['a shutdown', '? null', 'c current']);
});

test.each([
  [null, 'recovery', 'unknown, then recovery to generation 2'],
  ['STOPPED', 'recovery', 'recovery to generation 2'],
  ['SIGTERM', 'shutdown', 'shutdown (SIGTERM), then recovery to generation 2'],
] as const)('history: a recovery follows a term (recorded end: %s) → %s', async (code, endCause, ended) => {
  const world = new World();
  const a = await world.lead('a');
  if (code) await world.done(a.sequencer.stop(code, 'test'));
  else cut(a);
  await world.cluster.clock.advance(3000);
  const cluster = IDENTITY.cluster.replace(/1$/, '2');
  for (const { state } of world.cluster.servers) state.record!.cluster = cluster;
  expect(await world.read({ ...IDENTITY, cluster })).toMatchObject([{ leader: 'a', endCause, ended }]);
});

test('log: a node is unreachable twice → the leader logs both failures and both returns, and nothing at its stop', async () => {
  const world = new World();
  const a = await world.lead('a');
  const from = a.events.length;
  const lines = () => a.events.slice(from).flatMap((event) => (event.type === 'node' ? lineOf(event).message : []));
  for (const isCut of [true, false, true, false]) {
    const before = lines().length;
    a.nodes[0]!.setCut(isCut);
    await world.cluster.until(() => lines().length > before, 2000);
    await world.cluster.clock.advance(isCut ? 0 : 200);
  }
  await world.stop(a);
  const outage = [
    expect.stringMatching(/^a request to node r1 failed/),
    'node r1 responds again and is part of the lease',
  ];
  expect(lines()).toEqual([...outage, ...outage]);
});

test.each([1, 2, 3, 4])('history: random faults with seed %i → no wrong row', async (seed) => {
  const world = new World();
  const { cluster } = world;
  const random = seededRandom(seed * 7919);
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random.unit() * list.length)]!;
  const all = ['a', 'b', 'c'].map((id) => world.start(id, id === 'c' && seed % 2 === 0));
  for (let step = 0; step < 12; step++) {
    await cluster.until(() => cluster.leader() !== undefined, 10_000);
    const leader = cluster.leader()!;
    for (let i = 0; i < 2; i++) pick(leader.nodes).setCut(true);
    await cluster.clock.advance(random.unit() * 1200);
    for (const one of all) cut(one, false);
    await cluster.clock.advance(1000);
    if (random.unit() < 0.4) await world.restartEmpty(pick(cluster.servers));
    await world.terms();
  }
  const terms = await world.terms();
  expect(terms.length).toBeGreaterThan(2);
  if (seed % 2 === 1) expect([isGapless(terms), terms.every(({ recorded }) => recorded)]).toEqual([true, true]);
});

test('history: more terms than the log keeps → the nodes and the store keep the newest', async () => {
  const world = new World();
  const old = Array.from({ length: 600 }, (_, i) => `0000000000.${String(i).padStart(15, '0')}.0 {}`);
  world.cluster.servers[0]!.state.terms = old;
  const a = await world.lead('a');
  const logs = [a.store.savedLog('terms').split('\n'), ...world.cluster.servers.map(({ state }) => state.terms)];
  for (const log of logs) expect([log.length, log[0]]).toEqual([512, old[89]]);
  expect(await world.summary()).toEqual(['a current']);
});

test.each([
  ['', ['info >a first', 'info a>b shutdown', 'warn b>c lost']],
  ['ab', ['info >a first', 'info a>b released', 'warn b>c unknown']],
])('log: a shutdown and a crash, with the older releases %j → one line per change', async (oldOnes, expected) => {
  const world = new World();
  const { c, d } = await threeLeaders(world, oldOnes);
  expect([changesOf(c), changesOf(d)]).toEqual([expected, expected]);
  const { heightFrom: height, gapBeforeMs: gapMs } = (await world.terms()).at(-1)!;
  expect(d.events.findLast(({ type }) => type === 'leader-changed')).toMatchObject({ height, gapMs });
});

test('log: a sequencer starts under a leader → no line; it starts after a crash → it names its predecessor', async () => {
  const world = new World();
  const a = await world.lead('a');
  const b = world.start('b');
  await world.cluster.clock.advance(3000);
  expect(changesOf(b)).toEqual([]);
  await world.stop(b);
  cut(a);
  await world.cluster.clock.advance(3000);
  expect(changesOf(await world.lead('c'))).toEqual(['warn a>c lost']);
});

test('log: a node holds a block that the next leader has not seen → one line when that orphan is replaced', async () => {
  const world = new World();
  const { cluster } = world;
  const a = await world.lead('a');
  const height = a.store.head().height + 1;
  for (const node of a.nodes.slice(1)) node.setCut(true);
  await cluster.until(() => cluster.chainOf(cluster.servers[0]!).has(height), 1000);
  const orphan = cluster.chainOf(cluster.servers[0]!).get(height);
  cut(a);
  const b = world.start('b');
  b.nodes[0]!.setCut(true);
  await cluster.clock.advance(2000);
  cut(b, false);
  await cluster.clock.advance(2000);
  expect(b.events.filter(({ type }) => type === 'orphan-replaced')).toEqual([
    { type: 'orphan-replaced', node: 'r1', height, orphan, hash: b.store.header(height)!.hash },
  ]);
});
