// The list of unfinished work: what one lane shows, what a comparison of lanes shows, and the steps for each.
import { expect, test } from 'vitest';
import { stepTexts } from '../../../../../src/core/errors/step-lines.js';
import type { LaneEntry } from '../../../../../src/core/fleet/entries.js';
import type { FleetMember } from '../../../../../src/core/fleet/processes.js';
import { writeCordonMark } from '../../../../../src/core/format/heartbeat/cordon.js';
import {
  findDrains,
  findMoves,
  findPartialChanges,
  type LaneLayout,
} from '../../../../../src/core/inspect/survey/unfinished-fleet-work.js';
import { reportForLane, reportForPattern } from '../../../../../src/core/inspect/survey/scoped-report.js';
import { buildReport, laneFindings } from '../../../../../src/core/inspect/view/planner/cluster-report.js';
import { reportCordons } from '../../../../../src/core/inspect/view/sequencers/cordons.js';
import { inspectCluster } from '../../../../../src/core/inspect/view/inspect.js';
import { describeWork, workSteps, type UnfinishedWork } from '../../../../../src/core/inspect/view/unfinished.js';
import { portOf, stillClock, type Made } from '../../../../support/states/made-states.js';

const NODE = { memory: 'admitted', lock: 'running', holder: 'seq-a', head: 9, block: 'x', epoch: 3 } as const;
const MADE: Made = {
  nodes: [NODE, NODE, NODE],
  sequencers: [
    { id: 'seq-a', state: 'alive' },
    { id: 'seq-b', state: 'alive' },
  ],
  held: false,
  stray: -1,
};
const nodes = MADE.nodes.map((one, at) => portOf(one, at, MADE));
const HEALTHY = await inspectCluster({ nodes, limitMs: 100, clock: stillClock });
const CORDON = { by: 'ann@ops', reason: 'disk', atMs: 1000 };

const stepsOf = (work: UnfinishedWork): string[] => stepTexts(workSteps(work));
const mark = (version: number, isSet = true) => ({
  id: 'b',
  mark: writeCordonMark({ version, cordon: isSet ? CORDON : undefined }),
});

test.each([
  ['a stopped sequencer', [{ id: 'b', seenMs: 1 }], [mark(1)], [], true],
  ['one that the nodes no longer list', [], [mark(1)], [], true],
  ['a cordon that one node has seen undone', [], [mark(1), mark(2, false)], [], false],
  ['a process of a fleet', [{ id: 'b', seenMs: 1, lanes: 'many' as const }], [], [mark(1)], true],
  ['another process with the id of one of a fleet', [{ id: 'b', seenMs: 1 }], [], [mark(1)], false],
])('the cordon of %s', (_, absent, own, ofFleet, isListed) => {
  const expected = isListed ? [{ id: 'b', isDown: true, ...CORDON }] : [];
  expect(reportCordons({ sequencers: HEALTHY.sequencers, absent }, own, ofFleet)).toMatchObject(expected);
});

test('lanes that are frozen for one reason are one entry, whose steps cover all of them', () => {
  const frozen = (lane: string, reason: string) => {
    const freeze = { by: 'ann@ops', reason, sinceMs: 1000, untilMs: 9000, remainingMs: 1, height: null };
    return laneFindings(lane, { ...HEALTHY, freeze });
  };
  const { unfinished } = buildReport([frozen('', 'x'), frozen('a', 'x'), frozen('b', 'x'), frozen('c', 'y')]);
  expect(unfinished.map((work) => stepsOf(work)[0])).toEqual([
    'to undo it: seq lane freeze --undo',
    'to undo it: seq lane freeze --lanes a,b --undo',
    'to undo it: seq lane freeze c --undo',
  ]);
  expect(describeWork(unfinished[2]!)).toBe(
    'c is frozen until 1970-01-01T00:00:09Z (by ann@ops at 1970-01-01T00:00:01Z: y)',
  );
});

test('a frozen lane is OK, and the headline says that its callers are refused', () => {
  const freeze = { by: 'ann@ops', reason: 'x', sinceMs: 1000, untilMs: 9000, remainingMs: 1, height: null };
  const view = { ...HEALTHY, freeze };
  const others = [laneFindings('a', view)];
  const counts = { CRIT: 0, UNKNOWN: 0, WARN: 0, OK: 1 };
  const reports = [reportForLane('a', view), reportForLane('', HEALTHY, others), reportForPattern(others, counts)];
  for (const { headline } of reports)
    expect(headline).toMatchObject({ verdict: 'OK', reason: expect.stringMatching(/^a is frozen, .* refused; /) });
});

