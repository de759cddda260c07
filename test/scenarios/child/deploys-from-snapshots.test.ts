// @module-tag slow
// Changed logic where not every block is compared: after a snapshot, and with a large state (docs/EXEC.md, "History"
// and "Large states"). The sequencers run in virtual time.
import { describe, expect, test, vi } from 'vitest';
import { scratchFolder } from '../../../src/adapters/snapshot/scratch.js';
import { replayLane, type Source } from '../../../src/core/replay/replay-lanes.js';
import { childFindings } from '../../../src/core/inspect/view/findings/children.js';
import { stateFindings } from '../../../src/core/inspect/view/findings/state-divergence.js';
import { systemClock } from '../../../src/core/base/system-clock.js';
import { Deployment } from '../../support/stories/deployment.js';
import { virtualChild, type Build } from '../../support/memory/virtual-child.js';
import { CLUSTER } from '../../support/memory/virtual-cluster.js';

const SMALL: Build = { version: '1', features: ['query', 'snapshot'] };
/** Only a digest shows its state, and it gives one only when it is asked. */
const LARGE: Build = { version: '1', features: ['query', 'snapshot', 'digest'], digests: false, says: () => 0 };
const doubled = (build: Build): Build => ({ ...build, version: '2', adds: (item) => 2 * item });

async function replay(lane: Deployment, id: string, build: Build, fromSnapshot = false) {
  const store = lane.stores.get(id)!;
  const source: Source = {
    name: id,
    chain: { cluster: CLUSTER, lane: '', generation: 1 },
    first: store.first(),
    head: store.head().height,
    trustedFrom: store.history.mark().trustedFrom,
    snapshots: lane.folders.get(id)!,
    async *read(from, to) {
      for (let at = from; at <= to; at++) yield { block: store.get(at)!, record: store.history.get(at) };
    },
  };
  const warnings: string[] = [];
  const outcome = await replayLane({
    child: ['replay'],
    spawn: virtualChild(systemClock, () => build),
    scratch: scratchFolder,
    clock: systemClock,
    signal: new AbortController().signal,
    store: id,
    backup: undefined,
    lane: '',
    fromSnapshot,
    to: undefined,
    progress() {},
    warn: (text) => warnings.push(text),
    listLanes: async () => ({ held: [], registry: new Map() }),
    openLane: async () => source,
  });
  return { ...outcome, warnings };
}

async function expectSound(lane: Deployment, total: number): Promise<void> {
  await lane.pass(15_000);
  expect([await lane.totals(), await lane.findings(), stateFindings(await lane.facts())]).toEqual([
    [total, total],
    [],
    [],
  ]);
  expect([lane.leader !== undefined, lane.isReady('a'), lane.isReady('b')]).toEqual([true, true, true]);
}

describe.each([
  ['a small state, by a roll', SMALL, ['b', 'a']],
  ['a small state, by a stop of all', SMALL, ['ab']],
  ['a large state, by a roll', LARGE, ['b', 'a']],
  ['a large state, by a stop of all', LARGE, ['ab']],
])('changed logic on %s', (_, old, turns) => {
  const next = doubled(old);

  async function deploy(lane: Deployment, build: Build, trustsState: boolean): Promise<void> {
    for (const ids of turns) await lane.restart(ids, build, { trustsState });
  }

  /** The old build has applied the items 1 and 10. */
  async function deployed(snapshot: string, trustsState: boolean): Promise<Deployment> {
    const lane = await Deployment.of('ab', old);
    await lane.add(1);
    if (snapshot === 'below') await lane.snapshot();
    await lane.add(10);
    if (snapshot === 'at the head') await lane.snapshot();
    await lane.pass(3000);
    expect((await replay(lane, 'a', next)).end).toBe('different');
    await deploy(lane, next, trustsState);
    return lane;
  }

  test.each(['below', 'none'])('snapshot %s, not trusted → refused at every start, and it can go back', async (at) => {
    const lane = await deployed(at, false);
    expect(await lane.totals()).toEqual(['diverged', 'diverged']);
    await lane.restart('a', next);
    await lane.restart('b', next, { empty: true });
    await lane.pass(15_000);
    expect(await lane.totals()).toEqual(['diverged', 'diverged']);
    await deploy(lane, old, false);
    await expectSound(lane, 11);
  });

  describe.each([
    ['at the head', true, 11],
    ['at the head', false, 11],
    ['below', true, 21],
    ['none', true, 22],
  ])('snapshot %s, trusted %s', (at, isTrusted, before) => {
    const total = before + 200;

    async function running(): Promise<Deployment> {
      const lane = await deployed(at, isTrusted);
      await expectSound(lane, before);
      await lane.add(100);
      await lane.pass(3000);
      return lane;
    }

    async function expectReplays(lane: Deployment, id: string): Promise<void> {
      expect(await replay(lane, id, next)).toMatchObject(isTrusted ? { end: 'through' } : { hasLaterSnapshot: true });
      expect((await replay(lane, id, next, true)).end).toBe('through');
      expect((await replay(lane, id, old)).end).toBe('different');
    }

    test('a restart, and an empty store beside a peer → one state, and a replay passes only this build', async () => {
      const lane = await running();
      await deploy(lane, next, false);
      await lane.restart('b', next, { empty: true });
      await expectSound(lane, total);
      for (const id of 'ab') await expectReplays(lane, id);
    });

    test.each([true, false])(
      'an empty store starts alone, an item since: %s → it waits for a peer',
      async (hasItem) => {
        const lane = await (hasItem ? running() : deployed(at, isTrusted));
        await lane.pass(3000);
        await lane.stop('a');
        for (const empty of [true, false]) {
          await lane.restart('b', next, { empty });
          const advice = JSON.stringify(childFindings(await lane.facts()));
          expect(advice).toMatch(at === 'none' ? /^\[]$/ : /start a sequencer whose store has a snapshot/);
        }
        lane.start('a', next);
        await expectSound(lane, hasItem ? total : before);
      },
    );

    test('a store has only the records and snapshots, as a backup does → it replays and runs', async () => {
      const lane = await running();
      await lane.snapshot();
      await lane.stop('ab');
      for (const { history } of lane.stores.values()) history.note({ ...history.mark(), trustedFrom: undefined });
      await expectReplays(lane, 'a');
      for (const id of 'ab') lane.start(id, next);
      await expectSound(lane, total);
    });

    test('a rollback → refused, and with --trust-state the old state is back', async () => {
      const lane = await running();
      await deploy(lane, old, false);
      expect(await lane.totals()).toEqual(['diverged', 'diverged']);
      await deploy(lane, old, true);
      await expectSound(lane, 111);
      expect((await replay(lane, 'a', old)).end).toBe('through');
    });

    test("a trusted rollback after the new build's snapshot → it says that it keeps that, or declines it", async () => {
      const lane = await running();
      await lane.snapshot();
      await deploy(lane, old, true);
      await expectSound(lane, total);
      expect((await lane.facts()).sequencers[0]!.child!.warnings!.join()).toMatch(
        /version "2" wrote .* keeps the state in that snapshot/,
      );
      for (const trustsState of [true, false]) {
        await deploy(lane, { ...old, declines: '2' }, trustsState);
        await expectSound(lane, 111);
      }
      await deploy(lane, old, false);
      await expectSound(lane, 111);
      expect((await replay(lane, 'a', old)).end).toBe('through');
    });
  });
});

