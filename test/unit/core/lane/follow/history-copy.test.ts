// Where an empty store begins, in virtual time (docs/DISK.md, "A sequencer that joins").
import { expect, test } from 'vitest';
import type { SeqEvent } from '../../../../../src/core/ports/events.js';
import type { CommittedBlock, Producer } from '../../../../../src/core/ports/ports.js';
import { BlockTrimmed, type BackedBlocks, type Bound } from '../../../../../src/core/ports/trimmed.js';
import { BringUp, type BringUpOptions } from '../../../../../src/core/lane/follow/bring-up.js';
import { BackfillBudget, estimateStoredBytes } from '../../../../../src/core/lane/follow/backfill-budget.js';
import { CatchUpProgress } from '../../../../../src/core/lane/follow/catch-up-progress.js';
import { Backfill, type BackfillOptions } from '../../../../../src/core/lane/backfill/backfill.js';
import { ChunkReader } from '../../../../../src/core/lane/backfill/chunk-reader.js';
import { BlockSource } from '../../../../../src/core/block-source/block-source.js';
import { makeBlock } from '../../../../../src/core/format/chain/block.js';
import { olderBlocks } from '../../../../../src/core/lane/older-blocks.js';
import { pause } from '../../../../../src/core/base/pause.js';
import { PeerBusy, PeerLacksLane } from '../../../../../src/core/ports/peer-port.js';
import type { ProbeResult } from '../../../../../src/core/nodes/probe.js';
import { CHAIN } from '../../../../support/states/block-copies.js';
import { MemoryStore } from '../../../../support/memory/memory-store.js';
import { ManualClock } from '../../../../support/memory/manual-clock.js';

const FLOOR = CHAIN.length;
const WINDOW_FROM = 15;
const AFTER_SNAPSHOT = 18;
const bytesOf = (blocks: readonly CommittedBlock[]) =>
  blocks.reduce((sum, { data }) => sum + estimateStoredBytes(data.length), 0);
const CHAIN_BYTES = bytesOf(CHAIN);

/** In seconds. */
type Period = [from: number, to: number];

interface Source {
  first?: number;
  damaged?: number;
  /** A read of this block never ends. */
  hangsAt?: number;
  down?: Period;
  /** The message of a failed read. */
  error?: string;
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
  /** A fleet knows the addresses of its processes without their heartbeats in the lane. */
  isFleet?: boolean;
  /** The store has the blocks up to here. */
  stored?: number;
  /** In sizes of the chain. */
  freeSpace?: number;
  peerStoreBytes?: number;
  /** When the nodes list a stopped sequencer, which this process has never seen running. */
  stopped?: Period;
  uncopied?: BackfillOptions['uncopied'];
  /** When the process restarts, in seconds. */
  restartAt?: number;
  /** When the nodes record that the store of the first peer is lost, in seconds. */
  forgottenAt?: number;
  /** For each block. */
  readMs?: number;
}

