// The cluster report: which findings are one cause, their order, when they can end, and how a terminal shows them.
import { expect, test } from 'vitest';
import { statusResult } from '../../../../../src/cli/present/cluster/status.js';
import { renderParts } from '../../../../../src/cli/present/text.js';
import { QUIET_LINK } from '../../../../../src/core/format/heartbeat/host-reports.js';
import { IDLE_LOAD } from '../../../../../src/core/ports/load.js';
import { stepLines, stepTexts } from '../../../../../src/core/errors/step-lines.js';
import { seq } from '../../../../../src/core/errors/steps.js';
import type { Subject } from '../../../../../src/core/errors/verdicts.js';
import { EndEvidence } from '../../../../../src/core/host/events/end-evidence.js';
import { inferOutages } from '../../../../../src/core/inspect/history/outages.js';
import type { Term } from '../../../../../src/core/inspect/history/term-timeline.js';
import { reportForLane } from '../../../../../src/core/inspect/survey/scoped-report.js';
import type { CallerSummary } from '../../../../../src/core/inspect/view/sequencers/callers.js';
import { buildReport, laneFindings } from '../../../../../src/core/inspect/view/planner/cluster-report.js';
import type {
  ClusterView,
  Finding,
  Statement,
  SummarizeOptions,
} from '../../../../../src/core/inspect/view/cluster-view.js';
import { laneCopies } from '../../../../../src/core/inspect/view/sequencers/copies.js';
import type { Facts } from '../../../../../src/core/inspect/view/findings/facts.js';
import { inspectCluster } from '../../../../../src/core/inspect/view/inspect.js';
import { isObservable } from '../../../../../src/core/inspect/view/observable.js';
import type { SequencerRow } from '../../../../../src/core/inspect/view/sequencers/presence.js';
import { findingText } from '../../../../../src/core/inspect/view/text/report-text.js';
import { startFactsIn } from '../../../../../src/core/inspect/view/sequencers/start-facts.js';
import { judge } from '../../../../../src/core/inspect/view/verdict.js';
import type { NodeProbe } from '../../../../../src/core/nodes/node-probe.js';
import { EMPTY_ROSTER } from '../../../../../src/core/protocol/roster.js';
import { portOf, stillClock, type Made } from '../../../../support/states/made-states.js';
import { statusResultOf } from '../../../../support/states/status-result.js';
import { fact, reasonText, time } from '../../../../../src/core/inspect/view/text/statements.js';
import { summariesIn, summaryCall } from '../../../../../src/core/format/node-records/settings-summary.js';
import { IF_IT_RUNS } from '../../../../../src/core/inspect/view/sequencers/why-unable.js';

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
const HEALTHY = await inspectCluster({
  nodes: MADE.nodes.map((one, at) => portOf(one, at, MADE)),
  limitMs: 100,
  clock: stillClock,
});

const STATUS = {
  own: { name: '', nodes: [], probes: [], view: HEALTHY },
  others: null,
  isPattern: false,
  locks: null,
  report: reportForLane('', HEALTHY),
};
const TERMINAL = { format: 'table' as const, width: 80, height: 24, colour: false, quiet: false, fields: [] };

type Row = Partial<SequencerRow>;

function viewOf(a: Row, b: Row, changes: Partial<Facts> = {}, options: SummarizeOptions = {}): ClusterView {
  const sequencers = HEALTHY.sequencers.map((one, at) => ({ ...one, load: IDLE_LOAD, ...[a, b][at] }));
  const rest = {
    lane: '',
    producer: '',
    newer: [],
    clusters: [],
    clocks: [],
    otherLeader: null,
    copied: [],
    retired: [],
  };
  const facts = { ...HEALTHY, ...rest, start: startFactsIn('', []), sequencers, ...changes };
  return { ...facts, ...judge(facts, options) };
}

const SLOW: Row = { load: { ...IDLE_LOAD, sustained: { disk: { forMs: 12_000, delayMs: 1000 } } } };
const BACKUP: Row = { backupBehind: 'since noon: ENOSPC', backupFailure: 'ENOSPC' };
const FLEET: Row = { lanes: 'many' };
const R3_DOWN: Partial<Facts> = {
  nodes: HEALTHY.nodes.with(2, { ...HEALTHY.nodes[2]!, state: 'DOWN', admitted: false }),
};
const NO_LEADER: Partial<Facts> = { leader: null, nodes: HEALTHY.nodes.map((one) => ({ ...one, holder: null })) };
const KEEPS = { summary: { settings: { keep: '9' }, lost: [], changes: [], intended: [] } } as unknown as Row;
const LOST_R3 = { links: [{ node: 'r3', failures: 9, error: '' }] } as unknown as Row;

