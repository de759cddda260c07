// When a leader makes a block of what waits: alone, while one before it is on its way to the disk, and at its block
// time.
import { beforeEach, expect, test } from 'vitest';
import { Inbox } from '../../../../../src/core/lane/lead/inbox.js';
import { BlockBuilder, type BlockBuilderOptions } from '../../../../../src/core/lane/lead/block-builder.js';
import type { TermDriver } from '../../../../../src/core/lane/lead/term-driver.js';
import { batchProducer } from '../../../../../src/core/child/batch.js';
import { Beats } from '../../../../../src/core/host/fleet/beats.js';
import { BlockItemThrottle } from '../../../../../src/core/host/fleet/block-item-throttle.js';
import { keyed } from '../../../../support/states/blocks.js';
import { ManualClock } from '../../../../support/memory/manual-clock.js';
import { MemoryStore } from '../../../../support/memory/memory-store.js';

const BLOCK_TIME_MS = 1000;
const ITEMS_BYTES = 200;

let clock: ManualClock;
let inbox: Inbox;
let options: BlockBuilderOptions;
let blockBuilder: BlockBuilder;
/** Time of a proposal → the items of the block. */
let proposed: string[];
let synced: (() => void) | null;
let driver: TermDriver;
let startedAt: number;
/** The producer takes none of what it is offered, as an exec child may. */
let declines: boolean;

beforeEach(() => {
  clock = new ManualClock();
  const store = new MemoryStore({ cluster: 'c1', lane: '', clock });
  inbox = new Inbox({
    store,
    clock,
    maxItems: 100,
    maxBytes: 10_000,
    maxItemBytes: 500,
    retryAfterMs: 250,
    unknownAfterMs: 2000,
  });
  inbox.open(1);
  declines = false;
  const batch = batchProducer({ maxBlockBytes: 1000 });
  proposed = [];
  synced = null;
  let disk: Promise<void> | undefined;
  driver = {
    state: { epoch: 1 },
    leaseMs: () => 3000,
    propose: () => {},
    stepdown: (code: string) => proposed.push(code),
  } as unknown as TermDriver;
  options = {
    producer: {
      ...batch,
      name: 'test',
      needsChain: false,
      ready: () => batch.ready(),
      produce: (request) => batch.produce(declines ? { ...request, items: [] } : request),
    },
    inbox,
    clock,
    blockTimeMs: BLOCK_TIME_MS,
    nodeTimeoutMs: 100,
    eager: true,
    rests: false,
    restBeat: () => () => {},
    largeBlock: () => () => {},
    maxBlockBytes: 1000,
    maxItemsBytes: ITEMS_BYTES,
    chainTime: () => 0,
    timestamp: () => 0,
    caughtUp: () => undefined,
    syncing: () => (synced === null ? undefined : disk),
    onProposed: (_, items) => {
      proposed.push(`${items} at ${clock.now() - startedAt}`);
      disk = new Promise(
        (resolve) =>
          (synced = () => {
            synced = null;
            resolve();
          }),
      );
    },
  };
  blockBuilder = new BlockBuilder(options);
  startedAt = clock.now();
});

const ready = (height: number): void => blockBuilder.ready(driver, height, ''.padStart(64, '0'));
const offer = (...keys: string[]): void => void inbox.offer(keyed(...keys));
async function firstBlock(): Promise<void> {
  ready(1);
  await clock.advance(0);
  expect(proposed.splice(0)).toEqual(['0 at 0']);
  ready(2);
}

test('production: eager, work comes, nothing on its way to the disk → a block at once', async () => {
  await firstBlock();
  synced!();
  await clock.advance(10);
  offer('a');
  await clock.advance(0);
  expect(proposed).toEqual(['1 at 10']);
});

