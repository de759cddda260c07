// `seq repair` on streams with damage that the servers cannot see (docs/PROTOCOL.md section 8), in virtual time.
import { describe, expect, test } from 'vitest';
import { planResult, repairedResult } from '../../../src/cli/present/stream/repair.js';
import { askReplacement } from '../../../src/core/change/membership/readmit-damaged.js';
import { applyRepair, plannedRepair } from '../../../src/core/change/repair/repair.js';
import { given } from '../../../src/core/errors/steps.js';
import { blockHash } from '../../../src/core/format/chain/block.js';
import { diffStreams } from '../../../src/core/inspect/stream/matrix-diff.js';
import { verifyStreams } from '../../../src/core/inspect/stream/verify.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const ignore = () => {};
const HEAD = -1;
/** For each node: the positions of its corrupt entries. `cut` deletes an entry, and `wiped` the whole stream. */
type Damage = (number | 'cut' | 'wiped')[][];

class Site extends VirtualCluster {
  private readonly random = seededRandom(1);
  /** The heights that were intact on some node when the damage was done. */
  private intact: number[] = [];
  /** What was ever observed during a command: heights without an intact copy, and the most nodes being rebuilt. */
  readonly seen = { uncopied: new Set<number>(), rebuilding: 0 };

  async settle<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(() => isSettled, 30_000, 'the end of the command');
    return work;
  }

  spoil(damage: Damage) {
    damage.forEach((faults, node) => {
      const { entries } = this.servers[node]!.state;
      for (const at of faults) {
        if (at === 'wiped') entries.length = 0;
        else if (at === 'cut') entries.splice(1, 1);
        else entries.splice(at, 1, { ...entries.at(at)!, damage: 'its hash does not match its content' });
      }
    });
    this.intact = this.intactHeights();
  }

  private intactHeights() {
    return this.servers.flatMap(({ state }) => state.entries.filter((one) => !one.damage).map(({ height }) => height));
  }

  private observe() {
    const now = this.intactHeights();
    for (const height of this.intact) if (!now.includes(height)) this.seen.uncopied.add(height);
    const rebuilding = this.servers.filter(({ state }) => state.record?.pending).length;
    this.seen.rebuilding = Math.max(this.seen.rebuilding, rebuilding);
  }

  /** `calls`: the command is killed after so many calls. */
  command({ store = false, calls = Infinity, onKill = ignore } = {}) {
    const { servers, clock, random } = this;
    const nodes = servers.map((server) => {
      const node = new MemoryNode(server, IDENTITY, clock);
      const watched =
        (send: (...args: never[]) => Promise<unknown>) =>
        (...args: never[]) => {
          if (calls-- > 0) return send(...args).finally(() => this.observe());
          onKill();
          return new Promise(ignore);
        };
      return Object.assign(node, {
        call: watched(node.call.bind(node)),
        backfill: watched(node.backfill.bind(node)),
        readAudit: async () => ({ outcome: 'accepted' as const, incarnation: '', value: [...server.state.audit] }),
      });
    });
    const blocks = this.sequencers[0]!.store;
    const read = async function* (from: number, to: number) {
      for (let height = from; height <= to; height++) yield blocks.get(height)!;
    };
    return {
      nodes, clock, random, expectedCluster: IDENTITY.cluster, lane: IDENTITY.lane, host: 'test', choose: [],
      signal: new AbortController().signal, limitMs: 50, timeoutMs: 20_000, reason: '', expect: {}, dryRun: false,
      operator: { by: 'test', command: '', host: 'test' }, confirm: async () => {}, changing: ignore, step: ignore,
      progress: ignore, unchanged: ignore, archives: async () => (store ? [{ name: 'the store', read }] : []),
    }; // prettier-ignore
  }

  async repair(options = {}) {
    return repairedResult(await this.settle(applyRepair(this.command(options))), false, given('repair'));
  }

  async expectClean() {
    expect((await this.settle(verifyStreams(this.command()))).violations).toEqual([]);
    expect((await this.settle(plannedRepair(this.command()))).plan).toMatchObject({ steps: [], undecidable: [] });
    for (const server of this.servers)
      for (const [height, hash] of this.chainOf(server)) expect(hash).toBe(this.sequencers[0]!.store.get(height)!.hash);
  }

  streams() {
    return structuredClone(this.servers.map(({ state }) => state.entries));
  }
}

/** The nodes have trimmed, unless a leader would trim the damage away. */
async function damaged(damage: Damage, leads = false) {
  const site = new Site({ nodes: damage.length, limits: { retainBlocks: leads ? 1000 : 20 } });
  const { sequencer } = site.start('a');
  await site.clock.advance(3500);
  if (!leads) await site.settle(sequencer.stop('STOPPED', 'test'));
  await site.clock.advance(1000);
  site.spoil(damage);
  return site;
}