describe.each([
  ['small', SMALL],
  ['large', LARGE],
])('a trusted rollback of a %s state has left the snapshot of the replaced history', (_, old) => {
  test.each([
    ['a sound build passes it over', old, 111],
    ['changed logic is refused', doubled(old), 'diverged'],
  ])('an empty store fetches it → %s', async (_, build, total) => {
    const lane = await Deployment.of('a', old);
    await lane.add(1);
    await lane.snapshot();
    await lane.restart('a', doubled(old), { trustsState: true });
    await lane.add(10);
    await lane.snapshot();
    await lane.restart('a', { ...old, declines: '2' }, { trustsState: true });
    await lane.add(100);
    await lane.pass(3000);
    lane.start('b', { ...build, version: '3' });
    await lane.pass(15_000);
    expect(await lane.totals()).toEqual([111, total]);
  });
});

test('a large state, and a stop right after a burst → the changed build is refused', async () => {
  const lane = await Deployment.of('a', { ...LARGE, hashMs: () => 500 });
  await lane.add(0);
  await lane.pass(1000);
  for (let item = 0; item < 5; item++) await lane.add(5);
  await lane.restart('a', doubled(LARGE));
  expect(await lane.totals()).toEqual(['diverged']);
});

test('a large state, and a standby changes a new block → it is refused, and can go back', async () => {
  const lane = await Deployment.of('ab', LARGE);
  await lane.restart('b', doubled(LARGE));
  for (let item = 0; item < 5; item++) await lane.add(5);
  await lane.pass(5000);
  expect(await lane.totals()).toEqual([25, 'diverged']);
  await lane.restart('b', LARGE);
  await expectSound(lane, 25);
});

test.each(['a rebuild', 'one more voter'])('a large state, and a tie of two → %s settles it', async (how) => {
  const lane = await Deployment.of('ab', LARGE);
  await lane.restart('b', { ...LARGE, adds: () => 0 });
  for (const item of [5, 6]) {
    await lane.add(item);
    await lane.pass(5000);
  }
  expect(stateFindings(await lane.facts())[0]!.statements).toContain('there is no majority');
  if (how === 'a rebuild') {
    await lane.restart('b', LARGE);
    return expectSound(lane, 11);
  }
  lane.start('c', LARGE);
  await lane.pass(10_000);
  expect(await lane.totals()).toEqual([11, 'diverged', 11]);
});

test('a costly digest in a slow lane → at most 5 % of the time, no false alarm, and the head gets one', async () => {
  let spentMs = 0;
  const hashMs = (): number => {
    spentMs += 100;
    return 100;
  };
  const lane = await Deployment.of('ab', { ...LARGE, hashMs: () => 70 });
  await lane.restart('b', { ...LARGE, hashMs });
  const from = lane.cluster.clock.now();
  for (let item = 0; item < 100; item++) {
    await lane.add(1);
    await lane.pass(200);
  }
  await lane.pass(5000);
  expect(spentMs / (lane.cluster.clock.now() - from)).toBeLessThanOrEqual(0.05);
  const { height } = lane.given.at(-1)!;
  for (const { history } of lane.stores.values())
    expect([history.get(height)?.digest, history.mark().agreed, lane.alarms]).toEqual(['100', height, []]);
});

test('a sequencer removes the snapshot that a replay has listed → the replay takes another, and calls none damaged', async () => {
  const lane = await Deployment.of('a', SMALL);
  const height = await lane.add(1);
  await lane.snapshot();
  vi.spyOn(lane.folders.get('a')!, 'list').mockResolvedValueOnce([`${'1'.padStart(16, '0')}-${'0'.repeat(32)}`]);
  expect(await replay(lane, 'a', SMALL, true)).toMatchObject({ snapshot: height, warnings: [] });
});