async function join(scenario: Scenario) {
  const { peers = [{}], backup, needed = AFTER_SNAPSHOT, stored = 0, readMs = 1000, freeSpace = 99 } = scenario;
  const sent: number[] = [];
  let requests = 0;
  const clock = new ManualClock();
  const during = ([from, to]: Period = [0, 0]): boolean => clock.now() >= from * 1000 && clock.now() < to * 1000;
  async function* read(source: Source, from: number, to: number): AsyncGenerator<CommittedBlock> {
    const { first = 1, damaged, down, busy, error = 'the read failed' } = source;
    const refusal = { code: 'PEER_UNREACHABLE' as const, message: '', why: '', changed: 'nothing' as const, next: [] };
    requests++;
    if (during(busy)) throw new PeerBusy(refusal);
    if (source.former === 'lacks it') throw new PeerLacksLane(refusal);
    if (from < first) throw new BlockTrimmed(from, first, 'the source');
    for (const block of CHAIN.slice(from - 1, to)) {
      if (during(down) || block.height === damaged) throw new Error(error);
      if (block.height === source.hangsAt) await new Promise(() => {});
      await pause(clock, readMs);
      sent.push(block.height);
      yield block;
    }
  }
  const store = new MemoryStore({ cluster: 'c1', lane: '', clock });
  for (const block of CHAIN.slice(0, stored)) await store.append(block);
  const blocks = () => CHAIN.flatMap(({ height }) => store.get(height) ?? []);
  const events: SeqEvent[] = [];
  const options: BringUpOptions & BackfillOptions = {
    ...scenario,
    id: 'new',
    url: '',
    clock,
    peers: [],
    schedule: {
      fleetUrls: () => (scenario.isFleet === false ? [] : Object.keys(peers)),
      isInTransit: () => scenario.isInTransit === true,
    },
    store,
    backfillBudget: new BackfillBudget({ storeFreeBytes: freeSpace * CHAIN_BYTES }, () => bytesOf(blocks())),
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
  const probe = async () => {
    const extra = { storeBytes: String(scenario.peerStoreBytes ?? '') };
    const sequencers = peers.flatMap(({ down, former }, at) =>
      former || during(down) ? [] : { id: `${at}`, url: `${at}`, role: 'follower', height: FLOOR, extra },
    );
    const absent = during(scenario.stopped) ? [{ id: 'old' }] : [];
    const value = {
      admission: 'admitted',
      sequencers,
      absent,
      forgotten: during([scenario.forgottenAt ?? Infinity, Infinity]) ? [{ id: '0', atMs: 0 }] : [],
      floor: FLOOR,
      floorHash: CHAIN.at(-1)!.hash,
      head: FLOOR + 1,
    };
    return { replies: [{ outcome: 'accepted', value }] } as unknown as ProbeResult;
  };
  const { signal: stopping } = new AbortController();
  const bringUp = new BringUp(
    options,
    stopping,
    { begin: store.begin.bind(store), follow: (block, epoch) => store.append({ ...block, epoch }) },
    expect.unreachable,
  );
  const onFailure = (error: unknown) => expect.unreachable(String(error));
  let life = new AbortController();
  const newBackfill = () =>
    new Backfill(options, store.backfill, { stopping: life.signal, probe, onStateChanged() {}, onFailure });
  let backfill = newBackfill();
  const shown: string[] = [];
  while ((store.head().height < FLOOR || store.backfill.state) && during([0, 200])) {
    if (clock.now() === (scenario.restartAt ?? -1) * 1000) {
      life.abort();
      life = new AbortController();
      backfill = newBackfill();
    }
    backfill.learn(await probe());
    if (store.head().height < FLOOR) void bringUp.from(await probe());
    else backfill.start();
    await clock.advance(500);
    shown.push(bringUp.progress || backfill.progress);
  }
  const causes = events.flatMap((event) => (event.type === 'store-begun' && event.cause) || []);
  return {
    blocks: blocks(),
    events,
    causes,
    shown,
    sent,
    requests,
    store,
    state: store.backfill.state,
    facts: backfill.facts(),
  };
}

const keep: Bound = { unit: 'ms', amount: 30 * 86_400_000, text: '30d' };
const FORMER: Source = { former: 'stores it' };
const MOVE: Scenario = { keep, isInTransit: true };
const moveKeeping = (unit: Bound['unit'], amount: number): Scenario => ({ ...MOVE, keep: { unit, amount, text: '' } });
/** The age of block 8. The copy begins with the last block that is older. */
const AGE_MS = CHAIN.at(-1)!.timestamp - CHAIN[7]!.timestamp;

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
  ['a move with too little space', { ...MOVE, freeSpace: 0.6 }, WINDOW_FROM, 'no-space'],
  ['--keep and no child', { keep, needed: Infinity, peers: [{ first: 9 }, { first: 4 }] }, 4],
  ['a restart during the copy', { stored: 5 }, 1],
  ['only the second peer has block 1', { peers: [{ first: 9 }, {}] }, 1],
  ['only a former peer has block 1', { peers: [{ first: 9 }, { former: 'stores it' }] }, 1],
  ['--keep, and only a former peer', { keep, peers: [{ first: 4, former: 'stores it' }] }, 4],
  ['only the backup has block 1', { peers: [{ first: 9 }], backup: {} }, 1],
  ['no source has block 1', { peers: [{ first: 9 }, { first: 4 }] }, 4, 'no-source'],
  ['the backup hangs, and a former peer has block 1', { peers: [{ first: 9 }, FORMER], backup: { hangsAt: 3 } }, 1],
  ['the complete peer restarts', { peers: [{ down: [3, 25] }, { first: 9 }] }, 1],
  ['the complete peer is busy for long', { peers: [{ busy: [0, 100] }, { first: 9 }] }, 1],
  ['the complete peer dies', { peers: [{ down: [3, Infinity] }, { first: 9 }] }, 9, 'no-source'],
  ['the only peer is away for long, before the newest blocks', { peers: [{ down: [3, 100] }] }, 1],
  ['the only peer is away for long, after them', { peers: [{ down: [10, 100] }] }, 1, 'no-source'],
  ['a complete peer appears later', { peers: [{ first: 9 }, { down: [0, 100] }] }, 1, 'no-source'],
  ['the only copy of an old block is damaged', { peers: [{ damaged: 3 }] }, 4, 'no-source'],
  ['enough space', { freeSpace: 1.5, peerStoreBytes: 1e9 }, 1],
  ['enough space, and a retry', { freeSpace: 1.5, peers: [{ down: [15, 17] }] }, 1],
  ['too little space', { freeSpace: 1, peerStoreBytes: CHAIN_BYTES }, WINDOW_FROM, 'no-space'],
  ['too little space, and a history of unknown size', { freeSpace: 1 }, 7, 'no-space'],
  ['too little space, and an old snapshot', { freeSpace: 0.5, needed: 7 }, 7, 'no-space'],
  ['too little space for an existing store', { freeSpace: 0.1, stored: 5 }, 1],
  ['--keep with a count, and no child', { keep: { ...keep, unit: 'blocks', amount: 12 }, needed: Infinity }, 9],
  [
    '--keep with a size, and no child',
    { keep: { ...keep, unit: 'bytes', amount: bytesOf(CHAIN.slice(9)) }, needed: Infinity },
    9,
  ],
])('an empty store: %s', async (_, scenario, first, cause = undefined) => {
  const { blocks, causes, state } = await join(scenario);
  expect(blocks).toEqual(CHAIN.slice(first - 1));
  expect(causes).toEqual(cause ? [cause] : []);
  const awaitsSource = scenario.peers?.some(({ down, damaged }) => down ?? damaged) || undefined;
  expect(state).toEqual(
    cause === 'no-source' && first > 1 ? { target: 1, isSuspended: true, awaitsSource } : undefined,
  );
});

