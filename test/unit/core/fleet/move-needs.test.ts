// A move never takes a lane's child or backup away, and a new lane goes to a group that is likely to stay.
import { expect, test } from 'vitest';
import type { SeqError } from '../../../../src/core/errors/errors.js';
import { given } from '../../../../src/core/errors/steps.js';
import { describeAvoided } from '../../../../src/core/change/placement/avoided-processes.js';
import { balanceGroups, moveToGroup, type PlanContext } from '../../../../src/core/change/placement/group-plan.js';
import { entryText, parseEntry, type LaneEntry } from '../../../../src/core/fleet/entries.js';
import { GroupLoads } from '../../../../src/core/fleet/group-choice.js';
import { finishMove } from '../../../../src/core/fleet/group-move.js';
import { rankProcesses, type GroupMember } from '../../../../src/core/fleet/groups.js';
import { missingServices, moveWarnings, handOverWarnings } from '../../../../src/core/fleet/move-needs.js';
import { retentionWarnings } from '../../../../src/core/fleet/move-retention.js';
import { NewLaneNeeds } from '../../../../src/core/fleet/new-lane-needs.js';
import { lanePattern } from '../../../../src/core/fleet/pattern.js';
import { parseServices } from '../../../../src/core/format/heartbeat/presence.js';

/** `a1:cb` is in group `a`, with a child and a backup. `f`: its backup is failing. `?`: its settings are unknown. */
function fleet(text: string): GroupMember[] {
  return (text.match(/\S+/g) ?? []).map((word) => {
    const [id = '', has = ''] = word.split(':');
    const provides = parseServices(`${has.includes('c') ? 'child' : ''},${/[bf]/.test(has) ? 'backup' : ''}`);
    const member = { id, group: id[0], capacity: 1, priority: 0, draining: false, runs: () => true };
    return has === '?' ? member : { ...member, provides, isBackupFailing: has.includes('f') };
  });
}

const LANE: LaneEntry = { name: 'l', version: 1, state: 'open', writer: 'f', by: 'test', atMs: 0, group: 'a' };

/** `running | down`. */
function contextOf(text: string, accepted: string = ''): PlanContext {
  const [running = '', down = ''] = text.split('|');
  const command = given('lane move');
  return { processes: fleet(running), absent: fleet(down), acceptMissing: parseServices(accepted), command };
}

/** As the registry returns it. */
function move(entry: LaneEntry, group: string, context: PlanContext): LaneEntry {
  const moving = moveToGroup({ entry, leader: undefined, whyFixed: '' }, group, context);
  return parseEntry({ name: 'l', text: entryText(moving) })!;
}

const missing = (entry: LaneEntry, running: string): string =>
  missingServices(entry, fleet(running))
    .map(({ service }) => service)
    .join();

