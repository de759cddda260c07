// Ages and durations survive a restart, or are marked as bounds.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BackupMark } from '../../../../../src/cli/run/backup-mark.js';
import { RunningBackup } from '../../../../../src/cli/run/running-backup.js';
import type { Subject } from '../../../../../src/core/errors/verdicts.js';
import type { EventRecord } from '../../../../../src/core/format/node-records/event-record.js';
import type { HostFacts } from '../../../../../src/core/format/heartbeat/presence.js';
import { timelineOf } from '../../../../../src/core/inspect/history/timeline.js';
import { buildReport } from '../../../../../src/core/inspect/view/planner/cluster-report.js';
import { inspectCluster } from '../../../../../src/core/inspect/view/inspect.js';
import { trackFindings, type EventLog } from '../../../../../src/tui/model/event-log.js';
import { portOf, stillClock, type Made } from '../../../../support/states/made-states.js';

test.each<[string, ageMs: number, failure: string, behind: unknown]>([
  ['a planned stop', 3_600_000, '', undefined],
  ['one failed run', 60_000, 'no space left', undefined],
  ['an hour of failed runs', 3_600_000, 'no space left', expect.stringContaining('earlier error: no space left')],
])('a restart after %s keeps the age and the failure of a backup', async (_, ageMs, failure, behind) => {
  const dir = mkdtempSync(join(tmpdir(), 'seq-mark-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await new BackupMark(dir, '/backup').write({ asOfMs: Date.now() - ageMs, failure });
  expect(new BackupMark(dir, '/other').read()).toBeUndefined();
  const facts: HostFacts = {};
  const host = { dir, facts, log: { line: vi.fn() }, openTarget: vi.fn() };
  new RunningBackup({ target: '/backup', everyMs: 60_000 }, host).stop();
  expect(facts.backupLagMs).toBeGreaterThanOrEqual(ageMs);
  expect([facts.backupFailure ?? '', facts.backupBehind]).toEqual([failure, behind]);
});

test('a finding that a sequencer met at its start has only a minimum duration', () => {
  const event = { cluster: 'c.1', by: 'a', code: 'NO_QUORUM', node: '', severity: 'CRIT', message: 'm' } as const;
  const events: EventRecord[] = [
    { ...event, phase: 'began', at: 1000, wasOngoing: true },
    { ...event, phase: 'ended', at: 2000 },
  ];
  expect(timelineOf([], events, [])).toMatchObject([
    { text: expect.stringContaining('ended after at least') },
    { bound: 'latest' },
  ]);
});

test("watch times a group's outage from its start, although a returning process makes it the lane's", async () => {
  const node = { memory: 'admitted', lock: 'running', holder: 'seq-a', head: 9, block: 'x', epoch: 3 } as const;
  const made: Made = {
    nodes: [node, node, node],
    sequencers: [
      { id: 'seq-a', state: 'alive' },
      { id: 'seq-b', state: 'alive' },
    ],
    held: false,
    stray: -1,
  };
  const nodes = made.nodes.map((one, at) => portOf(one, at, made));
  const cluster = await inspectCluster({ nodes, limitMs: 100, clock: stillClock });
  const readings: [number, Subject?][] = [
    [0],
    [1000, { kind: 'group', id: 'one' }],
    [60_000, { kind: 'lane', id: 'l1' }],
    [61_000],
  ];
  let log: EventLog | undefined;
  for (const [wall, subject] of readings) {
    const finding = { verdict: 'CRIT' as const, code: 'NO_LEADER', reason: 'r', nodes: [], next: [] };
    const report = buildReport([{ lane: 'l1', findings: subject ? [{ ...finding, subject }] : [] }]);
    log = trackFindings(log, { report, cluster, wall, aim: {} });
  }
  expect(log!.observed.map(({ text }) => text)).toEqual(['NO_LEADER ended after 60 s (was: r)', 'NO_LEADER began: r']);
});
