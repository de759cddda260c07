// @module-tag slow
// Children that compute different states, in virtual time and with the default timing (docs/EXEC.md, "Divergence").
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { batchProducer } from '../../../src/core/child/batch.js';
import { DEFAULT_TIMING } from '../../../src/core/timings/config.js';
import type { Producer } from '../../../src/core/ports/ports.js';
import type { ChildState, ChildWatcher } from '../../../src/core/ports/snapshots.js';
import type { StateMachine } from '../../../src/core/ports/state-machine.js';
import { VirtualFleet } from '../../support/memory/virtual-fleet.js';
import { seededRandom, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

/** A wrong step of the application: it may change the balances after any block. */
type Bug = (balances: Map<string, number>, height: number) => void;

/** A ledger in place of a child process. It keeps every digest, so that a test knows the truth. */
class Ledger {
  readonly digests: string[] = [''];
  distrusted = '';
  doubted = '';
  bug: Bug = () => {};
  private readonly balances = new Map<string, number>();
  private watcher: ChildWatcher | undefined;

  constructor(private readonly firstDigest = 1) {}

  producer(): Producer {
    const replica: ChildState = {
      toldHeight: null,
      takesSnapshots: false,
      buildsBlocks: false,
      snapshotPauseMs: 0,
      reopen() {},
      version: undefined,
      behind: undefined,
      wakeAt: undefined,
      report: () => ({}),
      watch: (watcher) => (this.watcher = watcher),
      snapshot: () => Promise.reject(new Error('it takes none')),
      distrust: (why) => (this.distrusted = why),
      doubt: (why) => (this.doubted = why),
    };
    return {
      ...batchProducer({ maxBlockBytes: 64 * 1024 }),
      machine: { replica } as StateMachine,
      committed: async ({ height, hash }) => {
        this.balances.set(hash[0]!, (this.balances.get(hash[0]!) ?? 0) + height);
        this.bug(this.balances, height);
        this.digests[height] = createHash('sha256')
          .update(JSON.stringify([...this.balances]))
          .digest('hex');
        this.watcher!.applied(height, height < this.firstDigest ? undefined : this.digests[height]);
      },
    };
  }
}

async function replicas(ids: string, { blockTimeMs = 100, rests = false } = {}) {
  const ledgers = new Map([...ids].map((id) => [id, new Ledger()]));
  const cluster = new VirtualCluster({
    timing: { ...DEFAULT_TIMING, blockTimeMs },
    limits: { retainBlocks: 10_000 },
    rests,
    producer: (id) => ledgers.get(id)!.producer(),
  });
  const all = [cluster.start(ids[0]!)];
  await cluster.until(() => cluster.leader() !== undefined, 4000, 'a leader');
  for (const id of ids.slice(1)) all.push(cluster.start(id));
  await cluster.until(() => all.every(({ sequencer }) => sequencer.status().ready), 4000, 'all are ready');
  return { cluster, all, ledger: (id: string) => ledgers.get(id)! };
}

const alarms = ({ events }: VirtualSequencer) =>
  events.flatMap((event) => (event.type === 'alarm' && event.code === 'STATE_DIVERGED' ? event : []));
const flipAt =
  (at: number): Bug =>
  (balances, height) => {
    if (height === at) balances.set('0', (balances.get('0') ?? 0) ^ 1024);
  };

const SEEDS = Number(process.env['SEQ_TEST_BUGS'] ?? 100);

test(`${SEEDS} seeded bugs → the first height that differs is named within 2 s, with both digests`, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = seededRandom(Math.imul(seed, 2654435761));
    const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random.unit() * choices.length)]!;
    const ids = pick(['ab', 'abc', 'abc']);
    const { cluster, all, ledger } = await replicas(ids, { blockTimeMs: pick([20, 100, 1000]) });
    const wrong = pick(all);
    const bad = ledger(wrong.id);
    const good = ledger(all.find((one) => one !== wrong)!.id);
    const from = wrong.store.head().height + 2 + Math.floor(random.unit() * 8);
    const bugs: Record<string, Bug> = {
      clock: (balances) => balances.set('time', Math.floor(cluster.clock.now())),
      random: (balances) => random.unit() < 0.5 && balances.set('a', random.unit()),
      'map order': (balances) => {
        const [key, value] = [...balances][0]!;
        balances.delete(key);
        balances.set(key, value);
      },
      'flipped bit': flipAt(from),
    };
    const kind = Object.keys(bugs)[seed % 4]!;
    bad.bug = (balances, height) => height >= from && bugs[kind]!(balances, height);
    const first = (): number => bad.digests.findIndex((digest, at) => digest !== (good.digests[at] ?? digest));
    await cluster.until(() => first() > 0, 60_000, `seed ${seed}: the ${kind} bug shows`);
    const isNamed = (): boolean => {
      const { height, reason = '' } = alarms(wrong).at(-1) ?? {};
      const outcome = ids.length === 2 ? 'no majority' : 'outvoted';
      return (
        height === first() &&
        [bad.digests[height]!, good.digests[height]!, outcome].every((part) => reason.includes(part))
      );
    };
    await cluster.until(isNamed, 2000, `seed ${seed}: the ${kind} bug of ${wrong.id} at ${first()} is named`);
    for (const one of all) if (one !== wrong) expect(ledger(one.id).distrusted, `seed ${seed}`).toBe('');
  }
});

