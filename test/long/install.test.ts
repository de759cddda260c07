// The README's installations from git. test/cli/install.test.ts has the one from an archive.
import { test } from 'vitest';
import { expectToInstall } from '../support/install.js';

test.each(['from git, for the user', 'from git, in a project'] as const)(
  'install: %s → the demonstration runs, and the client is imported',
  (way) => expectToInstall(way),
  900_000,
);
