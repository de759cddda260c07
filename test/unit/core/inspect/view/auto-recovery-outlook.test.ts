// What `seq status` says of a power cut, by the posts of the stores.
import { expect, test } from 'vitest';
import { stepLine } from '../../../../../src/core/errors/step-lines.js';
import { redis, seq, seqIn } from '../../../../../src/core/errors/steps.js';
import type { Facts } from '../../../../../src/core/inspect/view/findings/facts.js';
import { recoveryFinding, ROSTER } from '../../../../../src/core/inspect/view/findings/roster.js';
import {
  predictAutoRecovery,
  predictAutoRecoveryForAll,
  nodesWithReplacedChain,
} from '../../../../../src/core/inspect/view/sequencers/auto-recovery-outlook.js';
import { withWaiting } from '../../../../../src/core/inspect/view/sequencers/presence.js';
import { subjectFields } from '../../../../../src/core/format/node-records/event-record.js';
import { madeAnew } from '../../../../../src/core/format/chain/generation.js';
import type { SeenHeartbeat } from '../../../../../src/core/nodes/records/roster-heartbeats.js';
import { configurationText, firstConfiguration } from '../../../../../src/core/protocol/configuration.js';
import { EMPTY_ROSTER } from '../../../../../src/core/protocol/roster.js';
import { withoutRetired } from '../../../../../src/core/inspect/view/findings/known-stores.js';
import { observed } from '../../../../../src/core/inspect/view/findings/topic.js';
import { restart } from '../../../../../src/core/inspect/view/findings/intents.js';
import { restartedBy } from '../../../../../src/core/inspect/view/planner/safe-restarts.js';
import { reasonText } from '../../../../../src/core/inspect/view/text/statements.js';
import type { SummarizeOptions } from '../../../../../src/core/inspect/view/cluster-view.js';
import { factsWith, plannedSteps } from '../../../../support/planned-steps.js';

function withoutQuorum(some: Facts, options: SummarizeOptions) {
  const facts = factsWith({ ...some, nodes: some.nodes.map((node) => ({ ...node, info: {}, note: '', error: null })) });
  const symptom = observed('NO_QUORUM', 'they are empty', [], []);
  const { statements, next } = recoveryFinding(symptom, facts, options) ?? symptom;
  return { reason: reasonText(statements), next: plannedSteps(next, facts, options) };
}

function seenWith(stores: Record<string, Partial<SeenHeartbeat>>, trouble = '') {
  const seats = new Map(Object.keys(stores).map((id) => [id, { name: id, host: 'h', dir: '/s' }]));
  const roster = { ...EMPTY_ROSTER, stores: seats, switched: 1, home: { ...EMPTY_ROSTER.home, config: 'known' } };
  const usual = { joined: true, round: 1, roster, lost: [], doubts: new Map(), isLive: true, ageMs: 0 };
  return {
    roster,
    trouble,
    founding: false,
    posts: Object.entries(stores).map(([id, own]) => ({ id, ...usual, ...own })),
  };
}

function withHold(untilMs: number) {
  const seen = seenWith({ a: {} });
  return { ...seen, roster: { ...seen.roster, holds: new Map([['x', { turn: 1, by: 'ops', reason: '', untilMs }]]) } };
}

test.each([
  ['every store runs', seenWith({ a: {}, b: {} }), true, /all 2 registered stores/],
  ['a store is away', seenWith({ a: {}, b: { isLive: false } }), false, /^store b .* is offline$/],
  ['a store has just stopped', seenWith({ a: {}, b: { hasStopped: true } }), false, /^store b .* is offline$/],
  ['a store may just have been killed', seenWith({ a: {}, b: { ageMs: 2000 } }), null, /no recent heartbeat from b/],
  ['only locks', seenWith({}), false, /no sequencer is running/],
  ['only newcomers', seenWith({ a: { joined: false } }), false, /has a registered store/],
  ['one store lacks what a drained one had', seenWith({ a: { lacks: ['x'] }, b: {} }), true, /all 2/],
  ['all stores lack it', seenWith({ a: { lacks: ['x'] }, b: { lacks: ['x'] } }), false, /blocks of x/],
  ['a doubt in this lane', seenWith({ a: { doubts: new Map([['', 'why']]) } }), false, /^why$/],
  ['a doubt in another lane', seenWith({ a: { doubts: new Map([['x', 'why']]) } }), false, /^x: why$/],
  ['a hold stands', withHold(6000), false, /\(seq hold\) would keep every sequencer from leading x/],
  ['a hold has ended', withHold(4000), true, /only registered store/],
  ['the posts cannot be read', seenWith({ a: {} }, 'r1: denied'), null, /denied/],
  ['the posts were not read', undefined, null, /not read/],
])('power cut: %s', (_, seen, recovers, why) => {
  const answer = predictAutoRecovery({ lane: '', isAgreed: true, isAnswered: true, isKnown: true, seen, nowMs: 5000 });
  expect([answer.recovers, answer.why]).toEqual([recovers, expect.stringMatching(why)]);
});

