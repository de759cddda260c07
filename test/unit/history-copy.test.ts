// Where an empty store begins, in virtual time (docs/DISK.md, "A sequencer that joins").
import { expect, test } from 'vitest';
import type { SeqEvent } from '../../src/core/base/events.js';
import type { CommittedBlock, Producer } from '../../src/core/base/ports.js';
import { BlockTrimmed, type BackedBlocks, type Bound } from '../../src/core/base/trimmed.js';
import { BringUp, type BringUpOptions } from '../../src/core/lane/follow/bring-up.js';
import { DiskBudget, estimateStoredBytes } from '../../src/core/lane/follow/disk-budget.js';
import { olderBlocks } from '../../src/core/lane/older-blocks.js';
import { pause } from '../../src/core/nodes/pause.js';
import { PeerBusy, PeerLacksLane } from '../../src/core/base/peer-port.js';
import type { ProbeResult } from '../../src/core/nodes/probe.js';
import { CHAIN } from '../support/block-copies.js';
import { ManualClock } from '../support/manual-clock.js';

const FLOOR = CHAIN.length;
const WINDOW_FROM = 15;
const AFTER_SNAPSHOT = 18;
const CHAIN_BYTES = CHAIN.reduce((sum, { data }) => sum + estimateStoredBytes(data.length), 0);

/** In seconds. */
type Period = [from: number, to: number];
const ALWAYS: Period = [0, Infinity];

interface Source {
  first?: number;
  damaged?: number;
  down?: Period;
  busy?: Period;
  /** The process does not run the lane. */
  former?: 'stores it' | 'lacks it';
}

interface Scenario {
  peers?: Source[];
  backup?: Source;
  needed?: number;
  keep?: Bound;
  isInTransit?: boolean;
  /** The store has the blocks up to here. */
  stored?: number;
  diskBudget?: DiskBudget;
  leaderless?: Period;
  hold?: boolean;
  /** For each block. */
  readMs?: number;
  writeMs?: number;
}

async function join(scenario: Scenario): Promise<{ blocks: CommittedBlock[]; events: SeqEvent[]; shown: string[] }> {
  const { peers = [{}], backup, needed = AFTER_SNAPSHOT, stored = 0, readMs = 1000, writeMs = 0, hold } = scenario;
  const clock = new ManualClock();
  const during = ([from, to]: Period = [0, 0]): boolean => clock.now() >= from * 1000 && clock.now() < to * 1000;
  async function* read(source: Source, from: number, to: number): AsyncGenerator<CommittedBlock> {
    const { first = 1, damaged, down, busy } = source;
    const refusal = { code: 'PEER_UNREACHABLE' as const, message: '', why: '', changed: 'nothing' as const, next: [] };
    if (during(busy)) throw new PeerBusy(refusal);
    if (source.former === 'lacks it') throw new PeerLacksLane(refusal);
    if (from < first) throw new BlockTrimmed(from, first, 'the source');
    for (const block of CHAIN.slice(from - 1, to)) {
      if (during(down) || block.height === damaged) throw new Error('the read failed');
      await pause(clock, readMs);
      yield block;
    }
  }
  let blocks = CHAIN.slice(0, stored);
  const events: SeqEvent[] = [];
  const options: BringUpOptions = {
    ...scenario,
    id: 'new',
    url: '',
    clock,
    peers: [],
    schedule: { fleetUrls: () => Object.keys(peers), isInTransit: () => scenario.isInTransit === true },
    store: { head: () => blocks.at(-1) ?? { height: 0, hash: CHAIN[0]!.parent } } as BringUpOptions['store'],
    producer: { neededFrom: () => needed } as Producer,
    emit: (event) => void events.push(event),
    backup:
      backup && ({ read: read.bind(undefined, backup), keysFrom: async () => WINDOW_FROM } as unknown as BackedBlocks),
    peerPort: {
      blocks: (url, from, to) => read(peers[Number(url)]!, from, to),
      async lowestHeights(url) {
        const { first = 1, down } = peers[Number(url)]!;
        if (during(down)) throw new Error('connection refused');
        return { firstHeight: first, keysFrom: WINDOW_FROM };
      },
    },
  };
  const bringUp = new BringUp(
    options,
    new AbortController().signal,
    {
      begin: async (block) => void (blocks = [block]),
      follow: async (block, epoch) => {
        blocks.push({ ...block, epoch });
        await pause(clock, writeMs);
      },
    },
    expect.unreachable,
  );
  const shown: string[] = [];
  while (blocks.at(-1)?.height !== FLOOR && during([0, 200])) {
    const sequencers = peers.flatMap(({ down, former }, at) =>
      former || during(down) ? [] : { id: `${at}`, url: `${at}`, role: 'follower', height: FLOOR, extra: {} },
    );
    const lock = during(scenario.leaderless) ? null : { owner: 'leader/1' };
    const range = { floor: FLOOR, floorHash: CHAIN.at(-1)!.hash, head: FLOOR + 5 };
    const value = { admission: 'admitted', sequencers, lock, hold, ...range };
    void bringUp.from({ replies: [{ outcome: 'accepted', value }] } as unknown as ProbeResult, 1);
    await clock.advance(500);
    shown.push(bringUp.progress);
  }
  return { blocks, events, shown };
}