test.each<[string, accepted: string, warning: RegExp | null]>([
  ['a1 b1', '', null],
  ['a1:cb a2:c b1:c b2:cb', '', null],
  ['a1 b1:cb', '', null],
  ['a1:f b1:f', '', null],
  ['a1 b1:?', '', null],
  ['a1:c b1', 'child', /although the lane's child/],
  ['a1:b b1:f', 'backup', /although the backup/],
  ['a1:? b1', '', /a1 are unknown/],
  ['a1:cb b1:?', '', /b1 are unknown/],
  ['b1', '', /group a is not running/],
  ['b1 | a1:c', '', /although the lane's child/],
])('%s, accepting "%s" → the lane moves, with the warning %s', (processes, accepted, warning) => {
  const context = contextOf(processes, accepted);
  const moving = move(LANE, 'b', context);
  expect(missingServices(moving, context.processes)).toEqual([]);
  expect(moveWarnings(moving, context)).toEqual(warning ? [expect.stringMatching(warning)] : []);
});

test.each([
  ['a1:c b1', '', 'child'],
  ['a1:c a2:c b1:c b2', '', 'child'],
  ['a1 a2:b b1 b2', '', 'backup'],
  ['a1 b1 | a2:b', '', 'backup'],
  ['a1:b b1:f', '', 'backup'],
  ['a1:cb b1', '', 'child,backup'],
  ['a1:cb b1', 'backup', 'backup,child'],
])('%s, accepting "%s" → refused, with advice to accept %s', (processes, accepted, override) => {
  const context = contextOf(processes, accepted);
  const lanes = [{ entry: LANE, leader: undefined, whyFixed: '' }];
  const advice = { kind: 'advice', command: { words: ['--accept-missing', override] } };
  const refusal = { code: 'CANDIDATE_NOT_READY', steps: [{ kind: 'advice' }, advice, {}] };
  const errorOf = (plan: () => unknown): SeqError | undefined => {
    try {
      return void plan();
    } catch (error) {
      return error as SeqError;
    }
  };
  expect(errorOf(() => move(LANE, 'b', context))).toMatchObject(refusal);
  expect(errorOf(() => balanceGroups(lanes, context, { groups: ['a'], emptiedBefore: [] }))).toMatchObject(refusal);
});

const MOVING = move(LANE, 'b', contextOf('a1:c a2:cb b1:c b2:cb'));

test.each([
  ['a1:c a2:cb b1:c b2:cb', ''],
  ['a1:c a2:cb b1 b2:cb', 'child'],
  ['a1:c b1:c b2:c', 'backup'],
  ['b1 b2', 'child,backup'],
])('during a move, %s are running → it waits for "%s"', (running, services) => {
  expect(missing(MOVING, running)).toBe(services);
});

test('the old group returns during a move → the move waits for what it has', () => {
  expect(missing(move(LANE, 'b', contextOf('b1')), 'a1:c b1')).toBe('child');
});

test.each([
  ['b', 'a1:c b1:c b2:c', '', 'backup'],
  ['b', 'a1:c b1:c b2:c', 'backup', ''],
  ['b', 'b1 b2', '', ''],
  ['a', 'a1:c b1:c b2:cb', '', 'backup'],
])('a move is repeated to %s on %s, accepting "%s" → it waits for "%s"', (group, running, accepted, services) => {
  const again = move(MOVING, group, contextOf(running, accepted));
  expect(missing(again, running)).toBe(services);
  expect(missing(move(again, group, contextOf(running)), running)).toBe(services);
  expect(finishMove(again)).toEqual({ ...LANE, group, version: 2, writer: '0' });
});

test('a process of the new group lacks the child → it ranks after the old group', () => {
  const ranked = (entry: LaneEntry): string[] => rankProcesses(entry, fleet('a1:c b1 b2:c')).map(({ id }) => id);
  expect(ranked({ ...MOVING, place: { on: 'b1', pinned: false } })).toEqual(['b2', 'a1', 'b1']);
  expect(ranked({ ...MOVING, accepts: ['child'] }).at(-1)).toBe('a1');
});

test('a balance → the lanes stay away from a group that lacks the child, with a warning', () => {
  const lanes = ['l', 'm'].map((name) => ({ entry: { ...LANE, name }, leader: undefined, whyFixed: '' }));
  const { entries, warnings } = balanceGroups(lanes, contextOf('a1:c b1'), { groups: [], emptiedBefore: [] });
  expect(entries.map(({ group }) => group)).toEqual(['a', 'a']);
  expect(warnings).toEqual([expect.stringContaining('child')]);
});

test.each<[string, emptied: string[], leftByB1: string[], group: string]>([
  ['a1 b1', [], [], 'b'],
  ['a1 a2 b1', [], [], 'a'],
  ['a1 a2 b1', ['a'], [], 'b'],
  ['a1 b1', [], ['a'], 'a'],
  ['a1 b1', ['a'], ['a'], 'a'],
  ['a1 b1', [], ['gone'], 'b'],
  ['a1 b1 b2', [], ['a'], 'b'],
  ['b1', [], ['a'], 'b'],
])('a has a lane, %s run, %j are emptied, b1 has left %j → a new lane goes to %s', (running, emptied, left, group) => {
  const loads = new GroupLoads([LANE], fleet(running));
  expect(loads.forNewLane('m', emptied, new Map([['b1', left]]), () => false)).toBe(group);
  const reasons = loads.whyAvoided('m', group, emptied, new Map([['b1', left]]), () => []);
  expect(reasons).toEqual(group === 'a' ? [expect.stringMatching(/^group b .* no standby/)] : []);
});

test.each<[string, patterns: Record<string, string>, emptied: string[], group: string, missing: RegExp[]]>([
  ['a1:c a2:c b1 b2', {}, [], 'a', []],
  ['a1:c a2:c b1:c b2', {}, [], 'a', []],
  ['a1:b a2 b1 b2', {}, [], 'a', []],
  ['a1:b a2 b1:f b2', {}, [], 'a', []],
  ['a1:c b1', {}, [], 'a', []],
  ['a1:c a2:c b1 b2', { a: 'l,m' }, [], 'a', []],
  ['a1 a2 b1 b2 c1:b c2', {}, [], 'c', []],
  ['a1:cb a2:c b1:c b2:cb', {}, [], 'b', []],
  ['a1 a2 b1 b2', {}, [], 'b', []],
  ['a1:c a2:c b1:? b2:?', {}, [], 'b', []],
  ['a1:b a2 b1 b2 | b3:b', {}, [], 'b', []],
  ['a1:cb a2:c b1 b2', { a: 'l', b: 'm' }, [], 'b', []],
  ['a1:cb a2:c b1 b2', { b: 'm' }, [], 'b', []],
  ['a1:cb a2:c b1 b2', { a: 'l' }, [], 'b', []],
  ['a1:cb a2:c b1 b2', {}, ['a'], 'b', []],
  ['a1 a2 b1 b2 | c1:cb', {}, [], 'b', []],
  ['a1:cb b1 b2', {}, [], 'b', [/child process .* b1, b2 in group b .*group a/, /backup .* in group b .*group a/]],
  ['b1 b2 | a1:b', {}, [], 'b', [/backup .* in group b .*group a/]],
])(
  'a has the lane l, %s, patterns %j, %j emptied → m goes to %s, and lacks %s',
  (text, patterns, emptied, ...right) => {
    const [processes = [], absent = []] = text.split('|').map((side) =>
      fleet(side).map((one) => {
        const pattern = patterns[one.group!] ?? '*';
        return { ...one, pattern, runs: lanePattern(pattern) };
      }),
    );
    const needs = new NewLaneNeeds({ entries: [LANE], processes, absent, emptied });
    const isLacking = (group: string): boolean => needs.missingIn(group, 'm').length > 0;
    const group = new GroupLoads([LANE], processes).forNewLane('m', emptied, new Map(), isLacking)!;
    expect([group, needs.missingIn(group, 'm')]).toEqual([right[0], right[1].map((one) => expect.stringMatching(one))]);
  },
);

// `-` is a process without the setting, and `?` one whose settings are unknown.
test.each<[string, before: string, after: string, warning: RegExp | null]>([
  ['keep', '90d 90d', '30d 30d', /--keep 30d, .*\(--keep 90d\)/],
  ['keep', '- 1d', '90d 90d', /\(no --keep\)/],
  ['keep', '10GiB 10GiB', '900MiB 1GiB', /\(--keep 10GiB\)/],
  ['keep', '90d 90d', '1000 1000', /may not keep/],
  ['keep', '7d 7d', '1w 1d', null],
  ['keep', '90d 500', '- 1d', null],
  ['keep', '90d 90d', '30d ?', null],
  ['keep', '? ?', '30d 30d', null],
  ['backup', '/old -', '- /new', /backs up to \/new, so \/old will get no new blocks/],
  ['backup', '/old -', '/new /old', null],
  ['backup', '- -', '/new -', null],
  ['backup', '/old -', '- -', null],
])('--%s is "%s" in the old group and "%s" in the new one → the warning %s', (name, before, after, warning) => {
  const values = `${before} ${after}`.split(' ');
  const known = ['a1', 'a2', 'b1', 'b2'].flatMap((id, at) =>
    values[at] === '?' ? [] : [[id, values[at] === '-' ? {} : { [name]: values[at]! }] as const],
  );
  for (const processes of ['a1 a2 b1 b2', 'b1 b2 | a1 a2'])
    expect(retentionWarnings(MOVING, contextOf(processes), new Map(known))).toEqual(
      warning ? [expect.stringMatching(warning)] : [],
    );
});

test.each([
  ['a1 b1', 'a'],
  ['b1', 'b'],
])('group c is emptied, %s run, and b1 has left a, which has a lane → the lane of c goes to %s', (running, group) => {
  const lanes = [LANE, { ...LANE, name: 'm', group: 'c' }].map((entry) => ({ entry, leader: undefined, whyFixed: '' }));
  const context = { ...contextOf(running), left: new Map([['b1', ['a']]]) };
  expect(balanceGroups(lanes, context, { groups: ['c'], emptiedBefore: [] }).entries[1]!.group).toBe(group);
});

test.each([
  ['a1:c a2', 1],
  ['a1:c a2:c', 0],
  ['a1 a2', 0],
])('a move from a1 to a2 among %s → %i warnings', (processes, count) => {
  expect(handOverWarnings([{ name: 'x', from: 'a1', to: 'a2' }], contextOf(processes).processes)).toHaveLength(count);
});

test.each<[Partial<GroupMember>, Partial<LaneEntry>, string[]]>([
  [{}, {}, []],
  [{ cordoned: true }, {}, ['cordoned']],
  [{ draining: true }, {}, ['draining']],
  [{ priority: 5 }, {}, ['--priority 5']],
  [{ runs: () => false }, {}, ['--lanes']],
  [{ group: 'b' }, {}, ['other groups']],
  [{ group: undefined }, {}, ['no --group']],
  [{}, { place: { on: 'a1', pinned: true } }, ['pinned']],
])('a balance, a process with %o and a lane with %o → it is avoided for %j', (own, lane, reasons) => {
  const [first, second] = fleet('a1 a2');
  expect(describeAvoided([{ name: 'x', group: 'a', ...lane }], [first!, { ...second!, ...own }])).toEqual(
    reasons.map((reason) => expect.stringMatching(`a2.*${reason}`)),
  );
});