test.each<[string, ClusterView, string[], string]>([
  [
    'a backup and the disk of the leader',
    viewOf(SLOW, BACKUP),
    ['DISK_SLOW', 'BACKUP_BEHIND'],
    'seq stepdown --to seq-b',
  ],
  ['a backup and the disk of a standby', viewOf(BACKUP, SLOW), ['BACKUP_BEHIND', 'DISK_SLOW'], 'the --backup target'],
  [
    'a dead node and the disk of the leader',
    viewOf(SLOW, LOST_R3, R3_DOWN),
    ['DISK_SLOW', 'NODE_DOWN'],
    'seq stepdown',
  ],
  ['two slow disks', viewOf(SLOW, SLOW), ['DISK_SLOW', 'DISK_SLOW'], 'examine the disk of seq-a'],
])('%s → present harm comes first, with its step', (_, view, codes, step) => {
  const { findings, headline } = reportForLane('', view);
  expect(findings.map(({ code }) => code)).toEqual(codes);
  expect(stepTexts(headline.next)[0]).toContain(step);
});

const idle = (ms: number): Statement => fact`idle for ${time(ms)}`;
const waits = (ms: number): Statement => fact`waits up to ${time(ms, 'peak')}`;

test.each<[string, Statement[], Statement[], string]>([
  ['one event, read a moment apart', [idle(8000), 'a'], [idle(8100), 'a'], 'l1, l2: idle for 8.0 s; a'],
  ['different times', [idle(50_000)], [idle(8000)], 'l1, l2: idle for 8.0 s to 50.0 s'],
  ['different peaks', [waits(300)], [waits(900)], 'l1, l2: waits up to 900ms'],
  ['another detail', [idle(8000), 'a'], [idle(8000), 'b'], 'l1, l2: idle for 8.0 s; in l1, a'],
  ['another headline', [idle(8000), 'a'], ['b'], 'l1: idle for 8.0 s; a; NO_LEADER also in l2'],
  ["a time in a child's message", ['a', 'retry in 5 s'], ['a', 'retry in 9 s'], 'l1, l2: a; in l1, retry in 5 s'],
  ["a semicolon in a child's message", ['a', 'x; y :('], ['a', 'x; z'], 'l1, l2: a; in l1, x; y :('],
])('a merged finding states of all lanes only what holds in all: %s', (_, first, second, text) => {
  const found = { verdict: 'CRIT' as const, code: 'NO_LEADER', nodes: [], next: [] };
  const lanes = [first, second].map((statements, at) => ({
    lane: `l${at + 1}`,
    findings: [{ ...found, statements, reason: reasonText(statements) }],
  }));
  expect(buildReport(lanes).findings.map((one) => findingText(one))).toEqual([text]);
});

test.each(['', 'm-1'])('the lane %j is held for 50 min and another for 5 → the finding has both times', (first) => {
  const held = (lane: string, ttlMs: number) =>
    laneFindings(lane, viewOf({}, {}, { heldOn: ['r1'], hold: { by: 'me', reason: 'x', ttlMs, nodes: 3 } }));
  const { findings } = buildReport([held(first, 3_000_000), held('m-2', 300_000)]);
  expect(findings.map((one) => findingText(one))).toEqual([expect.stringContaining('for another 300 s to 3000 s')]);
});

test('a slow host in 600 lanes is one finding, with the lanes that it leads and a cordon', () => {
  const lanes = Array.from({ length: 600 }, (_, at) => {
    const lane = `t-${at}`;
    const leader = { ...HEALTHY.leader!, id: at < 200 ? 'seq-b' : 'seq-a' };
    return laneFindings(lane, viewOf({ ...SLOW, ...FLEET }, FLEET, { lane, leader }));
  });
  const { findings, headline } = reportForLane('', viewOf(FLEET, FLEET), lanes);
  expect(findings).toMatchObject([{ subject: { kind: 'sequencer', id: 'seq-a' }, lane: 't-200', ageMs: 12_000 }]);
  expect([findings[0]!.lanes.length, findings[0]!.harmedLanes.length]).toEqual([600, 400]);
  expect(stepTexts(headline.next, { lane: 't-1' })[0]).toBe('seq cordon seq-a');
});

test('lanes without a leader for different reasons are different findings, and an unmatched one harms no other', () => {
  const empty = { ...NO_LEADER, sequencers: [], committed: { ...HEALTHY.committed!, height: 0 } };
  const { findings } = buildReport([
    laneFindings('held', viewOf({}, {}, { ...NO_LEADER, hold: { by: 'me', reason: '', ttlMs: 1, nodes: 3 } })),
    laneFindings('new', viewOf({}, {}, { ...empty, lane: 'new' }, { unmatching: [{ id: 'a', pattern: 't-*' }] })),
  ]);
  expect(findings.map(({ lanes }) => lanes)).toEqual([['held'], ['new']]);
  expect(findings[1]!.reason).toContain("'t-*' on a");
  expect(stepLines(findings[1]!.next).slice(0, 2)).toEqual([
    { label: 'advice', text: expect.stringContaining("--lanes 't-*,new'") as string },
    { label: 'advice', text: 'seq run --id NEW --http HOST:PORT --lanes new' },
  ]);
});

test('a group without a standby decides the verdict, and its step has the pattern of the group', () => {
  const group = { name: 'two', runners: ['seq-a'], hasOthers: true, mayHaveBackup: true, pattern: 't-*' };
  const { headline } = reportForLane('', HEALTHY, [laneFindings('t-1', viewOf({}, { alive: false }, {}, { group }))]);
  expect([headline.verdict, stepTexts(headline.next)[0]]).toEqual([
    'WARN',
    "seq run --lanes 't-*' --id seq-b --store DIR --group two",
  ]);
});

