// @module-tag slow
// New builds of a child, children that are behind, and timers, in virtual time and with the default timing
// (docs/EXEC.md, "History", "Ready" and "Timers").
import { expect, test } from 'vitest';
import { childFindings } from '../../../src/core/inspect/view/findings/children.js';
import { stateFindings } from '../../../src/core/inspect/view/findings/state-divergence.js';
import { Deployment } from '../../support/stories/deployment.js';
import type { Build } from '../../support/memory/virtual-child.js';
import { seededRandom } from '../../support/memory/virtual-cluster.js';

const V1: Build = { version: '1' };
const DOUBLED: Build = { version: '2', adds: (item) => 2 * item };

const SEEDS = Number(process.env['SEQ_TEST_BUGS'] ?? 30);

test(`${SEEDS} seeded changes of logic, by a roll or a stop of all → named at their block, and no result changes`, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = seededRandom(Math.imul(seed, 2654435761));
    const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random.unit() * choices.length)]!;
    const ids = pick(['a', 'ab', 'abc', 'abc']);
    const digests = pick([true, true, false]);
    const isNamed = pick([true, true, false]);
    const lane = await Deployment.of(ids, { digests, version: isNamed ? '1' : undefined }, pick([true, false]));
    const heights = [];
    for (let item = 1; item <= 6; item++) heights.push(await lane.add(item));
    // Also the very last item, a moment before the deploy.
    const changed = pick([1, 2, 3, 4, 5, 6]);
    await lane.applied();
    await lane.pass(pick([0, 3000]));
    const next: Build = { digests, version: isNamed ? '2' : undefined, adds: (n) => (n === changed ? n + 1 : n) };
    for (const some of seed % 2 === 0 ? [ids] : [...ids].reverse()) {
      await lane.restart(some, next);
      expect(await lane.changedResults(), `seed ${seed}`).toEqual([]);
      expect((await lane.findings()).join(), `seed ${seed}`).toContain(`at height ${heights[changed - 1]}, `);
      if (isNamed) expect(lane.leader?.id, `seed ${seed}`).toBe(some.includes('a') ? undefined : 'a');
    }
    if (isNamed) expect(await lane.findings()).toEqual([expect.stringMatching(/version "2" .* version "1" /)]);
    else await lane.until(() => lane.leader !== undefined);
  }
});

test('a sound version is rolled forth and back under load, with nodes cut off → no alarm, and all is agreed', async () => {
  for (let seed = 1; seed <= SEEDS / 10; seed++) {
    const random = seededRandom(Math.imul(seed, 2654435761));
    const lane = await Deployment.of('abc', V1, seed % 2 === 0);
    for (const version of '2121')
      for (const id of 'abc') {
        await lane.until(() => lane.leader?.sequencer.status().ready === true);
        await lane.add(Math.floor(random.unit() * 100));
        await lane.stop(id);
        lane.start(id, { version }, { empty: random.unit() < 0.3 });
        lane.running.get(id)!.nodes[seed % 3]!.setCut(random.unit() < 0.3);
        await lane.until(() => lane.isReady(id));
      }
    await lane.pass(5000);
    expect([lane.alarms, await lane.findings(), await lane.changedResults()], `seed ${seed}`).toEqual([[], [], []]);
    for (const { store } of lane.running.values())
      expect(store.history.mark().agreed, `seed ${seed}`).toBeGreaterThanOrEqual(lane.given.at(-1)!.height);
  }
});