test.each<[string, Scenario, awaitsSource: true | undefined]>([
  ['is listed', { stopped: [0, Infinity] }, true],
  ['is no longer listed', { stopped: [0, 100] }, undefined],
  ['was forgotten', { stopped: [0, Infinity], uncopied: { isRetired: () => true } as never }, undefined],
])(
  'the running peer lacks old blocks, and a stopped one %s → whether readers may retry',
  async (_, scenario, awaitsSource) => {
    const { state } = await join({ ...scenario, peers: [{ first: 9 }] });
    expect(state).toEqual({ target: 1, isSuspended: true, awaitsSource });
  },
);

const AWAITING = { target: 1, isSuspended: true, awaitsSource: true };
const NOT_AWAITING = { target: 1, isSuspended: true };
/** The nodes list no stopped sequencer, and the backup lacks the old blocks. */
const RESTART: Scenario = { keep, needed: Infinity, isFleet: false, backup: { first: 15 }, restartAt: 12 };
const DIES: Source = { down: [10, Infinity] };

test.each<[string, Scenario, first: number, state?: object]>([
  ['its source stays down', { peers: [DIES] }, WINDOW_FROM, AWAITING],
  ['its source returns', { peers: [{ down: [10, 100] }] }, 1],
  ['its source is declared lost', { peers: [DIES], forgottenAt: 100 }, WINDOW_FROM, NOT_AWAITING],
  ['its source is declared lost, and returns', { peers: [{ down: [10, 100] }], forgottenAt: 20 }, 1],
  ['the other store has trimmed the blocks', { peers: [DIES, { first: 9 }] }, 9, AWAITING],
  ['its source was down when it joined', { peers: [{ first: 9 }], stopped: [0, Infinity] }, 9, AWAITING],
  ['the nodes no longer list that source', { peers: [{ first: 9 }], stopped: [0, 11] }, 9, NOT_AWAITING],
  ['a source that was silent at first has trimmed the blocks', { peers: [{ first: 9, down: [0.2, 0.4] }] }, 9],
])('a backfill with --keep restarts, and %s', async (_, scenario, first, state = undefined) => {
  const result = await join({ ...RESTART, ...scenario });
  expect([result.store.first(), result.state]).toEqual([first, state]);
  expect(result.facts.backfillAwaits !== undefined).toBe(state === AWAITING);
  expect(result.facts.shortOfKeep).toBe(first > 1 || undefined);
});

