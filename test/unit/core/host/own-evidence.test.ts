// What a sequencer reports about its nodes, callers and failovers, and what the rules conclude from it.
import { expect, test } from 'vitest';
import { lineOf } from '../../../../src/adapters/log/lines.js';
import { stepTexts } from '../../../../src/core/errors/step-lines.js';
import { IDLE_LOAD } from '../../../../src/core/ports/load.js';
import { QUIET_LINK, readLinks, type NodeLink } from '../../../../src/core/format/heartbeat/host-reports.js';
import { LinkWatch } from '../../../../src/core/host/events/link-watch.js';
import { troublesOf } from '../../../../src/core/inspect/survey/whole.js';
import { delaysText, findDelays } from '../../../../src/core/inspect/view/sequencers/delays.js';
import { ERRORS } from '../../../../src/core/inspect/view/findings/errors.js';
import type { Facts } from '../../../../src/core/inspect/view/findings/facts.js';
import { FAILOVERS } from '../../../../src/core/inspect/view/findings/flapping.js';
import { LINKS, locateSlowness } from '../../../../src/core/inspect/view/findings/links.js';
import { cutOffFromLeader } from '../../../../src/core/inspect/view/findings/remedies.js';
import { resumeBackup } from '../../../../src/core/inspect/view/findings/warnings.js';
import type { SequencerRow } from '../../../../src/core/inspect/view/sequencers/presence.js';
import type { NodeProbe } from '../../../../src/core/nodes/node-probe.js';

interface Second {
  fails?: boolean;
  rttMs?: number;
  blockedMs?: number;
  generation?: number;
  runId?: string;
  info?: Record<string, string>;
}

test.each<[string, (second: number) => Second, Partial<NodeLink> | undefined]>([
  ['a healthy node', () => ({}), undefined],
  ['one slow probe', (s) => ({ rttMs: s === 18 ? 900 : 1 }), undefined],
  ['a process that does not run', () => ({ rttMs: 400, blockedMs: 390 }), undefined],
  ['one slow restart', (s) => ({ fails: s > 3 && s < 17, runId: String(s > 3), generation: Number(s > 3) }), undefined],
  ['a backup and one restart', (s) => ({ runId: ['a+1', 'a+2', 'b+3'][Math.floor(s / 7)]! }), undefined],
  ['a server that was a replica for a while', (s) => ({ runId: ['a+1', '', 'a+2'][Math.floor(s / 7)]! }), undefined],
  ['failures that have ended', (s) => ({ fails: s < 10 }), undefined],
  ['a command that was slow long ago', () => ({ info: { usec_keys: '90000000' } }), undefined],
  ['a slow link', (s) => ({ rttMs: s > 12 ? 300 : 1 }), { rttMs: 300 }],
  ['a lossy link', (s) => ({ rttMs: s % 4 === 0 ? 210 : 1 }), { rttMs: 1, slowProbes: 5 }],
  ['resets', (s) => ({ generation: Math.floor(s / 2) }), { resets: 9 }],
  ['a flapping link', (s) => ({ fails: s % 4 === 0 }), { failures: 5, probes: 20 }],
  ['a crash loop', (s) => ({ runId: String(Math.floor(s / 6)) }), { restarts: 3 }],
  ['a slow command', (s) => ({ info: { usec_keys: String(s * 600_000) } }), { command: 'keys', commandPercent: 60 }],
])('twenty probes of %s', (_, secondOf, expected) => {
  const watch = new LinkWatch();
  for (let second = 0; second < 20; second++) {
    const { fails, rttMs = 1, blockedMs = 0, generation = 0, runId = '', info = {} } = secondOf(second);
    const reply = fails
      ? { outcome: 'unknown', step: 'connect', cause: 'ECONNREFUSED' }
      : { outcome: 'accepted', value: { runId, info } };
    watch.record({ id: 'r1', reply, rttMs } as NodeProbe, 1000 * second, generation, blockedMs);
  }
  expect(watch.report(['r1'])).toEqual(expected && [expect.objectContaining(expected)]);
});

test('malformed links in a heartbeat are skipped', () => {
  expect(readLinks(JSON.stringify([null, { ...QUIET_LINK, error: 1 }, QUIET_LINK]))).toEqual([QUIET_LINK]);
  expect([readLinks('{'), readLinks('{}')]).toEqual([undefined, undefined]);
});

type Row = Partial<SequencerRow>;
const link = (fields: Partial<NodeLink>): Row => ({ links: [{ ...QUIET_LINK, node: 'r1', ...fields }] });
const failovers = (code: string, ...seconds: number[]): Row => ({
  failoverAgesMs: seconds.map((one) => 1000 * one),
  lastFailover: { code, cause: 'why' },
});

function factsOf(leader: Row, standby: Row, rttMs = 1): Facts {
  const sequencers = [leader, standby].map((row, i) => ({ id: 'ab'[i], alive: true, load: IDLE_LOAD, ...row }));
  const nodes = [
    { id: 'r1', state: 'OK', url: 'redis://r1', info: {}, rttMs },
    { id: 'r2', state: 'DOWN' },
  ];
  return { leader: { id: 'a' }, nodes, sequencers } as unknown as Facts;
}

