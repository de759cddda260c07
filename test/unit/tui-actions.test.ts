// What the action keys of `seq watch` run, and what they refuse.
import { expect, test } from 'vitest';
import { actionArguments } from '../../src/cli/compose/run-action.js';
import { advice, blank, redis, seq, shellLine, type NextStep } from '../../src/core/base/steps.js';
import { suggestedAction, type ActionContext } from '../../src/tui/model/action.js';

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
  expect('step' in action && actionArguments(action.step, action.aim, flags)).toEqual(expected);
});