test('lost margin in another lane is WARN for programs and people', () => {
  const report = reportForLane('', HEALTHY, [laneFindings('t-1', viewOf({}, { ready: false }))]);
  expect(report).toMatchObject({ headline: { verdict: 'WARN' }, counted: [{ code: 'NO_STANDBY' }] });
  const result = statusResult({ ...STATUS, report });
  expect(result).toMatchObject({ verdict: { verdict: 'WARN' }, data: { report: { verdict: 'WARN' } } });
  expect(renderParts(result, TERMINAL, []).head).toMatch(/^WARN /);
});

test("the restart of a fleet's process has --lanes, and not the lane of the finding", () => {
  const { next } = viewOf(FLEET, { ...FLEET, alive: false }, { lane: 't-1' });
  expect(stepTexts(next, { lane: 't-1' })[0]).toBe('seq run --id seq-b --store DIR --lanes PATTERN');
});

test("a fleet's lane has the callers of its processes, except those of another lane", () => {
  const rates = { requestsPerSecond: 1, itemsPerSecond: 1, errorsPerSecond: 0, errorCode: '', address: '' };
  const callers = ['t-1', 't-2', ''].map((lane) => ({ name: lane || 'all', lane, ...rates }));
  const processes = viewOf({ callers }, {}).sequencers;
  const { data } = statusResult({ ...STATUS, own: { ...STATUS.own, name: 't-1' }, processes });
  expect((data as CallerSummary).callers!.map(({ name }) => name).sort()).toEqual(['all', 't-1']);
});

test('lanes that are held for different reasons are different findings', () => {
  const held = (reason: string, at: number) =>
    laneFindings(`t-${at}`, viewOf({}, {}, { heldOn: ['r1'], hold: { by: 'me', reason, ttlMs: 1, nodes: 3 } }));
  expect(buildReport(['x', 'y', 'x'].map(held)).findings.map(({ lanes }) => lanes)).toEqual([['t-0', 't-2'], ['t-1']]);
});

test('a hold hides no dead sequencer, and a lost quorum hides no hold', () => {
  const hold = { by: 'me', reason: '', ttlMs: 1, nodes: 3 };
  expect(viewOf({ alive: false }, {}, { ...NO_LEADER, hold }).reason).toContain('seq-a has sent no heartbeat');
  const nodes = NO_LEADER.nodes!.map((one, at) =>
    at === 0 ? one : { ...one, state: 'DOWN' as const, admitted: false },
  );
  const { findings } = viewOf({ role: 'follower' }, {}, { leader: null, nodes, heldOn: ['r1'] });
  expect(findings.map(({ code }) => code)).toEqual(['NO_QUORUM', 'NODE_DOWN', 'NODE_DOWN', 'HELD']);
});

test.each<[string, Subject['kind'], string, string, ClusterView, boolean]>([
  ['NODE_LAGGING', 'node', 'r3', 'all is well', HEALTHY, true],
  ['NODE_LAGGING', 'node', 'r3', 'the node is down', viewOf({}, {}, R3_DOWN), false],
  ['NODE_DOWN', 'node', 'r4', 'the node was removed', HEALTHY, true],
  ['NO_STANDBY', 'lane', '', 'there is no leader', viewOf({}, {}, NO_LEADER), false],
  ['NO_QUORUM', 'lane', '', 'there is no leader', viewOf({}, {}, NO_LEADER), true],
  ['DISK_LOW', 'sequencer', 'seq-b', 'it is silent', viewOf({}, { alive: false }), false],
  ['DISK_SLOW', 'sequencer', 'seq-b', 'the disk is idle', viewOf({}, {}), false],
  [
    'DISK_SLOW',
    'sequencer',
    'seq-b',
    'syncs are fast',
    viewOf({}, { load: { ...IDLE_LOAD, latency: { sync: { p50Ms: 2, p99Ms: 9 } } } }),
    true,
  ],
  [
    'STORE_ABSENT',
    'store',
    'a1',
    'the roster is unread',
    viewOf({}, {}, { powerCut: { recovers: null, why: '' } }),
    false,
  ],
  [
    'STORE_ABSENT',
    'store',
    'a1',
    'another is offline',
    viewOf({}, {}, { powerCut: { recovers: false, why: '' } }),
    true,
  ],
  ['DISK_LOW', 'sequencer', 'seq-c', 'it was removed', HEALTHY, true],
  ['DISK_SLOW', 'lane', '', 'an older release recorded it without a subject', viewOf(SLOW, {}), false],
  ['BACKUP_BEHIND', 'backup', 'seq-b', 'its runs still fail', viewOf({}, { backupFailure: 'ENOSPC' }), false],
])('whether %s of %s %s can end while %s', (code, kind, id, _, view, canEnd) => {
  expect(isObservable({ code, subject: { kind, id } }, view)).toBe(canEnd);
});