test(
  'production: eager, work comes while a block is being synced → all of it in one block, right ' + 'after the sync',
  async () => {
    await firstBlock();
    offer('a');
    await clock.advance(5);
    offer('b', 'c');
    await clock.advance(5);
    expect(proposed).toEqual([]);
    synced!();
    await clock.advance(0);
    expect(proposed).toEqual(['3 at 10']);
  },
);

test('production: what waits fills a block → it is made while the one before it is being synced', async () => {
  await firstBlock();
  offer(...Array.from({ length: ITEMS_BYTES / 10 }, (_, at) => `key-${at}`));
  await clock.advance(0);
  expect(proposed).toHaveLength(1);
});

test('production: a sync that takes longer than the block time → the block is made at its time', async () => {
  await firstBlock();
  offer('a');
  await clock.advance(BLOCK_TIME_MS);
  expect(proposed).toEqual([`1 at ${BLOCK_TIME_MS}`]);
});

test(
  'production: eager, the producer takes none of what waits → asked again at its block time, not ' +
    'at once; afterwards eager again',
  async () => {
    declines = true;
    offer('a');
    ready(1);
    await clock.advance(0);
    synced!();
    ready(2);
    offer('b');
    await clock.advance(BLOCK_TIME_MS - 1);
    expect(proposed.splice(0)).toEqual(['0 at 0']);
    declines = false;
    await clock.advance(1);
    synced!();
    ready(3);
    await clock.advance(0);
    offer('c');
    await clock.advance(0);
    expect(proposed.length).toBe(2);
    expect(proposed[0]).toBe(`2 at ${BLOCK_TIME_MS}`);
  },
);

test('production: the term ends while work is gathered → no block', async () => {
  await firstBlock();
  offer('a');
  await clock.advance(1);
  blockBuilder.stop();
  synced!();
  await clock.advance(BLOCK_TIME_MS);
  expect(proposed).toEqual([]);
});

test('production: one submitter comes back with a smaller batch → a block at once', async () => {
  await firstBlock();
  offer('a', 'b', 'c');
  synced!();
  await clock.advance(0);
  ready(3);
  synced!();
  await clock.advance(0);
  offer('d');
  await clock.advance(0);
  expect(proposed).toEqual(['3 at 0', '1 at 0']);
});

/** A block of these items, each of a sender of its own. It is synced, so that the senders have been answered. */
async function answered(...keys: string[]): Promise<void> {
  await firstBlock();
  for (const key of keys) offer(key);
  synced!();
  await clock.advance(0);
  expect(proposed.splice(0)).toEqual([`${keys.length} at 0`]);
  ready(3);
  synced!();
  await clock.advance(0);
}

test(
  'production: those who were just answered come back one after the other → one block for all, as ' +
    'soon as all are there',
  async () => {
    await answered('a', 'b', 'c');
    offer('d');
    await clock.advance(1);
    offer('e');
    expect(proposed).toEqual([]);
    offer('f');
    await clock.advance(0);
    expect(proposed).toEqual(['3 at 1']);
  },
);

test(
  'production: some of them do not come back → those who did wait 2 ms, and the next that comes ' + 'does not',
  async () => {
    await answered('a', 'b', 'c', 'd');
    offer('e');
    await clock.advance(2);
    expect(proposed.splice(0)).toEqual(['1 at 2']);
    ready(4);
    synced!();
    await clock.advance(1);
    offer('f');
    await clock.advance(0);
    expect(proposed).toEqual(['1 at 3']);
  },
);

test('production: they are back, and are read only after the wait has ended → one block for all', async () => {
  await answered('a', 'b', 'c');
  offer('d');
  for (const key of ['e', 'f']) clock.after(2, () => offer(key));
  await clock.advance(2);
  expect(proposed).toEqual(['3 at 2']);
});

test('production: none of them comes back in time → a later item gets a block at once', async () => {
  await answered('a', 'b', 'c');
  await clock.advance(3);
  offer('d');
  await clock.advance(0);
  expect(proposed).toEqual(['1 at 3']);
});

