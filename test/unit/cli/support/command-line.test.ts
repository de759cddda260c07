// A command that is repeated as a next step keeps what the operator typed, without the confirmation of an earlier plan.
import { expect, test } from 'vitest';
import { givenCommand } from '../../../../src/cli/support/terminal/confirm.js';
import { stepLine } from '../../../../src/core/errors/step-lines.js';
import { unconfirmed, withFlags } from '../../../../src/core/errors/given-step.js';
import { blank } from '../../../../src/core/errors/steps.js';

test.each([
  [['--yes', '--dry-run'], ''],
  [['--confirm', 'ab12', '--store', 'a'], ' --store a'],
  [['--confirm=ab12', '-y'], ''],
  [['--reason', 'retry -y later', '-y'], " --reason 'retry -y later'"],
  [['--reason', "it's --yes today", '--yes'], " --reason 'it'\\''s --yes today'"],
])('%j', (argv, kept) => {
  expect(stepLine(unconfirmed(givenCommand('cluster:recover', argv))).text).toBe(`seq cluster recover${kept}`);
});

test('a flag is added before `--`, and the arguments after it stay', () => {
  const typed = givenCommand('lane:rm', ['--yes', '--', 'a', '-y']);
  expect(stepLine(withFlags(unconfirmed(typed), { confirm: 'ab12' })).text).toBe('seq lane rm --confirm ab12 -- a -y');
});

test('an added value is quoted, and one that only the reader knows makes the line advice', () => {
  const typed = givenCommand('repair:apply', []);
  expect(stepLine(withFlags(typed, { 'without-store': ["it's", 'b'] }))).toEqual({
    label: 'next',
    text: "seq repair apply --without-store 'it'\\''s' --without-store b",
  });
  expect(stepLine(withFlags(typed, { store: blank('DIR') })).label).toBe('advice');
});
