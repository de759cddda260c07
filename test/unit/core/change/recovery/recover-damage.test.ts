// A recovery from stores with damaged blocks: which blocks the nodes get, and what the plan reports.
import { expect, onTestFinished, test } from 'vitest';
import { damagedBlock } from '../../../../../src/adapters/store/store-errors.js';
import { given } from '../../../../../src/core/errors/steps.js';
import { gather } from '../../../../../src/core/change/recovery/gather.js';
import { headEvidence } from '../../../../../src/core/change/recovery/known-stores.js';
import { decideRecovery } from '../../../../../src/core/change/recovery/plan.js';
import type { LocalStoreChain } from '../../../../../src/core/change/recovery/read-store.js';
import { carryOut } from '../../../../../src/core/change/recovery/recover.js';
import { systemClock, systemRandom } from '../../../../../src/core/base/system-clock.js';
import { recovererOf, type Answer, type Head } from '../../../../../src/core/protocol/roster.js';
import { blocksOf, CHAIN, type CopyShape } from '../../../../support/states/block-copies.js';
import { FakeSequencer } from '../../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../../support/network/http-server.js';
import { MemoryNode, MemoryServer } from '../../../../support/memory/memory-node.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const NODES = ['r1', 'r2', 'r3'];
/** `isRemote`: only the head is known, as for the other stores in an automatic recovery. */
type StoreShape = CopyShape & { isRemote?: boolean };

const newServers = (): MemoryServer[] => NODES.map((id) => new MemoryServer(id, () => performance.now()));

/** `damagedLater`: a block of store a that is damaged between the plan and its execution. */
async function recover(shapes: StoreShape[], servers = newServers(), damagedLater?: number) {
  const open = (cluster: string) => servers.map((server) => new MemoryNode(server, { cluster, lane: '' }, systemClock));
  const chains = shapes.map(blocksOf);
  const all = shapes.map((_, at): LocalStoreChain => ({
    id: 'abc'[at]!,
    url: '',
    cluster: CLUSTER,
    head: () => chains[at]!.at(-1)!,
    range: (from) => chains[at]!.slice(from - 1),
  }));
  const stores = all.filter((_, at) => !shapes[at]!.isRemote);
  const reported = all
    .filter((store) => !stores.includes(store))
    .map(({ id, head }) => headEvidence(id, { ...head(), cluster: CLUSTER, config: '' }));
  const readers = open('');
  const access = { readers, limitMs: 60_000, clock: systemClock, signal: new AbortController().signal };
  const evidence = await gather({ ...access, nodes: readers, peers: [], stores, reported });
  const decision = decideRecovery({ ...evidence, oldGone: NODES }, CLUSTER);
  if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
  const { plan } = decision;
  if (damagedLater) chains[0] = blocksOf({ damaged: [damagedLater] });
  const quiet = { command: given('cluster recover'), step() {}, changed() {} };
  await carryOut(plan, evidence, { ...access, ...quiet, nodes: open(plan.cluster), random: systemRandom });
  const reply = await open(plan.cluster)[2]!.read({ from: 1, to: 99, limit: 99, data: true }, 60_000);
  const entries = reply.outcome === 'accepted' ? reply.value.entries : [];
  for (const { height, data } of entries) expect(Buffer.compare(data!, CHAIN[height - 1]!.data)).toBe(0);
  return {
    onNodes: `${entries[0]?.height}-${entries.at(-1)?.height}`,
    damaged: evidence.stores.flatMap(({ id, damaged = [] }) => damaged.map(({ height }) => `${id}${height}`)).join(' '),
    doubts: plan.doubts.flatMap(({ kind, holder }) => (kind === 'gap' ? [] : `${kind} above ${holder?.aboveHeight}`)),
  };
}

