// A recovery from a running store that is far ahead of the nodes: what it reads, and what it still compares.
import { expect, onTestFinished, test } from 'vitest';
import type { CommittedBlock } from '../../../../../src/core/ports/ports.js';
import { given } from '../../../../../src/core/errors/steps.js';
import { gather, type GatherOptions } from '../../../../../src/core/change/recovery/gather.js';
import { decideRecovery } from '../../../../../src/core/change/recovery/plan.js';
import { carryOut } from '../../../../../src/core/change/recovery/recover.js';
import { systemClock, systemRandom } from '../../../../../src/core/base/system-clock.js';
import { ChainMaker, text } from '../../../../support/states/blocks.js';
import { FakeSequencer } from '../../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../../support/network/http-server.js';
import { MemoryNode, MemoryServer } from '../../../../support/memory/memory-node.js';

const FAMILY = 'c0ffee00c0ffee00';
const NODES = ['r1', 'r2', 'r3'];
const HEAD = 12_000;

function chainOf(length: number, differsAt = 0): CommittedBlock[] {
  const maker = new ChainMaker(FAMILY);
  return Array.from({ length }, (_, at) => maker.block(at + 1 === differsAt ? text('other') : []));
}
const CHAIN = chainOf(HEAD);

async function planOn(servers: MemoryServer[], cluster: string, sources: Pick<GatherOptions, 'peers' | 'stores'>) {
  const open = (name: string) => servers.map((one) => new MemoryNode(one, { cluster: name, lane: '' }, systemClock));
  const access = { readers: open(''), limitMs: 60_000, clock: systemClock, signal: new AbortController().signal };
  const retention = { retainBlocks: 150, retainBytes: 2 ** 20 };
  const evidence = await gather({ ...access, ...sources, nodes: access.readers, retention });
  const decision = decideRecovery({ ...evidence, oldGone: NODES }, cluster);
  if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
  const { plan } = decision;
  const options = { ...access, nodes: open(plan.cluster), random: systemRandom, command: given('cluster recover') };
  return { plan, apply: (changed = () => {}) => carryOut(plan, evidence, { ...options, changed, step() {} }) };
}

/** r1 has 20 blocks, the other nodes are empty, and the store has CHAIN above `trimmed`. */
async function stage({ differsAt = 0, trimmed = 0 }) {
  const newServers = () => NODES.map((id) => new MemoryServer(id, () => performance.now()));
  const servers = newServers();
  const old = chainOf(20, differsAt);
  const store = {
    id: 'a',
    url: '',
    cluster: `${FAMILY}.1`,
    head: () => old.at(-1)!,
    range: (from: number) => old.slice(from - 1),
  };
  const first = await planOn(servers, store.cluster, { peers: [], stores: [store] });
  await first.apply();
  const { cluster } = first.plan;
  const api = new FakeSequencer();
  api.floor = trimmed;
  api.blocks.push(...CHAIN.slice(trimmed));
  api.state = { role: 'follower', cluster };
  const sequencer = { isGone: false, served: 0 };
  const follow = api.follow.bind(api);
  api.follow = async function* (from, signal) {
    for await (const block of sequencer.isGone ? [] : follow(from, signal)) {
      sequencer.served++;
      yield block;
    }
  };
  const server = await startHttpServer({ api, listen: { host: '127.0.0.1', port: 0 }, maxBlockBytes: 1024 });
  onTestFinished(() => server.close());
  return { sequencer, ...(await planOn([servers[0]!, ...newServers().slice(1)], cluster, { peers: [server.url] })) };
}

test.each([
  ['on the chain', {}, '11980 blocks behind', false],
  ['a pending block that lost', { differsAt: 20 }, 'where the chain has', false],
  ['on another chain', { differsAt: 9 }, 'not on the chain', true],
  ['below the store', { trimmed: 500 }, 'too old to be compared', false],
])("an old node's head is %s → the plan says so after a bounded read", async (_name, shape, finding, contradicts) => {
  const { plan, sequencer } = await stage(shape);
  expect(plan.nodes[0]).toMatchObject({ action: 'refill', fillFrom: HEAD - 149 });
  expect(plan.nodes[0]!.finding).toContain(finding);
  expect(plan.doubts.some(({ kind }) => kind === 'contradiction')).toBe(contradicts);
  expect(sequencer.served).toBeLessThan(300);
});

test('the only store stops when the nodes are marked → they are filled all the same', async () => {
  const { apply, sequencer } = await stage({});
  expect(await apply(() => void (sequencer.isGone = true))).toEqual({ admitted: NODES, warnings: [] });
});

test('the only store stops before the nodes are marked → nothing is changed, and the plan stays valid', async () => {
  const { apply, sequencer } = await stage({});
  sequencer.isGone = true;
  await expect(apply()).rejects.toMatchObject({ code: 'PLAN_STALE', changed: 'nothing' });
  sequencer.isGone = false;
  expect(await apply()).toEqual({ admitted: NODES, warnings: [] });
});
