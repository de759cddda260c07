// Steps are a plan: their order across findings, and their reach across the lanes of one finding.
import { expect, test } from 'vitest';
import { bestStep } from '../../../../../src/cli/present/best-step.js';
import type { Seat } from '../../../../../src/core/protocol/roster.js';
import { startStep, type Launch } from '../../../../../src/core/errors/launch.js';
import { stepLine, stepTexts, type Aim } from '../../../../../src/core/errors/step-lines.js';
import { advice, blank, inLane, redis, seq, type NextStep } from '../../../../../src/core/errors/steps.js';
import type { SeenReport } from '../../../../../src/core/format/node-records/start-report.js';
import { buildReport, type LaneFindings } from '../../../../../src/core/inspect/view/planner/cluster-report.js';
import type { Facts } from '../../../../../src/core/inspect/view/findings/facts.js';
import { DELETED_STORE } from '../../../../../src/core/inspect/view/findings/deleted-store.js';
import { inspectCluster } from '../../../../../src/core/inspect/view/inspect.js';
import { planSteps } from '../../../../../src/core/inspect/view/planner/stages.js';
import { judge } from '../../../../../src/core/inspect/view/verdict.js';
import { UNATTRIBUTED } from '../../../../../src/core/inspect/view/unfinished.js';
import { portOf, stillClock, type Made } from '../../../../support/states/made-states.js';
import { addSequencer, restart, type Intent } from '../../../../../src/core/inspect/view/findings/intents.js';
import { plannedSteps } from '../../../../support/planned-steps.js';

const start = (id: string): NextStep => startStep(id, { host: 'h', by: 'systemd', unit: id });
const START_A = 'start a on h: systemctl start a';

test.each<[string, NextStep[], NextStep[][], string[]]>([
  ['a start before a repair', [seq('epoch heal')], [[start('a')]], [START_A, 'seq epoch heal']],
  ['a resume before a start', [start('a')], [[seq('resume')]], ['seq resume', START_A]],
  ['a restart before a new sequencer', [seq('run')], [[start('a')]], [START_A, 'seq run']],
  ['a sentence stays with its command', [advice('if'), seq('run')], [[seq('resume')]], ['if', 'seq run', 'seq resume']],
  ['no decision of another finding', [seq('status')], [[seq('cluster recover')]], ['seq status']],
])('the order: %s', (_, own, others, texts) => {
  expect(stepTexts(planSteps(own, others))).toEqual(texts);
});

const NODE = { memory: 'admitted', lock: 'running', holder: 'seq-a', head: 9, block: 'x', epoch: 3 } as const;
const SEQUENCERS: Made['sequencers'] = [
  { id: 'seq-a', state: 'alive' },
  { id: 'seq-b', state: 'never' },
];
const MADE: Made = { nodes: [NODE, NODE, NODE], sequencers: SEQUENCERS, held: false, stray: -1 };
const nodes = MADE.nodes.map((one, at) => portOf(one, at, MADE));
const HEALTHY: Facts = {
  ...(await inspectCluster({ nodes, limitMs: 100, clock: stillClock })),
  lane: '',
  producer: '',
  newer: [],
  clusters: [],
  clocks: [],
  otherLeader: null,
  copied: [],
  retired: [],
  start: { lane: '', reports: [], cluster: '', usage: 'used' },
};
const LEADER = HEALTHY.sequencers[0]!;
const STANDBY = { ...LEADER, id: 'b', role: 'follower' } as const;
const CORDONED = { ...STANDBY, cordoned: { by: 'ann', reason: '', atMs: 0 } };
const STALLED = { ...LEADER, ready: false };

test.each<[string, Facts['sequencers'], boolean, string[]]>([
  ['stalled', [STALLED, STANDBY], false, ['seq stepdown']],
  ['stalled under a hold', [STALLED, STANDBY], true, ['seq resume', 'seq stepdown']],
  ['stalled beside a cordon', [STALLED, CORDONED], false, ['seq cordon b --undo', 'seq stepdown']],
  ['stalled beside a cordon and a standby', [STALLED, CORDONED, { ...STANDBY, id: 'c' }], false, ['seq stepdown']],
  ['dead under a hold', [CORDONED], true, ['seq resume', 'seq status --watch']],
])('the leader is %s → the preconditions come first', (_, sequencers, isHeld, texts) => {
  const leader = { ...HEALTHY.leader!, renewedMs: null };
  const { next } = judge({ ...HEALTHY, leader, sequencers, heldOn: isHeld ? ['r1', 'r2', 'r3'] : [] }, {});
  expect(stepTexts(next)).toEqual(texts);
});