test.each<[string, StoreShape[], string, string, string[]]>([
  ['one of two equal stores', [{ damaged: [7] }, {}], '1-20', 'a7', []],
  ['different blocks in each store', [{ damaged: [1, 7, 8] }, { damaged: [9, 20] }], '1-20', 'a1 a7 a8 b9 b20', []],
  ['the head of one of two equal stores', [{ damaged: [19, 20] }, {}], '1-20', 'a19 a20', []],
  ['the longer store, in a block that the shorter has', [{ damaged: [7] }, { head: 10 }], '1-20', 'a7', []],
  ['the longer store, above the shorter', [{ damaged: [15] }, { head: 10 }], '16-20', 'a15', ['unread above 14']],
  ['the head of the longer store', [{ damaged: [20] }, { head: 10 }], '1-19', 'a20', ['unread above 19']],
  [
    'the same block in both',
    [{ damaged: [7] }, { damaged: [7] }],
    '8-20',
    'a7 b7',
    ['unread above 6', 'unread above 6'],
  ],
  ['the only store', [{ damaged: [7, 8] }], '9-20', 'a7 a8', ['unread above 6']],
  ['a block that a remote store has', [{ damaged: [7] }, { isRemote: true }], '8-20', 'a7', []],
  [
    'a block that a remote store lacks',
    [{ damaged: [7] }, { isRemote: true, head: 6 }],
    '8-20',
    'a7',
    ['unread above 6'],
  ],
  [
    'a block at which another store forks',
    [{ damaged: [7] }, { forksAt: 7, head: 9 }],
    '8-20',
    'a7',
    ['contradiction above 6'],
  ],
  [
    'a block above the head of a conflicting store',
    [{ damaged: [7] }, { isRemote: true }, { forksAt: 3, head: 4 }],
    '8-20',
    'a7',
    ['contradiction above 2'],
  ],
])('damage in %s', async (_, shapes, onNodes, damaged, doubts) => {
  expect(await recover(shapes)).toEqual({ onNodes, damaged, doubts });
});

test('only one node has the damaged block → the empty nodes get it from there', async () => {
  const servers = newServers();
  await recover([{ head: 10 }], servers);
  const left = [servers[0]!, ...newServers().slice(1)];
  expect(await recover([{ damaged: [7] }], left)).toMatchObject({ onNodes: '1-20', damaged: 'a7' });
});

test('a block is damaged after the plan was made → the nodes get it from another store', async () => {
  expect(await recover([{}, {}], newServers(), 7)).toMatchObject({ onNodes: '1-20' });
});

test('running sequencers have different damaged blocks → each supplies what the other lacks', async () => {
  async function serve(id: string, damaged: readonly number[]): Promise<string> {
    const api = new FakeSequencer();
    api.blocks.push(...CHAIN);
    const status = api.status();
    api.status = () => ({ ...status, id, role: 'follower' });
    api.follow = async function* (from) {
      for (const block of CHAIN.slice(from - 1)) {
        if (damaged.includes(block.height)) throw damagedBlock(block.height, id);
        yield block;
      }
    };
    const server = await startHttpServer({ api, listen: { host: '127.0.0.1', port: 0 }, maxBlockBytes: 1024 });
    onTestFinished(() => server.close());
    return server.url;
  }
  const peers = [await serve('a', [1, 7, 8]), await serve('b', [20])];
  const { signal } = new AbortController();
  const { stores } = await gather({ nodes: [], readers: [], peers, limitMs: 100, clock: systemClock, signal });
  expect(stores.map(({ damaged }) => damaged)).toEqual([
    [1, 7, 8].map((height) => ({ height, suppliedBy: 'the store of b' })),
    [{ height: 20, suppliedBy: 'the store of a' }],
  ]);
  for (const { chain } of stores) expect(chain?.links.map(({ hash }) => hash)).toEqual(CHAIN.map(({ hash }) => hash));
});

test('a damaged head that only a remote store has → no plan, and the refusal names the block', async () => {
  await expect(recover([{ damaged: [20] }, { isRemote: true }])).rejects.toThrow(
    'block 20 is damaged in the store of a',
  );
});

test.each<[string, Partial<Head>, string]>([
  ['has the same head', { isIntact: true }, 'b'],
  ['is damaged too', { isIntact: false }, 'a'],
  ['runs an older release', {}, 'a'],
  ['is behind', { isIntact: true, height: 4 }, 'a'],
  ['has a different head', { isIntact: true, hash: 'other' }, 'a'],
])('the head of store a is damaged, and store b %s', (_, other, recoverer) => {
  const answerOf = (head: Partial<Head>): Answer => {
    const heads = new Map([['', { cluster: CLUSTER, height: 5, hash: 'same', config: '', ...head }]]);
    return { call: 'c', joined: true, done: false, registry: [], heads };
  };
  const answers = { a: answerOf({ isIntact: false }), b: answerOf(other) };
  expect(recovererOf('', new Map(Object.entries(answers)))).toBe(recoverer);
});