test('all have the changed build → nobody leads or answers, until the old one is back or an operator trusts it', async () => {
  const lane = await Deployment.of('abc', V1);
  await lane.add(5);
  await lane.restart('abc', DOUBLED);
  const asked = lane.running.get('a')!.sequencer.machine!.query('0', 0, 100);
  expect([lane.leader, (await asked).outcome, await lane.results('a')]).toEqual([
    undefined,
    'diverged',
    ['RESULT_IN_DOUBT'],
  ]);
  await lane.restart('abc', V1);
  expect([await lane.findings(), await lane.results(lane.leader!.id)]).toEqual([[], ['5']]);
  await lane.restart('abc', DOUBLED);
  await lane.restart('b', DOUBLED, { trustsState: true });
  expect([lane.leader?.id, await lane.results('b')]).toEqual(['b', ['10']]);
  await lane.restart('ac', DOUBLED, { trustsState: true });
  await lane.restart('abc', DOUBLED);
  expect([await lane.findings(), await lane.results('a')]).toEqual([[], ['10']]);
  await lane.restart('a', V1);
  expect(await lane.findings()).toEqual([expect.stringMatching(/version "1" .* version "2" .*: a will not lead/)]);
});

test('a changed build is rolled with --trust-state → it takes over, and no finding is left', async () => {
  const lane = await Deployment.of('abc', V1);
  await lane.add(5);
  await lane.pass(3000);
  for (const id of 'cba') await lane.restart(id, DOUBLED, { trustsState: true });
  await lane.until(() => lane.leader !== undefined && [...'abc'].every((id) => lane.isReady(id)));
  await lane.add(1);
  expect([await lane.findings(), lane.given.at(-1)!.json]).toEqual([[], '12']);
});

test.each([
  ['one standby of two', 'abc', 'c', 5, ['6', '6', 'diverged']],
  ['both standbys', 'abc', 'cb', 5, ['diverged', '12', '12']],
  ['both standbys, and only a new block differs', 'abc', 'cb', 0, ['diverged', '2', '2']],
])(
  'a changed build with --trust-state on %s → only one of the states answers',
  async (_, ids, rolled, first, expected) => {
    const lane = await Deployment.of(ids, V1);
    await lane.add(first);
    await lane.pass(3000);
    for (const id of rolled) await lane.restart(id, DOUBLED, { trustsState: true });
    await lane.until(() => lane.leader !== undefined);
    await lane.add(1);
    await lane.pass(10_000);
    const answers = [];
    for (const id of ids) {
      const asked = await lane.settled(lane.running.get(id)!.sequencer.machine!.query('0', 0, 100));
      answers.push(asked.outcome === 'diverged' ? asked.outcome : (await lane.results(id)).at(-1));
    }
    expect(answers).toEqual(expected);
    expect(JSON.stringify(stateFindings(await lane.facts()))).toMatch(
      /is in the minority.*if the new behaviour is intended.*empty --store/,
    );
    for (const id of ids) if (!rolled.includes(id)) await lane.restart(id, DOUBLED, { trustsState: true });
    await lane.until(() => lane.leader !== undefined && [...ids].every((id) => lane.isReady(id)));
    expect([await lane.findings(), stateFindings(await lane.facts())]).toEqual([[], []]);
  },
);

test('a changed build with --trust-state on the only standby → the advice is to finish the roll', async () => {
  const lane = await Deployment.of('ab', V1);
  await lane.add(5);
  await lane.pass(3000);
  await lane.restart('b', DOUBLED);
  await lane.restart('b', DOUBLED, { trustsState: true });
  expect(JSON.stringify(stateFindings(await lane.facts()))).toMatch(
    /no majority.*each sequencer that still runs the earlier build/,
  );
  await lane.restart('a', DOUBLED, { trustsState: true });
  await lane.until(() => lane.isReady('a') && lane.isReady('b'));
});

test('a changed build without a version → every first step restores the earlier build, whichever has the majority', async () => {
  const changed = { ...DOUBLED, version: undefined };
  const lane = await Deployment.of('abc', { ...V1, version: undefined });
  await lane.add(5);
  await lane.pass(3000);
  for (const [id, ids] of [
    ['b', 'b'],
    ['c', 'b and c'],
  ] as const) {
    await lane.restart(id, changed);
    await lane.add(1);
    await lane.pass(5000);
    const { next } = childFindings(await lane.facts())[0]!;
    expect(next[0]).toMatchObject({ text: expect.stringContaining(`restart ${ids} with the earlier build`) });
    expect(JSON.stringify(next)).not.toContain('child process of a');
  }
});