test.each([
  ['no store has it', [], null],
  ['a store calls it lost', ['x'], true],
])('power cut: the nodes hold nothing of a lane, and %s', (_, lost, recovers) => {
  const seen = seenWith({ a: { lost } });
  const facts = { lane: 'x', isAgreed: undefined, isAnswered: true, isKnown: false, seen, nowMs: 0 };
  expect(predictAutoRecovery(facts).recovers).toBe(recovers);
});

test.each([
  ['no store knows it', [], 'they are empty'],
  ['a store calls it lost', ['x'], '1 of 1 nodes have lost their data; the sequencers are recovering them'],
])('status of a lane on empty nodes: %s → only then it is being recovered', (_, lost, reason) => {
  const facts = { cluster: '', lane: 'x', configured: 1, nodes: [{ id: 'r1', state: 'EMPTY', admitted: false }] };
  expect(withoutQuorum(facts as Facts, { roster: seenWith({ a: { lost } }) }).reason).toBe(reason);
});

test.each([
  [0, /are recovering them$/, '1m'],
  [2000, /needs store b of b \(h:\/s\), which may have stopped$/, '3s'],
])('status after dumps: the post of a store is %i ms old → %s, and a wait of %s', (ageMs, reason, timeout) => {
  const facts = { cluster: 'c.1', lane: '', configured: 1, nodes: [{ id: 'r1', state: 'OUT', admitted: false }] };
  const roster = seenWith({ a: { lost: [''] }, b: { ageMs } });
  expect(withoutQuorum(facts as Facts, { roster })).toMatchObject({
    reason: expect.stringMatching(reason),
    next: [
      seq('wait', { for: 'leader', timeout }),
      ...(ageMs === 0 ? [{ kind: 'advice', command: seq('cluster recover', { 'dry-run': true }) }] : []),
    ],
  });
});

test.each([
  ['b', '/copy', 'start a on h with its store /s, by its service or else by hand: seq run --again --store /s'],
  ['a', '/s', 'a now runs with a different store, which was emptied, copied or restored'],
  [
    'a',
    '/copy',
    'a runs with /copy, but the recovery also needs its other store; run on h: seq cluster recover --store /s --dry-run',
  ],
])('status while the store /s of a is away, and %s runs with %s → %s', (name, dir, text) => {
  const nodes = [{ id: 'r1', state: 'OUT', admitted: false }];
  const facts = { cluster: 'c.1', lane: '', configured: 1, nodes, sequencers: [], absent: [] } as unknown;
  const roster = seenWith({ a: { isLive: false }, b: {} });
  roster.roster.stores.set('b', { name, host: 'h', dir });
  const [step] = withoutQuorum(facts as Facts, { roster }).next;
  expect(stepLine(step!)).toEqual({ label: 'advice', text });
});

test.each([
  ['DOWN', 'redis://old', /may be waiting for the members r3 \(redis:\/\/r3\)/],
  ['DOWN', 'redis://r3', /are recovering them$/],
  ['OUT', 'redis://old', /are recovering them$/],
])('status after r3 was replaced: r1 is %s, and r3 is asked at %s → %s', (state, url, reason) => {
  const member = (id: string) => ({ id, url: `redis://${id}`, incarnation: '' });
  const kept = firstConfiguration([member('r1'), member('r2'), { ...member('r3'), since: '2.0' }], undefined, 2);
  const roster = seenWith({ a: { lost: [''] } });
  roster.roster.home.config = configurationText(kept);
  const nodes = [
    { id: 'r1', url: 'redis://r1', state },
    { id: 'r2', url: 'redis://r2', state: 'OUT' },
    { id: 'r3', url, state: 'OUT' },
  ];
  const facts = { cluster: 'c.1', lane: '', configured: 3, nodes };
  expect(withoutQuorum(facts as Facts, { roster }).reason).toMatch(reason);
});

