// Which steps of `seq cluster recover` are commands. A person who pastes only those must lose nothing that can be had.
import { expect, test } from 'vitest';
import { SeqError } from '../../../../../src/core/errors/errors.js';
import { stepFields, stepLine } from '../../../../../src/core/errors/step-lines.js';
import { given, seq, type NextStep } from '../../../../../src/core/errors/steps.js';
import {
  insteadOfRecovery,
  lostTogether,
  stepsForFormerMembers,
  stepsToApply,
  withoutDefaultLane,
} from '../../../../../src/core/change/recovery/next-steps.js';

const command = given('cluster recover');
const CONFIRM = 'seq cluster recover --confirm 12345678';
const ACCEPT = 'seq cluster recover --accept-possible-loss --confirm 12345678';
const WIDER = 'seq cluster recover --store /a --store /b --dry-run';

function planWith(risk: string, needsAcceptance: boolean, more: object = {}) {
  const plan = { doubts: [{ kind: 'gap', text: '' }], unproven: [], ...more };
  const lanes = [{ lane: '', state: 'planned', result: { outcome: 'plan', plan } }];
  return { lanes, recovers: lanes, relists: false, digest: '1234567890', dataLoss: { risk }, needsAcceptance } as never;
}

const commandsIn = (steps: readonly NextStep[]) => stepFields(steps).next;

test.each([
  ['none', false, ['/a', '/b'], [CONFIRM], CONFIRM],
  ['unknown', false, [], [CONFIRM], CONFIRM],
  ['unknown', true, [], [], ACCEPT],
  ['possible', false, [], [], CONFIRM],
  ['possible', true, [], [], ACCEPT],
  ['possible', true, ['/a', '/b'], [WIDER], ACCEPT],
])('risk %s, flag needed %s, idle stores %j → the commands, and the last step', (risk, needs, idle, commands, last) => {
  const steps = stepsToApply(planWith(risk, needs), command, idle);
  expect(commandsIn(steps)).toEqual(commands);
  expect(stepLine(steps.at(-1)!).text).toContain(last);
});

test('any command that accepts a loss → advice', () => {
  const steps = [given('lab up', '--accept-possible-loss'), seq('cluster recover', { 'accept-possible-loss': true })];
  expect(commandsIn(steps)).toEqual([]);
});

test('a forked lane → no command passes a store, because that would choose a side', () => {
  expect(commandsIn(stepsToApply(planWith('possible', true, { isForked: true }), command, ['/a']))).toEqual([]);
});

test('a store knows more members than are listed → the next command lists them all, and confirms nothing', () => {
  const members = ['r1', 'r2', 'r3'].map((id) => ({ id, url: `redis://${id}` }));
  const plan = planWith('possible', true, { doubts: [{ kind: 'unread', text: '', members }] });
  const listed = { ...command, words: ['--node', 'r1=redis://r1', '--store', '/a', '--old-server-is-gone=r1'] };
  expect(commandsIn(stepsToApply(plan, listed, []))).toEqual([
    'seq cluster recover --store /a --node r1=redis://r1 --node r2=redis://r2 --node r3=redis://r3 --dry-run',
  ]);
});

function refused(lane: string, code: 'NOTHING_TO_RECOVER_FROM' | 'NOT_INITIALISED') {
  const next = insteadOfRecovery(code, lane, command);
  const error = new SeqError({ code, exit: 76, message: '', why: '', changed: 'nothing', next });
  return { lane, state: 'refused' as const, text: '', error };
}

test('nothing shows two lanes → one step gives both up, and it is advice', () => {
  const [first] = lostTogether(['x', 'y'].map((lane) => refused(lane, 'NOTHING_TO_RECOVER_FROM')));
  expect(stepFields(first!.error!.steps)).toEqual({
    next: [],
    advice: [expect.stringContaining('--store DIR'), expect.stringMatching(/seq lane add x y --anew$/)],
  });
});

test('a store has one lane, and nothing shows a default lane → both readings are advice', () => {
  const lanes = [{ lane: 'x', state: 'planned' as const, text: '' }, refused('', 'NOT_INITIALISED')];
  const { next, advice } = stepFields(withoutDefaultLane(lanes, { command, stores: [] }).at(-1)!.error!.steps);
  expect(next).toEqual([]);
  expect(advice!.slice(0, 2)).toEqual([expect.stringContaining("--lanes '*'"), expect.stringContaining('--lane x')]);
});

test.each([
  ['the same members', ['r1', 'r2'], undefined],
  ['a further member', ['r1', 'r2', 'r3'], undefined],
  [
    'other members',
    ['r2', 'r3'],
    'remove r1 from the context, --node or SEQ_NODE; the members are now r2=redis://r2 r3=redis://r3',
  ],
])('r1 and r2 were sought, and the recovery has %s → the first advice', (_, ids, text) => {
  const at = (names: string[]) => names.map((id) => ({ id, url: `redis://${id}` }));
  const [first] = stepsForFormerMembers(at(['r1', 'r2']), at(ids)).map((step) => stepLine(step).text);
  expect(first).toEqual(text && expect.stringContaining(text));
});

test.each([
  ['', /seq cluster init$/],
  ['own', /seq cluster init --lane own$/],
])('nothing shows the lane %j → the last resort initialises that lane', (lane, line) => {
  expect(stepLine(insteadOfRecovery('NOT_INITIALISED', lane, command).at(-1)!).text).toMatch(line);
});