const TIMED: Build = { version: 'timed', timerAdds: 1000 };
const UNTIMED: Build = { version: 'untimed', features: ['query'] };

test.each([
  ['has changed the state', TIMED, {}, false],
  ['has changed the state, and the store is empty', TIMED, { empty: true }, false],
  ['has changed the state, with --trust-state', TIMED, { trustsState: true }, true],
  ['has changed nothing', V1, {}, true],
])('a build skips the empty blocks at the end, in which a timer %s', async (_, before, options, leads) => {
  const lane = await Deployment.of('a', before, false);
  await lane.add('timer 2500');
  await lane.pass(8000);
  await lane.restart('a', UNTIMED, options);
  expect([lane.leader !== undefined, (await lane.findings()).length]).toEqual([leads, leads ? 0 : 1]);
  await lane.restart('a', leads ? UNTIMED : before);
  expect([lane.leader !== undefined, await lane.findings()]).toEqual([true, []]);
});

test('a timer fires on the leader while a standby skips empty blocks → that standby is refused', async () => {
  const lane = await Deployment.of('ab', TIMED);
  await lane.restart('b', UNTIMED);
  await lane.add('timer 2500');
  await lane.pass(15_000);
  expect([lane.isReady('a'), lane.isReady('b')]).toEqual([true, false]);
});

test.each([[[]], [[1]]])(
  'a standby has fired a timer that the leader lacks, items %j follow → it can go back',
  async (items) => {
    const lane = await Deployment.of('ab', UNTIMED, false);
    await lane.add('timer 500');
    await lane.restart('b', TIMED);
    for (const item of items) await lane.add(item);
    await lane.pass(3000);
    await lane.restart('b', UNTIMED);
    expect([lane.isReady('b'), await lane.findings()]).toEqual([true, []]);
  },
);

test.each([true, false])(
  'a child without a version has changed, digests: %s → it only orders items, until it is trusted',
  async (digests) => {
    const changed = { ...DOUBLED, digests, version: undefined };
    const lane = await Deployment.of('a', { digests });
    for (const item of [0, 5]) await lane.add(item);
    await lane.restart('a', changed);
    const { sequencer } = lane.leader!;
    await lane.addWithoutResult(1);
    expect((await lane.settled(sequencer.machine!.query('0', 0, 100))).outcome).toBe('diverged');
    expect(await lane.results('a')).toEqual(Array(3).fill('RESULT_IN_DOUBT'));
    await lane.restart('a', { digests });
    expect([await lane.findings(), await lane.results('a')]).toEqual([[], ['0', '5', '6']]);
    await lane.restart('a', changed, { trustsState: true });
    expect([await lane.findings(), await lane.results('a')]).toEqual([[], ['0', '10', '12']]);
  },
);

test.each([true, false])(
  'changed children without a version, digests: %s → they lead only while no valid replica can',
  async (digests) => {
    const changed = { ...DOUBLED, digests, version: undefined };
    const lane = await Deployment.of('abc', { digests });
    await lane.add(5);
    await lane.pass(3000);
    await lane.restart('bc', changed);
    expect([lane.leader?.id, lane.isReady('b'), lane.isReady('c')]).toEqual(['a', false, false]);
    await lane.stop('a');
    await lane.until(() => lane.leader?.sequencer.status().ready === true);
    await lane.addWithoutResult(1);
    await lane.pass(30_000);
    lane.start('a', { digests });
    await lane.until(() => lane.leader?.id === 'a');
    expect(await lane.results('a')).toEqual(['5', '6']);
  },
);

test.each([
  ['beside the sequencer that gave the results', V1, 'a'],
  ['beside one that contradicts its records', DOUBLED, undefined],
])('two changed builds with empty stores, %s → they outvote nobody, and do not lead', async (_, ofA, leader) => {
  const lane = await Deployment.of('a', V1);
  await lane.add(5);
  await lane.pass(3000);
  await lane.restart('a', ofA);
  for (const id of 'bc') lane.start(id, DOUBLED);
  await lane.pass(10_000);
  expect([lane.leader?.id, lane.isReady('b'), lane.isReady('c')]).toEqual([leader, false, false]);
  expect(await lane.changedResults()).toEqual([]);
  expect(lane.running.get('a')!.events.filter(({ type }) => type === 'leadership-ended')).toEqual([]);
});

