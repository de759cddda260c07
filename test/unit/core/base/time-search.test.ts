// Reading from a time: the search, and `stream tail --since` over nodes, archives and offline sources.
import { describe, expect, test, vi } from 'vitest';
import type { CommittedBlock } from '../../../../src/core/ports/ports.js';
import { findTimeStart, TimeTrimmed, type TimestampSource } from '../../../../src/core/base/time-search.js';
import { BlockPending } from '../../../../src/core/ports/store-backfill.js';
import { BlockTrimmed } from '../../../../src/core/ports/trimmed.js';
import { makeBlock } from '../../../../src/core/format/chain/block.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { readLocal, type LocalArchive } from '../../../../src/core/read/offline.js';
import { tailSince, type TailOptions } from '../../../../src/core/read/tail.js';
import { copiesOf, type CopyShape } from '../../../support/states/block-copies.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { ChainWriter } from '../../../support/store/chain-writer.js';
import { MemoryNode, MemoryServer } from '../../../support/memory/memory-node.js';

function sourceOf(times: number[], first: () => number, preferredFrom = 1): TimestampSource {
  return {
    head: times.length,
    preferredFrom,
    async timestampAt(height) {
      const firstHeight = first();
      if (height < firstHeight) throw new BlockTrimmed(height, firstHeight, 'the source');
      return times[height - 1]!;
    },
  };
}

/** The chain of `copiesOf`, in which block H has the timestamp 1000 + H. */
async function clusterOf(head: number, floor = 0) {
  const identity = { cluster: 'c1.1', lane: '' };
  const nodes = ['r1', 'r2', 'r3'].map((id) => new MemoryNode(new MemoryServer(id, () => 0), identity, systemClock));
  const writer = new ChainWriter(nodes, identity.cluster);
  await writer.bootstrap();
  await writer.lead();
  for (let height = 1; height <= head; height++) await writer.write(keyed('k'), nodes, height === head ? floor : 0);
  const tail = (sinceMs: number, options: Partial<TailOptions> = {}) =>
    tailSince(sinceMs, { nodes, limitMs: 60_000, clock: systemClock, ...options });
  return { nodes, writer, tail };
}

function offline(archives: LocalArchive[], sinceMs: number) {
  return readLocal(archives, { from: 'floor', to: undefined, sinceMs }, (why) => expect.unreachable(why));
}

async function outcomeOf(blocks: AsyncIterable<CommittedBlock>): Promise<string> {
  const heights: number[] = [];
  try {
    for await (const { height } of blocks) heights.push(height);
  } catch (error) {
    if (error instanceof TimeTrimmed) return `begins at ${error.firstTimestamp}`;
    throw error;
  }
  return heights.length === 0 ? 'nothing' : `${heights[0]} to ${heights.at(-1)}`;
}

describe('the search', () => {
  const times = [2, 2, 4, 6, 6, 6, 7, 9, 9];

  test('blocks are being backfilled → only a time that may need them has to wait', async () => {
    for (let first = 2; first <= times.length; first++)
      for (let sinceMs = 1; sinceMs <= 10; sinceMs++) {
        const timestampAt = async (height: number) => {
          if (height < first) throw new BlockPending(height, 'the source');
          return times[height - 1]!;
        };
        const found = findTimeStart({ head: times.length, preferredFrom: 1, timestampAt }, sinceMs);
        const height = times.filter((time) => time < sinceMs).length;
        if (height < first) await expect(found).rejects.toMatchObject({ code: 'BLOCK_PENDING' });
        else expect(await found).toEqual({ sinceMs, height, isBefore: true });
      }
  });

  test('agrees with a scan for every time, first block and preferred range', async () => {
    for (let first = 1; first <= times.length; first++)
      for (let preferredFrom = 1; preferredFrom <= times.length + 1; preferredFrom++)
        for (let sinceMs = 1; sinceMs <= 10; sinceMs++) {
          const found = findTimeStart(
            sourceOf(times, () => first, preferredFrom),
            sinceMs,
          );
          const older = times.filter((time) => time < sinceMs).length;
          if (first > 1 && sinceMs < times[first - 1]!)
            await expect(found).rejects.toMatchObject({
              exit: 66,
              firstHeight: first,
              firstTimestamp: times[first - 1],
            });
          else expect(await found).toEqual({ sinceMs, height: Math.max(first, older), isBefore: older >= first });
        }
  });

  test('names the new earliest time when trimming overtakes it', async () => {
    let reads = 0;
    const source = sourceOf(times, () => (reads++ === 0 ? 1 : 7));
    await expect(findTimeStart(source, 4)).rejects.toThrow('1970-01-01T00:00:00.007Z');
  });
});