test('a restarted sequencer ends its findings only after it has had time to measure again', () => {
  const evidence = new EndEvidence('seq-a');
  const finding = { code: 'CPU_STARVED', node: '', about: 'sequencer seq-b', severity: 'WARN', message: '' } as const;
  const canEnd = (pid: number, at: number) =>
    evidence.update(viewOf({}, { pid }), [], at)({ ...finding, at: 0, by: 'seq-a', wasSeenHere: true });
  expect([canEnd(1, 0), canEnd(2, 1000), canEnd(2, 15_000), canEnd(2, 21_000)]).toEqual([true, false, false, true]);
});

test.each([2, 6, 30])('%i findings fit 24 rows, each with its step, and a blocked start stays visible', (length) => {
  const findings = Array.from({ length }, (_, at): Finding => ({
    verdict: 'WARN',
    code: 'NODE_DOWN',
    reason: 'down',
    nodes: [`r${at}`],
    next: [seq('node admit', at)],
  }));
  const view: ClusterView = {
    ...HEALTHY,
    findings,
    next: findings[0]!.next,
    notices: [{ code: 'START_BLOCKED', reason: 'c cannot start', nodes: [], next: [] }],
  };
  const result = statusResultOf(view, true);
  const { head, warnings, body } = renderParts(result, TERMINAL, result.warnings!);
  expect(`${head}${body}`.split('\n').length).toBeLessThanOrEqual(24);
  expect([head.match(/^WARN {2}down\nnext: /gm)!.length, warnings]).toEqual([Math.min(length, 10), []]);
  expect(head).toContain('c cannot start');
});

const UNIT = { by: 'systemd', host: 'b', unit: 'u' } as const;

test.each<[Row, string, string]>([
  [{ lostLeaders: ['seq-a'], tokenDeniedBy: ['seq-a'] }, 'FORWARDING_DEGRADED', '--http-token-file'],
  [{ lostLeaders: ['seq-a'], certificateDeniedBy: ['seq-a'] }, 'FORWARDING_DEGRADED', '--http-client-ca'],
  [{ unreached: ['seq-a'], tokenDeniedBy: ['seq-a'] }, 'LEADER_UNREACHED', '--http-token-file'],
  [
    { ...FLEET, httpErrors: [{ route: 'submit', code: 'FORWARD_DENIED', requests: 9 }] },
    'FORWARDING_DEGRADED',
    '--http-token-file',
  ],
  [{ secretProblem: 'no usable pair' }, 'SECRET_INVALID', 'before any restart'],
  [{ tokenFileProblem: 'see line 2' }, 'TOKEN_FILE_INVALID', 'token file'],
  [{ tokenFileProblem: 'see line 2', launch: { ...UNIT, reloads: true } }, 'TOKEN_FILE_INVALID', 'systemctl reload u'],
  [{ unreached: ['seq-a'], tokenDeniedBy: ['seq-a'], launch: UNIT }, 'LEADER_UNREACHED', 'systemctl restart u'],
])('a standby with %j has the finding %s, and one step about its credentials', (standby, code, remedy) => {
  const { findings } = buildReport([laneFindings('', viewOf({ url: 'http://a' }, standby))]);
  expect(findings).toMatchObject([
    { code, subject: { id: 'seq-b' }, next: [{ kind: 'advice' }, { command: 'explain' }] },
  ]);
  expect(JSON.stringify(findings[0]!.next)).toContain(remedy);
});

test('past failovers are listed after the notices about the present', () => {
  const notices = (['LEADER_FLAPPING', 'REQUESTS_REJECTED'] as const).map((code) => ({
    code,
    reason: '',
    nodes: [],
    next: [],
  }));
  expect(buildReport([{ lane: '', findings: [], notices }]).notices).toMatchObject(notices.toReversed());
});

test.each([
  ['only the leader', false, 'seq stepdown --to seq-b'],
  ['both sequencers', true, 'check the load'],
])('probes of a slow node time out for %s', (_, isShared, step) => {
  const counts = { probes: 6, failures: 5, rttMs: 0, resets: 0, restarts: 0, cpuPercent: 0, commandPercent: 0 };
  const links = [{ node: 'r1', error: 'no response', command: '', ...counts }];
  const view = viewOf({ links, load: { ...IDLE_LOAD, slowNodes: ['r1'] } }, isShared ? { links } : {});
  expect(stepTexts(reportForLane('', view).headline.next)[0]).toContain(step);
});

test.each([
  ['a move to another group', 99_000, 0, [86_000, 100_000]],
  ['a restart of the standby', 0, 99_000, [86_000, 100_000]],
  ['neither', 0, 0, []],
])('the outage between a crash and a term that follows %s', (_, atMs, startedAtMs, times) => {
  const terms = [
    { leader: 'c', recorded: true, endCode: '', heightTo: 5, lastAt: 86_000 },
    { leader: 'a', heightFrom: 6, firstAt: 100_000, gapBeforeMs: 14_000 },
  ] as unknown as Term[];
  const sequencers = [{ id: 'a', extra: { startedAtMs: String(startedAtMs) } }];
  const probes = [{ reply: { outcome: 'accepted', value: { sequencers } } }] as unknown as NodeProbe[];
  const entries = inferOutages(
    { view: viewOf(FLEET, FLEET), probes, entry: { version: 2, group: 'one', atMs } },
    terms,
    [],
  );
  expect(entries.map(({ at }) => at)).toEqual(times);
});

