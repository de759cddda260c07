// @module-tag slow
// `--keep`: where chains are cut, what is never removed, and what is said when the bound cannot be kept.
import { describe, expect, test } from 'vitest';
import { parseBound } from '../../../../src/cli/support/flags/units.js';
import type { NodePort, Producer } from '../../../../src/core/ports/ports.js';
import type { BackedBlocks } from '../../../../src/core/ports/trimmed.js';
import type { HostFacts } from '../../../../src/core/format/heartbeat/presence.js';
import { planTrim } from '../../../../src/core/host/trim/trim-plan.js';
import { StoreTrimmer, type StoreTrimmerOptions } from '../../../../src/core/host/trim/store-trimmer.js';
import { NeededBlocks } from '../../../../src/core/host/trim/needed-blocks.js';
import { projectedStoreBytes } from '../../../../src/core/host/trim/store-growth.js';
import { DEFAULT_LIMITS, DEFAULT_TIMING } from '../../../../src/core/timings/config.js';
import { configurationText, DEFAULT_AGREED } from '../../../../src/core/protocol/configuration.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { MemoryStore } from '../../../support/memory/memory-store.js';

const MIB = 2 ** 20;

/** Block h is made at `fromMs` + h seconds. */
async function storeOf(count: number, { keepItems = 1, fromMs = 0, bytes = 0 } = {}): Promise<MemoryStore> {
  const store = new MemoryStore({ cluster: 'c1', lane: '', clock: new ManualClock(), keepItems });
  const maker = new ChainMaker();
  for (let height = 1; height <= count; height++) {
    const content = bytes > 0 ? new Uint8Array(bytes) : keyed(`k${height}`);
    await store.append(maker.block(content, { timestamp: fromMs + 1000 * height }));
  }
  return store;
}

test.each([
  ['30d', 'ms', 30 * 86_400_000],
  ['1h30m', 'ms', 5_400_000],
  ['10GiB', 'bytes', 10 * 1024 ** 3],
  ['100000', 'blocks', 100_000],
])('keep: %s → %s', (text, unit, amount) => expect(parseBound(text)).toEqual({ unit, amount, text }));

test.each(['0', '', '-5', '1.5', '10G', '10M', '10gb', '5ms', '100B', '1e6', '30 d'])('keep: %j → refused', (text) =>
  expect(() => parseBound(text, '--keep')).toThrow(/--keep: .* is not an age like 30d .*a number of blocks/),
);

describe('the plan', () => {
  test.each([
    // bound  needed from  now (s)  first  held   over
    ['20', 100, 100, 81, false, false],
    ['99', 100, 100, 1, false, false],
    ['20', 80, 100, 80, true, false],
    ['20', 50, 100, 50, true, true],
    ['20s', 100, 100, 80, false, false],
    ['20s', 50, 100, 50, true, false],
    ['200s', 100, 100, 1, false, false],
    ['20s', 95, 9000, 95, true, false],
  ])('keep %s of 100 blocks, needed from %i, at %i s → first %i', async (bound, from, now, first, isHeld, isOver) => {
    const chain = { store: await storeOf(100), neededFrom: () => from, nowMs: 1000 * now };
    expect(planTrim(parseBound(bound), [chain], () => 0)).toEqual([{ first, isHeld, isOver }]);
  });

  test.each([
    // MiB a block  of the store  over
    [1, 100, true],
    [1, 1000, false],
    [0.125, 13, false],
  ])('keep an age: 50 old blocks of %f MiB must stay in a store of %i MiB → over: %s', async (size, used, isOver) => {
    const chain = { store: await storeOf(100, { bytes: size * MIB }), neededFrom: () => 50, nowMs: 100_000 };
    expect(planTrim(parseBound('20s'), [chain], () => used * MIB)).toEqual([{ first: 50, isHeld: true, isOver }]);
  });

  const BLOCK = 2 ** 15;
  test.each([
    // the old lane needs  firsts     over
    [100, [77, 1], false],
    [41, [41, 37], false],
  ])('keep a size: the oldest blocks of all lanes go first (needed from %i)', async (from, firsts, isOver) => {
    const old = await storeOf(100, { bytes: BLOCK });
    const young = await storeOf(100, { bytes: BLOCK, fromMs: 1e6 });
    const chains = [
      { store: old, neededFrom: () => from, nowMs: 0 },
      { store: young, neededFrom: () => 100, nowMs: 0 },
    ];
    const cuts = planTrim(parseBound('4MiB'), chains, () => 200 * (BLOCK + 150));
    expect([cuts.map(({ first }) => first), cuts[0]!.isOver]).toEqual([firsts, isOver]);
  });
});

test.each([
  // The store holds 1,000 bytes in 100 blocks of 99 s.
  // bound  grown in 10 s  limit
  ['198s', 100, 2000],
  ['198s', 1000, 19_800],
  ['99s', 0, 1000],
  ['99s', 1000, 10_900],
  ['200', 100, 2000],
  ['100', 10, 1000],
  ['100', 500, undefined],
])('keep %s, grown by %i bytes → the store stops at %s', async (bound, grownBytes, limit) => {
  const growth = { bytes: 1000, grownBytes, perMs: grownBytes / 10_000 };
  expect(projectedStoreBytes(parseBound(bound), [await storeOf(100)], growth)).toBe(limit);
});