describe('nodes that keep blocks 13 to 20', () => {
  test.each<[string, number, CopyShape[], string]>([
    ['on the nodes', 1015, [], '15 to 20'],
    ['their first block', 1013, [], '13 to 20'],
    ['after the head', 1021, [], 'nothing'],
    ['no archive', 1012, [], 'begins at 1013'],
    ['in an archive', 1005, [{}], '5 to 20'],
    ['before block 1', 0, [{}], '1 to 20'],
    ['before all archives', 1002, [{ first: 8 }, { first: 4 }], 'begins at 1004'],
    ['an archive that keeps less than the nodes', 1002, [{ first: 18 }], 'begins at 1013'],
    ['across two archives', 1003, [{ first: 8 }, { head: 9 }], '3 to 20'],
    ['unreachable and damaged archives', 1005, [{ stopsAfter: 0 }, { damaged: [7] }, {}], '5 to 20'],
  ])('%s', async (_name, sinceMs, shapes, outcome) => {
    const { tail } = await clusterOf(20, 12);
    expect(await outcomeOf(tail(sinceMs, { archives: async () => copiesOf(shapes) }))).toBe(outcome);
  });

  test('a time on the nodes opens no archive, even if a node returns no blocks', async () => {
    const { nodes, tail } = await clusterOf(20, 12);
    const read = nodes[0]!.read.bind(nodes[0]);
    nodes[0]!.read = (range, timeoutMs) => read({ ...range, from: 99, to: 99 }, timeoutMs);
    expect(await outcomeOf(tail(1014, { archives: () => expect.unreachable() }))).toBe('14 to 20');
  });

  test('an archive of another chain cannot make the read skip blocks', async () => {
    const { tail } = await clusterOf(20, 12);
    const maker = new ChainMaker();
    const blocks = Array.from({ length: 20 }, () => maker.block([], { timestamp: 1 }));
    const other = {
      name: 'other',
      async *read(from: number, to: number) {
        yield* blocks.slice(from - 1, to);
      },
    };
    const first = tail(1005, { archives: async () => [other, ...copiesOf([{}])] }).next();
    await expect(first).rejects.toMatchObject({ code: 'CHAIN_MISMATCH' });
  });
});

test.each<[string, CopyShape[]]>([
  ['one archive', [{}]],
  ['an archive of another chain', [{ forksAt: 3 }, {}]],
  ['a trimmed store, an abandoned backup and a current one', [{ first: 90 }, { head: 95, forksAt: 3 }, { head: 95 }]],
  ['a damaged checkpoint', [{ damaged: [19] }, {}]],
  ['an archive that stops', [{ stopsAfter: 50 }, {}]],
])('far below the floor, %s → the committed blocks', async (_name, shapes) => {
  const { tail, writer } = await clusterOf(200, 190);
  const archives = async () => copiesOf(shapes.map((shape) => ({ head: 200, ...shape })));
  const hashes: string[] = [];
  for await (const { hash } of tail(1005, { archives })) hashes.push(hash);
  expect(hashes).toEqual(writer.blocks.slice(4).map(({ hash }) => hash));
});

test('far below the floor, only an archive of another chain → no block', async () => {
  const { tail } = await clusterOf(200, 190);
  const first = tail(1005, { archives: async () => copiesOf([{ head: 200, forksAt: 3 }]) }).next();
  await expect(first).rejects.toMatchObject({ code: 'BELOW_FLOOR' });
});