test.each([
  ['in a resting lane', true],
  ['in a lane with empty blocks', false],
])(
  'a build that changes only results starts on an empty store, %s → it is named, and does not lead',
  async (_, rests) => {
    const negated: Build = { version: '2', says: (total) => -total };
    const lane = await Deployment.of('ab', V1, rests);
    for (let item = 1; item <= 40; item++) await lane.add(item);
    await lane.pass(30_000);
    await lane.restart('b', negated, { empty: true });
    expect(await lane.findings()).toEqual([
      expect.stringMatching(/version "2" .* version "1" .*results differ.*: b will not lead/),
    ]);
    await lane.restart('a', negated, { empty: true });
    expect([lane.leader, await lane.changedResults()]).toEqual([undefined, []]);
    await lane.restart('ab', V1);
    expect([await lane.findings(), await lane.results(lane.leader!.id)]).toEqual([
      [],
      lane.given.map(({ json }) => json),
    ]);
  },
);

test('a build that changes only results is rolled with --trust-state under load → no finding is left', async () => {
  const lane = await Deployment.of('abc', V1);
  for (const id of 'cba') {
    await lane.stop(id);
    await lane.until(() => lane.leader !== undefined);
    await lane.add(1);
    await lane.pass(3000);
    lane.start(id, { version: '2', says: (total) => -total }, { trustsState: true });
    await lane.pass(4000);
    expect([lane.isReady(id), await lane.findings()]).toEqual([true, []]);
  }
});

test.each([
  ['is outvoted', 'abc', 5000],
  ['finds no majority', 'ac', 5000],
  ['is stopped before any verdict', 'abc', 0],
])('a replica goes wrong, %s, and is fixed → its wrong digest is no history', async (_, ids, ms) => {
  const lane = await Deployment.of(ids, V1);
  await lane.add(1);
  await lane.restart('c', { ...V1, adds: (item) => (item === 7 ? 0 : item) });
  const height = await lane.add(7);
  await lane.applied();
  await lane.pass(ms);
  expect(lane.running.get('c')!.store.history.mark().disputed).toBe(ms > 0);
  await lane.restart('c', V1);
  await lane.until(() => lane.isReady('c'));
  await lane.pass(5000);
  expect([lane.leader?.id, await lane.findings(), await lane.changedResults()]).toEqual(['a', [], []]);
  expect(lane.running.get('c')!.store.history.get(height)?.digest).not.toBe('1');
});

test.each([
  ['one standby of three', 'abc', 'c', true, true],
  ['the only standby', 'ac', 'c', true, true],
  ['both standbys', 'abc', 'bc', true, true],
  ['both standbys of a lane with empty blocks', 'abc', 'bc', false, true],
  ['three standbys of five', 'abcde', 'cde', true, true],
  ['both standbys, and the leader stops at once', 'abc', 'bc', true, false],
])(
  'a roll has reached %s, and an item meets the changed logic → its result stands, and the way back is open',
  async (_, ids, rolled, rests, leaderStays) => {
    const lane = await Deployment.of(ids, V1, rests);
    await lane.add(1);
    for (const id of rolled) await lane.restart(id, { version: '2', adds: (item) => (item === 7 ? 0 : item) });
    const height = await lane.add(7);
    if (!leaderStays) await lane.stop('a');
    await lane.pass(8000);
    expect([lane.leader?.id, await lane.changedResults()]).toEqual([leaderStays ? 'a' : undefined, []]);
    expect([...ids].filter((id) => lane.running.has(id) && !lane.isReady(id))).toEqual([...rolled]);
    expect((await lane.findings()).join()).toContain(`at height ${height}, version "2" differs`);
    await lane.restart(rolled, V1);
    await lane.until(() => lane.leader !== undefined && [...lane.running.keys()].every((id) => lane.isReady(id)));
    expect([await lane.findings(), await lane.results('c')]).toEqual([[], ['1', '8']]);
  },
);