test('the leader is outvoted → it steps down and answers nothing; it stays out when the others have gone', async () => {
  const { cluster, all, ledger } = await replicas('abc');
  const [a, b, c] = all as [VirtualSequencer, VirtualSequencer, VirtualSequencer];
  ledger('a').bug = flipAt(a.store.head().height + 3);
  await cluster.until(() => [b, c].includes(cluster.leader()!), 4000, 'another leader');
  expect(a.events).toContainEqual(expect.objectContaining({ type: 'leadership-ended', code: 'STATE_DIVERGED' }));
  expect(ledger('a').distrusted).toMatch(/it is outvoted/);
  for (const node of [...b.nodes, ...c.nodes]) node.setCut(true);
  await cluster.clock.advance(20_000);
  expect(a.sequencer.status()).toMatchObject({ role: 'follower', ready: false, leader: null });
});

test('no majority → the leader goes on and may lead again; the other does not take over', async () => {
  const { cluster, all, ledger } = await replicas('ab');
  const [a, b] = all as [VirtualSequencer, VirtualSequencer];
  ledger('b').bug = flipAt(b.store.head().height + 3);
  await cluster.clock.advance(5000);
  expect(a.events.filter(({ type }) => type === 'leadership-ended')).toEqual([]);
  expect([ledger('a').distrusted, ledger('b').distrusted]).toEqual(['', '']);
  expect([ledger('a').doubted, ledger('b').doubted]).toEqual(['', expect.stringContaining('no majority')]);
  for (const node of a.nodes) node.setCut(true);
  await cluster.clock.advance(20_000);
  expect(cluster.leader()).toBeUndefined();
  expect(b.sequencer.status().why).toMatch(/there is no majority/);
  for (const node of a.nodes) node.setCut(false);
  await cluster.until(() => cluster.leader() === a, 10_000, 'the former leader leads');
});

test('a replica differed while it was cut off for 3000 blocks → the first height is still found', async () => {
  const { cluster, all, ledger } = await replicas('abc', { blockTimeMs: 5 });
  const c = all[2]!;
  const at = c.store.head().height + 50;
  ledger('c').bug = flipAt(at);
  for (const node of c.nodes) node.setCut(true);
  await cluster.until(() => all[0]!.store.head().height > at + 3000, 60_000, '3000 blocks');
  for (const node of c.nodes) node.setCut(false);
  await cluster.until(() => alarms(c).at(-1)?.height === at, 10_000, 'the first height');
});

