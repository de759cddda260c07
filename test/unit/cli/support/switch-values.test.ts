// A value on a switch must never become an argument.
import { expect, test } from 'vitest';
import { refuseSwitchValues } from '../../../../src/cli/support/flags/switch-values.js';

const FLAGS = {
  yes: { type: 'boolean', char: 'y' },
  eager: { type: 'boolean', allowNo: true },
  reason: { type: 'option' },
};

test('a digit after a switch → refused only where it would join a list of arguments', () => {
  expect(() => refuseSwitchValues(['a', '--yes', '1'], FLAGS, { takesList: true })).toThrow('is a switch');
  expect(() => refuseSwitchValues(['--yes', '1'], FLAGS)).not.toThrow();
});

test.each([
  'a --yes=true',
  '--yes=false a',
  'a --yes=',
  '-y=1',
  '--no-eager=x',
  'a --yes false',
  'a -y True',
  'a --yes y',
])('%s → refused', (line) => expect(() => refuseSwitchValues(line.split(' '), FLAGS)).toThrow('is a switch'));

test.each([
  'true --yes',
  '--yes a',
  '--reason=--yes=true',
  '--reason --yes=true',
  '--reason true',
  '--yes -- --yes=true',
])('%s → accepted', (line) => expect(() => refuseSwitchValues(line.split(' '), FLAGS)).not.toThrow());
