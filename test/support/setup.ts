// vitest runs this before each test file.
import { expect } from 'vitest';

/** Tests in these folders install packages, so they need the certificates that scripts/test.mjs has set aside. */
const INSTALLS_PACKAGES = /\/test\/(cli|long)\//;

const certificates = process.env['SEQ_TEST_CA_CERTS'];
if (certificates && INSTALLS_PACKAGES.test(expect.getState().testPath ?? ''))
  process.env['NODE_EXTRA_CA_CERTS'] = certificates;

// A test may run the tests of a clone, whose results do not belong to this run.
delete process.env['SEQ_TEST_PROGRESS'];