test.each<[string, Scenario, totals: number[]]>([
  ['an age', moveKeeping('ms', AGE_MS), [14]],
  ['a count', moveKeeping('blocks', 12), [12]],
  // The block that exceeds the size is the last one.
  ['a size', { keep: { ...keep, unit: 'bytes', amount: bytesOf(CHAIN.slice(8)) }, needed: Infinity }, [12, 13]],
])('the progress of a backfill that keeps %s counts only what it will copy', async (_, scenario, expected) => {
  const { shown } = await join(scenario);
  const totals = shown.flatMap((text) => /^backfilling .* of (\d+) blocks/.exec(text)?.[1] ?? []);
  expect(new Set(totals.map(Number))).toEqual(new Set(expected));
});

test('the key window arrives first, and every block is sent once', async () => {
  const { sent } = await join({});
  expect(sent.slice(0, 6)).toEqual([15, 16, 17, 18, 19, 20]);
  expect(sent.toSorted((a, b) => a - b)).toEqual(CHAIN.map(({ height }) => height));
});

test('sources that lack the blocks are neither waited for nor asked again', async () => {
  const { shown, requests } = await join({ peers: [{ first: 9 }, { former: 'lacks it' }], readMs: 1 });
  expect(shown).not.toContainEqual(expect.stringContaining('waiting for a source'));
  expect(requests).toBeLessThan(10);
});

test('a child needs more blocks than fit → an alarm, and the copy continues', async () => {
  const { blocks, events } = await join({ freeSpace: 1, needed: 1 });
  expect(blocks).toEqual(CHAIN);
  expect(events.filter(({ type }) => type === 'alarm')).toMatchObject([{ code: 'DISK_LOW' }]);
});

test('the writes of one lane count against the space of the others', async () => {
  let usedBytes = 0;
  const budget = new BackfillBudget({ storeFreeBytes: 1000 }, () => usedBytes);
  const write = budget.reserveDuring(300, Promise.resolve());
  expect(budget.availableBytes()).toBe(500);
  usedBytes = 320;
  await write;
  expect(budget.availableBytes()).toBe(480);
});

test('progress has a rate and the time left, and never goes backwards, also after a failed read', async () => {
  const { events, shown } = await join({ peers: [{ down: [4, 6] }] });
  const done = shown.filter(Boolean).map((text) => Number(/(\d+) of/.exec(text)![1]));
  expect(done).toEqual(done.toSorted((a, b) => a - b));
  expect(shown).toContainEqual(
    expect.stringMatching(/^verifying 3 of 6 blocks .*\/s, .* left, before it copies them$/),
  );
  expect(shown).toContainEqual(expect.stringMatching(/^backfilling .* 14 of 20 blocks .*\/s, .* left$/));
  expect(events.filter(({ type }) => type === 'store-backfill')).toMatchObject([{ height: 7 }, { height: 1, to: 1 }]);
});

test('a catch-up counts as copied only what it has stored, and each pass has its own rate', async () => {
  const clock = new ManualClock();
  const progress = new CatchUpProgress(clock, () => {});
  const pass = async (phase: 'verifying' | 'copying', from: number, to: number, stepMs: number) => {
    for (let height = from; height <= to; height++) {
      await clock.advance(stepMs);
      progress.advance('verifying', height, 200);
      if (phase === 'copying') progress.advance(phase, height, 200);
    }
    return progress.text;
  };
  const verifying = (text: string) => `verifying ${text}, before it copies them`;
  expect(await pass('verifying', 101, 200, 100)).toBe(verifying('100 of 100 blocks (100 %), 10/s'));
  expect(await pass('copying', 101, 140, 500)).toBe('copying 40 of 100 blocks (40 %), 2/s, 30 s left');
  progress.endAttempt();
  expect(await pass('verifying', 141, 170, 100)).toBe(verifying('30 of 60 blocks (50 %), 10/s, 3 s left'));
  await pass('verifying', 171, 200, 100);
  expect(await pass('copying', 141, 150, 500)).toBe('copying 50 of 100 blocks (50 %), 2/s, 25 s left');
});

test.each([25, 100])('the source returns after %d s → the outage does not count for the rate', async (until) => {
  const { shown } = await join({ peers: [{ down: [6.5, until] }] });
  const resumed = shown.slice(shown.findLastIndex((text) => text.includes('waiting for a source')));
  const rates = resumed.flatMap((text) => /([\d.]+)\/s, .* left/.exec(text)?.[1] ?? []).map(Number);
  expect(rates).not.toEqual([]);
  expect(Math.min(...rates)).toBeGreaterThan(0.1);
});