test.each([
  ['grown', 'r1 r2 r3 r4', 'OUT OUT DOWN STRANGER', ['r3', 'r4']],
  ['shrunk', 'r1 r2 r3', 'DOWN DOWN OUT OUT OUT', ['r1', 'r2']],
])(
  'status: the cluster has %s since the dumps, and lacks a quorum → it names the silent members',
  (_, ids, states, silent) => {
    const members = ids.split(' ').map((id) => ({ id, url: `redis://${id}`, incarnation: '' }));
    const roster = seenWith({ a: { lost: [''] } });
    roster.roster.home.config = configurationText(firstConfiguration(members, undefined, 2));
    const nodes = states.split(' ').map((state, at) => ({ id: `r${at + 1}`, state, admission: null }));
    const facts = { cluster: 'c.1', lane: '', configured: nodes.length, nodes };
    const { reason, next } = withoutQuorum(facts as Facts, { roster });
    expect(reason).toMatch(/too few of the member nodes recorded in the stores respond$/);
    expect(next.slice(1)).toEqual(silent.map((id) => redis(`redis://${id}`, 'ping')));
  },
);

test('status: the quorum depends on a node that hangs → the sequencers wait for it, and it is resumed first', () => {
  const nodes = [
    { id: 'r1', state: 'OUT', admitted: false },
    { id: 'r2', state: 'DOWN', admitted: false, url: 'redis://r2', hangs: true, note: '', error: null },
    { id: 'r3', state: 'OK', admitted: true },
  ];
  const facts = { cluster: 'c.1', lane: '', configured: 3, nodes } as Facts;
  const roster = seenWith({ a: { lost: [''] } });
  const { reason, next } = withoutQuorum(facts, { roster });
  expect(reason).toMatch(/the sequencers wait up to 30 s for r2, and then recover/);
  expect(stepLine(next[0]!).text).toMatch(/^resume the Redis server of r2 \(redis:\/\/r2\)/);
});

const NO_SEQUENCERS = { sequencers: [], absent: [] };

test.each([true, false])('a store is offline → the first step forgets it if no group needs it: %s', (isSpare) => {
  const facts = { quorum: 1, nodes: [{ id: 'r1', state: 'OK', admitted: true }], ...NO_SEQUENCERS } as unknown as Facts;
  const options = { roster: seenWith({ a: {}, b: { isLive: false, ageMs: 60_000 } }), areGroupsComplete: isSpare };
  const [finding] = ROSTER.rule!({ facts, options } as never);
  expect(plannedSteps(finding!.next).map((step) => JSON.stringify(step).includes('store forget'))).toEqual([
    isSpare,
    !isSpare,
  ]);
});

test.each([
  ['on its host and address', { name: 'b', host: 'h' }, 'http://b', true],
  ['on another host', { name: 'b', host: 'i' }, 'http://i', true],
  ['on its host, at another address, as in another lane', { name: 'b', host: 'h' }, 'http://c', false],
  ['under another id', { name: 'c', host: 'h' }, 'http://b', false],
])('the store of b is offline, and another runs %s → only its own sequencer is stopped', (_, seat, url, hasChanged) => {
  const facts = { quorum: 1, nodes: [{ id: 'r1', state: 'OK', admitted: true }], ...NO_SEQUENCERS } as unknown as Facts;
  const at = (url: string) => ({ runs: { url, retainBlocks: 1, retainBytes: 1 } });
  const roster = seenWith({ b: { isLive: false, ageMs: 60_000, ...at('http://b') }, other: at(url) });
  roster.roster.stores.set('other', { ...seat, dir: '/other' });
  const [finding] = ROSTER.rule!({ facts, options: { roster } } as never);
  const steps = plannedSteps(finding!.next);
  const forget = { command: 'store forget' };
  const start = { command: 'run', flags: { again: true, store: '/s' } };
  expect(steps.map(seqIn)).toMatchObject([start, forget]);
  expect(steps.at(-1)!.kind).toBe('seq');
  expect(steps.some(restartedBy)).toBe(hasChanged);
  expect(reasonText(finding!.statements).includes('/other')).toBe(hasChanged);
});

test('power cut: the nodes are empty, and no store runs → unknown', () => {
  const facts = { lane: '', isAgreed: undefined, isAnswered: true, isKnown: false, seen: undefined, nowMs: 0 };
  expect(predictAutoRecovery(facts).recovers).toBeNull();
});

test.each([
  [[], true],
  [['led'], false],
  [undefined, null],
])('power cut: the lanes without automatic recovery are %j → %j', (manual, recovers) => {
  expect(predictAutoRecoveryForAll({ recovers: true, why: '' }, manual).recovers).toBe(recovers);
});

