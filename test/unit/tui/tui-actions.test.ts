// What the action keys of `seq watch` run, and what they refuse.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { actionArguments, missingConfirmation } from '../../../src/cli/compose/run-action.js';
import { advice, blank, redis, seq, shellLine, type NextStep } from '../../../src/core/errors/steps.js';
import { suggestedAction, type ActionContext } from '../../../src/tui/model/action.js';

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
  [seq('cordon', 'a', { undo: true }), 'plan and question'],
  [seq('cordon', 'a', { undo: false }), null],
  [seq('lab start', 'r1'), 'question'],
  [seq('resume', { 'dry-run': true }), null],
  [seq('status'), null],
])('the watch puts before %j: %s', (step, expected) => {
  expect(missingConfirmation(step)).toBe(expected);
});

test('every command with --dry-run has a confirmation, its own or that of the watch', () => {
  const manifest = readFileSync('oclif.manifest.json', 'utf8');
  const { commands } = JSON.parse(manifest) as { commands: Record<string, { flags: Record<string, unknown> }> };
  for (const [id, { flags }] of Object.entries(commands))
    if (flags['dry-run'] && !flags['yes'] && !flags['confirm'])
      expect(missingConfirmation(seq(id.replace(':', ' '))), id).toBe('plan and question');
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
