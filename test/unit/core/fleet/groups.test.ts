// The rules of groups: who runs a lane, where new and moved lanes go, and when the old group may stop.
import { expect, test } from 'vitest';
import { given } from '../../../../src/core/errors/steps.js';
import { balanceGroups, moveToGroup } from '../../../../src/core/change/placement/group-plan.js';
import { lastOfGroupWarnings } from '../../../../src/core/change/placement/successors.js';
import { entryText, isNewer, parseEntry, type LaneEntry } from '../../../../src/core/fleet/entries.js';
import { emptiedGroups, emptyGroupOrder } from '../../../../src/core/fleet/group-choice.js';
import { beginMove, finishMove, whyMoveWaits } from '../../../../src/core/fleet/group-move.js';
import {
  areGroupsComplete,
  groupOfAbsent,
  rankProcesses,
  runsLane,
  summarizeGroups,
} from '../../../../src/core/fleet/groups.js';
import { memberOf, orderCall, type FleetMember } from '../../../../src/core/fleet/processes.js';
import {
  presenceRecord,
  type ProcessFacts,
  type SequencerFacts,
} from '../../../../src/core/format/heartbeat/presence.js';
import { ArrivalQueue } from '../../../../src/core/host/fleet/arrival-queue.js';
import { KnownProcesses } from '../../../../src/core/host/fleet/known-processes.js';
import type { Presence } from '../../../../src/core/protocol/types.js';

function record(id: string, facts: SequencerFacts | ProcessFacts): Presence {
  const fields = { id, role: 'follower', height: 9, version: '', url: id, pid: 1, configDigest: '' } as const;
  return { ...presenceRecord({ ...fields, facts }), pttlMs: 3000 };
}

/** `a1` is in group `a`, `x1` has no group, and `b1:2` has the capacity 2. */
function fleet(text: string): FleetMember[] {
  return text.split(' ').map((word) => {
    const [id = '', capacity = 1] = word.split(':');
    const group = id.startsWith('x') ? undefined : id[0];
    return memberOf(record(id, { pattern: '*', group, instance: `i-${id}`, capacity: Number(capacity) }))!;
  });
}

function lane(fields: Partial<LaneEntry> = {}): LaneEntry {
  return { name: 'l', version: 1, state: 'open', writer: 'f', by: 'test', atMs: 0, ...fields };
}

const movable = (entry: LaneEntry) => ({ entry, leader: undefined, whyFixed: '' });
const command = given('lane move');
const MOVING = lane({ group: 'b', movingFrom: ['a'] });

test.each([
  [{}, 'a1 b1 c1 x1'],
  [{ group: 'b' }, 'b1 x1'],
  [{ group: 'b', movingFrom: ['a'] }, 'a1 b1 x1'],
  [{ group: 'b', movingFrom: ['*'] }, 'a1 b1 c1 x1'],
])('%j → runs on %s', (fields, ids) => {
  const running = fleet('a1 b1 c1 x1').filter((one) => runsLane(one, lane(fields)));
  expect(running.map(({ id }) => id).join(' ')).toBe(ids);
});

test.each([
  [[{ group: 'a' }], true],
  [[{ group: 'a' }, { group: 'b' }], false],
  [[{ group: 'a', movingFrom: ['c'] }], false],
  [[{}], false],
  [[], false],
])('%j → the groups need no absent process: %s', (lanes, isComplete) => {
  expect(areGroupsComplete(lanes.map(lane), fleet('a1 a2 b1 x1 x2'))).toBe(isComplete);
});

test.each([
  [lane({ group: 'b' }), 'b1 b2', 'b'],
  [MOVING, 'b1 b2', 'a'],
  [MOVING, 'a1 a2 b1', 'b'],
  [MOVING, 'a1 b1', undefined],
  [lane({ group: 'b', movingFrom: ['*'] }), 'b1 b2', undefined],
])('%j runs on %s → an absent sequencer is restarted in group %s', (entry, running, group) => {
  expect(groupOfAbsent(entry, fleet(running))).toBe(group);
});