test.each([
  [{ hasStopped: true }, true],
  [{}, false],
] as const)('the last summary of an absent sequencer has %j → its shutdown is stated: %s', (end, isStated) => {
  const identity = { id: 'b', instance: '1', host: 'h', isFleet: false, startedAtMs: 0 };
  const { text } = summaryCall({ ...identity, settings: {}, changes: [], lost: [], intended: [], ...end });
  const [summary] = summariesIn([{ timeMs: 9000, summaries: [{ atMs: 0, text }] }]);
  for (const lane of [{ sequencers: HEALTHY.sequencers.slice(0, 1) }, { ...NO_LEADER, sequencers: [] }]) {
    const { reason, next } = viewOf({}, {}, { ...lane, absent: [{ id: 'b', seenMs: 9000, summary }] });
    expect([reason.includes('b was shut down 9.0 s ago'), next.includes(IF_IT_RUNS)]).toEqual([isStated, !isStated]);
  }
});

const FAILED: Row = {
  ready: false,
  blockedByChild: true,
  why: 'the producer failed: BOOM',
  child: { failure: { why: 'BOOM', isOver: false } },
};
const UNAVAILABLE: Row = { ...FAILED, why: 'it is unavailable: BOOM', child: { unavailable: 'BOOM' } };
const FLAPS: Row = { failoverAgesMs: [1000, 2000, 3000], lastFailover: { code: 'PRODUCER_FAILED', cause: 'BOOM' } };
const headOf = (view: ClusterView): string => renderParts(statusResultOf(view, true), TERMINAL, []).head;

test.each([
  ['both have failed', viewOf(FAILED, FAILED, NO_LEADER)],
  ['both are unavailable', viewOf(UNAVAILABLE, UNAVAILABLE, NO_LEADER)],
  ["the standby's has failed", viewOf({}, FAILED)],
  ["the leader's has failed", viewOf(FAILED, {})],
  ['the failure has caused failovers', viewOf(FLAPS, FAILED)],
])('children: %s → a terminal shows the error once, and the reason for programs has it', (_, view) => {
  expect(headOf(view).match(/BOOM/g)).toHaveLength(1);
  expect(statusResultOf(view).verdict!.reason).toContain('BOOM');
});

test('a frozen lane → a terminal begins with the freeze and its step, and does not list it again', () => {
  const freeze = { by: 'ann@ops', reason: 'x', sinceMs: 1000, untilMs: 9000, remainingMs: 1, height: null };
  const head = headOf(viewOf({}, {}, { freeze }));
  expect(head).toMatch(/^OK +the default lane is frozen.*ann@ops.*refused.*lane freeze --undo/s);
  expect(head.match(/frozen/g)).toHaveLength(1);
});

test.each([
  ['getStatus', false],
  ['submit', true],
])(
  "the leader rejects a standby's token, and requests to %s → they have a notice of their own: %s",
  (route, isShown) => {
    const leader = { url: 'http://a', httpErrors: [{ route, code: 'TOKEN_NEEDED', requests: 4 }] };
    const head = headOf(viewOf(leader, { unreached: ['seq-a'], tokenDeniedBy: ['seq-a'] }));
    expect([head.includes('rejects the token'), head.includes('TOKEN_NEEDED')]).toEqual([true, isShown]);
  },
);

const REJECTING: Row = { httpErrors: [{ route: 'submit', code: 'NO_LEADER', requests: 40 }] };
const failingOn = (nodes: string[], error = 'no response'): Row => ({
  links: nodes.map((node) => ({ ...QUIET_LINK, node, probes: 16, failures: 13, error: `${error} from ${node}` })),
});
const LOSSY = failingOn(['r1', 'r2', 'r3']);
const UNREADY: Row = { ready: false, why: 'it reaches 1 admitted node' };
const WITHOUT_RECEIPTS: Row = { load: { ...IDLE_LOAD, failingForMs: 20_000 } };

test.each<[string, ClusterView, string[]]>([
  ['nobody leads', viewOf(REJECTING, REJECTING, NO_LEADER), []],
  ['callers have an outage', viewOf({}, { ...REJECTING, ...WITHOUT_RECEIPTS }), []],
  ['the standby is cut off by its link', viewOf({}, { ...REJECTING, ...LOSSY, ...UNREADY }), []],
  ['the standby is ready on such a link', viewOf({}, { ...REJECTING, ...LOSSY }), ['NODE_UNSTABLE']],
  ['the failover is over', viewOf({}, REJECTING), ['REQUESTS_REJECTED']],
])('requests were rejected, and %s → a terminal counts them below their cause', (_, view, notices) => {
  const { findings = [], data } = statusResultOf(view, true);
  expect(findings.map(({ code }) => code)).toEqual(notices);
  expect(headOf(view).match(/\b[48]0 requests/g)).toHaveLength(1);
  expect(data.report!.notices.map(({ code }) => code)).toContain('REQUESTS_REJECTED');
});