test.each<[string, Row, string[]]>([
  ['a distant node', link({ rttMs: 200 }), []],
  ['a node that only the standby cannot use', link({ failures: 9 }), ['NODE_UNSTABLE']],
  ['a node that is down for everyone', link({ node: 'r2', failures: 9 }), []],
  ['a stale heartbeat', { ...link({ resets: 9 }), alive: false }, []],
  ['a slow command', link({ command: 'keys', commandPercent: 50 }), ['NODE_BUSY']],
  ['rejected callers', { httpErrors: [{ route: 'submit', code: 'MALFORMED', requests: 9 }] }, ['REQUESTS_REJECTED']],
  ['a failed backup', { backupFailure: 'ENOSPC' }, ['BACKUP_RUN_FAILED']],
  ['a child that keeps failing', failovers('PRODUCER_FAILED', 14, 9, 4), ['PRODUCER_FLAPPING']],
  ['a child that has stopped failing', failovers('PRODUCER_FAILED', 24, 19, 14), ['LEADER_FLAPPING']],
  ['crashed leaders', failovers('', 14, 9, 4), ['LEADER_FLAPPING']],
])('the rules for %s', (_, standby, codes) => {
  const context = { facts: factsOf({}, standby), options: {}, blocker: undefined };
  expect([LINKS, ERRORS, FAILOVERS].flatMap(({ rule }) => rule!(context)).map(({ code }) => code)).toEqual(codes);
});

const UNIT = { by: 'systemd', host: 'host-b', unit: 'seq-prod' } as const;

test.each<[string, object | undefined, string]>([
  ['NOAUTH: WRONGPASS', { ...UNIT, reloads: true }, 'systemctl reload seq-prod on host-b'],
  ['NOAUTH: WRONGPASS', UNIT, 'systemctl restart seq-prod on host-b'],
  ['NOAUTH: WRONGPASS', undefined, 'SIGHUP'],
  ['no answer', UNIT, 'the network from b'],
])('one node fails the standby with %s, and its launch is %j → the step names %s', (error, launch, text) => {
  const facts = factsOf({}, { ...link({ failures: 9, error }), summary: { launch } } as Row);
  const [found] = LINKS.rule!({ facts, options: {}, blocker: undefined });
  expect(stepTexts(found!.next as never)).toEqual([expect.stringContaining(text)]);
});

test.each([
  ['NOAUTH', true],
  ['OOM', false],
])('a node rejects requests with %s → the log advises a reload: %s', (why, advises) => {
  expect(lineOf({ type: 'node', node: 'r1', state: 'refused', why }).message.includes('reload')).toBe(advises);
});

test("one node rejects the leader's password → the first step is its restart", () => {
  const nodeProblems = [{ node: 'r1', kind: 'refused', code: 'NOAUTH' }];
  const facts = factsOf({ nodeProblems, summary: { launch: UNIT } } as never, { alive: false });
  expect(stepTexts(cutOffFromLeader(facts, facts.nodes[0]!)!.next)[0]).toContain('systemctl restart seq-prod');
});

test.each<[string, object | undefined, string]>([
  ['/mnt/seq', UNIT, 'systemctl restart seq-prod'],
  ['s3://backups/seq', UNIT, 'seq backup create s3://backups/seq'],
  ['/mnt/seq', undefined, 'as its user: seq backup create /mnt/seq'],
])('the backup %s has vanished, and the launch is %j → the last step is %s', (backup, launch, text) => {
  const row = { id: 'b', backupVanished: true, launch, summary: { settings: { backup } } };
  expect(stepTexts(resumeBackup(row as never)).at(-1)).toContain(text);
});

test.each<[string, Row, number, boolean | undefined]>([
  ['only the leader', {}, 1, true],
  ['everyone', link({ rttMs: 400 }), 400, false],
  ['the leader and this command', {}, 400, true],
  ['the leader, beside an older release', { load: undefined }, 1, undefined],
])("a node is slow for %s → whether the leader's network is blamed", (_, standby, rttMs, isNetwork) => {
  const facts = factsOf(link({ rttMs: 400 }), standby, rttMs);
  expect(locateSlowness(facts, facts.sequencers[0]!, facts.nodes.slice(0, 1))?.isNetwork).toBe(isNetwork);
});

test.each([
  [0, 'round trip from a to r1 300ms; disk sync of b up to 180ms'],
  [200, 'round trip from a to r1 300ms; event loop of b blocked up to 200ms'],
])('the delays below the thresholds, with an event loop delay of %i ms', (eventLoopDelayMs, text) => {
  const latency = { sync: { p50Ms: 180, p99Ms: 180 } };
  const load = { ...IDLE_LOAD, windowMs: 9000, itemsPerSecond: 8, latency, eventLoopDelayMs };
  expect(delaysText(findDelays(factsOf(link({ rttMs: 300 }), { load })))).toBe(text);
});

test('a slow child that lanes share is reported for the lane that keeps it busy', () => {
  const slow = { verdict: 'WARN' as const, reasonCode: 'PRODUCER_SLOW', reason: '', next: [] };
  const lanes = [1, 90, 2].map((childPercent, i) => ({ ...slow, name: `t${i}`, load: { childPercent } }));
  expect(troublesOf(lanes)).toMatchObject([{ name: 't1', lanes: 3 }]);
});
