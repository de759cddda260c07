// How `seq watch` measures the time without commits, and folds the rows of blocks. Readings are a second apart.
import { expect, test } from 'vitest';
import type { Verdict } from '../../../src/core/errors/verdicts.js';
import { foldAgreement, type AgreementRow } from '../../../src/tui/model/agreement.js';
import { withOutageTimes } from '../../../src/tui/model/event-log.js';
import { mainFigures, NO_COMMITS, peakOf } from '../../../src/tui/model/figures.js';
import { nextProgress, type Progress } from '../../../src/tui/model/progress.js';
import { nextFleetReading, nextLaneReading, type Reading } from '../../../src/tui/model/reading.js';
import { fleet } from '../../support/states/fleet-overview.js';
import { probe, start } from '../../support/terminal/watch-states.js';

/** A reading is `VERDICT HEIGHT`, and the seconds since the last renewal if the lane has a leader. */
// prettier-ignore
test.each<[string, string[], (number | undefined)[]]>([
  ['a lane that commits', ['OK 1 0', 'OK 2 0', 'OK 3 1'], [0, 0, 0]],
  ['an idle lane of a fleet', ['OK 1 0', 'OK 1 1', 'OK 1 0', 'OK 1 1'], [0, 0, 0, 0]],
  ['a crash', ['OK 1 0', 'OK 1 1', 'OK 1 2', 'CRIT 1 3', 'CRIT 1', 'OK 2 0', 'OK 3 0'], [0, 0, 0, 3, 4, 5, 0]],
  ['a leader that only renews', ['OK 1 0', 'CRIT 1 0', 'CRIT 1 0', 'CRIT 1 0', 'OK 2 0'], [0, 0, 0, 3, 4]],
  ['a critical lane that commits', ['CRIT 1 0', 'CRIT 2 0', 'CRIT 3 0', 'CRIT 4 0'], [0, 0, 0, 0]],
  ['a minority shows less, and then all', ['OK 5 0', 'CRIT 4', 'CRIT 5', 'OK 6 0'], [0, 1, 2, 3]],
  ['the watch is cut off', ['OK 1 0', 'UNKNOWN 1', 'UNKNOWN 1', 'OK 4 0'], [0, undefined, undefined, 0]],
])('time without commits: %s', (_, readings, expected) => {
  let progress: Progress | undefined;
  const seconds = readings.map((words, at) => {
    const [verdict, height, age] = words.split(' ');
    const renewal = age === undefined ? undefined : { ageMs: 1000 * Number(age), intervalMs: 1000 };
    progress = nextProgress(progress, { verdict: verdict as Verdict, height: Number(height), renewal }, 1000 * at);
    return progress && progress.stoppedMs / 1000;
  });
  expect(seconds).toEqual(expected);
});

test.each([
  [0, 0, 'seq-b took over from seq-a in epoch 4'],
  [4, 5400, 'seq-b leads in epoch 4, after about 5.4s without commits'],
])('%i readings without a leader → the chart peaks at %i ms, and the event agrees', (count, peakMs, text) => {
  let state = start(3);
  let reading: Reading | undefined;
  for (const word of ['x9@3', 'x9@3', ...Array<string>(count).fill('-x9@3'), 'b:x10@4']) {
    state = probe(state, `${word} ${word} ${word}`);
    reading = nextLaneReading(reading, state, 1000);
  }
  expect(peakOf(NO_COMMITS, reading!.samples)).toBe(peakMs);
  expect(mainFigures(reading!.samples).includes(NO_COMMITS)).toBe(peakMs > 0);
  expect(state.data.events.map((event) => event.text)).toContain(text);
});

/** A reading is the leader of an idle lane, and the seconds since its last renewal. */
// prettier-ignore
test.each<[string, string[], leader: string, second: number, string]>([
  ['a crash', ['a 0', 'a 1', 'a 2', 'a 3', 'b 0', 'b 0'], 'b', 3.5, ', after about 4.0s without commits'],
  ['the term that crashed', ['a 0', 'a 1', 'a 2', 'a 3', 'b 0'], 'a', 0, ''],
  ['a later term of the new leader', ['a 0', 'a 1', 'a 2', 'a 3', 'b 0'], 'b', 9, ''],
  ['a handover', ['a 0', 'a 1', 'a 0', 'a 1', 'b 0'], 'b', 3.5, ''],
  ['a takeover before the watch', ['b 0', 'b 1'], 'b', -5, ''],
])('the start of a term in a fleet: %s', (_, readings, leader, second, expected) => {
  const cluster = probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x9@3 x9@3 x9@3').data.view!;
  const last = readings.reduce<Reading | undefined>((before, words, at) => {
    const [id, age] = words.split(' ');
    const overview = fleet(2, { 0: { leader: id!, renewal: { ageMs: 1000 * Number(age), intervalMs: 1000 } } });
    return nextFleetReading(before, overview, { at: 1000 * at, wall: 1000 * at, intervalMs: 1000, aim: {}, cluster });
  }, undefined);
  const { lanes, outages } = last!.fleet!;
  const began = { kind: 'term', phase: 'began', severity: 'OK', code: '', by: '', text: '' } as const;
  const entries = lanes.map(({ name }) => ({ ...began, lane: name, subject: leader, at: 1000 * second }));
  expect(withOutageTimes(entries, outages).map(({ text }) => text)).toEqual([expected, '']);
});

// prettier-ignore
test.each([
  ['AAA AAA AAA AAA', '6-9'],
  ['AAA AAA', '9 8'],
  ['AA. AAA AAA AAA', '9 6-8'],
  ['AAA AAA AAA AAB AAB AAB', '7-9 6 5 4'],
])('blocks %s → rows %s', (words, expected) => {
  const rows = words.split(' ').map((word, at) => ({
    verdict: { height: 9 - at, verdict: 'committed', epoch: 3, orphans: word.includes('B') ? [{}] : [] },
    marks: [...word],
  }));
  const heights = foldAgreement(rows as AgreementRow[]).map(({ heightFrom, verdict }) => [heightFrom ?? [], verdict.height].flat().join('-'));
  expect(heights.join(' ')).toBe(expected);
});