/** `r3=new` has been given that address by a leader, and `r3@x` is only spelled differently. */
function layout(lane: string, members: string, level = 5): LaneLayout {
  const memberOf = (word: string) => {
    const [id = '', host = id] = word.split(/[=@]/);
    return { id, incarnation: 'i', url: `redis://${host}`, ...(word.includes('=') && { since: '2.0' }) };
  };
  return { lane, level, members: members.split(' ').map(memberOf) };
}

const REPLACE = 'to continue: seq node replace --on r3 --to redis://new';
const ADD = 'seq cluster resize --add r4=redis://new --dry-run';
const REMOVE = 'seq cluster resize --remove r4 --dry-run';

test.each<[string, string, string, string, string[] | undefined]>([
  ['nothing', 'r3', 'r3', '', undefined],
  ['another spelling of an address', 'r3', 'r3@alias', '', undefined],
  ['a replacement', 'r3', 'r3=new', 'm', [`${REPLACE} --dry-run`]],
  ['a replacement of a silent server', 'r3@dead', 'r3=new', '', [`${REPLACE} --old-server-is-gone --dry-run`]],
  ['a second replacement that left a lane out', 'r3=new', 'r3=old', 'default', [`${REPLACE} --dry-run`]],
  ['a second replacement without a record', 'r3=old', 'r3=new', '', [`${REPLACE} --dry-run`]],
  ['an addition', 'r3', 'r3 r4=new', 'm', [`to continue: ${ADD}`, `to undo it: ${REMOVE}`]],
  ['an addition that left a lane out', 'r3 r4=new', 'r3', 'default', [`to continue: ${ADD}`, `to undo it: ${REMOVE}`]],
  ['a removal of an added node', 'r3 r4=new', 'r3', 'm', [`to continue: ${REMOVE}`]],
  ['a removal of an original node', 'r3', 'r3 r4', '', [`to continue: ${REMOVE}`]],
])('lanes that differ by %s', (_, ofDefault, ofLane, changed, steps) => {
  const records = ['node replace', 'cluster resize'].map((what) => ({ what, at: '7', by: 'ann', reason: 'disk' }));
  const auditOf = (lane: string) => ((lane || 'default') === changed ? records : []);
  const found = findPartialChanges([layout('m', ofLane), layout('', ofDefault)], auditOf, new Set(['redis://dead']));
  expect(found.map(stepsOf)).toEqual(steps ? [steps] : []);
  if (changed) expect(found[0]).toMatchObject({ by: 'ann', reason: 'disk', sinceMs: 7 });
});

test('a replacement that was interrupted after it had retired the old server', () => {
  const { unfinished } = buildReport(
    ['a', 'b'].map((lane) => laneFindings(lane, { ...HEALTHY, replacements: [{ id: 'r3', to: 'redis://new' }] })),
  );
  expect(unfinished).toMatchObject([{ lanes: ['a', 'b'] }]);
  expect(stepsOf(unfinished[0]!)).toEqual([`${REPLACE} --dry-run`]);
});

test('an upgrade that has not reached a lane', () => {
  const found = findPartialChanges([layout('a', 'r1'), layout('', 'r1', 4)], () => [], new Set());
  expect(found).toMatchObject([{ kind: 'upgrade', lanes: [''], by: null }]);
  expect(stepsOf(found[0]!)).toEqual(['to continue: seq cluster upgrade']);
});

test('a move and a drain name their author, and both commands', () => {
  const entry = { state: 'open', by: 'ann', atMs: 5, group: 'two', movingFrom: ['one'] };
  const entries = ['a', 'b'].map((name) => ({ ...entry, name }) as unknown as LaneEntry);
  const process = { id: 'p', draining: true, remaining: { lanes: 1, submissions: 0, readers: 0 } } as FleetMember;
  const auditOf = () => [
    { what: 'lane drain', at: '9', by: 'bob', reason: 'kernel', after: 'p ends' },
    { what: 'lane move', at: '6', by: 'ann', reason: 'growth', after: 'on two' },
  ];
  const found = [...findMoves(entries, auditOf), ...findDrains([process], auditOf)];
  expect(found).toMatchObject([
    { by: 'ann', reason: 'growth', sinceMs: 5 },
    { by: 'bob', reason: 'kernel', sinceMs: 9 },
  ]);
  expect(found.flatMap(stepsOf)).toEqual([
    'to continue: seq lane move a b --to two --across-groups',
    'to undo it: seq lane move a b --to one --across-groups',
    'to continue: seq lane drain p --wait',
    'to undo it: seq lane drain p --undo',
  ]);
});