test('production: who was answered alone comes back → a block at once', async () => {
  await answered('a');
  offer('b');
  await clock.advance(0);
  expect(proposed).toEqual(['1 at 0']);
});

test.each([
  [1, 250],
  [1000, 2000],
])('production: block time %i ms, the producer is silent → stalled only after %i ms', async (blockTimeMs, limitMs) => {
  const producer = { ...options.producer, produce: () => new Promise<never>(() => {}) };
  blockBuilder = new BlockBuilder({ ...options, blockTimeMs, producer });
  ready(1);
  await clock.advance(limitMs);
  expect(blockBuilder.stalled).toBe('');
  await clock.advance(1);
  expect(blockBuilder.stalled).toBe(`it has waited ${limitMs + 1} ms for its block producer`);
});

test('production: twelve lanes have a full block each → one at a time, and small ones before a lease suffers', async () => {
  const turns = new BlockItemThrottle(clock, () => 0);
  const items = Array.from({ length: 20_000 }, () => ({ data: Buffer.alloc(0) }));
  const bytes = 1024 * 1024;
  for (const queued of [...new Array<number>(12).fill(items.length), 100]) {
    const store = new MemoryStore({ cluster: 'c1', lane: '', clock });
    const limits = { maxItems: queued, maxBytes: bytes, maxItemBytes: 500, retryAfterMs: 0, unknownAfterMs: 0 };
    const own = new Inbox({ store, clock, ...limits });
    own.open(1);
    void own.offer(items.slice(0, queued));
    new BlockBuilder({
      ...options,
      inbox: own,
      producer: batchProducer({ maxBlockBytes: bytes }),
      maxBlockBytes: bytes,
      maxItemsBytes: bytes,
      blockTimeMs: 250,
      syncing: () => undefined,
      largeBlock: (count, run) => turns.take(count, run),
    }).ready(driver, 1, ''.padStart(64, '0'));
  }
  await clock.advance(1000);
  const small = new Array<string>(9).fill('128 at 125');
  expect(proposed).toEqual(['100 at 0', '16384 at 0', '16384 at 50', '16384 at 100', ...small]);
});

test('production: the event loop is slow → large blocks shrink to 1,024 items, and grow again when it is free', () => {
  let now = 0;
  let endRound: (() => void) | undefined;
  const after = (_ms: number, run: () => void) => {
    endRound = run;
    return () => {};
  };
  const turns = new BlockItemThrottle({ now: () => now, wall: () => now, after }, () => 0);
  const granted: number[] = [];
  for (let lane = 0; lane < 6; lane++) turns.take(16_384, (items) => granted.push(items));
  const round = (ms: number) => {
    const end = endRound!;
    endRound = undefined;
    now += ms;
    end();
  };
  for (const ms of [200, 900, 900, 50, 199]) round(ms);
  expect(granted).toEqual([16_384, 4096, 1024, 1024, 2048, 3072]);
  while (endRound) round(50);
  turns.take(16_384, (items) => granted.push(items));
  expect(granted.at(-1)).toBe(16_384);
});

test.each([
  [199, [16_384]],
  [200, []],
])('production: a renewal has waited %i ms for the event loop → blocks at once: %j', async (lateMs, atOnce) => {
  let stalledMs = 0;
  const stalling = { now: () => clock.now() + stalledMs, wall: () => 0, after: clock.after.bind(clock) };
  const beats = new Beats(stalling, 100, 100);
  const turns = new BlockItemThrottle(stalling, () => beats.overdueMs());
  expect(beats.overdueMs()).toBe(0);
  beats.next()(() => {});
  stalledMs = 100 - (clock.now() % 100) + lateMs;
  const granted: number[] = [];
  turns.take(16_384, (items) => granted.push(items));
  expect(granted).toEqual(atOnce);
  await clock.advance(50);
  expect(granted).toEqual(atOnce.length > 0 ? atOnce : [4096]);
});