test.each<[string, Build]>([
  ['its state', { version: '2', adds: (item) => (item === 7 ? 0 : item) }],
  ['only its results', { version: '2', says: (total) => (total > 1 ? -total : total) }],
])(
  'all stop in a roll, right after standbys changed %s → only the build that gave the result leads',
  async (_, next) => {
    for (const isSoundFirst of [true, false]) {
      const lane = await Deployment.of('abc', V1);
      await lane.add(1);
      for (const id of 'bc') await lane.restart(id, next);
      await lane.add(7);
      await lane.applied();
      await lane.stop('abc');
      for (const id of 'bc') lane.start(id, isSoundFirst ? V1 : next);
      await lane.pass(8000);
      expect([lane.leader !== undefined, await lane.changedResults()]).toEqual([isSoundFirst, []]);
      await lane.restart('bc', V1);
      expect([await lane.findings(), await lane.results(lane.leader!.id)]).toEqual([[], ['1', '8']]);
    }
  },
);

/** b starts with `next` on a store that lacks the last items, and a has gone. */
async function afterMissedBlocks(first: Build, next: Build, { items = 1, empty = false, isKilled = false } = {}) {
  const lane = await Deployment.of('ab', first);
  await lane.add(1);
  await lane.applied();
  await lane.stop('b');
  for (let item = 0; item < items; item++) await lane.add(5);
  if (isKilled) {
    await lane.pass(20);
    for (const node of lane.running.get('a')!.nodes) node.setCut(true);
  }
  await lane.stop('a');
  await lane.pass(5000);
  lane.start('b', next, { empty });
  await lane.pass(5000);
  return lane;
}

const TEN_FOR_FIVE: Build = { version: '2', adds: (item) => (item === 5 ? 10 : item) };

test.each<[string, Build, Build, object]>([
  ['one block', V1, TEN_FOR_FIVE, {}],
  ['more blocks than the nodes carry', V1, TEN_FOR_FIVE, { items: 40 }],
  ['every block', V1, TEN_FOR_FIVE, { items: 40, empty: true }],
  ['the last blocks before a kill of the leader', V1, TEN_FOR_FIVE, { items: 3, isKilled: true }],
  ['a block, with no digests', { ...V1, digests: false }, { ...TEN_FOR_FIVE, digests: false }, { items: 40 }],
  ['a block whose results alone change', V1, { version: '2', says: (total) => (total > 1 ? -total : total) }, {}],
  ['a block, under the same version', V1, { ...TEN_FOR_FIVE, version: '1' }, {}],
])('a changed build starts alone, and has missed %s → it does not lead, and the old build does', async (_, ...how) => {
  const lane = await afterMissedBlocks(...how);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await lane.restart('b', how[1]);
    expect([lane.leader, await lane.changedResults()]).toEqual([undefined, []]);
    expect(await lane.findings()).toEqual([
      expect.stringMatching(/history recorded by version "1".*: b will not lead/),
    ]);
  }
  await lane.restart('b', how[0]);
  expect([lane.leader?.id, await lane.findings()]).toEqual(['b', []]);
  expect(await lane.results('b')).toEqual(lane.given.map(({ json }) => json));
});

test.each([
  ['as the last item', true, 0],
  ['under load', true, 40],
  ['without digests', false, 0],
])(
  'a new version leads, and answers a new item otherwise, %s → the old one never answers it',
  async (_, digests, more) => {
    const next: Build = { version: '2', digests, says: (total) => (total === 100 ? -total : total) };
    const lane = await Deployment.of('ab', { ...V1, digests });
    await lane.add(1);
    await lane.restart('a', next);
    await lane.restart('b', { ...V1, digests });
    for (let item = 0; item < more; item++) await lane.add(0);
    const height = await lane.add(99);
    for (let item = 0; item < more; item++) await lane.add(1);
    await lane.pass(3000);
    expect(await lane.findings()).toEqual([expect.stringContaining(`at height ${height}, version "1" differs`)]);
    await lane.stop('a');
    await lane.restart('b', { ...V1, digests });
    expect([lane.leader, await lane.changedResults()]).toEqual([undefined, []]);
    await lane.restart('b', next);
    expect([lane.leader?.id, await lane.findings(), await lane.changedResults()]).toEqual(['b', [], []]);
  },
);

