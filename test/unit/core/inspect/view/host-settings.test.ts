// The findings about one host's flags, in states that the stories of test/scenarios/settings cannot stage.
import { describe, expect, test } from 'vitest';
import { compareSettings } from '../../../../../src/cli/present/cluster/setting-differences.js';
import { ownSummary } from '../../../../../src/cli/run/own-summary.js';
import { PER_HOST_SETTINGS } from '../../../../../src/cli/support/flags/settings-table.js';
import { GroupReach } from '../../../../../src/adapters/http-server/relay/group-reach.js';
import { nextHistory } from '../../../../../src/core/base/run-history.js';
import { stepTexts } from '../../../../../src/core/errors/step-lines.js';
import type { FleetMember } from '../../../../../src/core/fleet/processes.js';
import type { HostFacts } from '../../../../../src/core/format/heartbeat/presence.js';
import type { SettingsSummary } from '../../../../../src/core/format/node-records/settings-summary.js';
import { buildReport } from '../../../../../src/core/inspect/view/planner/cluster-report.js';
import { FindingSummary } from '../../../../../src/core/inspect/view/planner/consequences.js';
import type { Facts } from '../../../../../src/core/inspect/view/findings/facts.js';
import { HOST_SETTINGS } from '../../../../../src/core/inspect/view/findings/host-settings.js';
import type { SequencerRow } from '../../../../../src/core/inspect/view/sequencers/presence.js';
import { inLane, seqIn, type NextStep } from '../../../../../src/core/errors/steps.js';
import { COPIES } from '../../../../../src/core/inspect/view/findings/copies.js';
import { DELETED_STORE } from '../../../../../src/core/inspect/view/findings/deleted-store.js';
import type { Topic } from '../../../../../src/core/inspect/view/findings/topic.js';
import { WARNINGS } from '../../../../../src/core/inspect/view/findings/warnings.js';
import { stepsForAllLanes } from '../../../../../src/core/inspect/view/planner/lane-steps.js';
import { restartedBy } from '../../../../../src/core/inspect/view/planner/safe-restarts.js';
import { reasonText } from '../../../../../src/core/inspect/view/text/statements.js';
import { SimClock } from '../../../../sim/sim-clock.js';
import { addSequencer } from '../../../../../src/core/inspect/view/findings/intents.js';
import { plannedSteps } from '../../../../support/planned-steps.js';

type Settings = Record<string, string>;

/** A sequencer after these starts, of which the last one was at `startedAtMs`. */
function host(id: string, starts: Settings[], more: object = {}, startedAtMs = 100): SequencerRow {
  const [first, ...later] = starts;
  const history = later.reduce(
    (before, one) => nextHistory(before, one, startedAtMs),
    nextHistory(undefined, first!, 0),
  );
  const own = ownSummary(history, { host: 'h', by: 'lab' });
  const summary: SettingsSummary = { id, instance: id, host: 'h', isFleet: false, startedAtMs, ageMs: 0, ...own };
  return { id, alive: true, role: 'follower', producer: 'batch:1', summary, ...more } as SequencerRow;
}

const older = (id: string, more: object = {}): SequencerRow => host(id, [{}], { summary: undefined, ...more });
const BACKUP = { backup: '/b' };
const CHILD = { child: 'apply' };
const HTTP = { http: 'h:80' };
const GROUP = { group: 'one' };
const FLEET = { lanes: 'many' };
const REJECTING = { httpErrors: [{ route: 'query', code: 'NO_STATE_MACHINE', requests: 9 }] };

