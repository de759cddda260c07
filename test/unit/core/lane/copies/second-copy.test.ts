// The limits of the uncopied tail, the memory of a backup's ranges, and the words for both.
import { expect, test } from 'vitest';
import { acceptLoss, afterRound, NOTHING_SAVED } from '../../../../../src/core/backup/save/saved-ranges.js';
import type { ChainStore } from '../../../../../src/core/ports/ports.js';
import { readRange, writeRange } from '../../../../../src/core/format/heartbeat/copy-reports.js';
import { BACKUPS } from '../../../../../src/core/inspect/doctor/doctor-backup.js';
import { STORE_DISKS } from '../../../../../src/core/inspect/doctor/doctor-disk.js';
import type { CheckedNode, DoctorOptions } from '../../../../../src/core/inspect/doctor/doctor-finding.js';
import { copiesText, laneCopies, type LaneCopies } from '../../../../../src/core/inspect/view/sequencers/copies.js';
import type { ClusterView } from '../../../../../src/core/inspect/view/cluster-view.js';
import { OtherStores } from '../../../../../src/core/lane/copies/other-stores.js';
import type { NodeView } from '../../../../../src/core/protocol/types.js';
import { MIB } from '../../../../../src/core/timings/config.js';
import { UncopiedBudget } from '../../../../../src/core/lane/copies/uncopied-budget.js';
import { nodeBytes, UncopiedTail } from '../../../../../src/core/lane/copies/uncopied-tail.js';

const SIZE = 100;
const BLOCK_BYTES = nodeBytes(1, SIZE);

/** A lane with a block every 10 ms, whose ordinary retention is ten blocks. */
function lane(budget: UncopiedBudget, { retainBytes = Infinity, height = 0 } = {}) {
  const state = { height, releasableTo: 0, reads: 0 };
  const header = (at: number) => ({ height: at, size: SIZE, timestamp: 10 * at });
  const store = { head: () => header(state.height), header: (at: number) => (state.reads++, header(at)) };
  const tail = new UncopiedTail({
    store: store as unknown as ChainStore,
    budget,
    retainBytes,
    floor: 0,
    releasableTo: () => state.releasableTo,
    disabledBy: () => undefined,
  });
  const append = (blocks: number): void => {
    for (let i = 0; i < blocks; i++, state.height++) tail.advance(Math.max(0, state.height - 9), SIZE);
  };
  return { state, tail, append };
}

const budgetOf = (blocks: number, isFleet = false) => new UncopiedBudget(blocks * BLOCK_BYTES, isFleet);

test.each([
  ['nothing', 1000, Infinity, Infinity, 190],
  ['cap', 50, Infinity, Infinity, 50],
  ['retain-bytes', 1000, 70 * SIZE, Infinity, 60],
  ['maxmemory', 1000, Infinity, 30, 30],
  ['maxmemory', 1000, Infinity, -1, 0],
])('limited by %s (cap %i, payload %d, memory for %d) → %i blocks stay', (limit, cap, retainBytes, free, blocks) => {
  const { tail, append } = lane(budgetOf(cap), { retainBytes });
  tail.learnMemory({ usedMemory: 1e6, maxMemory: free === Infinity ? 0 : 2 * (1e6 + free * BLOCK_BYTES) });
  append(200);
  expect([tail.limitedBy ?? 'nothing', tail.blocks]).toEqual([limit, blocks]);
});

test('a standby that keeps up → an append reads no header', () => {
  const { state, tail, append } = lane(budgetOf(100));
  state.releasableTo = 195;
  append(200);
  expect([tail.floor, state.reads]).toEqual([190, 0]);
});

test('a long tail is inherited, and then copied → it is measured and released in steps', () => {
  const budget = budgetOf(20_000);
  const { state, tail, append } = lane(budget, { height: 10_000 });
  append(1);
  expect(state.reads).toBe(4096);
  append(9);
  expect(budget.total.bytes).toBe(10_000 * BLOCK_BYTES);
  state.releasableTo = state.height;
  const floors: number[] = [];
  while (tail.canShrink()) {
    append(1);
    floors.push(tail.floor);
  }
  expect([floors, budget.total.bytes]).toEqual([[4096, 8192, 10_003], 0]);
});

