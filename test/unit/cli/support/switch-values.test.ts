// A value on a switch must never become an argument.
import { expect, test } from 'vitest';
import { refuseSwitchValues } from '../../../../src/cli/support/flags/switch-values.js';

const FLAGS = {
  yes: { type: 'boolean', char: 'y' },
  eager: { type: 'boolean', allowNo: true },
  reason: { type: 'option' },
};

test.each(['a --yes=true', '--yes=false a', 'a --yes=', '-y=1', '--no-eager=x', 'a --yes false', 'a -y True'])(
  '%s → refused',
  (line) => expect(() => refuseSwitchValues(line.split(' '), FLAGS)).toThrow('is a switch'),
);

test.each([
  'true --yes',
  '--yes a',
  '--reason=--yes=true',
  '--reason --yes=true',
  '--reason true',
  '--yes -- --yes=true',
])('%s → accepted', (line) => expect(() => refuseSwitchValues(line.split(' '), FLAGS)).not.toThrow());
