import { expect, test } from 'vitest';
import { IDLE_LOAD, type LoadSummary, type Symptom } from '../../../../../src/core/ports/load.js';
import { QUIET_LINK, type NodeLink } from '../../../../../src/core/format/heartbeat/host-reports.js';
import { stepLine } from '../../../../../src/core/errors/step-lines.js';
import type { Facts } from '../../../../../src/core/inspect/view/findings/facts.js';
import { LINKS } from '../../../../../src/core/inspect/view/findings/links.js';
import { SLOWNESS } from '../../../../../src/core/inspect/view/findings/slowness.js';
import { fleetLoadText, laneLoad, loadText } from '../../../../../src/core/inspect/view/sequencers/lane-load.js';
import type { SequencerRow } from '../../../../../src/core/inspect/view/sequencers/presence.js';
import { plannedSteps } from '../../../../support/planned-steps.js';

type Row = Partial<SequencerRow>;

function reports(symptoms: Symptom[], more: Partial<LoadSummary> = {}): { load: LoadSummary } {
  const sustained = Object.fromEntries(symptoms.map((symptom) => [symptom, { forMs: 12_000, delayMs: 2000 }]));
  return { load: { ...IDLE_LOAD, sustained, ...more } };
}
const HEALTHY = reports([]);
const OLDER_RELEASE: Row = {};
const took = (ms: number) => ({ p50Ms: ms, p99Ms: ms });

function factsOf(leader: Row, standby: Row): Facts {
  const sequencers = [
    { id: 'a', role: 'leader', alive: true, ready: true, ...leader },
    { id: 'b', role: 'follower', alive: true, ready: true, ...standby },
  ];
  return { lane: 'orders', leader: { id: 'a' }, nodes: [{ id: 'r1', info: {} }], sequencers } as unknown as Facts;
}

const evaluate = (leader: Row, standby: Row) =>
  SLOWNESS.rule!({ facts: factsOf(leader, standby), options: {}, blocker: undefined });
const FORWARDS_IN_2S = reports(['forward'], { latency: { forward: took(2000) } });

test.each<[string, Row, Row, string[]]>([
  ['an older release', OLDER_RELEASE, OLDER_RELEASE, []],
  [
    'causes come before effects',
    reports(['busy', 'queue', 'disk'], { waitingItems: 9, busy: 3 }),
    HEALTHY,
    ['DISK_SLOW', 'BACKLOG', 'SUBMISSIONS_FAILING'],
  ],
  ['a fault on each sequencer', reports(['child']), { diskLow: true }, ['PRODUCER_SLOW', 'DISK_LOW']],
  ['a queue that has just drained', reports(['queue']), HEALTHY, []],
  ['what a former leader measured', HEALTHY, reports(['queue', 'nodes', 'child'], { waitingItems: 9 }), []],
  ['a stale heartbeat', HEALTHY, { ...reports(['cpu']), alive: false }, []],
  ['slow forwarding', reports([], { latency: { receipt: took(5) } }), FORWARDS_IN_2S, ['FORWARDING_DEGRADED']],
  ['forwarding that waits for the block time', reports([], { latency: { receipt: took(1900) } }), FORWARDS_IN_2S, []],
  [
    'forwarding to a starved leader',
    reports(['cpu'], { latency: { receipt: took(5) } }),
    FORWARDS_IN_2S,
    ['CPU_STARVED'],
  ],
  ['one slow node', reports([], { slowNodes: ['r1'] }), HEALTHY, ['NODES_SLOW']],
  ['a slow node that is no member', reports([], { slowNodes: ['r9'] }), HEALTHY, []],
  ['lost answers', HEALTHY, reports(['unknown'], { unknown: 5 }), ['FORWARDING_DEGRADED', 'SUBMISSIONS_FAILING']],
  ['a lost leader', HEALTHY, { lostLeaders: ['a'] }, ['FORWARDING_DEGRADED']],
  ['a leader without descriptors', { outOfDescriptors: true }, { lostLeaders: ['a'] }, ['OUT_OF_DESCRIPTORS']],
  [
    'forwarding that waits for results',
    reports([], { latency: { receipt: took(5), result: took(1900) } }),
    FORWARDS_IN_2S,
    [],
  ],
  ['a lost leader of other lanes', HEALTHY, { lostLeaders: ['c'] }, []],
])('findings: %s', (_, leader, standby, codes) => {
  expect(evaluate(leader, standby).map(({ code }) => code)).toEqual(codes);
});

test.each<[string, Row, Row, string[]]>([
  ['a healthy standby', {}, HEALTHY, ['seq stepdown --to b']],
  ['a fleet', { lanes: 'many' }, HEALTHY, ['seq cordon a']],
  ['a standby that is not ready', {}, { ...HEALTHY, ready: false }, []],
  ['a standby whose disk is full', {}, { ...HEALTHY, diskLow: true }, []],
  ['a standby whose disk has just become slow', {}, reports([], { latency: { sync: took(1500) } }), []],
  ['a starved standby', {}, reports(['cpu']), []],
  ['a standby of unknown health', {}, OLDER_RELEASE, []],
])("the remedy for the leader's slow disk, with %s", (_, leader, standby, commands) => {
  const lines = plannedSteps(evaluate({ ...reports(['disk']), ...leader }, standby)[0]!.next).map(
    (step) => stepLine(step).text,
  );
  expect(lines.filter((line) => line.startsWith('seq '))).toEqual(commands);
});