test.each([
  ['a1', 'a2 b1', 0],
  ['a1', 'b1 b2', 1],
  ['x1', 'b1', 0],
])('%s is drained and %s stay → %i warnings about removed lanes', (leaving, staying, count) => {
  expect(lastOfGroupWarnings(fleet(leaving)[0]!, fleet(staying))).toHaveLength(count);
});

test("a lane's own group ranks first, even before a placement elsewhere", () => {
  const ranked = rankProcesses({ ...MOVING, place: { on: 'a1', pinned: false } }, fleet('a1 b1 c1 x1'));
  expect(ranked.map(({ id }) => id)).toEqual(['b1', 'a1', 'x1']);
});

test('an entry with the longest names → keeps its assignment', () => {
  const assignment = {
    group: 'a'.repeat(32),
    movingFrom: ['b'.repeat(32), 'c'.repeat(32)],
    needs: ['child' as const],
    accepts: ['backup' as const],
  };
  const long = { by: 'u'.repeat(300), place: { on: 'p'.repeat(64), pinned: false }, purge: 'c'.repeat(80) };
  const text = entryText(lane({ ...assignment, ...long, state: 'removed', writer: 'f'.repeat(16), atMs: 2e12 }));
  expect(parseEntry({ name: 'l', text })).toMatchObject(assignment);
});

test.each([
  ['repeated', MOVING, 'b', ['a']],
  ['reversed', MOVING, 'a', ['b']],
  ['redirected', MOVING, 'c', ['a', 'b']],
  ['redirected twice, while a leads', lane({ group: 'a', movingFrom: ['b', 'c'] }), 'd', ['a', 'b']],
  ['of an unassigned lane', lane(), 'b', ['*']],
])('a move %s → the other groups keep running the lane', (_, entry, group, movingFrom) => {
  expect(beginMove(entry, group, { leader: fleet('a1')[0], processes: [] })).toMatchObject({ group, movingFrom });
});

test("a finished move outranks its beginning, and loses against an operator's concurrent change", () => {
  expect(isNewer(finishMove(MOVING), MOVING)).toBe(true);
  expect(isNewer(lane({ version: 2, writer: '0'.repeat(16) }), finishMove(MOVING))).toBe(true);
});

test.each<[string, string, SequencerFacts | null, boolean]>([
  ['both are ready', 'a1 a2 b1 b2', {}, false],
  ['the standby has not started the lane', 'a1 a2 b1 b2', null, true],
  ['the standby is loading', 'a1 a2 b1 b2', { ready: false }, true],
  ['the standby has died', 'a1 a2 b1', {}, true],
  ['the old group had no standby either', 'a1 b1', null, false],
  ['the standby has skipped history', 'a1 a2 b1 b2', { firstHeight: 5 }, true],
  ['the standby runs with --keep', 'a1 a2 b1 b2', { firstHeight: 5, keep: '1h' }, false],
  ['the old group is dead', 'b1 b2', { firstHeight: 5 }, false],
])('%s (%s, %j) → the move waits: %s', (_, processes, standby, waits) => {
  const complete = { ready: true, firstHeight: 1 };
  const heartbeats = ['a1', 'a2', 'b1'].map((id) => record(id, complete));
  if (standby) heartbeats.push(record('b2', { ...complete, ...standby }));
  expect(whyMoveWaits(MOVING, fleet(processes), heartbeats) !== '').toBe(waits);
});

test('each group loses a process during a move → the stored move still waits for a standby', () => {
  const text = entryText(moveToGroup(movable(lane({ group: 'a' })), 'b', { processes: fleet('a1 a2 b1 b2'), command }));
  const heartbeats = [record('b1', { ready: true })];
  expect(whyMoveWaits(parseEntry({ name: 'l', text })!, fleet('a1 b1'), heartbeats)).toContain('no standby');
});

test('the old group is dead, and the nodes have trimmed blocks → the reason names the backup', () => {
  const heartbeats = [record('b1', { ready: false, margin: 'outside' })];
  expect(whyMoveWaits(MOVING, fleet('b1'), heartbeats)).toContain('seq backup create');
});