test('a waiting backfill names the source that fails, and marks a shortened cause', async () => {
  const peers: Source[] = [{ first: 9 }, { down: [3, Infinity], error: 'a long cause '.repeat(99) }];
  const { shown } = await join({ peers });
  expect(shown).toContainEqual(expect.stringMatching(/waiting for a source \(1 could not be read: a long .*…\)$/));
});

test('the heartbeat of the only peer lapses → NO_PEER still names that peer', async () => {
  const { events } = await join({ peers: [{ down: [3, 100] }], isFleet: false });
  const reasons = new Set(events.flatMap((event) => (event.type === 'alarm' ? event.reason : [])));
  expect([...reasons]).toEqual([
    expect.stringContaining('0 may have them, but could not be read'),
    expect.stringContaining('0 may have them, but no longer sends heartbeats'),
  ]);
});

test.each<[string, Scenario, code: string]>([
  ['the only source is down', { peers: [{ down: [10, Infinity] }] }, 'BLOCK_PENDING'],
  ['one source is down, and one lacks them', { peers: [{ down: [3, Infinity] }, { first: 9 }] }, 'BLOCK_PENDING'],
  ['every source lacks them', { peers: [{ first: 9 }, { first: 4 }] }, 'BLOCK_TRIMMED'],
  ['a source returns without them', { peers: [{ first: 15, down: [6, 100] }] }, 'BLOCK_TRIMMED'],
])('a reader of old blocks during a suspended backfill: %s', async (_, scenario, code) => {
  const { store, causes } = await join(scenario);
  expect(causes).toEqual(['no-source']);
  await expect(olderBlocks({ store }, 2).next()).rejects.toMatchObject({ code });
});

test('large blocks below many empty ones → no chunk exceeds its memory', async () => {
  const chain: CommittedBlock[] = [];
  const large = Buffer.alloc(2 ** 20);
  for (let height = 1; height <= 140; height++) {
    const parent = chain.at(-1)?.hash ?? CHAIN[0]!.parent;
    chain.push({
      ...makeBlock({ height, parent, timestamp: 0, data: large.subarray(height > 40 ? large.length : 0) }),
      epoch: 1,
    });
  }
  const source = new BlockSource([{ name: '', read: (from, to) => chain.slice(from - 1, to) }]);
  const reader = new ChunkReader();
  for (let first = chain.at(-1)!; first.height > 1;) {
    const chunk = await reader.readBelow(source, first, 1);
    expect(chunk.at(-1)!.hash).toBe(first.parent);
    expect(bytesOf(chunk)).toBeLessThan(24 * large.length);
    first = chunk[0]!;
  }
});

test.each([
  [5, { target: 3, isSuspended: false }, { code: 'BLOCK_PENDING', retryable: true, firstHeight: 9 }],
  [2, { target: 3, isSuspended: false }, { code: 'BLOCK_TRIMMED', firstHeight: 3 }],
  [5, { target: 3, isSuspended: true }, { code: 'BLOCK_TRIMMED', firstHeight: 9 }],
])('a reader of block %d during the backfill %j → %j', async (height, state, error) => {
  const store = { first: () => 9, header: () => undefined, backfill: { state } as MemoryStore['backfill'] };
  await expect(olderBlocks({ store }, height).next()).rejects.toMatchObject(error);
});

test.each([true, false])('BLOCK_TRIMMED names --keep only if the sequencer has it: %s', async (bounded) => {
  const read = olderBlocks({ store: { first: () => 9, header: () => undefined }, bounded }, 1).next();
  const why = (bounded ? expect : expect.not).stringContaining('--keep');
  await expect(read).rejects.toMatchObject({ code: 'BLOCK_TRIMMED', why });
});

test.each([
  [3, 'its backfill resumes'],
  [2, '--keep'],
])('block %d, with --keep and a suspended backfill down to block 3 → the reason has "%s"', async (height, why) => {
  const backfill = { state: { target: 3, isSuspended: true } } as MemoryStore['backfill'];
  const read = olderBlocks({ store: { first: () => 9, header: () => undefined, backfill }, bounded: true }, height);
  await expect(read.next()).rejects.toMatchObject({ code: 'BLOCK_TRIMMED', why: expect.stringContaining(why) });
});