// prettier-ignore
test.each<[string, running: SequencerRow[], absent: SequencerRow[], codes: string[]]>([
  ['an older release may make the backup', [host('a', [BACKUP, {}]), older('b')], [], []],
  ['the backup has moved', [host('a', [BACKUP, {}]), host('b', [{}, BACKUP])], [], []],
  ['its new host has restarted since', [host('a', [BACKUP, {}]), host('b', [{}, BACKUP, BACKUP])], [], []],
  ['the other backup was added long before', [host('a', [BACKUP, {}], {}, 1e9), host('b', [{}, BACKUP, BACKUP])], [], ['SETTING_DROPPED']],
  ['both were dropped, and one was restored', [host('a', [BACKUP, {}]), host('b', [BACKUP, {}, BACKUP], {}, 200)], [], ['SETTING_DROPPED']],
  ['one of two backups was dropped', [host('a', [BACKUP, {}]), host('b', [BACKUP])], [], ['SETTING_DROPPED']],
  ['that was before its last start', [host('a', [BACKUP, {}, {}]), host('b', [BACKUP])], [], []],
  ['one backup was dropped, and the other is down', [host('a', [BACKUP, {}])], [host('b', [BACKUP], { seenMs: 9 })], ['SETTING_DROPPED']],
  ['the backup host reboots', [host('a', [{}])], [host('b', [BACKUP], { seenMs: 600_000 })], []],
  ['the backup host stays down', [host('a', [{}])], [host('b', [BACKUP], { seenMs: 3_700_000 })], ['BACKUP_DROPPED']],
  ['the backup host left the lane', [host('a', [{}])], [host('b', [BACKUP], { seenMs: 9, runsWith: '--lanes x' })], ['BACKUP_DROPPED']],
  ['the leader never had the child', [host('a', [{}]), host('b', [CHILD])], [], ['CHILD_MISSING']],
  ['an older release has the child', [host('a', [{}]), older('b', { child: {} })], [], ['CHILD_MISSING']],
  ['an older leader lacks the child', [older('a'), host('b', [CHILD])], [], []],
  ['a rolling restart adds the child', [host('a', [{}]), host('b', [{}, CHILD], {}, 200)], [], []],
  ['a follower without the child gets no query', [host('a', [CHILD]), host('b', [{}])], [], ['SETTING_DROPPED']],
  ['that follower had the child', [host('a', [CHILD]), host('b', [CHILD, {}])], [], ['SETTING_DROPPED']],
  ['that follower rejects queries', [host('a', [CHILD]), host('b', [CHILD, {}], REJECTING)], [], ['CHILD_MISSING']],
  ['no sequencer has a child', [host('a', [{}], REJECTING), host('b', [{}])], [], []],
  ['the producer was switched', [host('a', [{ child: 'exec' }, {}])], [], []],
  ['a standby lost its address', [host('a', [HTTP]), host('b', [HTTP, {}])], [], ['SETTING_DROPPED']],
  ["a fleet's standby lost its address", [host('a', [HTTP], FLEET), host('b', [HTTP, {}], FLEET)], [], ['ADDRESS_LOST']],
  ['a member lost its group', [host('a', [GROUP], FLEET), host('b', [GROUP, {}], FLEET)], [], ['SETTING_DROPPED']],
  ['the only sequencer with the child is down', [host('a', [{}])], [host('b', [CHILD])], ['CHILD_MISSING']],
  ['a random port became a fixed one', [host('a', [{ http: 'h:0' }, { http: 'h:80' }])], [], []],
  ['the host got a new address', [host('a', [{ http: 'h:80' }, { http: 'i:80' }])], [], []],
])('host settings: a leads, and %s', (_, sequencers, absent, codes) => {
  const facts = { lane: sequencers[0]!.lanes ? 'l' : '', leader: { id: 'a' }, sequencers, absent } as unknown as Facts;
  expect(HOST_SETTINGS.rule!({ facts, options: {}, blocker: undefined }).map(({ code }) => code)).toEqual(codes);
});

const SCHEDULE = { 'backup-every': '5m', 'backup-keep': 'all' };
const KEEP = { keep: '30d' };

// prettier-ignore
test.each<[string, starts: Settings[], flags: string, statements: number]>([
  ['with its schedule', [{ ...BACKUP, ...SCHEDULE }, {}], '--backup /b --backup-every 5m --backup-keep all', 1],
  ['beside --keep, which then deletes nothing', [{ ...BACKUP, ...KEEP }, KEEP], '--backup /b', 1],
])('the backup was dropped %s → the advice restores all of it', (_, starts, flags, statements) => {
  const facts = { lane: '', leader: { id: 'a' }, sequencers: [host('a', starts)], absent: [] } as unknown as Facts;
  const [found] = HOST_SETTINGS.rule!({ facts, options: {}, blocker: undefined });
  expect(found!.next[0]).toMatchObject({ text: `stop a on h and start it with ${flags}` });
  expect(found!.statements).toHaveLength(statements);
});

test('both sequencers have dropped the backup → the finding names both', () => {
  const sequencers = [host('a', [BACKUP, {}], {}, 200), host('b', [BACKUP, {}]), host('c', [{}])];
  const facts = { lane: '', leader: { id: 'a' }, sequencers, absent: [] } as unknown as Facts;
  const [found] = HOST_SETTINGS.rule!({ facts, options: {}, blocker: undefined });
  expect(reasonText(found!.statements).match(/\w on h/g)).toEqual(['a on h', 'b on h']);
});