const OVER_BOUND = { ...LEADER, overBound: 'more', overBoundBy: 'keys' } as const;
const STOPPED = { id: 'a', seenMs: 9000, launch: { host: 'h', by: 'systemd', unit: 'a' } } as const;
const RESTART = 'restart seq-a with a larger --keep that covers the de-duplication window';

test.each<[string, Partial<Facts>, string[]]>([
  ['is stopped', { absent: [STOPPED] }, [START_A, `once a standby runs, ${RESTART}`]],
  ['is stopped, and another one runs', { absent: [STOPPED], sequencers: [OVER_BOUND, STANDBY] }, [RESTART]],
  ['never existed', {}, [RESTART]],
])('the leader needs a restart, and a standby %s → the steps that a terminal shows', (_, facts, texts) => {
  const { findings } = judge({ ...HEALTHY, sequencers: [OVER_BOUND], ...facts }, {});
  const { lines } = bestStep(findings.find(({ code }) => code === 'STORE_OVER_BOUND')!.next);
  expect(lines.map(({ text }) => text).filter((text) => /systemctl|--keep/.test(text))).toEqual(texts);
});

const UNIT = { host: 'h', by: 'systemd', unit: 'seq-prod.service' } as const;
const RESTART_UNIT = 'systemctl restart seq-prod.service';

test.each<[Launch, RegExp]>([
  [UNIT, /--keep .*; on h, put that change into its unit .*: systemctl restart seq-prod.service$/],
  [{ ...UNIT, isUserUnit: true }, /: systemctl --user restart seq-prod.service$/],
  [{ host: 'h', by: 'runit', unit: 'seq' }, /on h, .*: sv restart seq$/],
  [{ host: 'p', by: 'kubernetes', pod: 'p' }, /manifest of pod p$/],
  [{ host: 'c', by: 'container' }, /recreate the container c/],
  [{ host: 'h', by: 'command', store: '/a' }, /window$/],
])('a flag must change under %j → advice that fits', (launch, text) => {
  const { findings } = judge({ ...HEALTHY, sequencers: [{ ...OVER_BOUND, launch }, STANDBY] }, {});
  const { next } = findings.find(({ code }) => code === 'STORE_OVER_BOUND')!;
  expect([next[0]!.kind, stepTexts(next)[0]]).toEqual(['advice', expect.stringMatching(text)]);
});

test("a unit's store was deleted → a restart of the unchanged unit", () => {
  const facts = { ...HEALTHY, sequencers: [LEADER, { ...STANDBY, launch: UNIT, storeDeleted: true } as const] };
  const [text] = stepTexts(plannedSteps(DELETED_STORE.rule!({ facts } as never)[0]!.next, facts));
  expect(text).toContain(`; on h run: ${RESTART_UNIT}`);
  expect(text).not.toContain('--again');
});

test('a unit hangs → a restart, because a start would do nothing', () => {
  const absent = [{ id: 'a', seenMs: 9000, launch: UNIT, hangs: true } as const];
  expect(stepTexts(plannedSteps([restart(['a'])], { absent }))).toEqual([`restart a on h: ${RESTART_UNIT}`]);
});

test.each([
  ['/var/lib/seq-prod/store', 'systemctl start seq-prod'],
  ['/var/lib/seq/store', 'seq run --again --store /var/lib/seq/store'],
])('after a power cut, only the store %s is known → %s', (dir, command) => {
  const seat = { name: 'a', host: 'h', dir } as Seat;
  expect(stepTexts(plannedSteps([restart(['a'], { seat })]))).toEqual([expect.stringMatching(`on h .*: ${command}$`)]);
});

