// The block source and its readers: every yielded block is on the trusted chain, and a bad copy is named and skipped.
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { backupForeign } from '../../../../src/core/backup/errors.js';
import type { CommittedBlock } from '../../../../src/core/ports/ports.js';
import { catchUpFromPeers } from '../../../../src/core/lane/follow/catch-up.js';
import {
  BlockSource,
  BlockUnavailable,
  type AnchoredRange,
  type BlockCopy,
} from '../../../../src/core/block-source/block-source.js';
import { readLocal } from '../../../../src/core/read/offline.js';
import { belowFloor, readArchives } from '../../../../src/core/read/tail-archive.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { CHAIN, copiesOf, type CopyShape } from '../../../support/states/block-copies.js';
import { ChainMaker } from '../../../support/states/blocks.js';

/** Four blocks make one chunk. */
const RANGE: AnchoredRange = { from: 1, to: 20, anchor: CHAIN[19]!.hash, chunkBytes: 2000 };

async function collect(source: AsyncIterable<CommittedBlock>): Promise<{ blocks: CommittedBlock[]; error?: unknown }> {
  const blocks: CommittedBlock[] = [];
  try {
    for await (const block of source) blocks.push(block);
    return { blocks };
  } catch (error) {
    return { blocks, error };
  }
}

test.each<[string, CopyShape[], string[]]>([
  ['one copy', [{}], []],
  ['a backup below a trimmed store', [{ first: 8 }, { head: 12 }], []],
  [
    'different damaged blocks in each copy',
    [{ damaged: [3, 20] }, { damaged: [4] }],
    ['a 3 failed', 'b 4 failed', 'a 20 failed'],
  ],
  ['a copy stops during the first read', [{ stopsAfter: 6 }, {}], ['a 7 failed']],
  ['a copy stops during the second read', [{ stopsAfter: 26 }, {}], ['a 7 failed']],
  ['the first copy has a different chain', [{ forksAt: 5 }, {}], ['a 20 conflict']],
  ['a short copy has a different chain', [{ forksAt: 5, head: 12 }, {}], ['a 13 conflict']],
  [
    'a different chain offers the damaged block',
    [{ damaged: [5] }, { forksAt: 5 }, {}],
    ['a 5 failed', 'b 20 conflict'],
  ],
  ['a copy changes its chain between the reads', [{ later: { forksAt: 6 } }, {}], ['a 8 conflict']],
])('anchored read: %s → the complete chain', async (_, shapes, expected) => {
  const named: string[] = [];
  const source = new BlockSource(copiesOf(shapes), {
    onFailover: (_message, { copy, height, kind }) => named.push(`${copy.name} ${height} ${kind}`),
  });
  expect(await collect(source.readAnchored(RANGE))).toEqual({ blocks: CHAIN });
  expect(named).toEqual(expected);
});

test.each<[string, CopyShape[], string[], number, number?]>([
  ['no copy', [], [], 0],
  ['a gap between the copies', [{ first: 14 }, { head: 12 }], ['absent', 'absent'], 0, 14],
  ['a backup of a different chain', [{ first: 8 }, { head: 12, forksAt: 5 }], ['absent', 'absent'], 0, 8],
  ['a different chain', [{ forksAt: 19 }], ['conflict'], 0],
  ['a copy that ends early', [{ head: 19 }], ['absent'], 0],
  ['the same damaged block in each copy', [{ damaged: [9] }, { damaged: [9] }], ['failed', 'failed'], 0],
  ['only a different chain has the damaged block', [{ damaged: [9] }, { forksAt: 9 }], ['failed', 'conflict'], 0],
  ['trimmed between the reads', [{ later: { first: 6 } }], ['absent'], 0, 6],
  ['a different chain in the second read', [{ later: { forksAt: 6 } }], ['conflict'], 4],
])('anchored read: %s → no unverified block', async (_, shapes, kinds, count, firstHeight = undefined) => {
  const { blocks, error } = await collect(new BlockSource(copiesOf(shapes)).readAnchored(RANGE));
  const { faults, trimmed } = error as BlockUnavailable;
  expect(blocks).toEqual(CHAIN.slice(0, count));
  expect([faults.map(({ kind }) => kind), trimmed?.firstHeight]).toEqual([kinds, firstHeight]);
});