test.each<[string, Row, Row, boolean]>([
  ['on every node', {}, LOSSY, true],
  ['on one node', {}, failingOn(['r1']), false],
  ['like those of the leader', LOSSY, LOSSY, false],
  ['for a password', {}, failingOn(['r1', 'r2', 'r3'], 'NOAUTH'), false],
  [
    'while it is starved',
    {},
    { ...LOSSY, load: { ...IDLE_LOAD, sustained: { cpu: { forMs: 1, delayMs: 1 } } } },
    false,
  ],
])("a standby's requests fail %s → whether its network is blamed", (_, leader, standby, isBlamed) => {
  const view = viewOf(leader, { ...standby, ...UNREADY });
  expect(view.findings.find(({ code }) => code === 'NO_STANDBY')!.cause?.code === 'NODE_UNSTABLE').toBe(isBlamed);
  expect(headOf(view).includes('suspect the network of seq-b')).toBe(isBlamed);
});

test('every node has restarted → a terminal states it once, and programs get a finding for each node', async () => {
  const made: Made = { ...MADE, nodes: MADE.nodes.map((one) => ({ ...one, memory: 'restarted' })) };
  const nodes = made.nodes.map((one, at) => portOf(one, at, made));
  const view = await inspectCluster({ nodes, limitMs: 100, clock: stillClock });
  expect(headOf(view).match(/restarted|not admitted/g)).toEqual(['not admitted', 'restarted']);
  expect(view.findings.filter(({ code }) => code === 'NODE_NOT_ADMITTED')).toHaveLength(3);
});

test('failover is paused → a terminal states it once, and JSON also lists it as unfinished work', () => {
  const view = viewOf({}, {}, { heldOn: ['r1'], hold: { by: 'me', reason: 'WHY', ttlMs: 9000, nodes: 3 } });
  expect(headOf(view).match(/seq resume/g)).toHaveLength(1);
  expect(reportForLane('', view).unfinished).toMatchObject([{ kind: 'hold' }]);
});

test.each<[string, Row, Row, string[]]>([
  ['both have trimmed', { heightFrom: 5, ...KEEPS }, { heightFrom: 5, ...KEEPS }, []],
  ['one backfills', {}, { heightFrom: 5, backfillHeight: 5 }, ['seq-b']],
  [
    'one backfills, and the other has trimmed',
    { heightFrom: 5, ...KEEPS },
    { heightFrom: 5, backfillHeight: 5 },
    ['seq-a', 'seq-b'],
  ],
])('stores: %s → the line about copies says which lack older blocks', (_, a, b, ids) => {
  expect(laneCopies(viewOf(a, b)).partial.map(({ id }) => id)).toEqual(ids);
});

test('one cause has two effects → a terminal states it once', () => {
  const { sequencers } = viewOf(
    { outOfDescriptors: true, url: 'http://a' },
    { unreached: ['seq-a'], tokenDeniedBy: ['seq-a'] },
  );
  const head = headOf(viewOf({}, {}, { sequencers: [...sequencers, { ...sequencers[1]!, id: 'seq-c' }] }));
  expect(head.match(/descriptors|token of seq-./g)).toEqual(['descriptors', 'token of seq-b', 'token of seq-c']);
});

test('a standby has another obstacle, whose words resemble the error of its child → a terminal shows it', () => {
  expect(headOf(viewOf({}, { ...FAILED, blockedByChild: undefined, why: 'BOOM-DISK hangs' }))).toContain('BOOM-DISK');
});

test("a child's error has a semicolon → the headline is not broken there", () => {
  const head = headOf(viewOf({}, { child: { snapshots: `x; y ${'and more '.repeat(9)}` } }));
  expect(head.split('\n')[0]).toContain('x; y');
});

test.each([
  ['an intact store', {}, 'restart'],
  ['a deleted store', { storeDeleted: true }, 'keep'],
  ['a store that is not ready', { ready: false }, 'keep'],
])("the leader's store is deleted, and the standby has %s → %j, %s", (_, standby, action) => {
  const [found] = viewOf({ storeDeleted: true }, standby).serviceFindings!;
  expect(found).toMatchObject({ code: 'STORE_DELETED', subject: { id: 'seq-a' } });
  expect(found!.next[0]).toMatchObject({ text: expect.stringContaining(`${action} seq-a`) });
});

test.each<Row>([
  { backupFailure: 'BOOM' },
  { backupFailure: 'BOOM', backupBehind: 'since 1: BOOM' },
  { overBound: 'BOOM' },
])('both sequencers report %j → a terminal states it once and names both, and programs get both', (row) => {
  const view = viewOf(row, row);
  expect(headOf(view).match(/BOOM|also on seq-b/g)).toEqual(['BOOM', 'also on seq-b']);
  expect([...view.findings, ...view.notices]).toHaveLength(2);
});

test.each([
  [undefined, 1],
  ['BOOM', 0],
])('both children have got over a failure, with the snapshot error %s → %i warnings on a terminal', (snapshots, n) => {
  const row = { child: { snapshots, failure: { why: 'BOOM', isOver: true } } };
  const warnings = [true, false].map((isBrief) => statusResultOf(viewOf(row, row), isBrief).warnings!.length);
  expect(warnings).toEqual([n, 2]);
});

