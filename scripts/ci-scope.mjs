// What `npm run test:long` runs before a release, and `.ci/run` leaves out. With all of it, CI needs more than its limit
// of 90 minutes on two 2 GHz cores. Each entry is a further case of a mechanism that CI still tests.

/** Whole files. */
export const FILES_NOT_IN_CI = [
  // These test the checkers and explorers, which CI runs themselves.
  'test/sim/broken.test.ts',
  'test/model/mutants.test.ts',
  'test/model/explorers.test.ts',
  // CI installs and builds a fresh clone itself.
  'test/cli/install.test.ts',
  // CI has lab, ops-hold-epoch, deploys, rotation, fast-append and the contract suite for the same mechanisms.
  'test/integration/lab-scenario.test.ts',
  'test/integration/numbers-by-hand.test.ts',
  'test/scenarios/deploys-from-snapshots.test.ts',
  'test/integration/rotation-table.test.ts',
  'test/lua/plain-way.test.ts',
  // Further combinations for memory-quorum, repair, the stream commands, the screen, backups, interrupts and callers.
  'test/integration/memory-forgets.test.ts',
  'test/integration/repair-once.test.ts',
  'test/integration/ops-matrix.test.ts',
  'test/terminal/watch-crowd.test.ts',
  'test/integration/backup-timelines.test.ts',
  'test/integration/broken-off.test.ts',
  'test/integration/http-languages.test.ts',
];

/** Single tests, by a part of their titles. They count as skipped. A part that matches no test fails the run. */
export const TESTS_NOT_IN_CI = {
  // CI runs the oldest and the newest release that can take part. It opens the stores and dumps of every release.
  'test/released/mixed.test.ts': ["'39b4285': 'one lane'", 'c399fe75', 'a1badc78', 'b4dcdb47', '313d3c07'],
  'test/released/program.test.ts': ['a1badc78', 'b4dcdb47', '313d3c07'],
  'test/released/data.test.ts': ['39b4285', 'c399fe75', 'a1badc78', 'b4dcdb47'].map((one) => `a lab that ${one} kept`),
  'test/released/journal.test.ts': ['→ b4dcdb47 leads', '→ 313d3c07 leads'],
  'test/released/upgrade.test.ts': ["'one lane': host by host", 'at level 5, 39b4285'],
  'test/cli/package.test.ts': ['under Node 22', 'pnpm, which hoists nothing'],

  // The tests of the rehearsal's own checks, and the older ones of the seeds that once failed.
  'test/rehearsal/rehearsal.test.ts': ['fails condition', 'rehearsal, batch 1', 'rehearsal, batch 2'],

  // Rare recoveries on real processes. CI runs the common ones, and the rehearsal has the others in virtual time.
  'test/integration/recover-lanes.test.ts': [
    'dumps are older than a lane, and know two processes',
    'the store of a lane is missing',
    'a store was copied to a new disk at its old path',
    'only an abandoned store has the beginning of a chain',
    'the dumps are older than the first sequencer of a lane',
    'holds begin and end while automatic recovery is off',
    'whose lone sequencer is late',
    'the stores at hand are of two clusters',
  ],
  'test/integration/auto-recover.test.ts': [
    'turned on beside a lane that is a cluster of its own',
    'a newcomer while the only member is away',
    'the only store has lost the newest header of one lane',
    'a power cut while new servers are filled',
    'a power cut when one lane of a fleet has its new member',
    'one lane is left out of the restore',
  ],
  'test/integration/recover.test.ts': ['killed while marking', 'appendfsync always, no-appendfsync-on-rewrite yes'],
  'test/integration/start-reports.test.ts': ['a separate lane: provisioned again'],
  'test/integration/joint-start.test.ts': ['a separate lane: only empty stores'],
  'test/integration/disk-runbooks.test.ts': ['a copied store starts beside dumps', 'after a recovery that is manual'],
  'test/integration/lab.test.ts': ["persist 'none' → nothing without a confirmation"],

  // Further kinds of damage, and rare sequences of faults.
  'test/integration/repair.test.ts': [
    'case 11: six nodes',
    'a sequencer announces itself and does not answer',
    'a head that is not what the record names',
    'a hole on one node',
  ],
  'test/integration/wrong-snapshots.test.ts': [
    'a build that names no digest',
    'a child without a version',
    'an empty store has begun behind it',
    'nothing else is left',
    'only a leader could prove the block of the snapshot',
  ],
  'test/integration/addresses.test.ts': [
    'a member leaves and joins on another server',
    'one starts with the old list while the new server is away',
    'two names are swapped for everybody',
    'two servers are cut off',
  ],
  'test/integration/snapshots.test.ts': [
    'a producing child that writes for longer than the lease',
    'a block is due while the child writes one',
    'its file has a newer format',
  ],
  'test/integration/deploys.test.ts': [
    'back over two versions',
    'back to an old version on an empty store',
    'the child dies on its snapshot',
  ],
  'test/integration/lock.test.ts': ['with seq repair between', 'every first node is replaced or removed'],
  'test/integration/slow-links.test.ts': ['blocks at half of its rate', 'it carries less than is written'],
  'test/integration/stuck-locks.test.ts': ['two dead owners', 'a lock written by hand', 'on one node alone'],
  'test/integration/keep-run.test.ts': ['the restore ends just above the first block'],
};

/**
 * The arguments with which vitest skips the tests whose titles contain one of `parts`.
 * @param {readonly string[]} parts
 */
export function skipArguments(parts) {
  const escaped = parts.map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return parts.length === 0 ? [] : ['-t', `^(?!.*(?:${escaped.join('|')}))`];
}
