// What stores that lag, leave or begin above block 1 mean for a recovery, and for the stores that follow it.
import { expect, test } from 'vitest';
import type { CommittedBlock } from '../../../../../src/core/ports/ports.js';
import { gather } from '../../../../../src/core/change/recovery/gather.js';
import type { LocalStoreChain } from '../../../../../src/core/change/recovery/read-store.js';
import { genesisHash, makeBlock } from '../../../../../src/core/format/chain/block.js';
import { BringUp, type BringUpOptions } from '../../../../../src/core/lane/follow/bring-up.js';
import { catchUpFromPeers } from '../../../../../src/core/lane/follow/catch-up.js';
import { BlockTrimmed } from '../../../../../src/core/ports/trimmed.js';
import type { ProbeResult } from '../../../../../src/core/nodes/probe.js';
import { systemClock } from '../../../../../src/core/base/system-clock.js';
import { EMPTY_ROSTER, leaving } from '../../../../../src/core/protocol/roster.js';

const HEAD = 500;
const GENESIS = genesisHash('c', '');
/** Block h is at index h − 1, and has 10 bytes. */
const BLOCKS: CommittedBlock[] = [];
for (let height = 1; height <= HEAD; height++) {
  const parent = BLOCKS.at(-1)?.hash ?? GENESIS;
  BLOCKS.push({ ...makeBlock({ height, parent, timestamp: height, data: Buffer.alloc(10) }), epoch: 1 });
}
const hashAt = (height: number): string => BLOCKS[height - 1]?.hash ?? GENESIS;
const { signal } = new AbortController();

test.each([
  { lagging: [490], first: 1, retainBlocks: 1000, retainBytes: 9000, floor: 399 },
  { lagging: [95], first: 1, retainBlocks: 1000, retainBytes: 9000, floor: 95 },
  { lagging: [0], first: 1, retainBlocks: 1000, retainBytes: 9000, floor: 0 },
  { lagging: [95, 300], first: 1, retainBlocks: 250, retainBytes: 9000, floor: 300 },
  { lagging: [95, 300], first: 1, retainBlocks: 1000, retainBytes: 2000, floor: 300 },
  { lagging: [95, 300], first: 200, retainBlocks: 1000, retainBytes: 9000, floor: 300 },
])('stores that end at $lagging → the nodes get the blocks above $floor, within their retention', async (row) => {
  const own: LocalStoreChain = {
    id: 'a',
    url: '',
    cluster: 'c.1',
    first: () => row.first,
    head: () => BLOCKS.at(-1)!,
    range: (from) => BLOCKS.slice(from - 1),
  };
  const reported = row.lagging.map((floor) => ({
    id: `at ${floor}`,
    url: '',
    cluster: 'c.1',
    why: '',
    chain: { floor, floorHash: hashAt(floor), links: [] },
  }));
  const asking = { nodes: [], readers: [], peers: [], limitMs: 100, clock: systemClock, signal };
  const { stores } = await gather({ ...asking, stores: [own], reported, retention: row });
  expect(stores[0]!.chain!.floor).toBe(row.floor);
});

test('a given store is that of a running sequencer → the evidence names its owner', async () => {
  const given = ['/a', '/b'].map((url): LocalStoreChain => ({
    id: url,
    url,
    cluster: 'c.1',
    head: () => BLOCKS.at(-1)!,
    range: (from) => BLOCKS.slice(from - 1),
  }));
  const seat = { name: 'seq-a', host: 'here', dir: '/a', isRunning: true };
  const known = [{ seat, url: '', folder: { lanes: [''], registry: undefined, chainOf: () => given[0] } }];
  const asking = { nodes: [], readers: [], peers: [], limitMs: 100, clock: systemClock, signal };
  const { stores } = await gather({ ...asking, stores: given, known });
  expect(stores.map(({ owner }) => owner)).toEqual(['seq-a', undefined]);
});

test('a store that lags leaves in a later generation → the height of one that left before still counts', () => {
  const least = new Map([['x', { generation: 1, height: 500 }]]);
  const own = { id: 'b', joined: true, round: 2, roster: { ...EMPTY_ROSTER, least } };
  const { roster } = leaving(own, new Map([['x', { generation: 2, height: 10 }]]));
  expect(roster.least.get('x')).toEqual({ generation: 2, height: 500 });
});

test('the floor of the nodes is below the first block of every store → an empty store begins at that block', async () => {
  const first = 451;
  const taken: CommittedBlock[] = [];
  const take = async (block: CommittedBlock): Promise<void> => void taken.push(block);
  const backup = {
    async *read(from: number, to: number) {
      if (from < first) throw new BlockTrimmed(from, first, 'the backup');
      yield* BLOCKS.slice(from - 1, to);
    },
  };
  const store = { head: () => taken.at(-1) ?? { height: 0, hash: GENESIS } };
  const options = {
    store,
    backup,
    clock: systemClock,
    producer: {},
    emit() {},
    url: '',
    peers: [],
    catchUp: catchUpFromPeers,
  };
  const bringUp = new BringUp(
    options as unknown as BringUpOptions,
    signal,
    {
      begin: take,
      follow: (block, epoch) => take({ ...block, epoch }),
    },
    expect.unreachable,
  );
  const value = {
    admission: 'admitted',
    sequencers: [],
    floor: first - 1,
    floorHash: hashAt(first - 1),
    head: HEAD,
    headHash: hashAt(HEAD),
  };
  const seen = { replies: [{ outcome: 'accepted', value }] } as unknown as ProbeResult;
  await bringUp.from(seen);
  await bringUp.from(seen);
  expect(taken).toEqual(BLOCKS.slice(first - 1));
});
