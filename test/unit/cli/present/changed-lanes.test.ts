// What a change of many lanes prints before and after it runs.
import { expect, test } from 'vitest';
import { changedLanesResult, plannedLanesLines } from '../../../../src/cli/present/cluster/changed-lanes.js';
import { eachLaneResult, type LaneAnswer } from '../../../../src/cli/present/cluster/each-lane.js';
import { Interrupted } from '../../../../src/cli/support/process/interrupt.js';
import { toSeqError } from '../../../../src/cli/support/terminal/failure.js';
import { EXIT } from '../../../../src/core/errors/errors.js';
import { given, seq } from '../../../../src/core/errors/steps.js';

const lane = (name: string, more: Partial<LaneAnswer>): LaneAnswer => ({
  name, verdict: 'WARN', reasonCode: 'OK', reason: `reason of ${name}`, next: [], exit: EXIT.ok, ...more,
}); // prettier-ignore
const LEADERLESS = lane('a', { verdict: 'CRIT', reasonCode: 'NO_LEADER', isRoutine: true });
const OWN_STEP = seq('repair plan');
const failed = (name: string) => lane(name, { verdict: 'UNKNOWN', exit: EXIT.tryAgain, next: [OWN_STEP] });

test.each([
  [['c'], [OWN_STEP]],
  [['c', 'd'], [given('repair', '--lanes', '*', '--dry-run'), OWN_STEP]],
])('the lanes %j failed → the headline and the next steps are about them', (names, next) => {
  const lanes = [LEADERLESS, lane('b', { changed: 'some' }), ...names.map(failed)];
  const all = eachLaneResult(lanes, null, { brief: false, mergesRoutine: true, routineReason: '' });
  const result = changedLanesResult(all, 'digest', { partialExit: EXIT.no, afterwards: [] }, given('repair', '--lanes', '*'));
  expect(result).toMatchObject({ exit: EXIT.no, verdict: { verdict: 'CRIT', reason: expect.stringContaining('reason of c') }, next });
}); // prettier-ignore

test('the prompt has the reasons of the steps, one legend, and why a lane cannot be changed', () => {
  const plan = { text: 'replace r1', reasons: ['r1: a hole'], legend: ['replace = …'], digest: '', needsDigest: true };
  expect(
    plannedLanesLines([LEADERLESS, lane('b', { plan }), lane('c', { plan }), lane('d', {})], '').slice(0, -1),
  ).toEqual([
    '  a: nothing to do',
    '  b, c: replace r1',
    '    in b, r1: a hole',
    '  d: cannot be changed now',
    '    reason of d',
    'replace = …',
  ]);
});

test('an interrupted repair → the next step reads whole streams', () => {
  const progress = { command: 'repair apply', step: '', changed: 'some' as const, changedNodes: [] };
  expect(toSeqError(new Interrupted('SIGINT', 130), progress).steps[0]).toEqual(seq('repair plan'));
});