test.each([0, 3])('following %i blocks from a future time skips the blocks until then', async (head) => {
  const { nodes, writer, tail } = await clusterOf(head);
  const waits = vi.spyOn(nodes[0]!, 'tail');
  const outcome = outcomeOf(tail(1006, { follow: true, to: 7 }));
  await vi.waitUntil(() => waits.mock.calls.length > 0, 60_000);
  while (writer.blocks.length < 7) await writer.write();
  expect(await outcome).toBe('6 to 7');
});

test.each<[number, CopyShape[], string]>([
  [1005, [{}], '5 to 20'],
  [1021, [{}], 'nothing'],
  [1005, [{ head: 0 }], 'nothing'],
  [1005, [{ first: 8 }], 'begins at 1008'],
  [1005, [{ first: 8 }, { head: 9 }], '5 to 20'],
  [1002, [{ first: 8 }, { head: 4 }], 'begins at 1008'],
])('offline since %i in %j → %s', async (sinceMs, shapes, outcome) => {
  expect(await outcomeOf(offline(copiesOf(shapes), sinceMs))).toBe(outcome);
});

describe.each([1, 333_333, 1_000_000])('at most 100 of a million blocks are read before block %i', (wanted) => {
  const head = 1_000_000;
  const floorOfNodes = head - 10_000;
  const hashOf = (height: number) => blockOf(height).hash;
  /** A million hashes take too long, so blocks are linked only near the wanted one and between the archives. */
  const blockOf = (height: number): CommittedBlock => {
    const parent =
      (Math.abs(height - wanted) < 40 && height > 1) || height === 500_001 ? hashOf(height - 1) : '0'.repeat(64);
    return { ...makeBlock({ height, parent, timestamp: height * 10, data: new Uint8Array() }), epoch: 1 };
  };

  function syntheticChain() {
    const blockAt = vi.fn(blockOf);
    function* range(from: number, to: number) {
      for (let height = from; height <= Math.min(to, head); height++) yield blockAt(height);
    }
    return { range, reads: () => blockAt.mock.calls.length };
  }

  test('offline', async () => {
    const chain = syntheticChain();
    const archive: LocalArchive = {
      name: 'a store',
      first: () => 1,
      head: () => head,
      async *read(from, to) {
        yield* chain.range(from, to);
      },
    };
    expect((await offline([archive], wanted * 10 - 5).next()).value).toMatchObject({ height: wanted });
    expect(chain.reads()).toBeLessThanOrEqual(100);
  });

  test.each([0, floorOfNodes])('online, with the floor at %i', async (floor) => {
    const chain = syntheticChain();
    const { nodes, tail } = await clusterOf(1);
    for (const node of nodes) {
      const probe = await node.call({ script: 'inspect' }, 0);
      const read = await node.read({ from: 1, to: 1, limit: 1, data: true }, 0);
      if (probe.outcome !== 'accepted' || read.outcome !== 'accepted') expect.unreachable();
      vi.spyOn(node, 'call').mockResolvedValue({
        ...probe,
        value: { ...probe.value, head, headHash: hashOf(head), floor, floorHash: hashOf(floor || 1) },
      });
      node.read = async ({ from, to }) => {
        const entries = [...chain.range(from, to)].map((block) => ({ ...read.value.entries[0]!, ...block }));
        return { ...read, value: { ...read.value, entries } };
      };
    }
    const archives = [0, 500_000].map((trimmed) => ({
      name: 'a peer',
      async *read(from: number, to: number) {
        if (from <= trimmed) throw new BlockTrimmed(from, trimmed + 1, 'a peer');
        // A peer is asked for the first block of a range twice.
        chain.range(from, from).next();
        yield* chain.range(from, trimmed ? to : Math.min(to, 600_000));
      },
    }));
    expect((await tail(wanted * 10 - 5, { archives: async () => archives }).next()).value).toMatchObject({
      height: wanted,
    });
    expect(chain.reads()).toBeLessThanOrEqual(100);
  });
});