// prettier-ignore
test.each<[Settings, flags: string]>([
  [GROUP, '--group one'],
  [{ ...KEEP, ...BACKUP, ...CHILD }, `--keep ${KEEP.keep} --backup /b --apply -- CMD`],
  [{ 'http-cert': '/c', 'http-key': '/k' }, '--http-cert FILE --http-key FILE'],
])('the standby has dropped %j → one command restores all of it', (settings, flags) => {
  const standby = host('b', [settings, {}]);
  standby.summary!.launch = { host: 'h', by: 'command', store: '/s' };
  const facts = { lane: '', leader: { id: 'a' }, sequencers: [host('a', [settings]), standby], absent: [] } as unknown as Facts;
  const [found] = HOST_SETTINGS.rule!({ facts, options: {}, blocker: undefined });
  expect(stepTexts([seqIn(found!.next[0] as NextStep)!])).toEqual([`seq run --again --store /s ${flags}`]);
});

test('a new leader has no child, and the sequencer that has it is down → that one is started first', () => {
  const facts = { lane: '', leader: { id: 'a' }, sequencers: [host('a', [{}])], absent: [host('b', [CHILD])] };
  const [found] = HOST_SETTINGS.rule!({ facts: facts as unknown as Facts, options: {}, blocker: undefined });
  expect(found!.next[0]).toEqual({ kind: 'restart', ids: ['b'] });
});

test('a process lacks its child, and leads one of two lanes → a terminal has one entry', () => {
  const sequencers = [host('a', [CHILD, {}], FLEET), host('b', [CHILD], FLEET)];
  const findingIn = (id: string) => {
    const facts = { lane: id, leader: { id }, sequencers, absent: [] } as unknown as Facts;
    const [found] = HOST_SETTINGS.rule!({ facts, options: {}, blocker: undefined });
    return { ...found!, reason: '', next: [] };
  };
  const { findings, notices } = buildReport([
    { lane: 'a', findings: [{ ...findingIn('a'), verdict: 'WARN' }] },
    { lane: 'b', findings: [], notices: [findingIn('b')] },
  ]);
  expect(notices).toMatchObject([{ code: 'SETTING_DROPPED' }]);
  expect(new FindingSummary([...findings, ...notices]).entries).toMatchObject([{ found: { code: 'CHILD_MISSING' } }]);
});

const HEALTHY = { retentionWhy: '', storeDamaged: '', configDigest: '', lag: 0, url: 'http://a', ready: true };

function stepsOf(topic: Topic, code: string, faulty: SequencerRow, other: SequencerRow, more: object) {
  const sequencers = [
    { ...HEALTHY, ...faulty },
    { ...HEALTHY, ...other, url: other.url ?? 'http://b' },
  ];
  const quiet = { lane: '', nodes: [], heldOn: [], hold: null, pending: null, clocks: [], absent: [], quorum: 1 };
  const facts = { ...quiet, leader: { id: 'a' }, sequencers, ...more } as unknown as Facts;
  const found = topic.rule!({ facts, options: {}, blocker: undefined }).find((one) => one.code === code)!;
  return plannedSteps(found.next, facts);
}

const effectsOf = (steps: NextStep[]) =>
  steps.flatMap((step) => restartedBy(step) ?? (seqIn(step)?.command === 'resume' ? 'resume' : []));

// prettier-ignore
describe.each<[code: string, Topic, SequencerRow]>([
  ['CHILD_MISSING', HOST_SETTINGS, host('a', [{ ...HTTP, ...CHILD }, HTTP], REJECTING)],
  ['BACKUP_DROPPED', HOST_SETTINGS, host('a', [{ ...HTTP, ...BACKUP }, HTTP])],
  ['STORE_OVER_BOUND', WARNINGS, host('a', [HTTP], { overBound: 'more', overBoundBy: 'keys' })],
  ['STORE_DELETED', DELETED_STORE, host('a', [HTTP], { storeDeleted: true })],
  ['BACKUP_LOST', COPIES, host('a', [HTTP], { backup: { lost: { from: 1, to: 2 } } })],
])('%s advises a restart of a', (code, topic, faulty) => {
  test.each<[string, startsOfB: Settings[], facts: object, before: string[]]>([
    ['nothing is in the way', [HTTP], {}, []],
    ['a leads under a hold', [HTTP], { heldOn: ['r1'] }, ['resume']],
    ['b leads under a hold', [HTTP], { heldOn: ['r1'], leader: { id: 'b' } }, []],
    ['b has lost its address', [HTTP, {}], {}, ['b']],
    ['b has lost its address, and leads under a hold', [HTTP, {}], { heldOn: ['r1'], leader: { id: 'b' } }, ['resume', 'b']],
  ])('%s', (_, starts, facts, before) => {
    const effects = effectsOf(stepsOf(topic, code, faulty, host('b', starts), facts));
    expect([...new Set(effects)]).toEqual([...before, 'a']);
  });
});