test('a busy lane fills the cap and rests → it makes room for a quiet lane, and the sum stays within the cap', () => {
  const budget = budgetOf(160, true);
  const busy = lane(budget);
  const quiet = lane(budget);
  busy.append(1000);
  for (let i = 0; i < 12; i++) {
    quiet.append(5);
    expect(budget.total.bytes).toBeLessThanOrEqual(budget.capBytes);
    if (busy.tail.canShrink()) busy.append(1);
  }
  expect([quiet.tail.floor, busy.tail.blocks, busy.tail.canShrink()]).toEqual([0, 100, false]);
  busy.tail.close();
  expect(budget.total.bytes).toBe(50 * BLOCK_BYTES);
});

test('two lanes grow at the same pace → the cap lasts half as long', () => {
  const budget = budgetOf(1200);
  const lanes = [lane(budget), lane(budget)];
  for (const { append } of lanes) append(110);
  expect(lanes.map(({ tail }) => tail.forecast(10).lastsMs)).toEqual([10_000, 5000]);
});

test.each([
  ['it grows', ['1-50', '1-90'], ''],
  ['it begins above block 1', ['40-50', '40-90'], ''],
  ['a prune', ['1-50', '40-90 40'], ''],
  ['an emptied target', ['1-50', '40-90', '40-99'], '1-39'],
  ['an older copy of the target', ['1-50', '1-20,40-90'], '21-39'],
  ['the files return', ['1-50', '40-90', '1-99'], ''],
  ['the lost blocks would have been pruned', ['1-50', '40-90', '60-99 60'], ''],
  ['an acknowledged loss', ['1-50', '40-90', 'accept', '40-99'], ''],
  ['another loss after that', ['1-50', '40-90', 'accept', '70-99'], '40-69'],
])('a backup: %s, with the rounds %j → it has lost "%s"', (_, rounds, lost) => {
  const saved = rounds.reduce((before, round) => {
    if (round === 'accept') return acceptLoss(before);
    const [ranges = '', floor = 1] = round.split(' ');
    const held = ranges.split(',').map((one) => readRange(one)!);
    return afterRound(before, { held, missing: [], prunedBelow: Number(floor) });
  }, NOTHING_SAVED);
  expect(saved.lost.map(writeRange).join()).toBe(lost);
});

const BACKUP = { saved: { heightFrom: 1, heightTo: 50 }, ageMs: 12_000, fault: '' } as const;

test.each<[Partial<LaneCopies>[], string]>([
  [[{}], 'stores a, b; backup: blocks 1 to 50, 12 s old'],
  [[{ stores: [] }], 'unknown'],
  [[{ partial: [{ id: 'b', heightFrom: 9 }], backup: 'none' }], 'stores a, b; b only from block 9; backup: none'],
  [[{ backup: { ...BACKUP, saved: null, fault: 'failing' } }], 'stores a, b; backup: failing, range unknown'],
  [[{}, {}], '2 stores in every lane; backup: at most 12 s old'],
  [
    [{}, { stores: ['a'], backup: 'none', waiting: { blocks: 7, bytes: 1, lastsMs: 0 } }],
    '1 store in 1 of 2 lanes, more in the rest; 7 extra blocks on the nodes, cap reached; backup: none in 1 of 2 lanes, otherwise at most 12 s old',
  ],
])('the line of status for %j', (lanes, text) => {
  expect(
    copiesText(lanes.map((one) => ({ stores: ['a', 'b'], backup: BACKUP, partial: [], waiting: undefined, ...one }))),
  ).toBe(text);
});

test.each([
  ['has trimmed', {}, 1, false],
  ['has a suspended backfill', { backfillSuspended: true }, 1, true],
  ['began too high', { shortOfKeep: true }, 1, true],
  ['began where the other one does', { shortOfKeep: true }, 9, false],
])('a store with --keep %s → whether the line shows its first block', (_, facts, otherFrom, isShown) => {
  const row = { alive: true, role: 'follower', summary: { settings: { keep: '30d' } } };
  const sequencers = [
    { ...row, id: 'a', heightFrom: otherFrom },
    { ...row, id: 'b', heightFrom: 9, ...facts },
  ];
  const { partial } = laneCopies({ sequencers, absent: [], leader: null } as unknown as ClusterView);
  expect(partial).toEqual(isShown ? [{ id: 'b', heightFrom: 9 }] : []);
});