const diskFor = (chains: number): DiskBudget => new DiskBudget({ storeFreeBytes: chains * CHAIN_BYTES });
const keep: Bound = { unit: 'ms', amount: 30 * 86_400_000, text: '30d' };
const MOVE: Scenario = { keep, isInTransit: true };
const moveKeeping = (unit: Bound['unit'], amount: number): Scenario => ({ ...MOVE, keep: { unit, amount, text: '' } });
/** The age of block 8. The copy begins with the last block that is older. */
const AGE_MS = CHAIN.at(-1)!.timestamp - CHAIN[7]!.timestamp;
const ALONE: Scenario = { peers: [], backup: {}, leaderless: ALWAYS };

test.each<[string, Scenario, first: number, cause?: string]>([
  ['a snapshot', {}, 1],
  ['no child', { needed: Infinity }, 1],
  ['a child without snapshots', { needed: 1 }, 1],
  ['--keep and a snapshot', { keep }, WINDOW_FROM],
  ['--keep, a snapshot and a move between groups', { ...MOVE, peers: [{ first: 4 }] }, 4],
  ['a move, and the first peer has a new disk', { ...MOVE, peers: [{ first: 15 }, {}] }, 1],
  ['a move, and an old copy has the most', { ...MOVE, peers: [{ first: 15 }, { first: 3, former: 'stores it' }] }, 3],
  ['a move, and the backup has the most', { ...MOVE, peers: [{ first: 15 }], backup: { first: 2 } }, 2],
  ['a move, and the complete peer restarts', { ...MOVE, peers: [{ down: [0.2, 25] }, { first: 15 }] }, 1],
  ['a move, and the complete peer dies', { ...MOVE, peers: [{ down: [0.2, 999] }, { first: 9 }] }, 9, 'no-source'],
  ['a move that keeps 10 blocks', { ...moveKeeping('blocks', 10), peers: [{ first: 15 }, {}] }, 11],
  ['a move that keeps less than the window', moveKeeping('blocks', 2), WINDOW_FROM],
  ['a move that keeps an age', { ...moveKeeping('ms', AGE_MS), peers: [{ first: 15 }], backup: {} }, 7],
  ['a move that keeps a size', { ...moveKeeping('bytes', 1e9), peers: [{ first: 15 }, { first: 2 }] }, 2],
  ['the same with a backup', { ...moveKeeping('bytes', 1e9), peers: [{ first: 15 }, { first: 2 }], backup: {} }, 2],
  ['a move with too little space', { ...MOVE, diskBudget: diskFor(1) }, WINDOW_FROM, 'no-space'],
  ['--keep and no child', { keep, needed: Infinity, peers: [{ first: 9 }, { first: 4 }] }, 4],
  ['a restart during the copy', { stored: 5 }, 1],
  ['only the second peer has block 1', { peers: [{ first: 9 }, {}] }, 1],
  ['only a former peer has block 1', { peers: [{ first: 9 }, { former: 'stores it' }] }, 1],
  ['--keep, and only a former peer', { keep, peers: [{ first: 4, former: 'stores it' }] }, 4],
  ['only the backup has block 1', { peers: [{ first: 9 }], backup: {} }, 1],
  ['no source has block 1', { peers: [{ first: 9 }, { first: 4 }] }, 4, 'no-source'],
  ['the complete peer restarts', { peers: [{ down: [3, 25] }, { first: 9 }] }, 1],
  ['the complete peer is busy for long', { peers: [{ busy: [0, 100] }, { first: 9 }] }, 1],
  ['the complete peer dies', { peers: [{ down: [3, Infinity] }, { first: 9 }] }, 9, 'no-source'],
  ['the only peer is away for long', { peers: [{ down: [3, 100] }], leaderless: [3, 105] }, 1],
  ['the only copy of an old block is damaged', { peers: [{ damaged: 3 }] }, WINDOW_FROM, 'no-source'],
  ['enough space', { diskBudget: diskFor(1.5) }, 1],
  ['enough space, and a retry', { diskBudget: diskFor(1.5), peers: [{ down: [15, 17] }] }, 1],
  ['too little space', { diskBudget: diskFor(1) }, WINDOW_FROM, 'no-space'],
  ['too little space, and an old snapshot', { diskBudget: diskFor(1), needed: 7 }, 7, 'no-space'],
  ['too little space, and no child', { diskBudget: diskFor(1), needed: Infinity }, WINDOW_FROM, 'no-space'],
  ['too little space for an existing store', { diskBudget: diskFor(0.1), stored: 5 }, 1],
  ['no leader', ALONE, WINDOW_FROM, 'no-leader'],
  ['no leader, and a quick copy', { ...ALONE, readMs: 10 }, 1],
  ['no leader, and no child', { ...ALONE, needed: Infinity }, 1],
  ['no leader during a hold', { ...ALONE, hold: true }, 1],
  ['a slow failover between others', { leaderless: [2, 9] }, 1],
  ['a peer that never leads', { leaderless: ALWAYS }, WINDOW_FROM, 'no-leader'],
  ['the leader dies during the writes', { ...ALONE, writeMs: 1000, leaderless: [24, 200] }, WINDOW_FROM, 'no-leader'],
  ['the leader dies near the end', { ...ALONE, writeMs: 1000, leaderless: [35, 200] }, 1],
])('an empty store: %s', async (_, scenario, first, cause = undefined) => {
  const { blocks, events } = await join(scenario);
  expect(blocks).toEqual(CHAIN.slice(first - 1));
  const begun = events.flatMap((event) => (event.type === 'store-begun' ? [[event.height, event.cause]] : []));
  expect(begun).toEqual(first === 1 ? [] : [[first, cause]]);
});