const overBound = (overBoundBy: string): Row => ({ overBound: `too much for ${overBoundBy}`, overBoundBy });
const UNSAVED: Row = { child: { snapshots: 'BOOM' } };
const LOCKED_OUT: Row = { ready: false, margin: 'outside', unreached: ['seq-a'], tokenDeniedBy: ['seq-a'] };

// prettier-ignore
test.each<[string, a: Row, b: Row, onTerminal: string[], forPrograms: number]>([
  ["the standby's child fails", {}, FAILED, ['PRODUCER_FAILED'], 2],
  ['the backup fails, and both stores grow', { ...BACKUP, ...overBound('backup') }, { ...BACKUP, ...overBound('backup') }, ['BACKUP_BEHIND'], 4],
  ['snapshots fail, and a store grows', { ...UNSAVED, ...overBound('child') }, UNSAVED, ['SNAPSHOT_FAILED'], 2],
  ['snapshots fail, and keys fill a store', { ...UNSAVED, ...overBound('keys') }, UNSAVED, ['SNAPSHOT_FAILED', 'STORE_OVER_BOUND'], 2],
  ["the backup fails, and the other sequencer's store grows", BACKUP, overBound('backup'), ['BACKUP_BEHIND', 'STORE_OVER_BOUND'], 2],
  ['a new standby has a wrong token', { url: 'http://a' }, LOCKED_OUT, ['LEADER_UNREACHED'], 3],
])('%s → a terminal has an entry for each cause', (_, a, b, onTerminal, forPrograms) => {
  const view = viewOf(a, b);
  const { findings = [], data } = statusResultOf(view, true);
  const listed = [reportForLane('', view).counted[0]!, ...findings.filter(({ verdict }) => verdict !== 'NOTICE')];
  expect(listed.map(({ code }) => code)).toEqual(onTerminal);
  expect(data.report!.findings).toHaveLength(forPrograms);
});

const AT_BLOCK: Row = {
  child: { failure: { why: 'BOOM', isOver: false, replay: { store: '/s', fromSnapshot: false } } },
};

test.each<[string, Row, boolean]>([
  ['at a block', AT_BLOCK, false],
  ['at a block, in a fleet', { ...AT_BLOCK, ...FLEET }, true],
  ['at its start, so its command may be wrong', {}, true],
])('a child fails %s → the steps mention a restart of the sequencer', (_, row, needsRestart) => {
  const view = viewOf({ lanes: row.lanes }, { ...FAILED, ...row });
  const found = view.findings.find(({ code }) => code === 'PRODUCER_FAILED')!;
  expect(stepTexts(found.next).join().includes('restart seq-b')).toBe(needsRestart);
});

test.each([
  [1, ['only 3 to 8']],
  [6, ['no 3 to 5', 'only 6 to 8']],
  [9, ['no 3 to 8']],
])("blocks 3 to 8 have no second copy, and the leader's store begins at %i → %j", (heightFrom, expected) => {
  const singleCopy = { heightFrom: 3, heightTo: 8, limit: 'retain-blocks', isChosen: true, capBytes: 1 } as const;
  const { reason } = viewOf({ singleCopy, heightFrom }, {}).notices[0]!;
  const stated = [...reason.matchAll(/\b(no|only) [^;]* blocks (\d+ to \d+)/g)];
  expect(stated.map(([, copies, range]) => `${copies} ${range}`)).toEqual(expected);
});

const reportOf = (id: string, code: string, more = {}) => ({
  id,
  host: 'h',
  lane: '',
  pattern: '',
  store: `/${id}`,
  state: 'exited' as const,
  code,
  message: 'BOOM',
  ageMs: 10,
  ...more,
});
const withoutSequencers = (...reports: ReturnType<typeof reportOf>[]): ClusterView =>
  viewOf(
    {},
    {},
    {
      ...NO_LEADER,
      sequencers: [],
      absent: reports.map(({ id }) => ({ id, seenMs: 9000 })),
      start: { lane: '', cluster: HEALTHY.cluster, usage: 'used', reports },
    },
  );

test('two starts were refused alike → the headline of a terminal states the error once, in place of the silence', () => {
  const view = withoutSequencers(reportOf('seq-a', 'BAD_LANE'), reportOf('seq-b', 'BAD_LANE'));
  const { reasonClauses, findings } = statusResultOf(view, true);
  expect([reasonClauses!.join().match(/BOOM|heartbeat/g), findings]).toEqual([['BOOM'], []]);
  expect(headOf(view)).toContain('seq explain BAD_LANE');
});

test.each([
  ['exited', 'seq run'],
  ['waiting', 'starts by itself'],
])('a start has met a busy port, and is %s → %s', (state, step) => {
  const { next } = withoutSequencers(reportOf('seq-a', 'PORT_IN_USE', { state }));
  expect(stepTexts(next)[0]).toContain(step);
});

