// @module-tag slow
// The README's installation from an archive, which is built in a fresh clone and has its shrinkwrap.
import { test } from 'vitest';
import { expectToInstall } from '../support/install.js';

test('install: from an archive → the demonstration runs, and the client is imported', { timeout: 900_000 }, () => {
  expectToInstall('from an archive', 12);
});