describe('the keeper', () => {
  const members = ['r1', 'r2', 'r3'].map((id) => ({ id, incarnation: 'n', url: `redis://${id}` }));
  const config = configurationText({ version: { epoch: 1, turn: 0 }, members, settings: DEFAULT_AGREED });

  interface World {
    /** Null: the node does not answer. */
    floors: (number | null)[];
    keepItems: number;
    retainBlocks: number;
    producer: Partial<Producer>;
    savedTo: number | undefined;
  }
  const FREE: World = { floors: [95, 95, 95], keepItems: 1, retainBlocks: 5, producer: {}, savedTo: undefined };

  /** Keeps 10 of 100 blocks. */
  async function keeping(world: World, more: Partial<StoreTrimmerOptions> = {}) {
    const clock = new ManualClock();
    const store = await storeOf(100, world);
    const nodes = members.map(({ id }, at) => ({
      id,
      call: async () =>
        world.floors[at] === null
          ? { outcome: 'unknown' }
          : { outcome: 'accepted', value: { admission: 'admitted', floor: world.floors[at] } },
    })) as unknown as NodePort[];
    const backup = world.savedTo === undefined ? undefined : ({ savedTo: () => world.savedTo } as BackedBlocks);
    const limits = { ...DEFAULT_LIMITS, retainBlocks: world.retainBlocks };
    const lane = { store, clock, nodes, backup, limits, timing: DEFAULT_TIMING, producer: world.producer as Producer };
    const sequencer = { snapshots: { keptForRollbackFrom: 31 } } as never;
    const lanes = [{ name: '', store, needed: new NeededBlocks(lane, () => ({ config })), sequencer }];
    const facts: HostFacts = {};
    const lines: string[] = [];
    new StoreTrimmer({
      clock,
      facts,
      bound: parseBound('10'),
      lanes: () => lanes,
      usedBytes: () => 0,
      hasAllLanes: () => true,
      dormantLanes: () => 0,
      log: { line: (level) => void lines.push(level) },
      fail: (error) => expect.fail(error.message),
      ...more,
    }).start();
    const wait = async (): Promise<void> => {
      for (let ms = 0; ms < 12_000; ms += 250) {
        await clock.advance(250);
        await new Promise(setImmediate);
      }
    };
    await wait();
    return { store, facts, lines, wait };
  }

  test.each<[string, Partial<World>, number, RegExp | undefined]>([
    ['nothing is needed', {}, 91, undefined],
    ['one node retains more', { floors: [95, 40, 95] }, 40, /the nodes still retain/],
    ['one node is away', { floors: [95, null, 95] }, 91, undefined],
    ['no quorum answers', { floors: [95, null, null] }, 1, /are unreachable/],
    ['it would retain more if it led', { retainBlocks: 50 }, 50, /the nodes still retain/],
    ['keys are remembered', { keepItems: 30 }, 71, /keys are still in the de-duplication window/],
    ['a child without snapshots', { producer: { needsChain: true } }, 1, /the child process needs/],
    ['a child with a snapshot at 60', { producer: { neededFrom: () => 61 } }, 61, /the child process needs/],
    ['an earlier version has a snapshot at 30', { producer: { neededFrom: () => 31 } }, 31, /a rollback/],
    ['the backup ends at 20', { savedTo: 20 }, 21, /not been backed up/],
    ['the backup has had no round', { savedTo: 0 }, 1, /not been backed up/],
  ])('keep: %s', async (_name, world, first, why) => {
    const { store, facts, lines } = await keeping({ ...FREE, ...world });
    expect([store.first(), facts.overBound, lines]).toEqual([
      first,
      why && expect.stringMatching(why),
      why ? ['warn'] : [],
    ]);
  });

  test.each([
    ['removed', '', /holds removed lanes.*--purge/],
    ['open', '', /lanes that this process does not run/],
    ['open', ' group=two', /old copies.*until the store is replaced$/],
  ])(
    'keep: a lane that does not run here is %s%s, and fills the store → the warning says so',
    async (state, group, why) => {
      const registry = {
        cluster: 'c1.1',
        cursor: '{"group":"one"}',
        entries: [{ name: 'm-1', text: `3 ${state} ab at=1 by=me${group}` }],
      };
      const full = { bound: parseBound('16MiB'), usedBytes: () => 2 ** 30, dormantLanes: () => 1 };
      const { facts } = await keeping(FREE, { ...full, folder: () => ({ lanes: ['', 'm-1'], registry }) });
      expect(facts.overBound).toMatch(why);
    },
  );

  test('keep: the cause goes away → it trims, and says that the bound is kept again', async () => {
    const world = { ...FREE, savedTo: 20 };
    const { store, facts, lines, wait } = await keeping(world);
    world.savedTo = 100;
    await wait();
    expect([store.first(), facts.overBound, lines]).toEqual([91, undefined, ['warn', 'info']]);
  });
});