test('anchored read: trimmed between the reads, and the reader may skip → continues at the first block', async () => {
  const source = new BlockSource(copiesOf([{ later: { first: 6 } }]));
  expect(await collect(source.readAnchored({ ...RANGE, maySkipTo: () => true }))).toEqual({ blocks: CHAIN.slice(5) });
});

test('anchored read: a few blocks far below the anchor → one read', async () => {
  const copies = copiesOf([{}]);
  expect(await collect(new BlockSource(copies).readAnchored({ ...RANGE, last: 3 }))).toEqual({
    blocks: CHAIN.slice(0, 3),
  });
  expect(copies[0]!.reads()).toBe(1);
});

test('anchored read: an unreachable copy → asked once', async () => {
  const copies = copiesOf([{ damaged: [2, 6, 10] }, { stopsAfter: 0 }, { damaged: [4, 8] }]);
  expect(await collect(new BlockSource(copies).readAnchored(RANGE))).toEqual({ blocks: CHAIN });
  expect(copies[1]!.reads()).toBe(1);
});

test('anchored read: any copies → never a wrong block, and every block if the copies of the chain cover it', async () => {
  const height = fc.integer({ min: 1, max: 20 });
  const damaged = fc.array(height, { maxLength: 3 });
  const shape = fc.record({ first: height, head: height, damaged, forksAt: height }, { requiredKeys: [] });
  const holds = ({ first = 1, head = 20, damaged = [], forksAt }: CopyShape, at: number): boolean =>
    forksAt === undefined && at >= first && at <= head && !damaged.includes(at);
  const sparse = fc.oneof(shape, fc.record({ damaged }));
  await fc.assert(
    fc.property(fc.array(sparse, { maxLength: 4 }), async (shapes) => {
      const { blocks, error } = await collect(new BlockSource(copiesOf(shapes)).readAnchored(RANGE));
      const isCovered = CHAIN.every((block) => shapes.some((one) => holds(one, block.height)));
      expect(blocks).toEqual(isCovered || !error ? CHAIN : CHAIN.slice(0, blocks.length));
      if (error) expect(error).toBeInstanceOf(BlockUnavailable);
    }),
    { numRuns: 200, seed: 1 },
  );
});

test.each<[CopyShape[], string | undefined]>([
  [[{ damaged: [5] }, { stopsAfter: 0 }, { forksAt: 5 }, {}], 'd'],
  [[{ damaged: [5] }, { forksAt: 5 }], undefined],
])('one block from %j → supplied by %s', async (shapes, name) => {
  const found = await new BlockSource(copiesOf(shapes)).find(5, ({ hash }) => hash === CHAIN[4]!.hash);
  expect(found?.copy.name).toBe(name);
});

test.each<[CopyShape, string]>([
  [{ head: 2 }, 'BELOW_FLOOR'],
  [{ first: 9 }, 'BLOCK_TRIMMED'],
])('tail: one source is damaged, and the other is %j → %s names the damage', async (other, code) => {
  const blocks = readArchives(
    copiesOf([{ damaged: [3] }, other]),
    [RANGE],
    (failure) => belowFloor(RANGE, failure),
    {},
  );
  expect(await collect(blocks)).toMatchObject({
    blocks: [],
    error: { code, why: expect.stringContaining('a: its block 3') },
  });
});