test.each([
  [{}, /with --keep.*set up --backup first/, true],
  [{ backupLagMs: '5' }, /with --keep \(docs\/DISK.md\)$/, false],
  [{ keep: '30d' }, /^nothing to do yet/, true],
  [{ keep: '10GiB', storeLimitBytes: '10e9' }, /^--keep 10GiB may not .* so lower it/, true],
  [{ keep: '1MiB', storeLimitBytes: '1e6', storeFreeBytes: '5e8' }, /^free up space(?!.*--keep)/, true],
])('doctor: a sequencer with %j → the advice is %s, and NO_BACKUP is %s', (facts, advice, lacksBackup) => {
  const sequencers = [{ id: 'a', extra: { storeFreeBytes: '5e9', storeBytes: '1000', ...facts } }];
  const nodes = [{ view: { outcome: 'accepted', value: { sequencers } } }] as unknown as CheckedNode[];
  const options = {} as DoctorOptions;
  expect(STORE_DISKS.rule(nodes, options)).toMatchObject([{ fix: { text: expect.stringMatching(advice) } }]);
  expect(BACKUPS.rule(nodes, options).map(({ code }) => code)).toEqual(lacksBackup ? ['NO_BACKUP'] : []);
});

test.each([
  [{ firstHeight: '1' }, { height: 90, lacksTo: 0 }],
  [{ firstHeight: '40' }, { height: 90, lacksTo: 39 }],
  [
    { firstHeight: '40', keep: '50' },
    { height: 90, lacksTo: undefined },
  ],
  [
    { firstHeight: '40', keep: '80', backfillTo: '1' },
    { height: 90, lacksTo: 39 },
  ],
  [{ storeDeleted: 'yes' }, { height: 0, state: 'stranded' }],
])('a standby whose heartbeat has %j → it counts as %j', (extra, store) => {
  const others = new OtherStores('a');
  others.learn([{ timeMs: 0, sequencers: [{ id: 'b', role: 'follower', height: 90, extra }] } as unknown as NodeView]);
  expect(others.all).toMatchObject([store]);
});

test.each([
  [undefined, undefined, 256],
  [undefined, 4096, 256],
  [undefined, 0, 32],
  [100, 0, 100],
  [100, 4096, 100],
])('--retain-uncopied %s MiB on a node with maxmemory %s MiB → %i MiB of room', (given, maxmemory, room) => {
  const { tail } = lane(new UncopiedBudget(given && given * MIB, false));
  if (maxmemory !== undefined) tail.learnMemory({ usedMemory: MIB, maxMemory: maxmemory * MIB });
  expect(tail.capBytes).toBe(room * MIB);
});

const TWO_DAYS_MS = 2 * 86_400_000;

test.each<[string, object, object, string[], string[]]>([
  ['after a day', {}, { timeMs: TWO_DAYS_MS }, [], ['b']],
  ['in a fleet, after a day', { lanes: 'many' }, { timeMs: TWO_DAYS_MS }, [], ['b']],
  ['because it has left a lane of a fleet', { lanes: 'many' }, {}, [], []],
  ['and is forgotten', {}, { timeMs: TWO_DAYS_MS, forgotten: [{ id: 'b', atMs: TWO_DAYS_MS }] }, [], []],
  ['and another standby runs', {}, { sequencers: [{ id: 'c', role: 'follower', height: 9, extra: {} }] }, [], []],
  ['because it was the former id of this store', {}, {}, ['b'], []],
])('a stopped standby is no longer listed %s → the leader still expects %#', (_, entry, later, formerIds, expected) => {
  const view = { node: 'r1', incarnation: '1', timeMs: 1000, sequencers: [] };
  const before = new OtherStores('a', formerIds);
  before.learn([{ ...view, absent: [{ id: 'b', seenAtMs: 0, ...entry }] } as unknown as NodeView]);
  const restarted = new OtherStores('a', formerIds);
  restarted.restore(before.stoppedText());
  for (const others of [before, restarted]) others.learn([{ ...view, ...later } as unknown as NodeView]);
  expect([before.unlistedIds, restarted.unlistedIds]).toEqual([expected, expected]);
});