const REPAIRABLE: [string, Damage][] = [
  ['one node is out', [['cut'], [], []]],
  ['two nodes, different blocks', [[], [8], [12]]],
  ['two nodes, the same block', [[], [8], [8]]],
  ['every node', [[4], [8], [12]]],
  ['one node is out, another is corrupt', [['wiped'], [8], []]],
  ['a damaged head, and damage below on the others', [[4], [8], [HEAD]]],
  ['the first node has the last copy', [[4], [8, 9], [8, 9]]],
  ['the oldest block', [[0], [0], [5]]],
  ['two of five are out, the rest corrupt', [['wiped'], ['cut'], [3], [4], [5]]],
  ['a node that is out has the last copy', [['cut'], [8, 9], [8, 9], [8, 9], [8, 9]]],
];

describe.each([false, true])('with a leader: %s', (leads) => {
  test.each(REPAIRABLE)('%s → one repair', async (_, damage) => {
    const site = await damaged(damage, leads);
    const floors = site.servers.map(({ state }) => state.record!.floor);
    expect((await site.repair()).exit).toBeUndefined();
    await site.expectClean();
    expect(site.servers.map(({ state }) => state.record!.floor)).toEqual(floors);
    if (!leads) expect(site.seen).toEqual({ uncopied: new Set(), rebuilding: 1 });
  });
});

describe.each([false, true])('a second valid block of one epoch, with a leader: %s', (leads) => {
  test.each([
    ['its successor does not link to it', 8, false, ['replace'], []],
    ...(leads ? [] : [
      ['the node has recorded another head', HEAD, false, ['replace'], []],
      ['the node has recorded it as its head', HEAD, true, [], ['conflict']],
    ] as const),
  ] as const)('%s', async (_, at, isRecorded, steps, undecidable) => {
    const site = await damaged([[], [], []], leads);
    const { entries, record } = site.servers[1]!.state;
    const forged = { ...entries.at(at)!, timestamp: entries.at(at)!.timestamp + 1 };
    entries.splice(at, 1, { ...forged, hash: blockHash(forged) });
    if (isRecorded) Object.assign(record!, { headHash: blockHash(forged) });
    const { plan } = await site.settle(plannedRepair(site.command()));
    expect([plan.steps.map(({ kind }) => kind), plan.undecidable.map((one) => one.class)]).toEqual([steps, undecidable]);
    if (isRecorded) return expect(site.repair()).rejects.toMatchObject({ code: 'CHOICE_NEEDED' });
    await site.repair();
    await site.expectClean();
  });
}); // prettier-ignore

test.each(['entries', 'record'])(
  'a resting leader has not noticed that a node lost its %s → one repair',
  async (lost) => {
    const site = new Site({ rests: true, timing: { ttlMs: 30_000 } });
    site.start('a');
    await site.clock.advance(3500);
    Object.assign(site.servers[0]!.state, lost === 'record' ? { record: null } : { entries: [] });
    expect((await site.repair()).data.done).toMatchObject({ nodes: [{ node: 'r1', done: true }] });
    await site.expectClean();
  },
);

test('five corrupt nodes under a leader → one rebuild at a time', async () => {
  const site = await damaged([[1], [2], [3], [4], [5]], true);
  await site.repair();
  await site.expectClean();
  expect(site.seen.rebuilding).toBe(1);
});

test('node admit --damaged → the node with the last copy is rebuilt last', async () => {
  const site = await damaged([[4], [8], [8]], true);
  const plan = await site.settle(askReplacement({ ...site.command(), wanted: ['r1', 'r2'], why: 'a test' }));
  expect(plan.nodes.map(({ id }) => id)).toEqual(['r2', 'r1']);
});

describe.each<[string, Damage]>([
  ['no node has two adjacent blocks', [[8, 9], [8, 9], [8, 9]]],
  ['each node has a last copy', [[4, 8], [8, 12], [4, 12]]],
  ['the node that must be first has a last copy', [['cut'], [8], [8]]],
])('%s', (_, damage) => {
  test('without a store → exit code 1 and no change; with it → repaired', async () => {
    const site = await damaged(damage);
    const before = site.streams();
    const { exit, data } = await site.repair();
    expect([exit, data.undecidable.map((one) => one.class)]).toEqual([1, expect.arrayContaining(['missing'])]);
    expect(site.streams()).toEqual(before);
    expect((await site.repair({ store: true })).exit).toBeUndefined();
    await site.expectClean();
  });

  test('under a leader → repaired from its store', async () => {
    const site = await damaged(damage, true);
    expect((await site.repair()).exit).toBeUndefined();
    await site.expectClean();
  });
}); // prettier-ignore