test('a process that never ran the lane is not waited for', async () => {
  const { events } = await join({ peers: [{ first: 9 }, { former: 'lacks it' }], readMs: 1 });
  expect(events).toMatchObject([{ type: 'store-begun', height: 9 }]);
});

test('a child needs more blocks than fit → an alarm, and the copy continues', async () => {
  const { blocks, events } = await join({ diskBudget: diskFor(1), needed: 1 });
  expect(blocks).toEqual(CHAIN);
  expect(events.filter(({ type }) => type === 'alarm')).toMatchObject([{ code: 'DISK_LOW' }]);
});

test('two lanes share a disk with space for one history → one skips, whether they copy together or in turn', async () => {
  const together = { diskBudget: diskFor(2) };
  const inTurn = { diskBudget: diskFor(2) };
  for (const lanes of [await Promise.all([join(together), join(together)]), [await join(inTurn), await join(inTurn)]])
    expect(lanes.map(({ blocks }) => blocks[0]!.height).sort()).toEqual([1, WINDOW_FROM]);
});

test('a long copy shows the progress of both phases', async () => {
  const { events, shown } = await join({ readMs: 500, writeMs: 500 });
  expect(events.slice(0, 3)).toMatchObject([
    { type: 'catch-up', phase: 'verifying', height: 10, to: FLOOR },
    { type: 'catch-up', phase: 'verifying', height: 20 },
    { type: 'catch-up', phase: 'copying', height: 11 },
  ]);
  expect(shown).toContain('copying block 10 of 20 (50%)');
});

test.each([true, false])('BLOCK_TRIMMED names --keep only if the sequencer has it: %s', async (bounded) => {
  const read = olderBlocks({ store: { first: () => 9, header: () => undefined }, bounded }, 1).next();
  const why = (bounded ? expect : expect.not).stringContaining('--keep');
  await expect(read).rejects.toMatchObject({ code: 'BLOCK_TRIMMED', why });
});
