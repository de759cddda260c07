// Records a released commit into test/released/COMMIT/: what its program offers, and data that its program writes.
//   node scripts/record-release.mjs COMMIT [PART]     PART: `surface`, or `data`, or one set such as `data: lab`
import { startVitest } from 'vitest/node';
import { root } from './paths.mjs';
import { RELEASES } from './releases.mjs';
import { watchedPool } from './test-pool.mjs';

const TIMEOUT_MS = 900_000;

const [commit, part] = process.argv.slice(2);
if (RELEASES.includes(commit)) {
  await startVitest('test', [], {
    root,
    config: false,
    watch: false,
    pool: watchedPool(TIMEOUT_MS),
    testTimeout: TIMEOUT_MS,
    expect: { poll: { timeout: TIMEOUT_MS } },
    include: ['test/released/record.ts'],
    testNamePattern: part,
    env: { SEQ_TEST_RECORD: commit },
  });
} else {
  process.stderr.write(`name one of the commits in scripts/releases.mjs: ${RELEASES.join(', ')}\n`);
  process.exitCode = 64;
}