describe("a block is corrupt on every node and in the leader's store", () => {
  async function withDamagedStore() {
    const site = await damaged([[8], [8], [8]], true);
    const { height } = site.servers[0]!.state.entries[8]!;
    const { store } = site.sequencers[0]!;
    const get = store.get.bind(store);
    store.get = (wanted) => (wanted === height ? undefined : get(wanted));
    const archive = (id: string, blockAt: typeof get) => ({
      name: id,
      id,
      async *read(from: number) {
        const block = blockAt(from);
        if (block === undefined) throw new Error('the block is damaged');
        yield block;
      },
    });
    const incarnations = () => site.servers.map(({ state }) => [state.record!.incarnation, state.record!.pending]);
    return { site, feed: archive('a', store.get), stopped: archive('/stores/b', get), incarnations };
  }

  test('only a stopped store has it → the plan sets no stream aside', async () => {
    const { site, feed, stopped, incarnations } = await withDamagedStore();
    const before = incarnations();
    const { plan } = await site.settle(applyRepair({ ...site.command(), archives: async () => [stopped, feed] }));
    expect(plan).toMatchObject({ steps: [], undecidable: [{ why: expect.stringContaining('/stores/b') }] });
    expect(incarnations()).toEqual(before);
  });

  test.each([
    ['repair', (site: Site) => applyRepair(site.command())],
    ['node admit --damaged', (site: Site) => askReplacement({ ...site.command(), wanted: ['r1'], why: 'a test' })],
  ])('%s cannot ask the leader for it → the leader refuses', async (_, change) => {
    const { site, incarnations } = await withDamagedStore();
    const before = incarnations();
    await expect(site.settle<unknown>(change(site))).rejects.toMatchObject({ changed: 'nothing' });
    expect(incarnations()).toEqual(before);
  });
});

test('one node ends a billion heights below the others → only the blocks that exist are read', async () => {
  const site = await damaged([[], [], []]);
  const floor = 1_000_000_000;
  for (const { state } of site.servers.slice(0, 2)) {
    const last = state.entries.at(HEAD)!;
    const block = { ...last, height: floor + 1, parent: last.hash };
    const hash = blockHash(block);
    state.entries.splice(0, Infinity, { ...block, hash });
    Object.assign(state.record!, { floor, floorHash: last.hash, head: floor + 1, headHash: hash });
  }
  const { plan } = await site.settle(plannedRepair(site.command()));
  expect(plan.steps).toMatchObject([{ node: 'r3', kind: 'rebase', from: floor + 1 }]);
  expect((await site.settle(verifyStreams(site.command()))).violations).toEqual([]);
  const diff = await site.settle(diffStreams({ ...site.command(), on: ['r3'], limit: 5 }));
  expect(diff.compared).toBe(diff.range!.to - diff.range!.from + 1);
  expect(diff.total).toBeGreaterThanOrEqual(floor + 1 - site.servers[2]!.state.entries.at(HEAD)!.height);
});

test('two damaged heads → NO_QUORUM; after a sequencer has started → repaired', async () => {
  const site = await damaged([[], [HEAD], [HEAD]]);
  await expect(site.repair()).rejects.toMatchObject({ code: 'NO_QUORUM', changed: 'nothing' });
  site.start('a', site.sequencers[0]!.store);
  await site.until(() => site.leader() !== undefined, 5000);
  expect((await site.repair()).exit).toBeUndefined();
  await site.expectClean();
});

test('two damaged heads → the plan names their height, and does not blame the intact node', async () => {
  const site = await damaged([[HEAD], [HEAD], []]);
  const { height } = site.servers[2]!.state.entries.at(HEAD)!;
  const { data } = planResult((await site.settle(plannedRepair(site.command()))).plan, given('repair'));
  expect(data.undecidable).toMatchObject(['r1', 'r2'].map((node) => ({ node, height })));
  expect(data.steps).toMatchObject([{ node: 'r3', kind: 'settle' }]);
  expect(data.reason).not.toContain('r3 needs');
});

test('a lost block does not hide other damage', async () => {
  const site = await damaged([[8, 12], [8], [8]]); // prettier-ignore
  const { entries } = site.servers[0]!.state;
  expect((await site.repair()).data.undecidable).toMatchObject([
    { node: '', height: entries[8]!.height },
    { node: 'r1', height: entries[12]!.height },
  ]);
});

test('one node is out and another has a damaged head → NO_QUORUM', async () => {
  const site = await damaged([['wiped'], [HEAD], []]);
  await expect(site.repair()).rejects.toMatchObject({ code: 'NO_QUORUM', changed: 'nothing' });
});

test('one node was rebuilt from a higher floor → the others keep the older blocks', async () => {
  const site = await damaged([[], [8], [12]]);
  const { entries, record } = site.servers[0]!.state;
  const { floor } = record!;
  const last = entries.splice(0, 5).at(-1)!;
  Object.assign(record!, { floor: last.height, floorHash: last.hash });
  await site.repair();
  await site.expectClean();
  expect(site.servers.map(({ state }) => state.record!.floor)).toEqual([last.height, floor, floor]);
});

test.each<[Damage]>([[[[4], [8, 9], [8, 9]]], [[['cut'], [8], [12]]]])(
  'a kill at any call leaves every block on a node, and the next repair finishes: %j',
  async (damage) => {
    for (let calls = 6, isKilled = true; isKilled; calls += 2) {
      const site = await damaged(damage);
      isKilled = false;
      await site.settle(
        new Promise((resolve, reject) => {
          const onKill = () => resolve((isKilled = true));
          applyRepair(site.command({ calls, onKill })).then(resolve, reject);
        }),
      );
      await site.clock.advance(6000);
      expect((await site.repair()).exit, `after ${calls} calls`).toBeUndefined();
      await site.expectClean();
      expect(site.seen).toEqual({ uncopied: new Set(), rebuilding: 1 });
    }
  },
);