test('b has exited on a full disk → its start comes after freeing the disk', () => {
  const launch = { host: 'h', by: 'command', store: '/b' } as const;
  const absent = [{ id: 'b', seenMs: 9000, launch, lastWord: 'STORE_WRITE_FAILED: no space' }];
  const { next } = judge({ ...HEALTHY, sequencers: [LEADER], absent }, {});
  expect(stepTexts(next)).toContainEqual(expect.stringMatching(/a full disk; .* start b on h/));
});

test.each<[string, Partial<SeenReport>, RegExp]>([
  [
    'since its last heartbeat',
    {},
    /^resume .* or end the process that holds the store of b; once it has ended, start b/,
  ],
  ['before its last heartbeat', { ageMs: 20_000 }, /^start b on h: /],
  ['of another store', { store: '/a' }, /^start b on h: /],
  ['in another lane', { lane: 'x' }, /^start b on h: /],
])('b is silent, and a start has met the lock %s', (_, own, first) => {
  const origin = { id: 'b', host: 'h', lane: '', pattern: '', store: '/b', state: 'exited' } as const;
  const reports = [{ ...origin, code: 'STORE_LOCKED', message: '99 has it', ageMs: 1000, ...own }];
  const absent: Facts['absent'] = [{ id: 'b', seenMs: 9000, launch: { host: 'h', by: 'command', store: '/b' } }];
  const { next } = judge({ ...HEALTHY, sequencers: [LEADER], absent, start: { ...HEALTHY.start, reports } }, {});
  expect(stepTexts(next)[0]).toMatch(first);
});

const A_IN_MAINTENANCE = { cordons: [{ id: 'a', by: 'ann', reason: '', atMs: 0, isDown: true, isOfFleet: false }] };
const UNCORDON = 'a is down for maintenance by ann; when that is over: seq cordon a --undo';
const FORGET_A: Intent = { kind: 'forget-stores', stores: [{ id: 's1', name: 'a' }] };
const START_B = 'start b on h: systemctl start b';
const MAY_HOLD_CHAIN: Partial<Facts> = {
  start: { lane: '', cluster: '', usage: 'unknown', reports: [{ isStoreUnreadable: true } as SeenReport] },
};

test.each<[string, Intent, Partial<Facts>, string[]]>([
  ['two restarts', restart(['a', 'b']), {}, [START_A, START_B]],
  ['two restarts, one in maintenance', restart(['a', 'b']), A_IN_MAINTENANCE, [START_B, UNCORDON]],
  ['a restart with a caution, in maintenance', restart(['a'], { mayStillRun: true }), A_IN_MAINTENANCE, [UNCORDON]],
  [
    'a retired sequencer',
    restart(['a', 'b'], { lastResorts: ['a'] }),
    {},
    [START_B, 'start a on h only as a last resort, because it was retired: systemctl start a'],
  ],
  ['a lost store', FORGET_A, {}, ['seq store forget s1 --dry-run']],
  ['a store in maintenance', FORGET_A, A_IN_MAINTENANCE, [UNCORDON]],
  ['a new sequencer', addSequencer(), {}, ['seq run --id NEW --http HOST:PORT']],
  ['a new sequencer beside a store that may hold a chain', addSequencer(), MAY_HOLD_CHAIN, []],
  ['a new server without a leader', { kind: 'replace-node', id: 'r1' }, {}, []],
])('the steps of an intent: %s', (_, intent, facts, texts) => {
  const absent = ['a', 'b'].map((id) => ({
    id,
    seenMs: 9000,
    launch: { host: 'h', by: 'systemd', unit: id } as const,
  }));
  expect(stepTexts(plannedSteps([intent], { absent, ...facts }))).toEqual(texts);
});

test('a store in maintenance, beside another step → the finding does not wait for that host', () => {
  expect(stepTexts(plannedSteps([seq('doctor'), FORGET_A], A_IN_MAINTENANCE))).toEqual(['seq doctor']);
});

test.each([
  [false, 1],
  [true, 0],
])('a node is down, and the default lane has no leader: %s → %i replacements', (isDefaultLaneLeaderless, steps) => {
  const leader = { id: 'a' } as Facts['leader'];
  expect(plannedSteps([{ kind: 'replace-node', id: 'r1' }], { leader }, { isDefaultLaneLeaderless })).toHaveLength(
    steps,
  );
});

