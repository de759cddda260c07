// The README's installations under npm 11 and 12. test/cli/install.test.ts has the one from an archive under npm 12.
import { test } from 'vitest';
import { expectToInstall } from '../support/install.js';

test.each([
  ['from git, for the user', 11],
  ['from git, for the user', 12],
  ['from an archive', 11],
  ['from an archive, in a project', 11],
  ['from an archive, in a project', 12],
] as const)(
  'install: %s, with npm %d → the demonstration runs, and the client is imported',
  (way, npmMajor) => expectToInstall(way, npmMajor),
  900_000,
);