const BUSY_LANE = reports([], { itemsPerSecond: 1250.4, latency: { receipt: took(8.4), disk: took(5) } });

test.each<[Row, Row, string]>([
  [OLDER_RELEASE, HEALTHY, 'unknown'],
  [HEALTHY, HEALTHY, 'idle'],
  [BUSY_LANE, OLDER_RELEASE, '1250 items/s, receipt p50 8.4ms (disk 5ms), p99 8.4ms'],
  [
    HEALTHY,
    reports([], { forwardingItems: 59, oldestForwardingMs: 9000 }),
    '0 items/s, 59 waiting on standbys (oldest 9s)',
  ],
  [HEALTHY, reports([], { refused: 2, refusedWith: 'ITEM_SET_ASIDE' }), '0 items/s, 2 refused (ITEM_SET_ASIDE)'],
  [BUSY_LANE, reports([], { refused: 4 }), '1250 items/s, p99 8.4ms, 4 refused'],
  [reports([], { waitingItems: 7, oldestWaitingMs: 12_300 }), HEALTHY, '0 items/s, 7 waiting (oldest 12s)'],
])('the load line %#', (leader, standby, text) => {
  expect(loadText(laneLoad(factsOf(leader, standby)))).toBe(text);
});

test('the load line of a fleet names the lanes whose callers wait longest, with or without a receipt', () => {
  const lanes = [
    { name: 'busy', ...BUSY_LANE },
    { name: 'idle', ...HEALTHY },
    { name: 'old', load: null },
    { name: 'stuck', ...reports([], { oldestWaitingMs: 4000 }) },
  ];
  expect(fleetLoadText(lanes)).toBe('1250 items/s, slowest stuck 4s, busy 8.4ms; no figures from old');
});

test('a late renewal of the lease is blamed only on the CPU of the leader', () => {
  const causes = evaluate(reports(['cpu']), reports(['cpu'])).map(({ explains }) => explains);
  expect(causes).toEqual([['LEASE_CLOSING'], undefined]);
});

const BEHIND = { child: { behind: 'it has applied block 1 of 9' } } as Row;

test.each<[string, Row, string[] | undefined]>([
  ['its own child', HEALTHY, ['PRODUCER_BEHIND']],
  ["the leader's child too", BEHIND, undefined],
])("a standby's disk is slow, and %s is behind → what the disk explains", (_, leader, explains) => {
  expect(evaluate(leader, { ...reports(['disk']), ...BEHIND })[0]!.explains).toEqual(explains);
});

test('the load line shows results that come long after their receipts', () => {
  expect(loadText({ ...IDLE_LOAD, itemsPerSecond: 8, latency: { receipt: took(5), result: took(7000) } })).toMatch(
    /results 7(\.0)?s/,
  );
});

test.each([
  [HEALTHY, true],
  [BUSY_LANE, false],
])('a lost leader is asked to step down only if it gets no items %#', (leader, stepsDown) => {
  const [step] = plannedSteps(evaluate(leader, { ...HEALTHY, lostLeaders: ['a'] })[0]!.next);
  expect(stepLine(step!).text === 'seq stepdown --to b').toBe(stepsDown);
});

const link = (fields: Partial<NodeLink>): Row => ({ links: [{ ...QUIET_LINK, node: 'r1', ...fields }] });

test.each<[string, Row, Row, string | undefined]>([
  ['loses packets', link({ slowProbes: 7 }), {}, 'seq stepdown --to b'],
  ['has probes that show nothing', {}, {}, 'seq stepdown --to b'],
  ['loses packets in a fleet', { lanes: 'many', ...link({ slowProbes: 7 }) }, {}, 'seq cordon a'],
  ['is of a fleet whose links were not read', { lanes: 'many' }, {}, undefined],
  ['waits as often as the standby', link({ slowProbes: 7 }), link({ slowProbes: 5 }), undefined],
  ['waits as long as the standby', link({ rttMs: 400 }), link({ rttMs: 300 }), undefined],
  ['has a standby that fails too', link({ failures: 4 }), link({ failures: 4 }), undefined],
  ['has a standby that is not ready', link({ rttMs: 400 }), { ready: false }, undefined],
  ['sees a busy server', link({ rttMs: 400, command: 'keys' }), {}, undefined],
])('a node is slow for a leader that %s', (_, leader, standby, handOver) => {
  const [found] = evaluate({ ...reports(['nodes'], { slowNodes: ['r1'] }), ...leader }, { ...HEALTHY, ...standby });
  expect(/seq (stepdown|cordon).*/.exec(stepLine(plannedSteps(found!.next)[0]!).text)?.[0]).toBe(handOver);
});

const LOSSY = link({ slowProbes: 7, probes: 20 });

test.each<[string, Row, Row, string | undefined]>([
  ['loses packets', LOSSY, {}, 'seq cordon a'],
  ['is always far from the nodes', link({ slowProbes: 20, probes: 20, rttMs: 150 }), {}, undefined],
  ['waits as often as the standby', LOSSY, LOSSY, undefined],
  ['is quick, unlike its standby', {}, LOSSY, undefined],
])('a lane of a fleet has few blocks, and its leader %s', (_, leader, standby, step) => {
  const member = { ...HEALTHY, lanes: 'many' } as const;
  const facts = { ...factsOf(member, member), quorum: 1 };
  const [found] = LINKS.rule!({ facts, options: { hosts: factsOf(leader, standby).sequencers }, blocker: undefined });
  expect(found && stepLine(plannedSteps(found.next)[0]!).text).toBe(step);
});
