// Which steps of `seq cluster recover` are commands. A person who pastes only those must lose nothing that can be had.
import { expect, test } from 'vitest';
import { SeqError } from '../../src/core/base/errors.js';
import { stepLine } from '../../src/core/base/step-lines.js';
import { given } from '../../src/core/base/steps.js';
import {
  insteadOfRecovery,
  lostTogether,
  stepsForFormerMembers,
  stepsToApply,
} from '../../src/core/change/recovery/next-steps.js';
import { EMPTY_ROSTER } from '../../src/core/protocol/roster.js';

const command = given('cluster recover');
const ON = { ...EMPTY_ROSTER, switched: 1, others: [] };
const AWAY = { ...ON, others: [{ id: 's', text: '', seat: { name: 'b', host: 'h', dir: '/b' }, isRunning: false }] };
const ACCEPT = 'seq cluster recover --accept-possible-loss --confirm 12345678';

function stepsFor(
  kinds: readonly string[],
  idleHere: readonly string[],
  roster: typeof ON | typeof AWAY | undefined,
  namesStores = false,
  { unreadSequencers = [] as string[], areNodesDurable = false } = {},
) {
  const doubts = kinds.map((kind) => ({ kind, text: '' }));
  const lanes = [
    { lane: '', state: 'planned', result: { outcome: 'plan', plan: { doubts, unreadSequencers } } },
  ] as never[];
  const plan = { lanes, recovers: lanes, relists: false, digest: '1234567890' };
  return stepsToApply(plan, { command, acceptsLoss: false, namesStores, idleHere, roster, areNodesDurable });
}

const commandsIn = (steps: ReturnType<typeof stepsFor>) =>
  steps.map((step) => stepLine(step)).flatMap(({ label, text }) => (label === 'next' ? text : []));

const WIDER = 'seq cluster recover --store /a --store /b --dry-run';

test.each([
  ['no doubt', [], [], ON, false, ['seq cluster recover --confirm 12345678']],
  ['every store has answered', ['unknown'], [], ON, false, [ACCEPT]],
  ['a store is away', ['unknown'], [], AWAY, false, []],
  ['a store is away, and the operator has chosen the others', ['unknown'], [], AWAY, true, [ACCEPT]],
  ['stores lie here', ['unknown'], ['/a', '/b'], AWAY, false, [WIDER]],
  ['stores lie here, and the operator has chosen others', ['unknown'], ['/a', '/b'], AWAY, true, [WIDER, ACCEPT]],
  ['no store was read', ['unread'], [], ON, true, []],
  ['a store holds more', ['outdone'], [], ON, true, []],
])('%s → the commands after a dry run', (_, kinds, idleHere, roster, namesStores, commands) => {
  const steps = stepsFor(kinds, idleHere, roster, namesStores);
  expect(commandsIn(steps)).toEqual(commands);
  expect(stepLine(steps.at(-1)!).text).toContain('--confirm 12345678');
});

test.each([
  [[], true, ['seq cluster recover --confirm 12345678']],
  [[], false, []],
  [['gap'], true, []],
  [['unread'], false, []],
])('an unread store, the doubts %j, durable nodes %s → a command, or its name', (kinds, areNodesDurable, commands) => {
  const steps = stepsFor(kinds, [], undefined, true, { unreadSequencers: ['seq-b'], areNodesDurable });
  expect(stepLine(steps[0]!).text).toContain(commands[0] ?? 'seq-b may hold acknowledged blocks');
  expect(commandsIn(steps)).toEqual(commands);
});

test('a store knows more members than are listed → the next command lists them all, and confirms nothing', () => {
  const members = ['r1', 'r2', 'r3'].map((id) => ({ id, url: `redis://${id}` }));
  const doubts = [{ kind: 'unknown', text: '', members }];
  const lanes = [
    { lane: '', state: 'planned', result: { outcome: 'plan', plan: { doubts, unreadSequencers: [] } } },
  ] as never[];
  const listed = { ...command, words: ['--node', 'r1=redis://r1', '--store', '/a', '--old-server-is-gone=r1'] };
  const plan = { lanes, recovers: lanes, relists: false, digest: '1234567890' };
  expect(
    commandsIn(
      stepsToApply(plan, { command: listed, acceptsLoss: false, namesStores: true, idleHere: [], roster: ON }),
    ),
  ).toEqual([
    'seq cluster recover --store /a --node r1=redis://r1 --node r2=redis://r2 --node r3=redis://r3 --dry-run',
  ]);
});

test.each([
  ['a roster', ON, 1],
  ['no roster', undefined, 2],
])('the nodes have lost blocks, with %s → the operator is asked for other stores first', (_, roster, count) => {
  const steps = stepsFor(['gap'], [], roster);
  expect(steps).toHaveLength(count);
  expect(stepLine(steps.at(-1)!).text).toBe(ACCEPT);
});

test.each([
  ['every store of the roster runs', ON, ['seq lane add x --anew --dry-run']],
  ['a store of the roster is away', AWAY, []],
  ['there is no roster', undefined, []],
])('nothing shows a lane, and %s → the commands', (_, roster, commands) => {
  const next = insteadOfRecovery('NOTHING_TO_RECOVER_FROM', 'x', command);
  const error = new SeqError({
    code: 'NOTHING_TO_RECOVER_FROM',
    exit: 76,
    message: '',
    why: '',
    changed: 'nothing',
    next,
  });
  const commandsWith = (...listed: string[]) => {
    const [lane] = lostTogether([{ lane: 'x', state: 'refused', text: '', error }], roster, new Set(listed));
    return commandsIn([...lane!.error!.steps]);
  };
  expect(commandsWith('x')).toEqual(commands);
  expect(commandsWith(), 'no roster has the stores of a lane that is not listed').toEqual([]);
});

test.each([
  ['the same members', ['r1', 'r2'], undefined],
  ['a further member', ['r1', 'r2', 'r3'], undefined],
  ['other members', ['r2', 'r3'], 'the members are r2=redis://r2 r3=redis://r3: take r1 out of the nodes that'],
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