test.each([
  [1024, { readBeforeFirst: 200, trusted: [] }],
  [1024 ** 2, { readBeforeFirst: 64 + 2 + 16, trusted: [200] }],
])('tail: 200 blocks of %i bytes below the nodes → %j', async (size, expected) => {
  const maker = new ChainMaker();
  const chain = Array.from({ length: 200 }, () => maker.block([{ data: Buffer.alloc(size) }]));
  const range = { from: 1, to: 200, anchor: chain.at(-1)!.hash };
  let reads = 0;
  async function* read(from: number, to: number) {
    for (const block of chain.slice(from - 1, to)) {
      reads += 1;
      yield await Promise.resolve(block);
    }
  }
  const trusted: number[] = [];
  const blocks = readArchives([{ name: 'a', read }], [range], (failure) => belowFloor(range, failure), {
    onDistantAnchor: (height) => trusted.push(height),
  });
  const first = await blocks.next();
  expect({ readBeforeFirst: reads, trusted }).toEqual(expected);
  const all = [first.value as CommittedBlock, ...(await collect(blocks)).blocks];
  expect(all.map(({ hash }) => hash)).toEqual(chain.map(({ hash }) => hash));
});

test('catch-up: each peer has a different damaged block → the store gets every block', async () => {
  const copies = copiesOf([{ damaged: [3] }, { damaged: [11] }]);
  const stored: CommittedBlock[] = [];
  await catchUpFromPeers({
    head: () => stored.at(-1) ?? { height: 0, hash: CHAIN[0]!.parent },
    to: CHAIN[19]!,
    peers: ['0', '1'],
    peerPort: {
      async *blocks(url, from, to, signal) {
        yield* copies[Number(url)]!.read(from, to, signal);
      },
      lowestHeights: () => expect.unreachable(),
    },
    signal: new AbortController().signal,
    apply: (block) => void stored.push(block),
  });
  expect(stored).toEqual(CHAIN);
});

test.each<[string, CopyShape, number]>([
  ['the same chain', { head: 12 }, 20],
  ['an abandoned chain', { head: 12, forksAt: 7 }, 6],
])('offline: the store fails at block 7, and the backup has %s', async (_, backup, count) => {
  const [store, other] = copiesOf([{}, backup]);
  async function* read(from: number, to: number): AsyncGenerator<CommittedBlock> {
    for (const block of CHAIN.slice(from - 1, to)) {
      if (block.height === 7) throw new Error('damaged');
      yield block;
    }
  }
  const range = { from: 1, to: undefined };
  const { blocks, error } = await collect(
    readLocal([{ ...store!, read }, other!], range, (why) => backupForeign('', why)),
  );
  expect([blocks, error === undefined]).toEqual([CHAIN.slice(0, count), count === 20]);
});

/** Supplies the blocks below `silentAt`, and the others only after `resume`. */
function silentCopy(silentAt: number, resume: Promise<void> = new Promise(() => undefined)): BlockCopy {
  return {
    name: 'silent',
    async *read(from, to) {
      for (const block of CHAIN.slice(from - 1, to)) {
        if (block.height >= silentAt) await resume;
        yield block;
      }
    },
  };
}

test.each<[string, number, CopyShape[], string[]]>([
  ['from the start', 1, [{}], ['silent 1']],
  ['in the middle', 7, [{}], ['silent 7']],
  ['and the next one is trimmed', 1, [{ first: 8 }, {}], ['silent 1']],
])('a copy is silent %s → a healthy one continues after a second', async (_, silentAt, shapes, expected) => {
  const clock = new ManualClock();
  const named: string[] = [];
  const source = new BlockSource([silentCopy(silentAt), ...copiesOf(shapes)], {
    silenceClock: clock,
    onFailover: (_message, { copy, height }) => named.push(`${copy.name} ${height}`),
  });
  const read = collect(source.readAnchored(RANGE));
  await setImmediate();
  await clock.advance(1000);
  expect([await read, named]).toEqual([{ blocks: CHAIN }, expected]);
});

test('only a slow copy has the blocks → it is waited for', async () => {
  const clock = new ManualClock();
  const slow = silentCopy(3, new Promise((resume) => clock.after(5000, resume)));
  const source = new BlockSource([slow, ...copiesOf([{ first: 8 }])], { silenceClock: clock });
  const read = collect(source.readAnchored(RANGE));
  await setImmediate();
  await clock.advance(5000);
  expect(await read).toEqual({ blocks: CHAIN });
});
