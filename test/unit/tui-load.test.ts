// The load figures, the recorded events and the action key of `seq watch`.
import { expect, test } from 'vitest';
import { actionArguments } from '../../src/cli/compose/run-action.js';
import { IDLE_LOAD, type LoadSummary } from '../../src/core/base/load.js';
import { advice, blank, redis, seq, shellLine, type NextStep } from '../../src/core/base/steps.js';
import { suggestedAction, type ActionContext } from '../../src/tui/action.js';
import { frame } from '../../src/tui/frame.js';
import { loadSample } from '../../src/tui/model-load.js';
import { since } from '../../src/tui/model-since.js';
import type { WatchState } from '../../src/tui/model-state.js';
import { press } from '../../src/tui/model-ui.js';
import { reduce } from '../../src/tui/model.js';
import { widthOf } from '../../src/tui/text.js';
import { probe, start } from '../support/watch-states.js';

const HEALTHY = 'x9@3 x9@3 x9@3';
const healthy = (): WatchState => probe(probe(start(3), HEALTHY), HEALTHY);
const SLOW: LoadSummary = {
  ...IDLE_LOAD,
  itemsPerSecond: 120,
  latency: { receipt: { p50Ms: 2100, p99Ms: 4000 }, disk: { p50Ms: 2000, p99Ms: 2200 } },
  waitingItems: 7,
  oldestWaitingMs: 3900,
  unknown: 76,
};

function screenOf(state: WatchState, columns: number, rows: number): string {
  const drawn = frame(reduce(state, { type: 'resized', columns, rows }), { colour: false, unicode: false });
  expect(drawn.map(widthOf)).toEqual(Array(rows - 1).fill(columns));
  return drawn.join('\n');
}

test.each([
  [80, 24, '', /items\/s 120 +_# +receipt p99 4s +# +oldest 3\.9s +_# +76 unknown/],
  [80, 24, 'l', /receipt +2\.1s\/4s +# max 4s.*queue +- .*disk +2s\/2\.2s.*waiting +7 .*disk free 2\.0M/s],
  [140, 40, '', /items\/s +120 .*receipt +2\.1s\/4s .*oldest +3\.9s.*disk +2s\/2\.2s/s],
  [160, 50, '', /items\/s +120 .*receipt +2\.1s\/4s .*oldest +3\.9s.*unknown +76 /s],
])('slow receipts are shown at %ix%i after the key "%s"', (columns, rows, key, expected) => {
  const { state } = press(healthy(), key);
  const loads = [IDLE_LOAD, SLOW].map((load) => loadSample([load], [{ alive: true, storeFreeBytes: 2 * 1024 ** 2 }]));
  expect(screenOf({ ...state, data: { ...state.data, loads } }, columns, rows)).toMatch(expected);
});

test('the load of an older leader is unknown, not zero', () => {
  expect(screenOf(healthy(), 80, 24)).toMatch(/items\/s \? +receipt p99 \? +oldest \?/);
});

test('a fleet sums its counts, takes the worst times, and counts lanes without a report', () => {
  const fast = { ...IDLE_LOAD, itemsPerSecond: 30, latency: { receipt: { p50Ms: 1, p99Ms: 2 } } };
  expect(loadSample([fast, SLOW, null], [{ alive: false, storeFreeBytes: 1 }])).toMatchObject({
    itemsPerSecond: 150,
    latency: SLOW.latency,
    freeBytes: null,
    unknownLanes: 1,
  });
});

test('recorded events follow the live ones, stay text, and are not news since a mark', () => {
  const before = healthy();
  const entry = { at: before.wall - 60_000, kind: 'node', phase: 'began', severity: 'WARN', code: '', by: '' } as const;
  const state = reduce(before, { type: 'timeline', entries: [{ ...entry, subject: 'r3', text: 'r3\u001b[2J lost' }] });
  expect(screenOf(state, 80, 24)).toMatch(/watch started.*22:12:22 WARN r3 \[2J lost/s);
  expect(since(before.data, state.data).events).toEqual([]);
});

const ALLOWED: ActionContext = { allowsActions: true, isFrozen: false, steps: [seq('stepdown')], aim: {} };
const suggesting = (...steps: NextStep[]): Partial<ActionContext> => ({ steps });

test.each([
  ['no --allow-actions', { allowsActions: false }],
  ['a frozen screen', { isFrozen: true }],
  ['no step', suggesting()],
  ['a shell line', suggesting(shellLine('seq stepdown'))],
  ['a Redis command', suggesting(redis('redis://r1', 'bgsave'))],
  ['a command after its condition', suggesting(advice('only if all stores are lost'), seq('cluster init'))],
  ['a blank', suggesting(seq('cluster recover', { store: blank('DIR') }))],
  ['a possible loss', suggesting(seq('cluster recover', { 'accept-possible-loss': true }))],
  ['a control character', suggesting(seq('stepdown', { to: 'b\n' }))],
  ['a sequencer', suggesting(seq('run', { id: 'a' }))],
])('the key a runs nothing for %s', (_name, context) => {
  expect(suggestedAction({ ...ALLOWED, ...context })).toHaveProperty('refusal');
});

test.each([
  [seq('stepdown', { to: 'b; $(x)', yes: true }), {}, ['stepdown', '--to', 'b; $(x)', '-c', 'prod']],
  [{ ...seq('resume'), lane: 'tile-1' }, {}, ['resume', '-c', 'prod', '--lane', 'tile-1']],
  [
    seq('resume'),
    { lane: [',x'], 'node-timeout': 500 },
    ['resume', '--node-timeout', '500ms', '--lane', '', '-c', 'prod'],
  ],
  [seq('explain', 'HELD'), { 'node-timeout': 500 }, ['explain', 'HELD']],
])('the action %j under the flags %j has the arguments %j', (step, flags, expected) => {
  const action = suggestedAction({ ...ALLOWED, steps: [step], aim: { cluster: { c: 'prod' } } });
  expect('do' in action && actionArguments(action.step, action.aim, flags)).toEqual(expected);
});