test('a lane is moving → the new group is not asked for an old copy', () => {
  const known = new KnownProcesses('b1');
  known.takeMembers(fleet('a1 b1 b2 c1'), 0);
  known.takeLanes(new Map([['l', MOVING]]));
  expect(known.urlsOfCopies('l')).toEqual(['a1', 'c1']);
});

test('many lanes arrive → four are copied at a time, and stuck ones hold up the rest only for a while', () => {
  const queue = new ArrivalQueue();
  const advance = (behind: string, now: number): [boolean, string] => [
    queue.advance([...behind], now),
    [...behind].filter((name) => queue.isWaiting(name)).join(''),
  ];
  expect(advance('abcdefghij', 0)).toEqual([false, 'efghij']);
  expect(advance('acdefghij', 1000)).toEqual([true, 'fghij']);
  expect(advance('acdefghij', 2000)).toEqual([false, 'fghij']);
  expect(advance('acdefghij', 15_000)).toEqual([true, 'ij']);
});

/** One letter for each lane: its group, in upper case if the lane is pinned there, or `-`. */
function balance(lanes: string, processes: string, groups: string[] = [], emptiedBefore: string[] = []): string {
  const before = [...lanes].map((letter, at) => {
    const group = letter.toLowerCase();
    const pin = letter !== group && { place: { on: `${group}1`, pinned: true } };
    return movable(lane({ name: `l${at}`, ...(letter !== '-' && { group }), ...pin }));
  });
  const { entries } = balanceGroups(before, { processes: fleet(processes), command }, { groups, emptiedBefore });
  const counts = summarizeGroups(entries, []).map((group) => `${group.name}${group.lanes}`);
  return `${counts.join(' ')}, moved ${entries.filter(({ movingFrom }) => movingFrom).length}`;
}

test.each<[string, string, string[], string[], string]>([
  ['------', 'a1 b1', [], [], 'a3 b3, moved 6'],
  ['aaaaaabbb', 'a1 b1 c1', [], [], 'a3 b3 c3, moved 3'],
  ['aab', 'a1 b1', [], [], 'a2 b1, moved 0'],
  ['aaaaaa', 'a1 b1:2', [], [], 'a2 b4, moved 4'],
  ['aaaaaa', 'a1 a2 b1 b2 b3 b4', [], [], 'a3 b3, moved 3'],
  ['AAAa', 'a1 b1', [], [], 'a3 b1, moved 1'],
  ['aaaa', 'a1 a2 b1', [], [], 'a4, moved 0'],
  ['aabb', 'a1', [], [], 'a4, moved 2'],
  ['aaaaacc', 'a1 b1 c1', ['c'], [], 'a5 b2, moved 2'],
  ['aabb', 'a1 b1 c1', ['b'], ['c'], 'a4, moved 2'],
  ['aaaa', 'a1 c1', [], ['c'], 'a2 c2, moved 2'],
])('balance %s on %s, emptying %j after %j → %s', (lanes, processes, groups, before, result) => {
  expect(balance(lanes, processes, groups, before)).toBe(result);
});

test.each([
  ['no groups', () => balance('--', 'x1'), 'CANDIDATE_NOT_FOUND'],
  ['an unknown group', () => balance('ab', 'a1 b1', ['c']), 'CANDIDATE_NOT_FOUND'],
  ['the last group', () => balance('a', 'a1', ['a']), 'CANDIDATE_NOT_READY'],
  ['a pinned lane', () => balance('aB', 'a1 b1', ['b']), 'LANE_PINNED'],
  [
    'losing the standby',
    () => moveToGroup(movable(lane({ group: 'a' })), 'b', { processes: fleet('a1 a2 b1'), command }),
    'CANDIDATE_NOT_READY',
  ],
])('%s → refused', (_, plan, code) => {
  expect(plan).toThrow(expect.objectContaining({ code }) as Error);
});

test.each([
  ['i-b1,i-b2', ['b']],
  ['i-earlier', []],
  ['', []],
])('an order to empty the instances "%s" → closes %j', (token, groups) => {
  const order = { ...orderCall(emptyGroupOrder('b'), token, 'test').presence, pttlMs: 1 };
  expect(emptiedGroups([{ sequencers: [...fleet('a1 b1').map((one) => one.record), order] }], 1)).toEqual(groups);
});