test('a sound build starts alone, and has missed blocks → it leads, and gives their results', async () => {
  const lane = await afterMissedBlocks(V1, { version: '2' }, { items: 40, isKilled: true });
  expect([lane.leader?.id, lane.alarms]).toEqual(['b', []]);
  expect(await lane.results('b')).toEqual(lane.given.map(({ json }) => json));
});

test('a changed build has missed a block, and is trusted → it leads, and a new replica follows it', async () => {
  const lane = await afterMissedBlocks(V1, TEN_FOR_FIVE);
  await lane.restart('b', TEN_FOR_FIVE, { trustsState: true });
  await lane.stop('b');
  lane.start('c', TEN_FOR_FIVE);
  await lane.pass(5000);
  expect([lane.leader?.id, await lane.findings(), await lane.results('c')]).toEqual(['c', [], ['1', '11']]);
});

test('a changed child without a version has missed a block → it leads, and gives no results', async () => {
  const changed = { ...TEN_FOR_FIVE, version: undefined };
  const lane = await afterMissedBlocks({}, changed);
  await lane.addWithoutResult(1);
  await lane.restart('b', changed);
  expect([lane.leader?.id, await lane.results('b')]).toEqual(['b', Array(3).fill('RESULT_IN_DOUBT')]);
});

test.each([
  ['catches up', 2, true],
  ['falls behind', 7, false],
])("a standby's child has a few slow blocks before it, and %s → it is busy until then", async (_, items, isReady) => {
  const lane = await Deployment.of('ab', V1);
  await lane.restart('b', { ...V1, blockMs: 3000 });
  for (let item = 0; item < items; item++) await lane.add(1);
  const { sequencer } = lane.running.get('b')!;
  await lane.pass(500);
  expect(await lane.settled(lane.leader!.sequencer.handOver(['b'], 'a move', true))).toMatchObject({ outcome: 'kept' });
  await lane.until(() => !lane.isReady('b') || sequencer.machine!.replica!.report().busy === undefined);
  expect(lane.isReady('b')).toBe(isReady);
});

test("a standby's child is behind → it is not ready and comes last, but leads when nobody else can", async () => {
  const lane = await Deployment.of('abc', V1);
  await lane.restart('b', { ...V1, blockMs: 1000 });
  for (let item = 0; item < 50; item++) await lane.add(1);
  await lane.pass(3000);
  expect([lane.isReady('b'), await lane.findings()]).toEqual([
    false,
    [expect.stringMatching(/child process of b is behind/)],
  ]);
  await lane.stop('a');
  await lane.until(() => lane.leader !== undefined);
  expect(lane.leader!.id).toBe('c');
  await lane.stop('c');
  await lane.until(() => lane.leader !== undefined);
  expect(lane.leader!.sequencer.machine!.replica!.behind).toMatch(/has applied block \d+ of \d+/);
  await lane.pass(60_000);
  expect(await lane.findings()).toEqual([]);
});

test.each([
  ['in one term', ''],
  ['after a failover', 'a'],
])('wakeAt in a resting lane, %s → one block at that time, and no more', async (_, stopped) => {
  const lane = await Deployment.of('ab', V1);
  await lane.add('timer 7300');
  const due = Number(lane.given[0]!.json);
  await lane.stop(stopped);
  await lane.pass(5000);
  const { store } = lane.leader!;
  const before = store.head().height;
  await lane.pass(20_000);
  expect(store.head().height).toBe(before + 1);
  expect(store.head().timestamp - due).toSatisfy((lateMs: number) => lateMs >= 0 && lateMs < 20);
});
