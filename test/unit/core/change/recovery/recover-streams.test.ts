// A recovery of nodes with damaged streams, without any store: what each node gets, and which nodes may fail.
import { expect, test } from 'vitest';
import { systemClock, systemRandom } from '../../../../../src/core/base/system-clock.js';
import { gather } from '../../../../../src/core/change/recovery/gather.js';
import { decideRecovery } from '../../../../../src/core/change/recovery/plan.js';
import type { LocalStoreChain } from '../../../../../src/core/change/recovery/read-store.js';
import { carryOut } from '../../../../../src/core/change/recovery/recover.js';
import { given } from '../../../../../src/core/errors/steps.js';
import { makeBlock } from '../../../../../src/core/format/chain/block.js';
import {
  addStrayEntry,
  deleteEntries,
  MemoryNode,
  MemoryServer,
  type MemoryNodeState,
} from '../../../../support/memory/memory-node.js';
import { CHAIN } from '../../../../support/states/block-copies.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const NODES = ['r1', 'r2', 'r3'];
type Damage = (state: MemoryNodeState) => void;

async function plan(servers: MemoryServer[], stores: LocalStoreChain[] = []) {
  const open = (cluster: string) => servers.map((server) => new MemoryNode(server, { cluster, lane: '' }, systemClock));
  const access = { readers: open(''), limitMs: 60_000, clock: systemClock, signal: new AbortController().signal };
  const evidence = await gather({ ...access, nodes: access.readers, peers: [], stores });
  const decision = decideRecovery({ ...evidence, oldGone: NODES }, servers[0]!.state.record?.cluster ?? CLUSTER);
  if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
  const quiet = { command: given('cluster recover'), random: systemRandom, changed() {} };
  const apply = (step = (_doing: string) => {}) =>
    carryOut(decision.plan, evidence, { ...access, ...quiet, step, nodes: open(decision.plan.cluster) });
  return { actions: decision.plan.nodes.map(({ action }) => action).join(), apply };
}

/** Three restarted nodes with the 20 blocks of CHAIN, as a leader wrote them. */
async function damagedServers(damages: Damage[]) {
  const servers = NODES.map((id) => new MemoryServer(id, () => performance.now()));
  const range = (from: number) => CHAIN.slice(from - 1);
  const store = { id: 'a', url: '', cluster: CLUSTER, head: () => CHAIN.at(-1)!, range };
  await (await plan(servers, [store])).apply();
  for (const [at, server] of servers.entries()) {
    server.restart('all');
    server.state.entries = server.state.entries.map((entry) => ({ ...entry, owner: 'a/1' }));
    damages[at]?.(server.state);
  }
  return servers;
}

const rangesOf = (servers: MemoryServer[]) =>
  servers.map(
    ({ state: { entries } }) => `${entries.filter(({ damage }) => !damage).length} to ${entries.at(-1)?.height}`,
  );
const hole =
  (height: number): Damage =>
  (state) =>
    deleteEntries(state, height - 1);
const corrupt =
  (height: number): Damage =>
  (state) => {
    state.entries[height - 1] = { ...state.entries[height - 1]!, damage: 'its hash does not match its content' };
  };
const foreign: Damage = (state) => {
  const block = makeBlock({ height: 900, parent: 'a'.repeat(64), timestamp: 1, data: Buffer.from('x') });
  state.entries.push({ ...state.entries.at(-1)!, ...block });
};
/** The record agrees with the shortened stream, so only XADD shows the deletion. */
const hiddenCut: Damage = (state) => {
  deleteEntries(state, -1);
  Object.assign(state.record!, { head: 19, headHash: CHAIN[18]!.hash });
};
const stuck: Damage = (state) => {
  hiddenCut(state);
  state.record!.pending = 'rec-00000000000000aa';
};

test.each<[string, Damage[], string, string]>([
  ['a deleted head', [hole(20)], 'refill,keep,keep', '20 to 20'],
  ['a deleted head that an earlier recovery could not fill', [stuck, stuck], 'refill,refill,keep', '20 to 20'],
  ['a different fault on each node', [hole(5), corrupt(6), corrupt(20)], 'refill,refill,refill', '20 to 20'],
  [
    'the head only in a stream with a stray entry',
    [hole(20), hole(20), addStrayEntry],
    'refill,refill,refill',
    '20 to 20',
  ],
  ['a well-formed block of no chain', [foreign], 'refill,keep,keep', '20 to 20'],
  ['one block lost on every node', [hole(7), corrupt(7), hole(7)], 'refill,refill,refill', '13 to 20'],
])('%s → every node gets the intact chain', async (_, damages, actions, range) => {
  const servers = await damagedServers(damages);
  const planned = await plan(servers);
  expect(planned.actions).toBe(actions);
  expect(await planned.apply()).toEqual({ admitted: NODES, warnings: [] });
  expect(rangesOf(servers)).toEqual([range, range, range]);
});

test('a node fails after the marks → the others are admitted', async () => {
  const { apply } = await plan(await damagedServers([hiddenCut]));
  expect(await apply()).toEqual({ admitted: ['r2', 'r3'], warnings: [expect.stringMatching(/^r1 /)] });
});

test('a quorum fails after the marks → RECOVERY_BROKEN_OFF, and the next recovery refills them', async () => {
  const servers = await damagedServers([hiddenCut, hiddenCut]);
  await expect((await plan(servers)).apply()).rejects.toMatchObject({ code: 'RECOVERY_BROKEN_OFF' });
  expect((await (await plan(servers)).apply()).admitted).toEqual(NODES);
});

test.each(['filling r1', 'admitting every node', 'verifying every node'])(
  'a later recovery marks a node before "%s" → RECOVERY_BROKEN_OFF',
  async (moment) => {
    const servers = await damagedServers([hole(20)]);
    const { apply } = await plan(servers);
    const overtake = (doing: string) => {
      if (doing === moment) servers[0]!.state.record!.cluster = 'c0ffee00c0ffee00.9';
    };
    await expect(apply(overtake)).rejects.toMatchObject({ code: 'RECOVERY_BROKEN_OFF' });
  },
);

test('a node refuses its mark → no node is admitted', async () => {
  const servers = await damagedServers([]);
  const { apply } = await plan(servers);
  servers[0]!.state.epoch! += 1;
  await expect(apply()).rejects.toMatchObject({ code: 'RECOVERY_BROKEN_OFF' });
  expect(servers.slice(1).map(({ state }) => state.record!.incarnation)).toEqual(['', '']);
});
