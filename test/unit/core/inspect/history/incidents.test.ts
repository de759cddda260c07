// Which records of the logs are recent incidents, and how `seq status` words them. Times are in seconds.
import { expect, test } from 'vitest';
import { recentLines } from '../../../../../src/cli/present/cluster/recent.js';
import type { EventRecord } from '../../../../../src/core/format/node-records/event-record.js';
import type { TermRecord } from '../../../../../src/core/format/node-records/term-record.js';
import { findIncidents, type LaneRecords } from '../../../../../src/core/inspect/history/incidents.js';

const NOW = 2000;
const term = { cluster: 'c.1', epoch: 1, height: 1 };
const start = (leader: string, at: number, parentAt: number | null, cluster = 'c.1'): TermRecord => ({
  ...term,
  kind: 'start',
  cluster,
  leader,
  timestamp: 1000 * at,
  parentTimestamp: parentAt && 1000 * parentAt,
  stamps: [],
});
const end = (code: string, at: number, more = {}): TermRecord => ({
  ...term,
  kind: 'end',
  leader: 'a',
  timestamp: 0,
  at: 1000 * at,
  code,
  reason: 'r',
  ...more,
});
const event = (phase: EventRecord['phase'], code: string, at: number, more = {}): EventRecord => ({
  cluster: 'c.1',
  by: 'a',
  phase,
  code,
  node: '',
  at: 1000 * at,
  severity: phase === 'began' ? 'CRIT' : 'OK',
  message: 'headline; detail',
  ...more,
});
const finding = (code: string, from: number, to: number, more = {}) => [
  event('began', code, from, more),
  event('ended', code, to),
];
const readmitted = (at: number, message = '') => event('readmitted', '', at, { node: 'r3', message });
const lane = (terms: TermRecord[], events: EventRecord[] = []): LaneRecords => ({
  lane: '',
  terms: [start('a', 1, null), ...terms],
  events,
});
const times = (seconds: object) => new Map(Object.entries(seconds).map(([id, at]) => [id, 1000 * at]));
const ofFleet = (name: string, terms: TermRecord[], { started = {}, lastSeen = {} } = {}): LaneRecords => ({
  ...lane(terms),
  lane: name,
  fleet: { startedAtMs: times(started), lastSeenAtMs: times(lastSeen) },
});
const CRASH = start('b', 1880, 1875);
const CRASHED = '2 min ago (a crashed or lost contact)';
const MORE = '; 1 more in seq history --since 15m';

// prettier-ignore
test.each<[string, LaneRecords[], string | undefined]>([
  ['one term', [lane([])], undefined],
  ['a crash', [lane([CRASH])], `commits stopped for 5.0 s, ${CRASHED}`],
  ['a crash 16 minutes ago', [lane([start('b', 1040, 1035)])], undefined],
  ['a lost lease', [lane([end('LEASE_EXPIRED', 1879, { detail: 'r2 hangs' }), CRASH])], 'commits stopped for 5.0 s, 2 min ago (a: r2 hangs)'],
  ['a crash, and then a repair', [lane([end('REPAIRED', 1879, { isRepair: true }), CRASH])], `commits stopped for 5.0 s, ${CRASHED}`],
  ['a stepdown after a long block time', [lane([end('REQUESTED', 1879), start('b', 1880, 1850)])], undefined],
  ['a renewal', [lane([end('RENEW', 1880), start('a', 1880, 1879)])], undefined],
  ['a slow restart of the only sequencer', [lane([end('SIGTERM', 1850), start('a', 1880, 1850)])], 'commits stopped for 30.0 s, 2 min ago (a: shutdown (SIGTERM))'],
  ['a recovery, with its finding and re-admission', [lane([end('STOPPED', 1879), start('a', 1880, 1875, 'c.2')], [...finding('NO_QUORUM', 1876, 1881), readmitted(1881)])], 'a recovery stopped commits for 5.0 s, 2 min ago (now generation 2)'],
  ['a re-admission with its cause', [lane([], [readmitted(1990, 'the cause')])], 'r3 was re-admitted 10 s ago (the cause)'],
  ['a re-admission that 0.8.0 recorded', [lane([], [readmitted(1990)])], 'r3 was re-admitted 10 s ago (after a restart, a loss of data or a repair)'],
  ['that node, and a crash', [lane([CRASH], [readmitted(1881)])], `commits stopped for 5.0 s, ${CRASHED}${MORE}`],
  ['the longer of two gaps', [lane([CRASH, start('a', 1990, 1988)])], `commits stopped for 5.0 s, ${CRASHED}${MORE}`],
  ['no quorum within a term', [lane([], finding('NO_QUORUM', 1877, 1880))], 'NO_QUORUM for 3.0 s, 2 min ago (headline)'],
  ['a long finding that a failover ended', [lane([CRASH], finding('LEADER_STALLED', 1830, 1880))], `LEADER_STALLED for 50.0 s, 2 min ago (headline)${MORE}`],
  ['a finding whose start is unknown', [lane([], finding('NO_QUORUM', 1877, 1880, { wasOngoing: true }))], 'NO_QUORUM ended 2 min ago (headline)'],
  ['a finding that appears only after 15 s', [lane([], finding('OUTAGE', 1877, 1880, { since: 1_862_000 }))], 'OUTAGE for 18.0 s, 2 min ago (headline)'],
  ['a finding that goes on', [lane([], [event('began', 'NO_QUORUM', 1877)])], undefined],
  ['a warning', [lane([], finding('NODE_DOWN', 1877, 1880, { severity: 'WARN' }))], undefined],
  ['the wait for the first leader', [lane([], finding('NO_LEADER', 1877, 1880))], undefined],
  ['a crash in a busy and an idle lane', [ofFleet('x', [CRASH]), ofFleet('y', [start('b', 1881, 20)])], `commits stopped in 2 lanes for at most 6.0 s, 119 s ago (a crashed or lost contact)`],
  ['two leaders crash together', [ofFleet('x', [CRASH]), ofFleet('y', [start('c', 2, 1), start('b', 1880, 1874)])], 'commits stopped in 2 lanes for at most 6.0 s, 2 min ago (a crashed or lost contact; c crashed or lost contact)'],
  ['two leaders crash in turn', [ofFleet('x', [CRASH]), ofFleet('y', [start('c', 2, 1), start('b', 1884, 1881)])], `commits stopped in lane x for at most 5.0 s, ${CRASHED}${MORE}`],
  ['a crash in an idle lane', [ofFleet('x', [start('b', 1880, 20)])], `a failover in lane x ${CRASHED}`],
  ['the last heartbeat dates it', [ofFleet('x', [start('b', 1880, 20)], { lastSeen: { a: 1874 } })], `commits stopped in lane x for at most 6.0 s, ${CRASHED}`],
  ['that lane had no standby', [ofFleet('x', [start('b', 1880, 1580)], { started: { b: 1878 } })], `commits stopped in lane x for at most 5 min, ${CRASHED}`],
  ['only a finding dates a long outage of a fleet', [ofFleet('x', [start('b', 1880, 20)]), { lane: null, terms: [], events: finding('NO_QUORUM', 1790, 1880) }], `NO_QUORUM for 90 s, 2 min ago (headline)${MORE}`],
  ['an idle lane is moved', [ofFleet('x', [end('REQUESTED', 1879), start('b', 1880, 20)])], undefined],
])('%s', (_, lanes, expected) => {
  expect(recentLines(findIncidents(lanes, 1000 * NOW), '')).toEqual(expected ? [['recent', expected]] : []);
});
