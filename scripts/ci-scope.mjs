// What `npm run test:long` runs before a release, and `.ci/run` leaves out. With all of it, CI needs more than its limit
// of 90 minutes on two 2 GHz cores. CI keeps part of every suite, above all the tests against forks and lost data.

/** Whole files. */
export const FILES_NOT_IN_CI = [
  // The checkers and explorers themselves, which CI uses.
  'test/sim/broken.test.ts',
  'test/model/mutants.test.ts',
  'test/model/explorers.test.ts',
  // Installation, deployment files and servers of other kinds. CI installs a fresh clone and the package.
  'test/cli/install.test.ts',
  'test/cli/launcher.test.ts',
  'test/cli/client-package.test.ts',
  'test/cli/alerts.test.ts',
  'test/integration/service.test.ts',
  'test/integration/hosts.test.ts',
  'test/integration/sentinel.test.ts',
  'test/integration/unsupported-servers.test.ts',
  'test/integration/fuel.test.ts',
  'test/integration/rotation-table.test.ts',
  'test/integration/backup-s3.test.ts',
  'test/integration/http-haproxy.test.ts',
  'test/integration/http-browser.test.ts',
  // Runbooks and examples. CI runs the guides, the production checklist and every command.
  'test/cli/runbooks.test.ts',
  'test/integration/disk-runbooks.test.ts',
  'test/integration/example-runbooks.test.ts',
  'test/integration/purge-runbook.test.ts',
  'test/integration/http-languages.test.ts',
  'test/integration/kit.test.ts',
  'test/integration/engine-api.test.ts',
  'test/integration/example-postgres.test.ts',
  'test/integration/example-signer.test.ts',
  'test/integration/ledger-lane.test.ts',
  // The lab and the screen. CI runs chaos on a lab, the transcripts and an incident in `watch`.
  'test/integration/lab.test.ts',
  'test/integration/lab-scenario.test.ts',
  'test/integration/lab-processes.test.ts',
  'test/terminal/watch-live.test.ts',
  'test/terminal/watch-changes.test.ts',
  'test/terminal/watch-crowd.test.ts',
  'test/terminal/watch-cost.test.ts',
  'test/terminal/completion.test.ts',
  // Membership and damaged nodes. CI runs membership, memory-quorum, node-replace, repair and the contract suite.
  'test/integration/resize.test.ts',
  'test/integration/addresses.test.ts',
  'test/integration/membership-readers.test.ts',
  'test/integration/first-configuration.test.ts',
  'test/integration/node-change.test.ts',
  'test/integration/memory-forgets.test.ts',
  'test/integration/memory-identity.test.ts',
  'test/integration/numbers-by-hand.test.ts',
  'test/integration/repair-once.test.ts',
  'test/integration/repair-leader.test.ts',
  'test/integration/stuck-locks.test.ts',
  'test/integration/run-nodes.test.ts',
  'test/integration/unreached-nodes.test.ts',
  'test/lua/plain-way.test.ts',
  // Refused starts and commands. The unit tests have their tables.
  'test/integration/run-refusals.test.ts',
  'test/integration/start-reports.test.ts',
  'test/integration/joint-start.test.ts',
  'test/integration/init-after-loss.test.ts',
  'test/integration/agreed-settings.test.ts',
  'test/integration/newer-formats.test.ts',
  'test/integration/read-only-user.test.ts',
  'test/integration/broken-off.test.ts',
  // Lanes. CI runs lanes, lanes-run, groups and scale-out, and the simulation of a fleet.
  'test/integration/lanes-registry.test.ts',
  'test/integration/lanes-disk.test.ts',
  'test/integration/lanes-steer.test.ts',
  'test/integration/one-or-many.test.ts',
  'test/integration/one-host.test.ts',
  'test/integration/freeze.test.ts',
  'test/integration/drain-seams.test.ts',
  'test/integration/ops-matrix.test.ts',
  'test/integration/bundle.test.ts',
  'test/integration/lanes-removed.test.ts',
  // Applications and backups. CI runs exec, state-machine, snapshots, backup-run and the scenarios of deployments.
  'test/integration/applications.test.ts',
  'test/integration/deploys.test.ts',
  'test/scenarios/deploys-from-snapshots.test.ts',
  'test/integration/wrong-snapshots.test.ts',
  'test/integration/replay.test.ts',
  'test/integration/keep-run.test.ts',
  'test/integration/backup-timelines.test.ts',
  // Slow networks, hung disks and load, which take real time.
  'test/integration/client-network.test.ts',
  'test/integration/slow-links.test.ts',
  'test/integration/hung-disk.test.ts',
  'test/integration/http-load.test.ts',
  'test/integration/memory-full.test.ts',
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

  // Further kinds of damage, and rare sequences of faults.
  'test/integration/repair.test.ts': [
    'case 11: six nodes',
    'a sequencer announces itself and does not answer',
    'a head that is not what the record names',
    'a hole on one node',
  ],
  'test/integration/snapshots.test.ts': [
    'a producing child that writes for longer than the lease',
    'a block is due while the child writes one',
    'its file has a newer format',
  ],
  'test/integration/lock.test.ts': ['with seq repair between', 'every first node is replaced or removed'],
};

/**
 * The arguments with which vitest skips the tests whose titles contain one of `parts`.
 * @param {readonly string[]} parts
 */
export function skipArguments(parts) {
  const escaped = parts.map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return parts.length === 0 ? [] : ['-t', `^(?!.*(?:${escaped.join('|')}))`];
}