test.each<[string, Made['nodes'][number]['memory'][], RegExp, number]>([
  ['two are silent', ['admitted', 'silent', 'silent'], /unreachable/g, 1],
  ['two deny access', ['admitted', 'denied', 'denied'], /NOAUTH/g, 1],
  ['two are loading', ['admitted', 'loading', 'loading'], /\(LOADING/g, 1],
  ['one is silent, and one has restarted', ['admitted', 'silent', 'restarted'], /unreachable|restarted/g, 2],
])('no quorum: %s → a terminal states each cause once, and programs get each node', async (_, memories, cause, n) => {
  const made: Made = { ...MADE, nodes: memories.map((memory) => ({ ...NODE, memory })) };
  const nodes = made.nodes.map((one, at) => portOf(one, at, made));
  const view = await inspectCluster({ nodes, limitMs: 100, clock: stillClock });
  expect(headOf(view).match(cause)).toHaveLength(n);
  expect(view.findings.filter(({ code }) => code.startsWith('NODE_') && code !== 'NODE_DENIED')).toHaveLength(2);
});

test('a start was refused on empty nodes, which were recovered since → no notice remains', () => {
  expect(withoutSequencers(reportOf('seq-a', 'NOT_INITIALISED')).notices).toEqual([]);
});

test.each([
  [['admitted', 'admitted', 'denied'], true],
  [['admitted', 'denied', 'denied'], false],
] as const)(
  'the nodes are %j → the first step changes the password of a server: %s',
  async (memories, changesServer) => {
    const made = { ...MADE, nodes: memories.map((memory) => ({ ...NODE, memory })) };
    const nodes = made.nodes.map((one, at) => portOf(one, at, made));
    const { next } = await inspectCluster({ nodes, limitMs: 100, clock: stillClock });
    expect(stepTexts(next)[0]!.includes('on the server of r3')).toBe(changesServer);
  },
);

test('both sequencers have stopped → a terminal states it once, and programs get a finding for each store', () => {
  const ids = ['seq-a', 'seq-b'];
  const stores = new Map(ids.map((name) => [`of-${name}`, { name, host: 'h', dir: '/s' }]));
  const roster = { roster: { ...EMPTY_ROSTER, stores, switched: 1 }, trouble: '', founding: false, posts: [] };
  const absent = ids.map((id) => ({ id, seenMs: 90_000 }));
  const view = viewOf({}, {}, { ...NO_LEADER, sequencers: [], absent, autoRecover: true }, { roster });
  const { findings, reasonClauses, data } = statusResultOf(view, true);
  expect([findings, reasonClauses!.at(-1)]).toEqual([[], 'as a result, automatic recovery is unavailable']);
  expect(data.findings.map(({ code }) => code)).toEqual(['NO_LEADER', 'STORE_ABSENT', 'STORE_ABSENT']);
});

test('a deleted store stops its backup → it leads that finding, and not that of another backup', () => {
  const { findings } = viewOf({ ...BACKUP, storeDeleted: true }, BACKUP);
  expect(findings.map(({ cause }) => cause?.code)).toEqual(['STORE_DELETED', undefined]);
});

test("a standby's child is behind → a terminal states it once", () => {
  const behind = { ...FAILED, why: 'it is behind: BOOM', child: { behind: 'BOOM' } };
  expect(headOf(viewOf({}, behind)).match(/BOOM/g)).toHaveLength(1);
});

test('one backup is behind, and the other has just met the same error → a terminal states it once', () => {
  const view = viewOf(BACKUP, { backupFailure: BACKUP.backupFailure });
  expect([true, false].map((isBrief) => statusResultOf(view, isBrief).findings!.length)).toEqual([0, 1]);
});

test.each([
  ['has sent a heartbeat since', { seenMs: 100 }, true],
  ['may have been killed before', { seenMs: 2000 }, false],
  ['is silent', { seenMs: 100, alive: false }, false],
])('a start of seq-b has failed a second ago, and seq-b %s', (_, row, isSecondStart) => {
  const report = { id: 'seq-b', lane: '', pattern: '', code: 'PORT_IN_USE', message: 'in use', ageMs: 1000 };
  const start = { lane: '', cluster: 'c.1', usage: 'used', reports: [report] } as unknown as Facts['start'];
  const { reason } = viewOf({}, row, { start }).notices.find(({ code }) => code === 'START_BLOCKED')!;
  expect(reason.includes('cannot start')).toBe(!isSecondStart);
});

test.each([
  ['before', 9000, ['absence seq-c']],
  ['after', 500, undefined],
])(
  'seq-c is gone, and was last seen %s a start of it failed → only a later failure explains it',
  (_, seenMs, faults) => {
    const report = { id: 'seq-c', lane: '', pattern: '', code: 'PORT_IN_USE', message: 'in use', ageMs: 1000 };
    const start = { lane: '', cluster: 'c.1', usage: 'used', reports: [report] } as unknown as Facts['start'];
    const { notices } = viewOf({}, {}, { start, absent: [{ id: 'seq-c', seenMs }] });
    expect(notices.find(({ code }) => code === 'START_BLOCKED')!.describes).toEqual(faults);
  },
);

test('a backfill without a source → a notice, and the verdict stays', () => {
  const view = viewOf({}, { backfillSuspended: true, heightFrom: 2 });
  expect(view).toMatchObject({ verdict: viewOf({}, {}).verdict, notices: [{ code: 'BACKFILL_SUSPENDED' }] });
});
