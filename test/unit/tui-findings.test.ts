// At 80x24, `seq watch` shows the findings of `seq status`, whole events, and sequencers that have stopped.
import { expect, test } from 'vitest';
import { writeNodeProblems } from '../../src/core/format/node-problems.js';
import type { NodeView } from '../../src/core/protocol/types.js';
import { frame } from '../../src/tui/frame.js';
import type { WatchState } from '../../src/tui/model-state.js';
import { press } from '../../src/tui/model-ui.js';
import { reduce } from '../../src/tui/model.js';
import { observe, probe, start } from '../support/watch-states.js';

const HEALTHY = 'x9@3 x9@3 x9@3';
const healthy = () => probe(probe(start(3), HEALTHY), HEALTHY);
const rowsOf = (state: WatchState) => frame(state, { colour: false, unicode: false });
/** Without frames and line breaks. */
const textOf = (rows: string[]) => rows.join(' ').replace(/[| ]+/g, ' ');

/** As `probe`, with a change to every node's answer. */
function probeWith(state: WatchState, words: string, change: (view: NodeView) => void): WatchState {
  const at = state.now + 1000;
  const probed = words.split(' ').reduce((next, word, i) => {
    const seen = observe(word, i);
    if (seen.reply.outcome === 'accepted') change(seen.reply.value);
    return reduce(next, { type: 'probed', probe: seen, askedAt: at - 2, at: at - 1 });
  }, state);
  return reduce(probed, { type: 'settled', at, wall: state.wall + 1000 });
}

test('watch: the leader cannot reach r3 → the banner and an event say so, with the cause', () => {
  const problem = { node: 'r3', kind: 'unreachable', code: 'TIMEOUT', detail: 'no response within 100 ms' } as const;
  const report = (problems: (typeof problem)[]) => (view: NodeView) =>
    void (view.sequencers[0]!.extra['nodeProblems'] = writeNodeProblems(problems));
  const state = probeWith(healthy(), 'x9@3 x9@3 x5@3', report([problem]));
  const sentence = 'seq-a cannot reach r3 (no response within 100 ms)';
  expect(
    textOf(
      rowsOf(state)
        .slice(0, 3)
        .map((row) => row.replace(/ \d\/3 can vote.*/, '')),
    ),
  ).toContain(sentence);
  const eventsOf = ({ data }: WatchState) => data.events.filter(({ kind }) => kind === 'node').map(({ text }) => text);
  expect(eventsOf(probeWith(state, HEALTHY, report([])))).toEqual(['seq-a can write to r3 again', sentence]);
});

test('watch: several findings → the banner lists what fits, and f shows all of them', () => {
  const state = probe(healthy(), '-x9@3 -x9@3r -x5@3');
  const { findings } = state.data.view!;
  expect(findings.length).toBeGreaterThan(2);
  expect(rowsOf(state).slice(1, 4).join('\n')).toMatch(/ also: [^]*f: more/);
  const listed = textOf(rowsOf(press(state, 'f').state));
  for (const { code, reason } of findings) expect(listed).toContain(`${code} ${reason}`);
});

test('watch: a long event → it continues on the next row', () => {
  const state = probe(healthy(), 'x9@3 x9@3 x5@3');
  const { text } = state.data.events[0]!;
  expect(text.length).toBeGreaterThan(80);
  expect(textOf(rowsOf(state))).toContain(text);
});

test('watch: a sequencer has died → it stays listed, and Enter shows its failure', () => {
  const state = probeWith(healthy(), HEALTHY, (view) => {
    view.sequencers.pop();
    view.absent = [{ id: 'seq-b', seenAtMs: view.timeMs - 42_000, lastWord: 'STORE_FAILED: disk full' }];
  });
  expect(rowsOf(state).join('\n')).toMatch(/seq-b gone +- +- +42s/);
  const opened = (['4', 'j', 'enter'] as const).reduce((next, key) => press(next, key).state, state);
  expect(textOf(rowsOf(opened))).toContain('failure STORE_FAILED: disk full');
});