function inLanes(next: (lane: string) => NextStep[], lanes = ['a', 'b']): LaneFindings[] {
  const finding = { verdict: 'WARN', code: 'NODE_DOWN', reason: '', nodes: ['r1'] as string[] } as const;
  return lanes.map((lane) => ({ lane, findings: [{ ...finding, next: inLane(lane, next(lane)) }] }));
}

const EMPTY = advice('if it is lost', seq('lane balance'));

test.each<[string, (lane: string) => NextStep[], string[]]>([
  ['a command that reads', () => [seq('wait', { for: 'healthy' })], ['seq wait --for healthy --lanes a,b']],
  ['a snapshot', () => [seq('snapshot')], ['seq snapshot --lanes a,b']],
  ['a change of the members', () => [seq('node admit', { on: 'r1' })], ['seq node admit --on r1']],
  ['a command without --lanes', () => [seq('resume')], ['seq resume --lane a', 'seq resume --lane b']],
  ['the end of a freeze', (lane) => [seq('lane freeze', lane, { undo: true })], ['seq lane freeze --undo --lanes a,b']],
  ['sequencers of their own', (lane) => [start(lane)], [START_A, 'start b on h: systemctl start b']],
  ['one sequencer', () => [start('a')], [START_A]],
  ['keys', (lane) => [redis('u', 'del', lane)], ['redis-cli -u u del a', 'redis-cli -u u del b']],
  ['a move that one lane cannot finish', (lane) => [start('a'), ...(lane === 'a' ? [EMPTY] : [])], [START_A]],
])('a finding of two lanes: %s', (_, next, texts) => {
  expect(stepTexts(buildReport(inLanes(next)).findings[0]!.next)).toEqual(texts);
});

test.each([
  [['a', 'b'], 'to continue: seq node replace --to new'],
  [['a'], 'fix it'],
])('a node is down in a and b, and its replacement has not reached %j', (lanes, first) => {
  const continueWith = seq('node replace', { to: 'new' });
  const subject = { kind: 'node', id: 'r1' } as const;
  const work = { kind: 'replace', key: '', subject, lanes, text: '', continueWith, ...UNATTRIBUTED } as const;
  const { findings } = buildReport([
    ...inLanes(() => [advice('fix it')]),
    { lane: null, findings: [], unfinished: [work] },
  ]);
  expect(stepTexts(findings[0]!.next)).toEqual([first]);
});

test.each([
  [0, false, ['lossless']],
  [5, true, ['lossless', 'with loss']],
  [5, false, ['with loss']],
])('a dead group, blocks up to %i trimmed, a backup %s → it can be emptied: %j', (floor, mayHaveBackup, offered) => {
  const facts = { ...HEALTHY, nodes: HEALTHY.nodes.map((node) => ({ ...node, floor })) };
  const group = { name: 'one', runners: [], hasOthers: true, mayHaveBackup };
  const next = plannedSteps([], facts, { group });
  const moves = stepTexts(next).filter((text) => text.includes('--empty one'));
  expect(moves.map((text) => (text.includes('with loss') ? 'with loss' : 'lossless'))).toEqual(offered);
});

test.each<[NextStep, Aim, string]>([
  [seq('run', { store: blank('DIR') }), { marksBlanks: true }, 'advice seq run --store <DIR>'],
  [seq('run', { store: 'DIR' }), { marksBlanks: true }, 'next seq run --store DIR'],
  [
    advice('seq backup create TARGET --store DIR'),
    { marksBlanks: true },
    'advice seq backup create <TARGET> --store <DIR>',
  ],
  [seq('resume'), { mayRunUnread: true }, 'advice seq resume'],
  [seq('cordon', 'a', { undo: true }), { mayRunUnread: true }, 'advice seq cordon a --undo'],
  [seq('lane freeze', { undo: true }), { mayRunUnread: true }, 'advice seq lane freeze --undo'],
  [{ ...seq('resume'), isOwnUndo: true }, { mayRunUnread: true }, 'next seq resume'],
])('the line of %j for %j', (step, aim, line) => {
  expect(Object.values(stepLine(step, aim)).join(' ')).toBe(line);
});