test.each([
  [undefined, true],
  [true, undefined],
] as const)('a restart is advised, and storeDeleted is %s → it has --again: %s', (storeDeleted, again) => {
  const faulty = host('a', [{ ...HTTP, ...BACKUP }, HTTP]);
  faulty.summary = { ...faulty.summary!, storeDeleted, launch: { host: 'h', by: 'command', store: '/a' } };
  const [first] = stepsOf(HOST_SETTINGS, 'BACKUP_DROPPED', faulty, host('b', [HTTP]), {});
  expect([restartedBy(first!), seqIn(first)?.flags['again']]).toEqual(['a', again]);
});

test('a process is to be restarted, and another of its lanes has a hold → that lane is resumed first', () => {
  const faulty = host('a', [{ ...HTTP, ...BACKUP }, HTTP]);
  const [free, held] = [{ lane: 'x' }, { lane: 'y', heldOn: ['r1'] }].map((facts) => ({
    lane: facts.lane,
    next: inLane(facts.lane, stepsOf(HOST_SETTINGS, 'BACKUP_DROPPED', faulty, host('b', [HTTP]), facts)),
  }));
  const [first, second] = stepsForAllLanes(free!, [free!, held!]);
  expect(seqIn(first)).toMatchObject({ command: 'resume', lane: 'y' });
  expect(restartedBy(second!)).toBe('a');
});

const NEW = 'seq run --id NEW --http HOST:PORT';

// prettier-ignore
test.each<[string, leader: SequencerRow, steps: string[]]>([
  ['only an address', host('a', [HTTP]), [NEW]],
  ['unknown settings', older('a'), [NEW]],
  ['a child', host('a', [CHILD]), [`${NEW} --apply -- CMD`]],
  ['a backup and a guard', host('a', [{ ...BACKUP, 'http-token-file': '/t' }]), [NEW, 'add the other flags of a, above all --backup and --http-token-file']],
])('a new sequencer beside a leader with %s → the step keeps what the lane relies on', (_, leader, steps) => {
  const facts = { producer: 'batch:1', leader, sequencers: [leader], absent: [] } as unknown as Facts;
  expect(stepTexts(plannedSteps([addSequencer()], facts))).toEqual(steps);
});

test('doctor: addresses, file names and explicit defaults are no difference, and an older release is unknown', () => {
  const a = host('a', [{ id: 'a', http: 'a:80', 'http-token-file': '/a', ttl: '3s', admin: 'a:81', keep: '9d' }]);
  const b = host('b', [{ id: 'b', http: 'b:80', 'http-token-file': '/b', keep: '1d' }]);
  const of = (first: string, second: string | null) => [
    { value: first, sequencers: ['a'] },
    { value: second, sequencers: ['b'] },
  ];
  expect(compareSettings([a, b, older('c')], PER_HOST_SETTINGS)).toEqual({
    differences: [
      { setting: 'admin', values: of('set', null) },
      { setting: 'keep', values: of('9d', '1d') },
    ],
    unknown: ['c'],
  });
});

test.each<[string, Record<string, string>, why: string | undefined]>([
  ['one of two responds', { 'http://b': 'b' }, undefined],
  ['none responds', {}, 'refused'],
  ['the addresses lead to another group', { 'http://a': 'c', 'http://b': 'c' }, 'that address leads to c'],
])('relay: a request has failed, and %s', async (_, responding, why) => {
  const clock = new SimClock();
  const facts: HostFacts = {};
  let members = ['a', 'b'].map((id) => ({ id, group: 'one', record: { url: `http://${id}` } }) as FleetMember);
  const groups = { name: 'two', runners: () => members, processes: () => members };
  const probe = async (url: string) => (responding[url] ? { id: responding[url] } : { why: 'refused' });
  new GroupReach({ groups, facts, clock, closing: new AbortController().signal, probe }).suspect('lane');
  await clock.runUntil(2000);
  expect(facts.unreachedGroups).toBeUndefined();
  await clock.runUntil(10_000);
  expect(facts.unreachedGroups).toEqual(why && [{ group: 'one', id: 'a', url: 'http://a', why }]);
  members = [];
  await clock.runUntil(12_000);
  expect(facts.unreachedGroups).toBeUndefined();
});
