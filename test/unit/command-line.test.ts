// A command that is repeated as a next step keeps what the operator typed, without the confirmation of an earlier plan.
import { expect, test } from 'vitest';
import { commandLine, unconfirmed } from '../../src/cli/support/confirm.js';

test.each([
  [['--yes', '--dry-run'], ''],
  [['--confirm', 'ab12', '--store', 'a'], ' --store a'],
  [['--confirm=ab12', '-y'], ''],
  [['--reason', 'retry -y later', '-y'], " --reason 'retry -y later'"],
  [['--reason', "it's --yes today", '--yes'], " --reason 'it'\\''s --yes today'"],
])('%j', (argv, kept) => {
  expect(unconfirmed(commandLine('cluster:recover', argv))).toBe(`seq cluster recover${kept}`);
});
