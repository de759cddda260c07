// A sequencer that a lane no longer shows may have been restarted with other lanes.
import { expect, test } from 'vitest';
import type { SettingsSummary } from '../../../../../src/core/format/node-records/settings-summary.js';
import { withSummaries } from '../../../../../src/core/inspect/view/sequencers/summaries.js';

const SEEN_MS = 60_000;

function summary(state: 'stopped' | 'running', lanes?: string, store = '/a'): SettingsSummary {
  return {
    id: 'a',
    instance: state,
    host: 'h',
    isFleet: lanes !== undefined,
    settings: lanes === undefined ? {} : { lanes },
    changes: [],
    lost: [],
    intended: [],
    launch: { host: 'h', by: 'command', store },
    ...(state === 'stopped' ? { startedAtMs: 1, ageMs: SEEN_MS, hasStopped: true } : { startedAtMs: 2, ageMs: 0 }),
  };
}

test.each<[string, string, SettingsSummary[], string | undefined]>([
  ['has joined a fleet', '', [summary('stopped'), summary('running', 't-*')], '--lanes t-*'],
  ['has dropped _default', '', [summary('running', 't-*')], '--lanes t-*'],
  ['shares its id with a fleet on another store', '', [summary('stopped'), summary('running', 't-*', '/b')], undefined],
  ['has stopped with _default', '', [summary('stopped', '_default,t-*')], undefined],
  ['has left the fleet', 't-1', [summary('stopped', '_default,t-*'), summary('running')], 'no --lanes'],
])('a sequencer that %s', (_, lane, summaries, runsWith) => {
  const absent = { id: 'a', seenMs: SEEN_MS, ...(lane !== '' && { lanes: 'many' as const }) };
  const [joined] = withSummaries([absent], summaries, { lane });
  expect(joined!.runsWith).toBe(runsWith);
  expect(joined!.summary?.instance).toBe(runsWith === undefined ? 'stopped' : 'running');
});