test('power cut: a node holds the chain in whose place the lane was made anew → a person is needed', () => {
  const old = '0123456789abcdef.1';
  const cluster = madeAnew('0123456789abcdef.2', '0000abcd');
  const nodes = [old, cluster, ''].map((name, at) => ({ id: `r${at + 1}`, cluster: name }));
  const facts = { lane: 'x', isAgreed: true, isAnswered: true, isKnown: true, seen: seenWith({ a: {} }), nowMs: 0 };
  expect(predictAutoRecovery({ ...facts, foreign: nodesWithReplacedChain({ cluster, nodes }) })).toEqual({
    recovers: false,
    why: expect.stringContaining('r1 may restart with the data of another chain'),
  });
});

test.each([
  ['calls the lane lost', { lost: [''] }, true],
  ['calls another lane lost', { lost: ['x'] }, undefined],
  ['has stopped', { lost: [''], hasStopped: true }, undefined],
  ['posts no more', { lost: [''], isLive: false }, undefined],
])('a sequencer announces nothing, and its store %s → whether it is shown as waiting', (_, post, waiting) => {
  expect(withWaiting([{ id: 'a', seenMs: 9 }], { roster: seenWith({ a: post }) })[0]!.waiting).toBe(waiting);
});

test.each([
  ['pristine pristine pristine', '3 of 3 nodes have lost their data;'],
  ['pristine pristine restarted', '2 of 3 nodes have lost their data, and r3 has restarted;'],
  ['restarted restarted restarted', '3 of 3 nodes have restarted;'],
  ['restarted damaged admitted', '2 of 3 nodes are not admitted;'],
])('status of nodes that are %s → only empty ones have lost their data', (admissions, start) => {
  const nodes = admissions.split(' ').map((admission, at) => ({
    id: `r${at + 1}`,
    state: { pristine: 'EMPTY', admitted: 'OK' }[admission] ?? 'OUT',
    admitted: admission === 'admitted',
    admission,
  }));
  const facts = { cluster: 'c.1', lane: '', configured: 3, nodes } as Facts;
  const { reason } = withoutQuorum(facts, {
    roster: seenWith({ a: { lost: [''] } }),
  });
  expect(reason.slice(0, start.length)).toBe(start);
});

test.each([
  ['its store was forgotten', true, ['old'], '', ['b']],
  ['no store was forgotten', true, [], '', ['b', 'c']],
  ['the roster was not read completely', true, ['old'], 'r1: denied', ['b', 'c']],
  ['its lane does not use the roster', false, ['old'], '', ['b', 'c']],
])('c is absent and has no registered store, and %s', (_, autoRecover, gone, trouble, expected) => {
  const seen = seenWith({ a: {}, b: { isLive: false } }, trouble);
  const posts = { ...seen, roster: { ...seen.roster, gone: new Set(gone) } };
  const facts = { autoRecover, sequencers: [], absent: [{ id: 'b' }, { id: 'c' }] } as unknown as Facts;
  for (const options of [{ roster: posts }, { sharedRoster: posts }])
    expect(withoutRetired(facts, options).absent.map(({ id }) => id)).toEqual(expected);
});

test('a restart names the registered store, and stays advice because it lacks the other flags', () => {
  const facts = { autoRecover: true, producer: '', sequencers: [], absent: [] } as unknown as Facts;
  const next = plannedSteps([restart(['a', 'c'])], facts, { roster: seenWith({ a: {} }) });
  expect(next.slice(0, 2).map((step) => stepLine(step))).toEqual([
    { label: 'advice', text: 'seq run --id a --store /s' },
    { label: 'advice', text: 'seq run --id c --store DIR' },
  ]);
});

test('each absent store has its own entry in the timeline', () => {
  const away = { isLive: false, ageMs: Infinity };
  const facts = { nodes: [{ admitted: true }], quorum: 1, ...NO_SEQUENCERS } as unknown as Facts;
  const found = ROSTER.rule!({ facts, options: { roster: seenWith({ a: {}, b: away, c: away }) }, blocker: undefined });
  expect(found.map(({ subject }) => subjectFields(subject!).about)).toEqual(['store b', 'store c']);
});

test('automatic recovery is on in a cluster that serves only locks → no finding, because it has no chain to lose', () => {
  const facts = factsWith({ locksOnly: true, quorum: 1, nodes: [{ id: 'r1', admitted: true }] } as unknown as Facts);
  expect(ROSTER.rule!({ facts, options: { roster: seenWith({}) } } as never)).toEqual([]);
});