test('the last block of a resting lane differs → it is found without another block', async () => {
  const { cluster, all, ledger } = await replicas('abc', { rests: true });
  await cluster.clock.advance(10_000);
  const at = all[0]!.store.head().height + 1;
  ledger('b').bug = flipAt(at);
  void all[0]!.sequencer.submit([{ data: Buffer.from('item') }]);
  await cluster.until(() => ledger('b').distrusted !== '', 2000, 'b is outvoted');
  expect(all[0]!.store.head().height).toBe(at);
});

/** Three processes with these lanes. The children give digests from the block `firstDigest` on. */
async function fleetOfReplicas(lanes: string[], firstDigest: number) {
  const fleet = new VirtualFleet(lanes);
  const ledgers = new Map<string, Ledger>();
  for (const id of 'abc')
    fleet.start(id, {
      producer: (lane) => ledgers.set(`${id} ${lane}`, new Ledger(firstDigest)).get(`${id} ${lane}`)!.producer(),
    });
  await fleet.clock.advance(20_000);
  /** Submits an item at which the child of `wrong` goes wrong. Returns the time until that child is outvoted. */
  const outvotedMs = async (lane: string, wrong: string, meanwhile = () => {}): Promise<number> => {
    const ledger = ledgers.get(`${wrong} ${lane}`)!;
    const leader = fleet.processes.find(({ id }) => id === fleet.leaderOf(lane))!.lanes.get(lane)!;
    const at = leader.status().height + 1;
    const since = fleet.clock.now();
    ledger.bug = flipAt(at);
    void leader.submit([{ data: Buffer.from('item') }]);
    const isNamed = (): boolean => ledger.distrusted.includes(`block ${at}, and it is outvoted`);
    for (; !isNamed() && fleet.clock.now() - since < 10_000; meanwhile()) await fleet.clock.advance(10);
    return fleet.clock.now() - since;
  };
  return { fleet, outvotedMs };
}

test('a quiet lane of a fleet differs → it is named within two polls, wherever its beat lies; then all is quiet', async () => {
  const lanes = Array.from({ length: 12 }, (_, at) => `t-${at}`);
  const { fleet, outvotedMs } = await fleetOfReplicas([...lanes, 'right'], 1);
  const took: number[] = [];
  for (const [at, lane] of lanes.entries()) {
    await fleet.clock.advance(170);
    took.push(await outvotedMs(lane, 'abc'[at % 3]!));
  }
  expect(Math.max(...took), took.join()).toBeLessThanOrEqual(2 * DEFAULT_TIMING.pollMs);
  await fleet.clock.advance(10_000);
  const since = fleet.clock.now();
  await fleet.clock.advance(12_000);
  expect(fleet.calls.filter(({ script, at }) => script === 'announce' && at > since)).toEqual([]);
});

test("a lane of a fleet differs in its first digest, and the others' records come late → it is named soon after", async () => {
  const { fleet, outvotedMs } = await fleetOfReplicas(['t-1'], 2);
  const wrong = fleet.processes.find(({ id }) => id !== fleet.leaderOf('t-1'))!;
  const until = fleet.clock.now() + 1200;
  const delay = (): void => {
    for (const one of fleet.processes) one.lostScript = one !== wrong && fleet.clock.now() < until ? 'announce' : '';
  };
  delay();
  // Without a record of the others, the comparison must not pass for finished: the next reading would be a minute later.
  expect(await outvotedMs('t-1', wrong.id, delay)).toBeLessThan(5000);
});

test('right children under cuts and failovers → no alarm', async () => {
  const { cluster, all } = await replicas('abc');
  const random = seededRandom(5);
  for (let round = 0; round < 40; round++) {
    for (const { nodes } of all) {
      const isAlone = random.unit() < 0.3;
      for (const node of nodes) node.setCut(isAlone || random.unit() < 0.1);
    }
    await cluster.clock.advance(random.unit() * 6000);
  }
  expect(all.filter(({ events }) => events.some(({ type }) => type === 'leadership-ended')).length).toBeGreaterThan(1);
  expect(all.flatMap(alarms)).toEqual([]);
});
